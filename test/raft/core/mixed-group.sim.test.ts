import { expect, test } from 'vitest';
import type { Entry } from '../../../src/entry/entry.ts';
import { seeds, upTo } from '../../seeds.ts';
import { MixedGroup, type StoredReplica } from './mixed-group.ts';

const SEEDS = 200;
/** After the restart, a term gets its second leader. */
const SECOND_LEADER_SEED = 1_075;
/** It once made a leader commit entries of which its follower had released a different version. */
const RELEASED_ENTRIES_SEED = 2_278;

const isSame = (a: Entry | undefined, b: Entry | undefined) =>
  a !== undefined && b !== undefined && a.chainHigh === b.chainHigh && a.chainLow === b.chainLow;

/**
 * True if an entry committed on one replica differs on the other, or if entries of the same term differ. No replica can detect the latter
 * from its own log.
 */
function contradict(one: StoredReplica, other: StoredReplica): boolean {
  const differs = (entry: Entry, at: number) => other.log[at] !== undefined && !isSame(entry, other.log[at]);
  return one.log.some((entry, at) => differs(entry, at) && (at < Math.max(one.commit, other.commit) || entry.term === other.log[at]?.term));
}

test('replicas whose logs were mixed with those of their copies keep working if a majority of them agrees', () => {
  let conflicting = 0;
  let set = 0;
  for (const seed of seeds([...upTo(SEEDS / 2), SECOND_LEADER_SEED, RELEASED_ENTRIES_SEED], SEEDS / 2)) {
    const group = new MixedGroup(seed);
    const { originals, random } = group;
    group.run(60, 0.3);
    group.mix(20 + random.below(150));
    const cleanly = random.chance(0.5);
    for (const replica of originals) group.stop(replica, cleanly);
    const before = originals.map((replica) => group.stored(replica));
    const pairs = [[0, 1] as const, [1, 2] as const, [0, 2] as const];
    const agreeing = pairs.filter(([a, b]) => !contradict(before[a]!, before[b]!));
    if (agreeing.length < 3) conflicting++;

    for (const replica of originals) replica.start();
    const whole = () => originals.filter(({ core }) => core !== undefined && core.damage === undefined);
    const leader = () => whole().find(({ core }) => core?.isReady === true);
    const isSettled = () => {
      const last = leader()?.durable.at(-1);
      return whole().length >= 2 && whole().every(({ core, durable }) => isSame(durable.at(-1), last) && core?.commitIndex === last?.index);
    };
    const leads = group.run(600, 0, () => leader() !== undefined);
    // If a copy cast a replica's vote, a term can get a second leader. Its entries then contradict logs that agreed until now.
    const isSecondLeader = before.some(({ log }) => log.at(-1)?.term === (leader()?.core?.term ?? 0));
    if (seed === SECOND_LEADER_SEED) expect(isSecondLeader).toBe(true);
    for (const replica of originals) group.propose(replica);
    const settles = leads && group.run(600, 0.02, isSettled);
    if (agreeing.length > 0 && !isSecondLeader) expect(settles, `seed ${seed}: a majority agreed, and does not go on`).toBe(true);
    if (settles) set++;

    for (const [at, { core, durable }] of originals.entries()) {
      const { log, commit } = before[at]!;
      if (core === undefined || core.damage !== undefined) continue;
      const last = core.commitIndex - 1;
      const copies = originals.filter((other) => isSame(other.durable[last], durable[last])).length;
      if (last >= log.length) expect(copies, `seed ${seed}: replica ${at + 1} committed a new entry that only it has`).toBeGreaterThan(1);
      const cut = log.slice(0, commit).findIndex((entry, index) => !isSame(entry, durable[index]));
      expect(cut, `seed ${seed}: replica ${at + 1} gave up entry ${cut + 1}, which it had committed`).toBe(-1);
    }
    if (!settles) continue;
    for (const replica of originals) if (replica.core?.damage !== undefined) group.restart(replica, 1);
    const isWhole = () => isSettled() && originals.every(({ core }) => core?.damage === undefined && core?.probation === 0);
    expect(group.run(600, 0.02, isWhole), `seed ${seed}: who was quarantined does not return`).toBe(true);
  }
  // Otherwise the test would prove nothing.
  expect(conflicting).toBeGreaterThan(SEEDS / 5);
  expect(set).toBeGreaterThan(SEEDS * 0.95);
});
