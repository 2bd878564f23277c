/**
 * Chooses new preferred leaders when leadership is uneven: by count, by the load that brokers report in heartbeats, or within a topic. The
 * preferred leader is the first replica, so each choice is a target with the same replicas in a different order. Leadership then follows
 * (leader-return.ts).
 *
 * Measurements fluctuate, and moving a leadership briefly delays clients. Changes are therefore damped:
 * - Loads are averaged over several minutes.
 * - The imbalance must be large, and must persist for several consecutive checks.
 * - A swap must bring a worthwhile gain (planner/even-leaders.ts).
 * - Only a few leaderships change per minute, and a changed one stays in place for a while.
 *
 * A partition's load is attributed to its preferred leader, whichever broker currently leads it. So brokers that are temporarily offline or
 * draining cause no changes.
 */

import { Effort, type Sliced } from '../base/effort.ts';
import type { BrokerId, TopicId } from '../base/ids.ts';
import { leaderRacksOf } from '../base/leader-racks.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { LOAD_GAP_TO_BEGIN } from './planner/even-leaders.ts';
import { planLeaders, planTopicLeaders } from './planner/plans.ts';
import type { PlannedMove, PlannerPartition } from './planner/types.ts';
import { isLost, targetRecord } from './reassignment.ts';
import type { LeaderLoad } from './types.ts';

/** The weight of the newest measurement in the moving average. */
const NEWEST_SHARE = 0.2;
/** The number of consecutive checks that must find something to change. */
export const UNEVEN_CHECKS_REQUIRED = 3;
/** The limit on preferred leaders changed per check. A check may exceed it by a few. */
export const MAX_MOVES_PER_CHECK = 50;
/** How long a partition keeps a preferred leader that was chosen here. */
export const COOLDOWN_MS = 30 * 60_000;
/** The brokers' leader counts are uneven if they differ by at least this many, and also by at least the share COUNT_BEGIN of their mean. */
export const COUNT_SLACK = 3;
const COUNT_BEGIN = 0.2;
/** Load differences below this many bytes per second are negligible. */
export const MIN_LOAD = 5e6;
/** The effort of looking up one partition's load (base/effort.ts). */
const PARTITION_EFFORT = 30;

/** A partition as input for balancing leaderships by their load, with its topic's id. */
interface LoadedPartition extends PlannerPartition {
  readonly topicId: TopicId;
}

/**
 * Decides when to choose new preferred leaders, with the damping described above. It keeps the brokers' reported loads and a moving average
 * for each partition. All of that is soft state, which {@link begin} resets.
 */
export class LeaderSpread {
  /** The last load that each broker reported. */
  readonly #loads = new Map<BrokerId, LeaderLoad>();
  /** The average load of each partition that has traffic. */
  #means = new Map<string, number>();
  /** When each partition's preferred leader was chosen. */
  readonly #chosenMs = new Map<string, number>();
  readonly #intervalMs: () => number;
  #checkedMs = 0;
  /** The number of consecutive checks that found something to change. */
  #uneven = 0;
  /** True while a rebalancing is in progress. It then runs to completion, instead of stopping at the threshold that triggered it. */
  #begun = false;

  /** `intervalMs` returns the time between checks. It is called on each use. */
  constructor(intervalMs: () => number) {
    this.#intervalMs = intervalMs;
  }

  /** Resets all state. A new controller starts without history. */
  begin(nowMs: number): void {
    this.#loads.clear();
    this.#means.clear();
    this.#chosenMs.clear();
    this.#checkedMs = nowMs;
    this.#uneven = 0;
    this.#begun = false;
  }

  recordLoad(brokerId: BrokerId, load: LeaderLoad | undefined): void {
    if (load !== undefined) this.#loads.set(brokerId, load);
  }

  /** Returns the changes to make now. Only `settled` brokers gain or lose leaderships. */
  *check(image: MetadataImage, nowMs: number, settled: ReadonlySet<BrokerId>): Sliced<readonly PlannedMove[]> {
    if (nowMs - this.#checkedMs < this.#intervalMs()) return [];
    this.#checkedMs = nowMs;
    for (const [key, chosenMs] of this.#chosenMs) if (nowMs - chosenMs >= COOLDOWN_MS) this.#chosenMs.delete(key);
    const partitions = yield* this.#partitionsOf(image);
    const brokers = Array.from(image.brokers.values(), ({ brokerId, rack }) => ({ brokerId, rack, eligible: settled.has(brokerId) }));
    const isDue = this.#begun || (yield* isUneven(partitions, settled));
    // Topics are spread at any time, because their counts do not fluctuate.
    const plan = isDue ? planLeaders : planTopicLeaders;
    const moves = yield* plan(brokers, yield* withoutNoise(partitions), MAX_MOVES_PER_CHECK);
    this.#begun &&= moves.length > 0;
    this.#uneven = moves.length === 0 ? 0 : this.#uneven + 1;
    if (this.#uneven < UNEVEN_CHECKS_REQUIRED) return [];
    this.#begun = isDue;
    // Set the counter back so that one check is skipped before the next moves. The measured loads then have time to reflect the moves just
    // made.
    this.#uneven = UNEVEN_CHECKS_REQUIRED - 2;
    for (const { topic, partition } of moves) this.#chosenMs.set(`${image.topicIds.get(topic)}-${partition}`, nowMs);
    return moves;
  }

  *#partitionsOf(image: MetadataImage): Sliced<LoadedPartition[]> {
    const effort = new Effort();
    const measured = yield* this.#measured(image);
    const means = new Map<string, number>();
    const partitions: LoadedPartition[] = [];
    for (const { topicId, name: topic, partitions: all, configs } of image.topics.values()) {
      const leaderRacks = leaderRacksOf({ configs });
      for (const partitionImage of all) {
        const { partition, target, replicas, leader, pinned = false } = partitionImage;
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
          pinned,
          leaderRacks,
        });
        if (effort.spend(PARTITION_EFFORT)) yield;
      }
    }
    this.#means = means;
    return partitions;
  }

  #mean(key: string, measured: number | undefined): number {
    const before = this.#means.get(key) ?? measured ?? 0;
    return before + NEWEST_SHARE * ((measured ?? before) - before);
  }

  /**
   * Returns a function that gives the load of leading a partition. A partition that is not among its leader's heaviest gets the mean of the
   * remaining load. Returns undefined until every live broker has reported. Until then, only leader counts are balanced.
   */
  *#measured({ brokers }: MetadataImage): Sliced<((key: string, leader: BrokerId) => number | undefined) | undefined> {
    const effort = new Effort();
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
      if (effort.spend(PARTITION_EFFORT * load.heaviest.length)) yield;
    }
    return (key, leader) => weights.get(`${leader}/${key}`) ?? others.get(leader);
  }
}

/**
 * Sets the loads of all partitions to zero if their total is negligible, so that a plan does not move leaders because of noise.
 */
function* withoutNoise(partitions: readonly LoadedPartition[]): Sliced<readonly LoadedPartition[]> {
  const isQuiet = partitions.reduce((sum, { load = 0 }) => sum + load, 0) < MIN_LOAD;
  if (!isQuiet) return partitions;
  const effort = new Effort();
  const unloaded: LoadedPartition[] = [];
  for (const partition of partitions) {
    unloaded.push({ ...partition, load: 0 });
    if (effort.spend(PARTITION_EFFORT)) yield;
  }
  return unloaded;
}

/**
 * Whether the brokers' leader counts or loads differ enough to plan changes. Ignores brokers without replicas, because they cannot lead
 * anything.
 */
function* isUneven(partitions: readonly LoadedPartition[], settled: ReadonlySet<BrokerId>): Sliced<boolean> {
  const effort = new Effort();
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
    if (effort.spend(replicas.length)) yield;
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
      MIN_LOAD,
      LOAD_GAP_TO_BEGIN,
    )
  );
}

/** Returns records for the moves that are still valid, skipping partitions that have changed since they were planned. */
export function preferenceRecords(image: MetadataImage, moves: readonly PlannedMove[]): MetadataRecord[] {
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
