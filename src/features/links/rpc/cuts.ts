/** The gRPC methods for the consistent cuts of links: LinkCutPeers between brokers, and ListRolledBack for clients. */

import type { BrokerContext } from '../../../broker/operations/context.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { LinkCutPeers } from '../../../gen/flotilla/v1/link_cut_pb.ts';
import { Links } from '../../../gen/flotilla/v1/link_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { listLocalReaders } from '../controller/cuts/doubts.ts';
import type { LinkCutParticipant } from '../cuts/participant.ts';
import { listRolledBack } from '../cuts/rolled-back.ts';

export function linkCutHandlers(broker: BrokerContext, participant: LinkCutParticipant): [string, UnaryHandler][] {
  const { method } = LinkCutPeers;
  return [
    operationHandler(broker, method.announceCut, async () => ({})),
    operationHandler(broker, method.holdTransactions, ({ cut }) => participant.hold(cut).then(() => ({}))),
    operationHandler(broker, method.captureGroups, ({ cut }) => participant.captureGroups(cut)),
    operationHandler(broker, method.captureLogs, async ({ cut }) => ({ logs: await participant.captureLogs(cut) })),
    operationHandler(broker, method.releaseTransactions, ({ cut }) => participant.release(cut)),
    operationHandler(broker, method.listReaders, async ({ topicIds }) => ({ readers: await listLocalReaders(broker, topicIds) })),
    operationHandler(broker, Links.method.listRolledBack, (request, call) => listRolledBack(broker, call, request)),
  ];
}
