/**
 * Changes a topic's replication factor by choosing which replicas to add or drop. This is a function of the newest image, which the runtime
 * runs on the leading controller. One entry decides for the whole topic, however many partitions it has. Each partition's leader then
 * reaches its target independently (reassignment.ts).
 */

import { must } from '../base/assert.ts';
import { byteSize } from '../base/byte-size.ts';
import { runToEnd } from '../base/effort.ts';
import { FlotillaError } from '../base/errors.ts';
import { byMachine, domainsOf, mayHold, sharedDomainCount } from '../base/failure-domains.ts';
import { many } from '../base/format-value.ts';
import type { BrokerId, TopicId } from '../base/ids.ts';
import { bestRanked, leaderRacksOf, rackRank } from '../base/leader-racks.ts';
import {
  acceptsReplicas,
  type BrokerRegistration,
  domainsIn,
  type MetadataImage,
  namedReplicas,
  type PartitionImage,
  type ReplicaAssignment,
} from '../metadata/image.ts';
import type { MetadataRecord, RecordOfType, ReplicaReference } from '../metadata/records.ts';
import { measureBrokers } from './balancer/capacity.ts';
import type { UsageReports } from './balancer/usage-reports.ts';
import { addReplicas, type GrowingPartition, type PlacementBroker } from './planner/new-replicas.ts';
import { checkReplicas, MAX_REPLICAS_KEY, ONE_A_MACHINE } from './policy.ts';
import { checkFree, heldOn, isLost } from './reassignment.ts';
import { findTopic, withLoads } from './topics.ts';

/**
 * Returns no records if every partition already has that many replicas, or a target with that many.
 *
 * The planner places new replicas on live, active brokers that have room for them (planner/new-replicas.ts). When replicas are
 * dropped, the live and intact ones are kept if possible, including the preferred leader. Among the rest, the first to go are on draining
 * or leaving brokers, then on a machine or rack with another replica, then in the worst leader racks, then on the most loaded brokers.
 *
 * Throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICATION_FACTOR or REASSIGNMENT_IN_PROGRESS.
 */
export function replicationFactorRecords(
  image: MetadataImage,
  request: { readonly topic: string; readonly topicId?: TopicId | undefined; readonly replicas: number },
  { seed, reports }: { readonly seed: number; readonly reports: UsageReports },
): MetadataRecord[] {
  const { topic: name, topicId, replicas } = request;
  checkReplicas(replicas);
  const topic = findTopic(image, { name, topicId });
  const eligible = [...image.brokers.values()].filter(acceptsReplicas);
  const changing = topic.partitions.filter((partition) => assigned(partition).length !== replicas);
  if (changing.length === 0) return [];
  for (const partition of changing) checkFree(topic, partition);
  const capacities = runToEnd(measureBrokers(image, reports));
  const brokers = withLoads(image, [...image.brokers.values()], (brokerId) => capacities.get(brokerId) ?? {});
  const growing = changing.filter((partition) => assigned(partition).length < replicas);
  for (const partition of growing) checkEnoughBrokers(image, name, partition, replicas, eligible);
  const present = growing.map((partition) => ({
    brokers: assigned(partition).map(({ brokerId }) => brokerId),
    bytes: reports.sizeOf(image, topic.topicId, partition) ?? 0,
  }));
  const eligibleIds = new Set(eligible.map(({ brokerId }) => brokerId));
  const leaderRacks = leaderRacksOf(topic);
  const added = addReplicas(brokers, present, replicas, { seed, isEligible: (brokerId) => eligibleIds.has(brokerId), leaderRacks });
  if (added === undefined) throw noRoom(name, present, replicas);
  const addedTo = new Map(growing.map((partition, at) => [partition, added[at] ?? []]));
  const shrinking = new ReplicaReducer(image, brokers, leaderRacks);
  const disks = new NewReplicaDisks(image);
  const targets = changing.map((partition) => {
    const named = namedReplicas(partition);
    const placeOf = ({ replicaId }: ReplicaAssignment) => ({ named: named.findIndex((each) => each.replicaId === replicaId) });
    const fresh = addedTo.get(partition);
    const kept = fresh === undefined ? shrinking.keep(partition, replicas) : assigned(partition);
    const references: ReplicaReference[] = kept.map(placeOf);
    for (const brokerId of fresh ?? []) {
      // Reuse a replica that is about to leave this broker.
      const leaving = heldOn(image, partition, brokerId);
      references.push(leaving === undefined ? { disk: disks.of(brokerId) } : placeOf(leaving));
    }
    return { partition: partition.partition, replicas: references };
  });
  const record: RecordOfType<'setTargets'> = {
    type: 'setTargets',
    topicId: topic.topicId,
    firstReplicaId: image.nextReplicaId,
    disks: disks.used,
    targets,
  };
  return [record];
}

function noRoom(topic: string, partitions: readonly GrowingPartition[], replicas: number): FlotillaError {
  const added = partitions.reduce((sum, { brokers }) => sum + replicas - brokers.length, 0);
  const bytes = partitions.reduce((sum, partition) => sum + (replicas - partition.brokers.length) * partition.bytes, 0);
  return new FlotillaError(
    'INVALID_REPLICATION_FACTOR',
    `The brokers have no room for ${many(added, 'more replica')} of ${topic}, with ${byteSize(bytes)} in all. ` +
      `Run flotilla balancer status to see their free space and their ${MAX_REPLICAS_KEY}. Then free space, or add a broker.`,
  );
}

function assigned({ replicas, target }: PartitionImage): readonly ReplicaAssignment[] {
  return target?.replicas ?? replicas;
}

function checkEnoughBrokers(
  image: MetadataImage,
  topic: string,
  partition: PartitionImage,
  replicas: number,
  eligible: readonly BrokerRegistration[],
): void {
  const held = assigned(partition).map(({ brokerId }) => domainsIn(image, brokerId));
  const able = held.length + byMachine(eligible.filter((broker) => mayHold(domainsOf(broker), held))).length;
  if (able >= replicas) return;
  const [what, reason] = eligible.some(({ machine }) => machine !== undefined) ? ['machines', ` (${ONE_A_MACHINE})`] : ['brokers', ''];
  throw new FlotillaError(
    'INVALID_REPLICATION_FACTOR',
    `${topic}-${partition.partition} can have ${many(able, 'replica')}, not ${replicas}. That needs as many ${what} that are live and neither drained nor leaving${reason}.`,
  );
}

/**
 * Collects the data directories of the new replicas in one `setTargets` record. Each is listed once, and replicas refer to it by its index.
 */
class NewReplicaDisks {
  readonly #image: MetadataImage;
  readonly #at = new Map<BrokerId, number>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  of(brokerId: BrokerId): number {
    return this.#at.getOrInsert(brokerId, this.#at.size);
  }

  get used(): RecordOfType<'setTargets'>['disks'] {
    return [...this.#at.keys()].map((brokerId) => {
      const { directoryId } = must(this.#image.brokers.get(brokerId), 'placed on a broker', brokerId);
      return { brokerId, directoryId };
    });
  }
}

/**
 * Chooses which replicas to keep when a topic's replication factor falls. It counts the dropped ones, so that the partitions do not all
 * leave the same broker.
 */
class ReplicaReducer {
  readonly #image: MetadataImage;
  readonly #loads: Map<BrokerId, number>;
  readonly #leaderRacks: readonly string[];

  constructor(image: MetadataImage, brokers: readonly PlacementBroker[], leaderRacks: readonly string[]) {
    this.#leaderRacks = leaderRacks;
    this.#image = image;
    this.#loads = new Map(brokers.map(({ brokerId, replicas }) => [brokerId, replicas]));
  }

  /** Returns the replicas to keep, in their current order. */
  keep(partition: PartitionImage, count: number): readonly ReplicaAssignment[] {
    let kept = assigned(partition);
    // The first live, intact replica of the best rack is the preferred leader.
    const healthy = kept.filter((replica) => this.#isHealthy(partition, replica));
    const leader = bestRanked(healthy, (replica) => this.#rankOf(replica))[0] ?? kept[0];
    while (kept.length > count) {
      const goes = this.#worst(partition, kept, leader);
      this.#loads.set(goes.brokerId, this.#loadOf(goes) - 1);
      kept = kept.filter((replica) => replica !== goes);
    }
    return kept;
  }

  #worst(partition: PartitionImage, kept: readonly ReplicaAssignment[], leader: ReplicaAssignment | undefined): ReplicaAssignment {
    const all = kept.map(({ brokerId }) => domainsIn(this.#image, brokerId));
    const ranked = kept.flatMap((replica, at) => {
      if (replica === leader) return [];
      const own = domainsIn(this.#image, replica.brokerId);
      const onMachine = sharedDomainCount('machine', own, all);
      const alone = sharedDomainCount('rack', own, all) === 1 ? 1 : 0;
      const able = this.#isHealthy(partition, replica) ? 1 : 0;
      const stays = this.#image.brokers.get(replica.brokerId)?.state === 'active' ? 1 : 0;
      const rank = alone === 1 ? this.#rankOf(replica) : 0;
      return { replica, able, stays, onMachine, alone, rank, load: this.#loadOf(replica), at };
    });
    ranked.sort(
      (a, b) =>
        a.able - b.able ||
        a.stays - b.stays ||
        b.onMachine - a.onMachine ||
        a.alone - b.alone ||
        b.rank - a.rank ||
        b.load - a.load ||
        b.at - a.at,
    );
    return must(ranked[0], 'a replica other than the leader').replica;
  }

  #isHealthy(partition: PartitionImage, replica: ReplicaAssignment): boolean {
    return this.#image.brokers.get(replica.brokerId)?.fenced === false && !isLost(this.#image, partition, replica);
  }

  #rankOf({ brokerId }: ReplicaAssignment): number {
    return rackRank(this.#leaderRacks, this.#image.brokers.get(brokerId)?.rack);
  }

  #loadOf({ brokerId }: ReplicaAssignment): number {
    return this.#loads.get(brokerId) ?? 0;
  }
}
