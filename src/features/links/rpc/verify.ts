/** The wire side of `link verify`: the cursor that its caller holds, and the LinkPeers methods with which the controller asks brokers. */
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { fromBase64 } from '../../../base/base64.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import { type VerifiedPartitionState, verifiedPartitionStates } from '../../../contracts/link-verification.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { LinkPeers, type VerifyCursor, VerifyCursorSchema, type VerifyLinkRequest } from '../../../gen/flotilla/v1/link_pb.ts';
import type * as Wire from '../../../gen/flotilla/v1/link_verify_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import type { LinkContext } from '../controller/context.ts';
import type { LinkSupervisor } from '../controller/supervisor.ts';
import type { VerifyState } from '../controller/verify/state.ts';
import { verifyLink } from '../controller/verify/verify.ts';
import type { PartitionProgress, VerifyPeer } from '../verify/protocol.ts';

/** The timeout of a call to another broker. Its caller has a shorter one of its own. */
const PEER_MS = 10_000;

const { compareMirrors, listLocalOffsets } = LinkPeers.method;

/** Takes one step of a verification on the controller. @throws INVALID_REQUEST for a wrong cursor, and the errors of verifyLink. */
export async function answerVerify(supervisor: LinkSupervisor, request: VerifyLinkRequest, signal: AbortSignal): Promise<object> {
  const { link, topics, isQuick, cursor } = request;
  const earlier = cursor === '' ? undefined : decodeCursor(cursor, request);
  const { report, state } = await verifyLink(supervisor, { link, topics, isQuick, state: earlier }, signal);
  return { ...report, cursor: state && encodeCursor(state, request) };
}

export function verifyHandlers(broker: BrokerContext, here: VerifyPeer): [string, UnaryHandler][] {
  return [
    operationHandler(broker, compareMirrors, async ({ metadataIndex, runId, link, isQuick, partitions }, call) => {
      const signal = call.signal as AbortSignal;
      await awaitMetadata(broker, Number(metadataIndex), signal);
      return { partitions: await here.compare({ runId, link, isQuick, partitions: partitions.map(progressFromWire) }, signal) };
    }),
    operationHandler(broker, listLocalOffsets, async (request, { signal }) => {
      return { offsets: await here.localOffsets(request, signal as AbortSignal) };
    }),
  ];
}

export function verifyPeerAt(broker: BrokerContext, others: BrokerChannels): LinkContext['verifyPeerAt'] {
  return (brokerId) => {
    return {
      compare: async (request, signal) => {
        const fields = { ...request, metadataIndex: BigInt(broker.metadata.image.index) };
        const { partitions } = await others.callPeer(brokerId, compareMirrors, fields, { signal, timeoutMs: PEER_MS });
        return partitions.map(progressFromWire);
      },
      localOffsets: async (request, signal) => {
        const { offsets } = await others.callPeer(brokerId, listLocalOffsets, request, { signal, timeoutMs: PEER_MS });
        return offsets;
      },
    };
  };
}

function encodeCursor(state: VerifyState, { link, topics }: VerifyLinkRequest): string {
  const fields = { ...state, link, topics } as MessageInitShape<typeof VerifyCursorSchema>;
  return toBinary(VerifyCursorSchema, create(VerifyCursorSchema, fields)).toBase64();
}

function decodeCursor(text: string, request: VerifyLinkRequest): VerifyState {
  const cursor = parseCursor(text);
  const isOfRequest = cursor?.link === request.link && cursor.isQuick === request.isQuick && `${cursor.topics}` === `${request.topics}`;
  if (cursor === undefined || !isOfRequest || !cursor.partitions.every(isSound))
    throw new FlotillaError('INVALID_REQUEST', 'The cursor does not belong to this verification. Leave it out to begin again.');
  const { runId, isQuick, settings } = cursor;
  const findings = cursor.findings.map(({ $typeName: _type, ...finding }) => finding as LinkFinding);
  return { runId, isQuick, settings, findings, partitions: cursor.partitions.map(progressFromWire) };
}

function parseCursor(text: string): VerifyCursor | undefined {
  const bytes = fromBase64(text);
  try {
    return bytes && fromBinary(VerifyCursorSchema, bytes);
  } catch {
    return undefined;
  }
}

/** Whether the numbers can be used as offsets. The cursor comes from a client. */
function isSound({ state, sourceEnd, fromOffset, toOffset, position, settledOffset, records }: Wire.PartitionProgress): boolean {
  const numbers = [sourceEnd, fromOffset, toOffset, position, settledOffset, records];
  return verifiedPartitionStates.some((known) => known === state) && numbers.every((each) => Number.isSafeInteger(each) && each >= 0);
}

function progressFromWire({ $typeName: _type, state, difference, ...fields }: Wire.PartitionProgress): PartitionProgress {
  const plain = difference && { offset: difference.offset, source: difference.source, mirror: difference.mirror };
  return { ...fields, state: state as VerifiedPartitionState, difference: plain };
}
