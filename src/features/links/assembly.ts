/** Builds the active controller's services for cluster links, and starts the mirrors, which copy partitions from another cluster. */

import type { BrokerComponents } from '../../broker/assembly/components.ts';
import { activeController } from '../../broker/assembly/quorum.ts';
import { describeAtLeaders } from '../../broker/operations/topics/describe-topic.ts';
import type { SetGroupConfigs } from '../../controller/types.ts';
import { LinkCutPeers } from '../../gen/flotilla/v1/link_cut_pb.ts';
import type { QueueHost } from '../queues/host.ts';
import type { LinkContext } from './controller/context.ts';
import { refuseFollowedSettings } from './controller/queues/guard.ts';
import { registerQueues } from './controller/queues/registration.ts';
import type { SourceServices } from './controller/source-calls.ts';
import { LinkSupervisor } from './controller/supervisor.ts';
import { listLocalOffsets } from './controller/verify/local-offsets.ts';
import { LinkCutMaker } from './cuts/maker.ts';
import { LinkCutParticipant } from './cuts/participant.ts';
import type { MirrorHost } from './mirrors/host.ts';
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

/** The core's modules, with the mirrors and the queues that run on its partitions. */
export interface LinkComponents extends BrokerComponents {
  readonly mirrors: MirrorHost;
  readonly queues: QueueHost;
}

export interface ServedLinks {
  readonly supervisor: LinkSupervisor;
  readonly source: SourceServices;
  /** Refuses a change of queues' settings that a link would undo. */
  checkQueueSettings(change: SetGroupConfigs, signal: AbortSignal | undefined): Promise<void>;
}

/** Starts the supervisor of links and the mirrors, and serves their calls. Call it once the broker has caught up with the metadata. */
export function serveLinks(all: LinkComponents): ServedLinks {
  const { assemblyContext, hosted, quorum, membership, mirrors } = all;
  const { dynamic, dispatcher, parts } = assemblyContext;
  const { broker, coordinators, others } = hosted;
  const queueAnswers = parts.add('queues for links', new QueueAnswers(broker, all.queues));
  const at = serveQueues(all);
  const supervisor = new LinkSupervisor({
    broker,
    dynamic,
    openSource: mirrors.context.openSource,
    activeController: () => activeController(quorum),
    ledMirrors: askForMirrors(hosted),
    describeLogs: async (name, limits) =>
      (await describeAtLeaders(hosted, { ...limits, forwarded: false }, { name, includeSegments: false })).partitions,
    offsetsTopic: membership.offsetsTopic,
    copyOffsets: offsetsSender(hosted),
    queuePeerAt: at,
    listReaders: async (brokerId, topicIds, limits) =>
      (await others.callPeer(brokerId, LinkCutPeers.method.listReaders, { topicIds }, limits)).readers,
    verifyPeerAt: serveVerification(all),
  });
  serveCuts(all);
  parts.add('links', supervisor);
  dispatcher.addUnary(
    copyOffsetsHandler(hosted),
    awaitCutHandler(broker, supervisor),
    ...linkHandlers({ broker, hint: quorum.hint, supervisor, mirrors, others }),
  );
  supervisor.start();
  mirrors.serve();
  return {
    supervisor,
    source: { broker, queueAnswers, cutMaker: new LinkCutMaker(broker, others.callPeer) },
    checkQueueSettings: (change, signal) => refuseFollowedSettings({ broker, coordinators, at }, change, signal),
  };
}

/** Serves the cuts that the links of other clusters ask of this one. */
function serveCuts({ assemblyContext: { dispatcher, parts, transactionHold }, hosted }: BrokerComponents): void {
  const { broker, transactionCoordinators } = hosted;
  const participant = new LinkCutParticipant({ broker, transactions: transactionCoordinators, hold: transactionHold });
  parts.add('cuts for links', participant);
  dispatcher.addUnary(...linkCutHandlers(broker, participant));
}

/** Serves the comparisons that the controller asks of this broker's mirrors, and returns how to reach any broker's. */
function serveVerification({ assemblyContext: { dispatcher, parts }, hosted, mirrors }: LinkComponents): LinkContext['verifyPeerAt'] {
  const { broker, coordinators, others } = hosted;
  const host = parts.add('verifications of links', new VerifyHost(mirrors, broker.partitions));
  const here: VerifyPeer = {
    compare: (request, signal) => host.compare(request, signal),
    localOffsets: (request) => listLocalOffsets(coordinators, request),
  };
  dispatcher.addUnary(...verifyHandlers(broker, here));
  return verifyPeerAt(broker, others);
}

function serveQueues({ assemblyContext: { dispatcher, parts }, hosted, quorum, mirrors }: LinkComponents): QueuePeerAt {
  const { broker, coordinators, others } = hosted;
  const follower = parts.add('queues of mirrors', new QueueFollower(mirrors, awaitCutAtController(quorum.hint, others)));
  const here: QueuePeer = {
    follow: (request) => follower.follow(request),
    start: (request) => follower.startGroups(request),
    register: (request) => registerQueues(coordinators, broker.metadata, request),
  };
  dispatcher.addUnary(...linkQueueHandlers(broker, here));
  return queuePeerAt(broker, others);
}
