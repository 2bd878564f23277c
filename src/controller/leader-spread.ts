/**
 * Chooses other preferred leaders where brokers lead unevenly, by count or by what leading costs them, as their heartbeats say. A preferred leader is the first
 * replica, so a choice is a target with the same replicas in another order, and leadership follows (balance.ts).
 *
 * What is measured is never the same for long, and a leadership that moves costs clients a moment. So: loads are means over some minutes; brokers must be uneven by far,
 * at several checks in a row; an exchange must be worth it (replica-balance.ts); a few leaderships change in a minute; and one that did stays for a while. What is measured belongs to a partition's
 * preferred leader, whoever leads it just now: brokers that are down or drain for a while change nothing.
 */
import type { BrokerId, TopicId } from '../base/ids.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { type MetadataRecord, MOVING_REPLICAS_LEVEL } from '../metadata/records.ts';
import { isLost, targetRecord } from './reassignment.ts';
import { type BalanceMove, type BalancePartition, LOAD_BEGIN, planLeaders } from './replica-balance.ts';
import type { LeaderLoad } from './types.ts';

/** What the newest measurement counts in the mean. */
const NEWEST_SHARE = 0.2;
/** Checks in a row at which there must have been something to change. */
export const PATIENCE = 3;
/** The most preferred leaders that change at a check, or one or a few more. */
export const MOST_PER_CHECK = 50;
/** A partition keeps a preferred leader that was chosen here for so long. */
export const REST_MS = 30 * 60_000;
/** Counts are uneven from a difference of so many leaderships on, and of such a share of the mean. */
export const COUNT_SLACK = 3;
const COUNT_BEGIN = 0.2;
/** Bytes a second: a broker that leads so much more than another does not feel it. */
export const LEAST_LOAD = 5e6;

interface Partition extends BalancePartition {
  readonly topicId: TopicId;
}

export class LeaderSpread {
  /** What brokers said last. */
  readonly #loads = new Map<BrokerId, LeaderLoad>();
  /** Of each partition that carries something, the mean. */
  #means = new Map<string, number>();
  /** When preferred leaders were chosen. */
  readonly #chosenMs = new Map<string, number>();
  readonly #intervalMs: () => number;
  #checkedMs = 0;
  /** Checks in a row that found something to change. */
  #uneven = 0;
  /** What was begun is brought to an end, and not only as far as it would not have been begun. */
  #begun = false;

  /** From one check to the next; read at each use. */
  constructor(intervalMs: () => number) {
    this.#intervalMs = intervalMs;
  }

  /** A controller begins without a memory. */
  begin(nowMs: number): void {
    this.#loads.clear();
    this.#means.clear();
    this.#chosenMs.clear();
    this.#checkedMs = nowMs;
    this.#uneven = 0;
    this.#begun = false;
  }

  heard(brokerId: BrokerId, load: LeaderLoad | undefined): void {
    if (load !== undefined) this.#loads.set(brokerId, load);
  }

  /** What is to change now. `settled`: brokers that may lead more or less; the others keep what they have. */
  check(image: MetadataImage, nowMs: number, settled: ReadonlySet<BrokerId>): readonly BalanceMove[] {
    if (nowMs - this.#checkedMs < this.#intervalMs() || image.featureLevel < MOVING_REPLICAS_LEVEL) return [];
    this.#checkedMs = nowMs;
    for (const [key, chosenMs] of this.#chosenMs) if (nowMs - chosenMs >= REST_MS) this.#chosenMs.delete(key);
    const partitions = this.#partitionsOf(image);
    const brokers = [...image.brokers.keys()].map((brokerId) => ({ brokerId, takes: settled.has(brokerId) }));
    const moves = this.#begun || isUneven(partitions, settled) ? planLeaders(brokers, partitions, MOST_PER_CHECK) : [];
    this.#begun &&= moves.length > 0;
    this.#uneven = moves.length === 0 ? 0 : this.#uneven + 1;
    if (this.#uneven < PATIENCE) return [];
    this.#begun = true;
    // The next ones after a check that sees what these did.
    this.#uneven = PATIENCE - 2;
    for (const { topic, partition } of moves) this.#chosenMs.set(`${image.topicIds.get(topic)}-${partition}`, nowMs);
    return moves;
  }

  #partitionsOf(image: MetadataImage): Partition[] {
    const measured = this.#measured(image);
    const means = new Map<string, number>();
    const partitions: Partition[] = [];
    for (const { topicId, name: topic, partitions: all } of image.topics.values()) {
      for (const partitionImage of all) {
        const { partition, target, replicas, leader } = partitionImage;
        const key = `${topicId}-${partition}`;
        const fixed = target !== undefined || this.#chosenMs.has(key) || replicas.some((replica) => isLost(image, partitionImage, replica));
        const load = this.#mean(key, leader && measured?.(key, leader));
        if (load >= 1) means.set(key, load);
        partitions.push({
          topicId,
          topic,
          partition,
          replicas: replicas.map(({ brokerId }) => brokerId),
          bytes: 0,
          load: measured && load,
          fixed,
        });
      }
    }
    this.#means = means;
    return partitions;
  }

  #mean(key: string, measured: number | undefined): number {
    const before = this.#means.get(key) ?? measured ?? 0;
    return before + NEWEST_SHARE * ((measured ?? before) - before);
  }

  /** What leading a partition costs; of one that is not among its leader's heaviest, the mean of the others. Undefined while a live broker has not said: then only counts count. */
  #measured({ brokers }: MetadataImage): ((key: string, leader: BrokerId) => number | undefined) | undefined {
    const weights = new Map<string, number>();
    const others = new Map<BrokerId, number>();
    for (const brokerId of this.#loads.keys()) if (!brokers.has(brokerId)) this.#loads.delete(brokerId);
    for (const { brokerId, fenced } of brokers.values()) {
      const load = this.#loads.get(brokerId);
      if (load === undefined && !fenced) return undefined;
      if (load === undefined || fenced) continue;
      let rest = load.weight;
      for (const { topicId, partition, weight } of load.heaviest) {
        weights.set(`${brokerId}/${topicId}-${partition}`, weight);
        rest -= weight;
      }
      others.set(brokerId, Math.max(0, rest) / Math.max(1, load.partitions - load.heaviest.length));
    }
    return (key, leader) => weights.get(`${leader}/${key}`) ?? others.get(leader);
  }
}

/** Whether a plan is worth its while. Of brokers that hold nothing nobody can lead less or more. */
function isUneven(partitions: readonly Partition[], settled: ReadonlySet<BrokerId>): boolean {
  const led = new Map<BrokerId, { count: number; load: number }>();
  for (const { replicas, load = 0 } of partitions) {
    replicas.forEach((brokerId, at) => {
      if (!settled.has(brokerId)) return;
      const broker = led.get(brokerId) ?? { count: 0, load: 0 };
      led.set(brokerId, broker);
      if (at > 0) return;
      broker.count++;
      broker.load += load;
    });
  }
  const differs = (values: readonly number[], least: number, share: number): boolean => {
    const mean = values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
    return Math.max(0, ...values) - Math.min(Number.MAX_VALUE, ...values) >= Math.max(least, share * mean);
  };
  const brokers = [...led.values()];
  return (
    differs(
      brokers.map(({ count }) => count),
      COUNT_SLACK,
      COUNT_BEGIN,
    ) ||
    differs(
      brokers.map(({ load }) => load),
      LEAST_LOAD,
      LOAD_BEGIN,
    )
  );
}

/** The records of what is still so: nobody has changed the partition meanwhile. */
export function preferenceRecords(image: MetadataImage, moves: readonly BalanceMove[]): MetadataRecord[] {
  return moves.flatMap(({ topic: name, partition: number, replicas, target }) => {
    const topicId = image.topicIds.get(name);
    const topic = topicId && image.topics.get(topicId);
    const partition = topic?.partitions[number];
    if (topic === undefined || partition === undefined || partition.target !== undefined) return [];
    if (partition.replicas.length !== replicas.length || partition.replicas.some(({ brokerId }, at) => brokerId !== replicas[at]))
      return [];
    return [
      targetRecord(
        topic,
        partition,
        target.flatMap((brokerId) => partition.replicas.find((replica) => replica.brokerId === brokerId) ?? []),
      ),
    ];
  });
}
