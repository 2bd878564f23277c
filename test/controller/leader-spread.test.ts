/** Tests the choice of preferred leaders by measured load, over hours of virtual time. The metadata is real, and the load is synthetic. */

import { describe, expect, test } from 'vitest';
import { runToEnd } from '../../src/base/effort.ts';
import type { BrokerId } from '../../src/base/ids.ts';
import { LeaderSpread, MAX_MOVES_PER_CHECK, preferenceRecords, UNEVEN_CHECKS_REQUIRED } from '../../src/controller/leader-spread.ts';
import { reassignRecords, reportRecords } from '../../src/controller/reassignment.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { Quorum, topicId } from './quorum.ts';

const MINUTE = 60_000;
const STEP_MS = 10_000;

/** Five brokers, of which three hold replicas. They lead partitions, report their load and carry out decisions. */
class Cluster {
  readonly quorum: Quorum;
  readonly spread = new LeaderSpread(() => MINUTE);
  readonly settled = new Set([1, 2, 3, 4, 5] as BrokerId[]);
  readonly telling = new Set([1, 2, 3, 4, 5] as BrokerId[]);
  /** Returns a partition's bytes per second. */
  loadOf: (partition: number, nowMs: number) => number;
  now = 0;
  /** When preferred leaders changed, and how many. */
  readonly changes: [atMs: number, partitions: number][] = [];
  /** When each partition's preferred leader changed. */
  readonly movedMs = new Map<number, number[]>();

  constructor(preferred: readonly number[], loadOf: (partition: number, nowMs: number) => number) {
    const orders = [
      [0, 1, 2],
      [1, 2, 0],
      [2, 0, 1],
    ];
    this.quorum = new Quorum(preferred.map((brokerId) => orders[brokerId - 1]!));
    this.loadOf = loadOf;
    for (const partition of preferred.keys()) this.#lead(partition);
    this.spread.begin(0);
  }

  get partitions() {
    return this.quorum.image.topics.get(topicId)!.partitions;
  }

  /** Returns each broker's sum over the partitions whose preferred leader it is. */
  sums(of: (partition: number) => number): number[] {
    const sums = [0, 0, 0];
    for (const { partition, replicas } of this.partitions) sums[replicas[0]!.brokerId - 1]! += of(partition);
    return sums;
  }

  run(minutes: number): void {
    for (const end = this.now + minutes * MINUTE; this.now < end; this.now += STEP_MS) {
      for (const brokerId of this.telling) this.#report(brokerId);
      const moves = runToEnd(this.spread.check(this.quorum.image, this.now, this.settled));
      if (moves.length === 0) continue;
      this.changes.push([this.now, moves.length]);
      this.quorum.apply(preferenceRecords(this.quorum.image, moves));
      for (const { partition } of moves) {
        this.movedMs.set(partition, [...(this.movedMs.get(partition) ?? []), this.now]);
        this.#reach(partition);
      }
    }
  }

  #report(brokerId: BrokerId): void {
    const led = this.partitions.filter(({ leader }) => leader === brokerId);
    const heaviest = led.map(({ partition }) => ({ topicId, partition, weight: this.loadOf(partition, this.now) }));
    heaviest.sort((a, b) => b.weight - a.weight);
    const weight = heaviest.reduce((sum, each) => sum + each.weight, 0);
    this.spread.recordLoad(brokerId, { weight, partitions: led.length, heaviest: heaviest.slice(0, 5) });
  }

  /** The leader commits the new order and transfers leadership. */
  #reach(partition: number): void {
    const { target, targetEpoch, leader, leaderEpoch, configuration } = this.partitions[partition]!;
    const report = { topicId, partition, leaderEpoch, index: configuration.index + 1, targetEpoch, voters: target!.replicas };
    this.quorum.apply(reportRecords(this.quorum.image, { brokerId: leader!, incarnation: 1, committed: [report], failed: [] }));
    this.#lead(partition);
  }

  #lead(partition: number): void {
    const { replicas, leaderEpoch } = this.partitions[partition]!;
    this.quorum.apply([{ type: 'partitionLeader', topicId, partition, leader: replicas[0]!.brokerId, leaderEpoch: leaderEpoch + 1 }]);
  }
}

const spreadOf = (sums: readonly number[]) => (Math.max(...sums) - Math.min(...sums)) / (sums.reduce((sum, each) => sum + each, 0) / 3);
const twelve = [1, 2, 3, 1, 2, 3, 1, 2, 3, 1, 2, 3];

describe('preferred leaders', () => {
  test('skewed load is balanced without changing leader counts, and then nothing moves for hours', () => {
    // Broker 1 leads the four busiest partitions.
    const load = (partition: number) => (partition % 3 === 0 ? 20e6 : 2e6) + partition * 1e5;
    const cluster = new Cluster(twelve, load);
    expect(spreadOf(cluster.sums(load))).toBeGreaterThan(2);
    cluster.run(10);
    expect(spreadOf(cluster.sums(load))).toBeLessThan(0.8);
    expect(cluster.sums(() => 1)).toEqual([4, 4, 4]);
    expect(cluster.changes[0]![0]).toBeGreaterThanOrEqual(UNEVEN_CHECKS_REQUIRED * MINUTE);
    const { length } = cluster.changes;
    cluster.run(4 * 60);
    expect(cluster.changes).toHaveLength(length);
  });

  test('random noise never causes a move', () => {
    const random = new SeededRandom(7);
    const noise = new Map<string, number>();
    // Each partition varies by 30% either way, like the one-minute mean of a load that doubles and halves.
    const load = (partition: number, nowMs: number) => {
      const key = `${partition}/${Math.floor(nowMs / MINUTE)}`;
      if (!noise.has(key)) noise.set(key, 10e6 * (0.7 + 0.6 * (random.uint32() / 2 ** 32)));
      return noise.get(key)!;
    };
    const cluster = new Cluster(twelve, load);
    cluster.run(24 * 60);
    expect(cluster.changes).toEqual([]);
  });

  test('under shifting load, a partition that was moved stays for half an hour', () => {
    // The four hot partitions change every ten minutes.
    const cluster = new Cluster(twelve, (partition, nowMs) => ((partition + Math.floor(nowMs / (10 * MINUTE))) % 3 === 0 ? 30e6 : 1e6));
    cluster.run(12 * 60);
    const staysMs = [...cluster.movedMs.values()].flatMap((times) => times.slice(1).map((atMs, at) => atMs - times[at]!));
    expect(staysMs.length).toBeGreaterThan(0);
    expect(Math.min(...staysMs)).toBeGreaterThanOrEqual(30 * MINUTE);
  });

  test('a single hot partition does not cause repeated moves', () => {
    const cluster = new Cluster(twelve, (partition) => (partition === 0 ? 200e6 : 3e6));
    cluster.run(6 * 60);
    expect(cluster.changes.length).toBeLessThanOrEqual(1);
  });

  test('leader counts are balanced, a few moves per minute', () => {
    const cluster = new Cluster(
      Array.from({ length: 300 }, () => 2),
      () => 0,
    );
    cluster.run(60);
    expect(cluster.sums(() => 1)).toEqual([100, 100, 100]);
    expect(Math.max(...cluster.changes.map(([, partitions]) => partitions))).toBeLessThanOrEqual(MAX_MOVES_PER_CHECK + 2);
    expect(cluster.changes.length).toBeGreaterThanOrEqual(200 / (MAX_MOVES_PER_CHECK + 2));
  });

  test('a small difference in leader counts is left alone', () => {
    const cluster = new Cluster([1, 1, 1, 2, 3], () => 0);
    cluster.run(60);
    expect(cluster.changes).toEqual([]);
  });

  test('a draining or offline broker neither gains nor loses leaderships', () => {
    const load = (partition: number) => (partition % 3 === 0 ? 20e6 : 2e6);
    const cluster = new Cluster(twelve, load);
    cluster.settled.delete(3 as BrokerId);
    cluster.run(30);
    expect(cluster.changes.length).toBeGreaterThan(0);
    const [one, two, three] = cluster.sums(load);
    expect(three).toBe(8e6);
    expect(Math.abs(one! - two!)).toBeLessThan(0.2 * one!);
  });

  test('load is ignored until every live broker has reported its load', () => {
    const cluster = new Cluster(twelve, (partition) => (partition % 3 === 0 ? 20e6 : 2e6));
    cluster.telling.delete(2 as BrokerId);
    cluster.run(30);
    expect(cluster.changes).toEqual([]);
  });

  test('a new controller forgets earlier imbalances and measurements', () => {
    let hot = 20e6;
    const cluster = new Cluster(twelve, (partition) => (partition % 3 === 0 ? hot : 2e6));
    cluster.run(UNEVEN_CHECKS_REQUIRED);
    expect(cluster.changes).toEqual([]);
    cluster.spread.begin(cluster.now);
    cluster.run(UNEVEN_CHECKS_REQUIRED);
    expect(cluster.changes).toEqual([]);
    cluster.spread.begin(cluster.now);
    hot = 2e6;
    cluster.run(30);
    expect(cluster.changes).toEqual([]);
  });

  test('moving partitions are left alone, and others change instead', () => {
    const cluster = new Cluster(Array(12).fill(1), () => 0);
    const moving = [0, 1, 2, 3];
    const name = cluster.quorum.image.topics.get(topicId)!.name;
    const brokers = [1, 4, 5] as BrokerId[];
    cluster.quorum.apply(
      reassignRecords(
        cluster.quorum.image,
        moving.map((partition) => ({ topic: name, partition, brokers })),
      ),
    );
    cluster.run(30);
    expect(cluster.sums(() => 1)).toEqual([4, 4, 4]);
    expect(moving.map((partition) => cluster.partitions[partition]!.target?.replicas.map(({ brokerId }) => brokerId))).toEqual(
      moving.map(() => brokers),
    );
  });

  test('a planned change is dropped if the partition has changed since', () => {
    const { quorum, partitions } = new Cluster(twelve, () => 0);
    const move = { topic: 'orders', partition: 0, replicas: [1, 2, 3] as BrokerId[], target: [2, 1, 3] as BrokerId[], bytes: 0 };
    const name = quorum.image.topics.get(topicId)!.name;
    expect(preferenceRecords(quorum.image, [{ ...move, topic: name }])).toHaveLength(1);
    expect(preferenceRecords(quorum.image, [{ ...move, topic: name, replicas: [2, 1, 3] as BrokerId[] }])).toEqual([]);
    expect(preferenceRecords(quorum.image, [{ ...move, topic: 'gone' }])).toEqual([]);
    expect(partitions[0]!.replicas.map(({ brokerId }) => brokerId)).toEqual([1, 2, 3]);
  });
});
