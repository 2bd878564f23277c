/**
 * The caller and the handler of LinkPeers.CopyOffsets, which passes a source cluster's group offsets to their coordinator in this cluster.
 */

import type { GroupCoordinators } from '../../../broker/coordinators/groups/coordinators.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import { LinkPeers } from '../../../gen/flotilla/v1/link_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import type { LinkContext } from '../controller/context.ts';
import { writeOffsets } from '../controller/offset-writes.ts';

/** What is needed to pass the group offsets that a link has copied to their coordinators, on this broker or on others. */
interface OffsetCopyServices {
  readonly broker: BrokerContext;
  readonly coordinators: GroupCoordinators;
  readonly others: BrokerChannels;
}

export function copyOffsetsHandler({ broker, coordinators }: OffsetCopyServices): [string, UnaryHandler] {
  return operationHandler(broker, LinkPeers.method.copyOffsets, async (request, { signal }) => {
    await awaitMetadata(broker, Number(request.metadataIndex), signal as AbortSignal);
    return writeOffsets(broker, coordinators, request);
  });
}

export function offsetsSender({ broker, others }: OffsetCopyServices): LinkContext['copyOffsets'] {
  return (brokerId, request, limits) =>
    others.callPeer(brokerId, LinkPeers.method.copyOffsets, { ...request, metadataIndex: BigInt(broker.metadata.image.index) }, limits);
}
