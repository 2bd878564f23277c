/**
 * Replicas go where they can stay: off brokers that are to leave the cluster (decommissioning), and off those that have been away for so long that nobody waits
 * for them any more (broker.replace.after.ms). A function of the image and of who is away; what is under way is in the image as targets, so a new controller
 * goes on where the one before it was, and what was taken back meanwhile is simply not begun any more: a target that is under way is reached, and
 * is as good as any.
 *
 * Never beyond what a group can bear (see repair.ts), a few partitions at a time, those first that would miss another replica most. Where no broker is free to
 * take a replica, it stays where it is.
 */
import { bySharing, type Domains, domainsOf, mayHold } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';
import { isInternal } from '../base/internal-topics.ts';
import {
  type BrokerRegistration,
  domainsIn,
  type MetadataImage,
  namedReplicas,
  type PartitionImage,
  type TopicImage,
  takesReplicas,
} from '../metadata/image.ts';
import { type MetadataRecord, MOVING_REPLICAS_LEVEL } from '../metadata/records.ts';
import { heldOn, ReplicaIds, targetRecord, wantedReplicas } from './reassignment.ts';
import { bearable, isWhole } from './repair.ts';

/** Partitions whose replicas are on their way at a time: each takes bandwidth that producers want as well. */
export const MOVES_AT_A_TIME = 32;

export interface Evacuation {
  readonly records: readonly MetadataRecord[];
  /** Partitions with a replica to move and no broker for it, or too few whole replicas to move anything. */
  readonly stuck: number;
}

/** Brokers whose replicas are to go elsewhere, those of processes that hold partitions no more among them. A broker that drains is expected back, however long that takes. */
export function leavers(image: MetadataImage, isGone: (brokerId: BrokerId) => boolean): Set<BrokerId> {
  const found = new Set<BrokerId>();
  for (const { brokerId, state, fenced, roles } of image.brokers.values()) {
    if (state === 'decommissioning' || !roles.broker || (state === 'active' && fenced && isGone(brokerId))) found.add(brokerId);
  }
  return found;
}

/** Targets without `leaving`, as many as may be under way now. */
export function evacuate(image: MetadataImage, leaving: ReadonlySet<BrokerId>): Evacuation {
  if (image.featureLevel < MOVING_REPLICAS_LEVEL || leaving.size === 0) return { records: [], stuck: 0 };
  const { due, underWay } = survey(image, leaving);
  due.sort((a, b) => Number(b.internal) - Number(a.internal) || a.copies - b.copies);
  const takers = new Takers(image, leaving);
  const ids = new ReplicaIds(image);
  const records: MetadataRecord[] = [];
  let stuck = 0;
  for (const { topic, partition } of due) {
    if (underWay + records.length >= MOVES_AT_A_TIME) break;
    const wanted = wantedReplicas(partition);
    const taken = new Set(wanted.map(({ brokerId }) => brokerId));
    const replicas = wanted.map((replica) => {
      const taker = leaving.has(replica.brokerId) && bearable(image, partition) ? takers.take(taken, replica.brokerId) : undefined;
      if (taker === undefined) return replica;
      const { brokerId, directoryId } = taker;
      return heldOn(image, partition, brokerId) ?? { replicaId: ids.take(), brokerId, directoryId };
    });
    if (replicas.every((replica, at) => replica === wanted[at])) stuck++;
    else records.push(targetRecord(topic, partition, replicas));
  }
  return { records, stuck };
}

/** Decommissioned brokers that nothing names any more leave, and what was set for them with them. */
export function removals(image: MetadataImage): MetadataRecord[] {
  const empty = new Set<BrokerId>();
  for (const { brokerId, state } of image.brokers.values()) if (state === 'decommissioning') empty.add(brokerId);
  if (empty.size === 0) return [];
  for (const { partitions } of image.topics.values()) {
    for (const partition of partitions) {
      for (const { brokerId } of namedReplicas(partition)) empty.delete(brokerId);
      // Clients would be sent to a broker that nobody knows.
      if (partition.leader !== undefined) empty.delete(partition.leader);
    }
  }
  return [...empty].flatMap((brokerId) => [
    ...[...(image.brokerConfigs.get(brokerId)?.keys() ?? [])].map(
      (key) => ({ type: 'brokerConfig', brokerId, key, value: undefined }) as const,
    ),
    { type: 'removeBroker', brokerId } as const,
  ]);
}

interface Due {
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
  readonly internal: boolean;
  /** Voters that are whole and live. */
  readonly copies: number;
}

/** Partitions that are to have a replica on a broker that leaves, and how many others are on their way off one. What waits for a broker that is down takes nothing. */
function survey(image: MetadataImage, leaving: ReadonlySet<BrokerId>): { readonly due: Due[]; readonly underWay: number } {
  const due: Due[] = [];
  let underWay = 0;
  const isOnLeaver = ({ brokerId }: { readonly brokerId: BrokerId }) => leaving.has(brokerId);
  const isLive = ({ brokerId }: { readonly brokerId: BrokerId }) => image.brokers.get(brokerId)?.fenced === false;
  for (const topic of image.topics.values()) {
    const internal = isInternal(topic.name);
    for (const partition of topic.partitions) {
      if (wantedReplicas(partition).some(isOnLeaver)) {
        const copies = partition.replicas.filter((replica) => isWhole(image, partition, replica)).length;
        due.push({ topic, partition, internal, copies });
      } else if (partition.target?.replicas.every(isLive) && partition.replicas.some(isOnLeaver)) underWay++;
    }
  }
  return { due, underWay };
}

interface Taker {
  readonly broker: BrokerRegistration;
  readonly domains: Domains;
  replicas: number;
}

/** Brokers that take replicas: live, active ones. */
export class Takers {
  readonly #image: MetadataImage;
  readonly #takers = new Map<BrokerId, Taker>();

  constructor(image: MetadataImage, leaving: ReadonlySet<BrokerId>) {
    this.#image = image;
    for (const broker of image.brokers.values()) {
      if (takesReplicas(broker) && !leaving.has(broker.brokerId))
        this.#takers.set(broker.brokerId, { broker, domains: domainsOf(broker), replicas: 0 });
    }
    for (const { partitions } of image.topics.values()) {
      for (const partition of partitions) {
        for (const { brokerId } of wantedReplicas(partition)) {
          const taker = this.#takers.get(brokerId);
          if (taker !== undefined) taker.replicas++;
        }
      }
    }
  }

  /** One that is not in `taken`, in the place of `leaver` there, if there is one: the best by failure-domains.ts, and of those the one with the fewest replicas. */
  take(taken: Set<BrokerId>, leaver?: BrokerId): BrokerRegistration | undefined {
    const others = [...taken].filter((brokerId) => brokerId !== leaver).map((brokerId) => domainsIn(this.#image, brokerId));
    const from = leaver === undefined ? undefined : domainsIn(this.#image, leaver);
    let best: Taker | undefined;
    for (const taker of this.#takers.values()) {
      if (taken.has(taker.broker.brokerId) || !mayHold(taker.domains, others, from)) continue;
      const order = best === undefined ? -1 : bySharing(taker.domains, best.domains, others) || taker.replicas - best.replicas;
      if (order < 0) best = taker;
    }
    if (best === undefined) return undefined;
    best.replicas++;
    if (leaver !== undefined) taken.delete(leaver);
    taken.add(best.broker.brokerId);
    return best.broker;
  }
}
