import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { CHECKS_PER_ROUND, MAX_VISITS, Quiescence, WAKES_PER_TICK } from '../../../src/raft/liveness/quiescence.ts';
import type { RaftReplica } from '../../../src/raft/replica/replica.ts';
import { groupKey } from './cluster.ts';

const here = 1 as BrokerId;
const there = 2 as BrokerId;

/** A group with its leader replica on broker 1 and a follower replica on broker 2. */
function groupOf(number: number) {
  const core = {
    quiesced: false,
    damage: undefined,
    term: 1,
    role: 'follower',
    progress: () => [] as { silent: boolean; brokerId: BrokerId }[],
  };
  const common = { group: groupKey(number), closed: false, leaderBroker: here, release: () => true, isMember: () => true, wake: () => {} };
  const follower = { ...common, core: { ...core } };
  const leader = { ...common, core: { ...core, role: 'leader', progress: () => [{ silent: false, brokerId: there }] } };
  return { leader, follower };
}

const steps = fc.array(fc.record({ group: fc.nat(5), what: fc.constantFrom('quiesce', 'quiesce', 'wake', 'close', 'term') }), {
  maxLength: 60,
});

test("two brokers' digests of quiesced groups match after any history, and differ if a group changes on one side only", async () => {
  await fc.assert(
    fc.property(steps, fc.nat(5), (history, alone) => {
      const ours = new Quiescence(here, () => true);
      const theirs = new Quiescence(there, () => true);
      const sides = [
        { of: ours, replica: 'leader' },
        { of: theirs, replica: 'follower' },
      ] as const;
      const groups = Array.from({ length: 6 }, (_, number) => groupOf(number));
      const settle = (side: (typeof sides)[number], group: ReturnType<typeof groupOf>, isQuiesced: boolean) => {
        const replica = group[side.replica];
        replica.core.quiesced = isQuiesced;
        side.of.settle(replica as unknown as RaftReplica);
      };
      for (const side of sides) for (const group of groups) side.of.add(group[side.replica] as unknown as RaftReplica);
      for (const { group: number, what } of history) {
        const group = groups[number]!;
        // The sides act one after the other, as brokers do.
        for (const side of sides) {
          // The replica is closed while quiesced, and then reopened.
          if (what === 'close') side.of.remove(group[side.replica] as unknown as RaftReplica);
          if (what === 'close') group[side.replica].core.quiesced = false;
          if (what === 'close') side.of.add(group[side.replica] as unknown as RaftReplica);
          else settle(side, group, false);
          if (what === 'term') group[side.replica].core.term++;
          if (what === 'quiesce') settle(side, group, true);
        }
        expect(theirs.differs(here, ours.ledWith(there), 0, 1)).toBe(false);
      }
      const quiescent = groups.filter(({ leader }) => leader.core.quiesced).length;
      expect([ours.activeCount, theirs.activeCount]).toEqual([6 - quiescent, 6 - quiescent]);
      expect(ours.ledWith(there).count).toBe(quiescent);
      const group = groups[alone]!;
      settle(sides[1], group, !group.follower.core.quiesced);
      expect([1, 2].map(() => theirs.differs(here, ours.ledWith(there), 0, 1))).toEqual([false, true]);
    }),
    { numRuns: 300 },
  );
});

test('digests with equal counts differ if the groups or their terms differ', () => {
  for (const [number, term] of [
    [1, 1],
    [0, 2],
  ] as const) {
    const ours = new Quiescence(here, () => true);
    const theirs = new Quiescence(there, () => true);
    const { leader } = groupOf(0);
    const { follower } = groupOf(number);
    follower.core.term = term;
    ours.add(leader as unknown as RaftReplica);
    theirs.add(follower as unknown as RaftReplica);
    leader.core.quiesced = follower.core.quiesced = true;
    ours.settle(leader as unknown as RaftReplica);
    theirs.settle(follower as unknown as RaftReplica);
    expect([1, 2].map(() => theirs.differs(here, ours.ledWith(there), 0, 1))).toEqual([false, true]);
  }
});

function quiescentFollowers(count: number) {
  const quiescence = new Quiescence(there, () => true);
  const woken: number[] = [];
  const replicas = Array.from({ length: count }, (_, number) => {
    const { follower } = groupOf(number);
    follower.core.quiesced = true;
    const replica = { ...follower, wake: () => woken.push(number) } as unknown as RaftReplica;
    quiescence.add(replica);
    quiescence.settle(replica);
    return replica;
  });
  return { quiescence, woken, replicas };
}

test('after a difference, the groups wake a few at each tick, unless they are gone by then', () => {
  const { quiescence, woken, replicas } = quiescentFollowers(2 * WAKES_PER_TICK + 2);
  quiescence.wakeFollowed(here);
  expect(woken.splice(0)).toHaveLength(WAKES_PER_TICK);
  quiescence.remove(replicas.at(-1)!);
  const counts = Array.from({ length: 3 }, () => {
    quiescence.wakeSome();
    return woken.splice(0).length;
  });
  expect(counts).toEqual([WAKES_PER_TICK, 1, 0]);
});

test.each([
  [100, 51],
  [4_000, 201],
])('with %i groups, differences that keep changing wake them at heartbeat %i', (count, heartbeats) => {
  const { quiescence } = quiescentFollowers(count);
  let seq = 1;
  while (!quiescence.differs(here, { count, hash: seq }, 0, 1)) seq++;
  expect(seq).toBe(heartbeats);
});

test.each([
  [MAX_VISITS, 1],
  [2 * MAX_VISITS, 2],
  [20 * MAX_VISITS, CHECKS_PER_ROUND],
])('%i leaders that wait for answers are each checked once in %i calls, until they no longer wait', (count, calls) => {
  const quiescence = new Quiescence(here, () => true);
  const checked: number[] = [];
  let waits = true;
  for (let number = 0; number < count; number++) {
    const { leader } = groupOf(number);
    const checkLanes = () => checked.push(number) > 0 && waits;
    const replica = { ...leader, replicaId: 1, core: { ...leader.core, quiesced: true, leader: 1 }, checkLanes } as unknown as RaftReplica;
    quiescence.add(replica);
    quiescence.settle(replica);
  }
  for (let call = 0; call < 2 * calls; call++) quiescence.checkLanes();
  expect(checked).toEqual(Array.from({ length: 2 * count }, (_, at) => at % count));
  waits = false;
  for (let call = 0; call < 20; call++) quiescence.checkLanes();
  expect([...quiescence.waiting]).toEqual([]);
});
