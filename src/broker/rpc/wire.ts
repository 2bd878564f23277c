/** Between gRPC and the operations: who calls, and what failed. */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { ErrorSchema, LeaderHintSchema, type Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { type CallContext, CLIENT_ID_HEADER } from '../../rpc/types.ts';
import { plainAddress } from '../../security/address.ts';
import { ANONYMOUS } from '../../security/principal.ts';
import type { Caller } from '../access/caller.ts';
import type { BrokerContext } from '../operations/context.ts';
import { failureOf } from '../operations/failures.ts';
import { NotLeaderError } from '../partition/not-leader.ts';

/** The error on the wire; a leader hint carries the address on the listener that the call came in on. */
export function toWireError(error: FlotillaError, image: MetadataImage, listener: string): WireError {
  const wire = create(ErrorSchema, { code: error.number, message: error.message, retriable: error.retriable });
  if (error instanceof NotLeaderError && error.leader !== undefined) {
    const { brokerId, leaderEpoch } = error.leader;
    const address = image.brokers.get(brokerId)?.listeners.get(listener) ?? '';
    wire.leader = create(LeaderHintSchema, { brokerId, address, leaderEpoch });
  }
  return wire;
}

/** The error that an answer of another broker carries. */
export function fromWireError(error: WireError): FlotillaError {
  return FlotillaError.fromNumber(error.code, error.message);
}

/** Anything thrown, as the error that the client gets. */
export function answerError(context: BrokerContext, listener: string, error: unknown): WireError {
  return toWireError(failureOf(context, error), context.metadata.image, listener);
}

export function callerOf(context: CallContext): Caller {
  const { listener, headers, login } = context;
  return { principal: ANONYMOUS, ...login, host: hostOf(context), clientId: clientIdOf(headers[CLIENT_ID_HEADER] ?? ''), listener };
}

export function hostOf({ peer }: CallContext): string {
  return plainAddress(peer.replace(/:\d+$/, ''));
}

function clientIdOf(header: string): string {
  try {
    return decodeURIComponent(header);
  } catch {
    return header;
  }
}
