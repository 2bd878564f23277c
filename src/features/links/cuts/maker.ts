/** Makes a consistent cut of this cluster for the link of another cluster, by leading all brokers through the steps of participant.ts. */

import { FlotillaError } from '../../../base/errors.ts';
import { type BrokerId, randomUuid, type TopicId } from '../../../base/ids.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { isConfirmed } from '../../../broker/partition/leader-confirmation.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import { type CapturedLog, type GroupAtCut, LinkCutPeers } from '../../../gen/flotilla/v1/link_cut_pb.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { CutAnswer } from '../mirrors/source-call.ts';
import { HOLD_MS } from './participant.ts';

const { announceCut, holdTransactions, captureGroups, captureLogs, releaseTransactions } = LinkCutPeers.method;

/** The whole cluster at a cut, before it is narrowed to what one caller may see. */
interface ClusterCut {
  readonly topics: MetadataImage['topics'];
  /** The confirmed logs, by topic id. */
  readonly logs: ReadonlyMap<string, readonly CapturedLog[]>;
  readonly groups: readonly GroupAtCut[];
}

/** Which partitions of a coordinators' topic one broker has answered for, and how many it knows of. */
interface CoordinatorCoverage {
  readonly coordinators: readonly number[];
  readonly coordinatorCount: number;
}

export class LinkCutMaker {
  readonly #broker: BrokerContext;
  readonly #callPeer: CallPeer;

  constructor(broker: BrokerContext, callPeer: CallPeer) {
    this.#broker = broker;
    this.#callPeer = callPeer;
  }

  /**
   * Makes a cut that begins after the call, and returns what the caller may see of it. It does not retry, because the link asks again soon.
   * @throws CLUSTER_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE, and the errors of LinkCutParticipant.
   */
  async answer({ caller, signal }: Pick<Call, 'caller' | 'signal'>): Promise<CutAnswer> {
    const { authorizer } = this.#broker;
    authorizer.require(caller, 'describe-health');
    const cut = await this.#make(signal as AbortSignal);

    const topics = [...cut.topics.values()].filter(({ name }) => !isInternal(name));
    const visible = topics.filter(({ name }) => authorizer.allows(caller, 'describe-topic', name));
    const visibleIds = new Set<string>(visible.map(({ topicId }) => topicId));
    // Also name the topics that only other brokers know yet. The link takes a topic that is not named at all for one that came later.
    const knownIds = new Set<string>([...topics.map(({ topicId }) => topicId), ...cut.logs.keys()]);
    const groups = cut.groups.filter(({ groupId }) => authorizer.allows(caller, 'fetch-offsets', groupId));
    return {
      topics: visible.map(({ topicId, name, partitions }) => {
        const logs = (cut.logs.get(topicId) ?? []).flatMap(({ log }) => log ?? []);
        return { topicId, name, partitionCount: partitions.length, logs };
      }),
      hiddenTopicIds: [...knownIds].filter((topicId) => !visibleIds.has(topicId)),
      groups: groups.map(({ groupId, offsets }) => ({ groupId, offsets: offsets.filter(({ topicId }) => visibleIds.has(topicId)) })),
    };
  }

  async #make(signal: AbortSignal): Promise<ClusterCut> {
    const { environment, metadata } = this.#broker;
    const callPeer = this.#callPeer;
    const request = { cut: randomUuid(() => environment.uint32()) };
    const limits = { signal, timeoutMs: HOLD_MS };
    const brokers = [...metadata.image.brokers.values()].filter(({ fenced, roles }) => !fenced && roles.broker);
    const onAll = <T>(call: (broker: BrokerId) => Promise<T>) => Promise.all(brokers.map(({ brokerId }) => call(brokerId)));
    const release = () => onAll((broker) => callPeer(broker, releaseTransactions, request, limits));

    const capture = async () => {
      // Find out first whether every broker answers, so that no transaction waits for one that is frozen and not yet fenced.
      await onAll((broker) => callPeer(broker, announceCut, request, limits));
      await onAll((broker) => callPeer(broker, holdTransactions, request, limits));
      // The groups come first, so that the cut has every record that was written because of what a group had read.
      const groups = await onAll((broker) => callPeer(broker, captureGroups, request, limits));
      const logs = await onAll((broker) => callPeer(broker, captureLogs, request, limits));
      return { groups, logs: logs.flatMap((answer) => answer.logs) };
    };
    const captured = await capture().catch((error: unknown) => {
      // A hold also ends by itself, so a release that fails needs no attention.
      release().catch(() => undefined);
      throw error;
    });
    const releases = await release();

    checkCoverage(releases, 'transactions');
    checkCoverage(captured.groups, 'groups');
    const terms = new Map(releases.flatMap((answer) => Object.entries(answer.terms)));
    const { topics } = metadata.image;
    const confirmed = captured.logs.filter((log) => isConfirmed(log, terms) && !isSuperseded(topics, log));
    const logs = Map.groupBy(confirmed, ({ topicId }) => topicId);
    return { topics, logs, groups: captured.groups.flatMap((answer) => answer.groups) };
  }
}

/** Returns true if the log belongs to a Raft group that a forced recovery has replaced. */
function isSuperseded(topics: MetadataImage['topics'], { topicId, generation, log }: CapturedLog): boolean {
  return generation < (topics.get(topicId as TopicId)?.partitions[log?.partition ?? 0]?.groupGeneration ?? 0);
}

function checkCoverage(answers: readonly CoordinatorCoverage[], coordinated: string): void {
  const covered = new Set(answers.flatMap(({ coordinators }) => coordinators));
  if (answers.every(({ coordinatorCount }) => covered.size >= coordinatorCount)) return;
  throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `A coordinator of ${coordinated} had no leader throughout the cut.`);
}
