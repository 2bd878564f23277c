/** Builds the active controller's services for cluster links, and starts the mirrors, which copy partitions from another cluster. */

import type { BrokerComponents } from '../../broker/assembly/components.ts';
import { activeController } from '../../broker/assembly/restore.ts';
import { describeAtLeaders } from '../../broker/operations/topics/describe-topic.ts';
import { LinkCutPeers } from '../../gen/flotilla/v1/link_cut_pb.ts';
import type { LinkContext } from './controller/context.ts';
import { refuseFollowedSettings } from './controller/queues/guard.ts';
import { registerQueues } from './controller/queues/registration.ts';
import { LinkSupervisor } from './controller/supervisor.ts';
import { listLocalOffsets } from './controller/verify/local-offsets.ts';
import { LinkCutMaker } from './cuts/maker.ts';
import { LinkCutParticipant } from './cuts/participant.ts';
import { QueueAnswers } from './mirrors/queues/answers.ts';
import { QueueFollower } from './mirrors/queues/follower.ts';
import type { QueuePeer, QueuePeerAt } from './mirrors/queues/protocol.ts';
import { linkCutHandlers } from './rpc/cuts.ts';
import { askForMirrors, linkHandlers } from './rpc/links.ts';
import { copyOffsetsHandler, offsetsSender } from './rpc/offsets.ts';
import { awaitCutAtController, awaitCutHandler, linkQueueHandlers, queuePeerAt } from './rpc/queues.ts';
import { verifyHandlers, verifyPeerAt } from './rpc/verify.ts';
import { VerifyHost } from './verify/host.ts';
import type { VerifyPeer } from './verify/protocol.ts';

/** Starts the supervisor of links and the mirrors, and serves their calls. Call it once the broker has caught up with the metadata. */
export function serveLinks(all: BrokerComponents): void {
  const { assemblyContext, hosted, quorum, membership } = all;
  const { dynamic, dispatcher, parts } = assemblyContext;
  const { broker, mirrors, others } = hosted;
  const supervisor = new LinkSupervisor({
    broker,
    dynamic,
    openSource: mirrors.context.openSource,
    activeController: () => activeController(quorum.quorum),
    ledMirrors: askForMirrors(hosted),
    describeLogs: async (name, limits) =>
      (await describeAtLeaders(hosted, { ...limits, forwarded: false }, { name, includeSegments: false })).partitions,
    offsetsTopic: membership.offsetsTopic,
    copyOffsets: offsetsSender(hosted),
    queuePeerAt: serveQueues(all),
    listReaders: async (brokerId, topicIds, limits) =>
      (await others.callPeer(brokerId, LinkCutPeers.method.listReaders, { topicIds }, limits)).readers,
    verifyPeerAt: serveVerification(all),
  });
  serveCuts(all);
  broker.late.links.bind(parts.add('links', supervisor));
  supervisor.start();
  mirrors.serve();
  dispatcher.addUnary(
    copyOffsetsHandler(hosted),
    awaitCutHandler(broker, supervisor),
    ...linkHandlers({ broker, hint: quorum.hint, supervisor, mirrors, others }),
  );
}

/** Serves the cuts that the links of other clusters ask of this one. */
function serveCuts({ assemblyContext: { dispatcher, parts, transactionHold }, hosted }: BrokerComponents): void {
  const { broker, others, transactionCoordinators } = hosted;
  const participant = new LinkCutParticipant({ broker, transactions: transactionCoordinators, hold: transactionHold });
  parts.add('cuts for links', participant);
  broker.late.linkCuts.bind(new LinkCutMaker(broker, others.callPeer));
  dispatcher.addUnary(...linkCutHandlers(broker, participant));
}

/** Serves the comparisons that the controller asks of this broker's mirrors, and returns how to reach any broker's. */
function serveVerification({ assemblyContext: { dispatcher, parts }, hosted }: BrokerComponents): LinkContext['verifyPeerAt'] {
  const { broker, mirrors, coordinators, others } = hosted;
  const host = parts.add('verifications of links', new VerifyHost(mirrors, broker.partitions));
  const here: VerifyPeer = {
    compare: (request, signal) => host.compare(request, signal),
    localOffsets: (request) => listLocalOffsets(coordinators, request),
  };
  dispatcher.addUnary(...verifyHandlers(broker, here));
  return verifyPeerAt(broker, here, others);
}

function serveQueues({ assemblyContext: { dispatcher, parts }, hosted, quorum }: BrokerComponents): QueuePeerAt {
  const { broker, mirrors, queues, coordinators, others } = hosted;
  broker.late.queueAnswers.bind(parts.add('queues for links', new QueueAnswers(broker, queues)));
  const follower = parts.add('queues of mirrors', new QueueFollower(mirrors, awaitCutAtController(quorum.hint, others)));
  const here: QueuePeer = {
    follow: (request) => follower.follow(request),
    start: (request) => follower.startGroups(request),
    register: (request) => registerQueues(coordinators, broker.metadata, request),
  };
  dispatcher.addUnary(...linkQueueHandlers(broker, here));
  const at = queuePeerAt(broker, here, others);
  broker.late.checkQueueSettings.bind((change, signal) => refuseFollowedSettings({ broker, coordinators, at }, change, signal));
  return at;
}
