/** Converts callers and errors between gRPC and the operations. */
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

/** Converts an error to its wire form. A leader hint carries the leader's address on the listener that the call arrived on. */
export function toWireError(error: FlotillaError, image: MetadataImage, listener: string): WireError {
  const wire = create(ErrorSchema, { code: error.number, message: error.message, retriable: error.retriable });
  if (error instanceof NotLeaderError && error.leader !== undefined) {
    const { brokerId, leaderEpoch } = error.leader;
    const address = image.brokers.get(brokerId)?.listeners.get(listener) ?? '';
    wire.leader = create(LeaderHintSchema, { brokerId, address, leaderEpoch });
  }
  return wire;
}

/** Converts the error in another broker's response. */
export function fromWireError(error: WireError): FlotillaError {
  return FlotillaError.fromNumber(error.code, error.message);
}

/** Converts any thrown value to the error that the client receives. */
export function errorForClient(context: BrokerContext, listener: string, error: unknown): WireError {
  return toWireError(failureOf(context, error), context.metadata.image, listener);
}

/** The field of a response that tells the caller where its change is in the metadata log. */
export function decidedAt({ index }: { readonly index: number }): { metadataIndex: bigint } {
  return { metadataIndex: BigInt(index) };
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
