import { afterEach, describe, expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import type { Configuration } from '../../../src/entry/types.ts';
import type { Message } from '../../../src/raft/core/types.ts';
import { decodeFrame, encodeFrames } from '../../../src/raft/frames/codec.ts';
import { decodeHeartbeat } from '../../../src/raft/liveness/heartbeat-codec.ts';
import type { Lane } from '../../../src/raft/types.ts';
import { brokers, Cluster, configurationOf, groupKey, replicaIdOf } from './cluster.ts';

const never = new AbortController().signal;
let cluster: Cluster;
afterEach(() => cluster.assertHealthy());

const others = (broker: BrokerId) => brokers.filter((other) => other !== broker);
const isQuiesced = (broker: BrokerId, group = 0) => cluster.replica(broker, group)?.quiesced === true;
const allQuiesced = (groups: readonly number[] = [0], on: readonly BrokerId[] = brokers) =>
  groups.every((group) => on.every((broker) => isQuiesced(broker, group)));

async function untilAllQuiesced(groups: readonly number[] = [0], on: readonly BrokerId[] = brokers): Promise<void> {
  await cluster.environment.until(() => allQuiesced(groups, on), 'all quiesce', 5_000);
}

/** Starts a cluster whose groups are quiesced, and returns the leader of group 0. */
async function quiescent(groups: readonly number[] = [0]): Promise<BrokerId> {
  cluster = await Cluster.start(groups);
  for (const group of groups) await cluster.elected(group);
  await untilAllQuiesced(groups);
  return cluster.elected();
}

/** Checks that a leader other than `not` accepts a write, and that the running brokers apply it. */
async function moves(not: BrokerId, within: number): Promise<BrokerId> {
  const from = cluster.environment.monotonicMs();
  const next = await cluster.elected(0, not);
  expect(cluster.environment.monotonicMs() - from).toBeLessThan(within);
  const { index } = cluster.propose(next, 'after');
  await cluster.environment.until(() => cluster.owner(next).appliedIndex >= index, 'the new leader commits');
  return next;
}

function groupMessages(frame: Uint8Array, lane: Lane): number {
  return lane === 'heartbeat' ? decodeHeartbeat(frame).messages.length : decodeFrame(frame).length;
}

describe('quiescence', () => {
  test('an idle group quiesces on all replicas, costs no ticks or bytes, and needs none for a proposal', async () => {
    const groups = [0, 1, 2, 3, 4];
    const leader = await quiescent(groups);
    let sent = 0;
    let frames = 0;
    cluster.network.observe = (_from, _to, lane, frame) => {
      frames++;
      sent += groupMessages(frame, lane);
      expect(frame.length).toBe(40);
    };
    let ticks = 0;
    for (const broker of brokers) {
      const { core } = cluster.replica(broker);
      const tick = core.tick.bind(core);
      core.tick = () => {
        ticks++;
        tick();
      };
    }
    const { term } = cluster.replica(leader).leadership;
    await cluster.environment.run(10_000);
    expect(sent).toBe(0);
    expect(ticks).toBe(0);
    expect(frames).toBeGreaterThan(500);
    expect(allQuiesced(groups)).toBe(true);
    cluster.network.observe = () => {};
    cluster.propose(leader, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    await cluster.environment.run(1_000);
    expect([allQuiesced(groups), ticks]).toEqual([true, 0]);
    expect(cluster.leader()).toBe(leader);
    expect(cluster.replica(leader).leadership.term).toBe(term);
  });

  test('a group with a learner that is used occasionally, between ticks, does not quiesce', async () => {
    const leader = await quiescent();
    const replica = cluster.replica(leader);
    const { voters } = configurationOf(0);
    const learners = voters.filter(({ brokerId }) => brokerId !== leader).slice(1);
    replica.changeMembers({ voters: voters.filter((voter) => !learners.includes(voter)), learners });
    replica.wake();
    await cluster.environment.run(1_000);
    for (const use of [() => cluster.propose(leader, 'x'), () => replica.readIndex(never)]) {
      for (let i = 0; i < 20; i++) {
        void use();
        await cluster.environment.run(120);
        expect(brokers.some((broker) => isQuiesced(broker))).toBe(false);
      }
      await untilAllQuiesced();
    }
  });

  test('a quiesced leader is ready, counts all replicas as in sync, confirms reads and hands over', async () => {
    const leader = await quiescent();
    const replica = cluster.replica(leader);
    await cluster.environment.run(20_000);
    expect(replica.leadership).toMatchObject({ role: 'leader', ready: true });
    expect([...replica.inSync()].sort()).toEqual(brokers);
    expect(replica.durableOn(3)).toBe(replica.lastIndex);
    const read = replica.readIndex(never);
    await cluster.environment.run(2);
    expect(await read).toBe(replica.commitIndex);
    await untilAllQuiesced();
    const to = others(leader)[0]!;
    const moved = replica.transferLeadership(replicaIdOf(to), never);
    expect(await cluster.elected(0, leader)).toBe(to);
    await moved;
    await untilAllQuiesced();
  });

  test('a group quiesces without a member whose broker is down, and that member starts awake and catches up', async () => {
    const leader = await quiescent();
    const away = others(leader)[0]!;
    cluster.kill(away);
    const there = brokers.filter((broker) => broker !== away);
    await cluster.environment.run(2_000);
    expect(allQuiesced([0], there)).toBe(true);
    cluster.propose(leader, 'missed');
    for (const broker of there) await cluster.applied(broker, ['missed']);
    await untilAllQuiesced([0], there);
    await cluster.environment.run(5_000);
    expect(allQuiesced([0], there)).toBe(true);
    expect(cluster.leader()).toBe(leader);
    expect(cluster.replica(leader).inSync()).not.toContain(away);
    cluster.boot(away);
    await cluster.open(away);
    expect(isQuiesced(away)).toBe(false);
    await cluster.applied(away, ['missed']);
    await untilAllQuiesced();
    expect(cluster.leader()).toBe(leader);
  });

  test('a group does not quiesce without a majority', async () => {
    const leader = await quiescent();
    for (const away of others(leader)) cluster.kill(away);
    await cluster.environment.run(300);
    expect(isQuiesced(leader)).toBe(false);
    await cluster.environment.run(3_000);
    expect(isQuiesced(leader)).toBe(false);
    expect(cluster.replica(leader).leadership.role).not.toBe('leader');
  });

  test('a group does not quiesce if it has just lost its majority', async () => {
    for (let ms = 50; ms <= 350; ms += 50) {
      const leader = await quiescent();
      cluster.propose(leader, 'a');
      await cluster.environment.run(ms);
      for (const away of others(leader)) cluster.kill(away);
      await cluster.environment.run(3_000);
      expect(cluster.replica(leader).leadership.role).not.toBe('leader');
    }
  });

  test('a member that is cut off for a while catches up when its broker is heard again', async () => {
    const leader = await quiescent();
    const away = others(leader)[0]!;
    const there = brokers.filter((broker) => broker !== away);
    cluster.network.isolate(away, there);
    await cluster.environment.run(1_000);
    cluster.propose(cluster.leader() ?? leader, 'missed');
    for (const broker of there) await cluster.applied(broker, ['missed']);
    cluster.network.heal();
    await cluster.applied(away, ['missed']);
    await untilAllQuiesced();
  });

  test('a quiesced group keeps no entries in memory that are in segments', async () => {
    const leader = await quiescent();
    cluster.propose(leader, 'x');
    for (const broker of brokers) await cluster.applied(broker, ['x']);
    await cluster.environment.run(500);
    for (const broker of brokers) expect(cluster.replica(broker).core.entriesBetween(2, 2)).toBeUndefined();
    cluster.propose(leader, 'y');
    for (const broker of brokers) await cluster.applied(broker, ['x', 'y']);
  });

  test('a learner quiesces and wakes with the voters', async () => {
    cluster = new Cluster();
    for (const broker of brokers) cluster.boot(broker);
    const { voters } = configurationOf(0);
    const configuration: Configuration = { voters: voters.slice(0, 2), outgoing: [], learners: voters.slice(2) };
    for (const broker of brokers) await cluster.open(broker, 0, broker === brokers[0], undefined, configuration);
    const leader = await cluster.elected();
    await untilAllQuiesced();
    await cluster.environment.run(3_000);
    expect(allQuiesced()).toBe(true);
    cluster.propose(leader, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    await untilAllQuiesced();
    cluster.kill(brokers[2]!);
    await cluster.environment.run(2_000);
    expect(cluster.leader()).toBe(leader);
    expect(isQuiesced(leader)).toBe(true);
  });

  test('a learner that is added while its broker is down gets the log when the broker is back', async () => {
    cluster = new Cluster();
    const [one, other, away] = brokers as [BrokerId, BrokerId, BrokerId];
    for (const broker of [one, other]) cluster.boot(broker);
    const { voters } = configurationOf(0);
    const configuration: Configuration = { voters: voters.slice(0, 2), outgoing: [], learners: [] };
    for (const broker of [one, other]) await cluster.open(broker, 0, broker === one, undefined, configuration);
    const leader = await cluster.elected();
    cluster.propose(leader, 'missed');
    await untilAllQuiesced([0], [one, other]);
    const replica = cluster.replica(leader);
    await expect(replica.transferLeadership(replicaIdOf(away), never)).rejects.toThrow('is not another voter');
    expect(allQuiesced([0], [one, other])).toBe(true);
    replica.changeMembers({ voters: configuration.voters, learners: voters.slice(2) });
    await untilAllQuiesced([0], [one, other]);
    expect(() => replica.changeMembers({ voters, learners: [] })).toThrow('has not caught up');
    expect(allQuiesced([0], [one, other])).toBe(true);
    cluster.boot(away);
    await cluster.open(away, 0, false, undefined, configuration);
    await cluster.applied(away, ['missed']);
    replica.changeMembers({ voters, learners: [] });
    await untilAllQuiesced();
    expect(replica.configuration).toEqual({ voters, outgoing: [], learners: [] });
  });

  test('a group quiesces before and after a membership change, but never in a joint configuration', async () => {
    cluster = new Cluster();
    for (const broker of brokers) cluster.boot(broker);
    const { voters } = configurationOf(0);
    const configuration: Configuration = { voters: voters.slice(0, 2), outgoing: [], learners: voters.slice(2) };
    for (const broker of brokers) await cluster.open(broker, 0, broker === brokers[0], undefined, configuration);
    const leader = await cluster.elected();
    await untilAllQuiesced();
    cluster.replica(leader).changeMembers({ voters, learners: [] });
    const isJoint = (broker: BrokerId) => cluster.replica(broker).configuration.outgoing.length > 0;
    expect(isJoint(leader)).toBe(true);
    while (brokers.some(isJoint)) {
      for (const broker of brokers) expect(isJoint(broker) && isQuiesced(broker)).toBe(false);
      await cluster.environment.run(0.1);
    }
    await untilAllQuiesced();
    for (const broker of brokers) expect(cluster.replica(broker).configuration).toEqual({ voters, outgoing: [], learners: [] });
  });

  test('a group of one replica quiesces, and wakes for a proposal', async () => {
    cluster = new Cluster();
    cluster.boot(brokers[0]!);
    const configuration = { voters: configurationOf(0).voters.slice(0, 1), outgoing: [], learners: [] };
    await cluster.open(brokers[0]!, 0, true, undefined, configuration);
    await cluster.elected();
    await untilAllQuiesced([0], [brokers[0]!]);
    cluster.propose(brokers[0]!, 'a');
    await cluster.applied(brokers[0]!, ['a']);
    await untilAllQuiesced([0], [brokers[0]!]);
  });
});

describe('B39: a quiesced group is never stuck', () => {
  test('if the leader dies', async () => {
    const leader = await quiescent();
    cluster.kill(leader);
    await moves(leader, 500);
  });

  test('if the leader is cut off: it is replaced and steps down', async () => {
    const leader = await quiescent();
    cluster.network.isolate(leader, others(leader));
    await moves(leader, 2_000);
    await cluster.environment.until(() => cluster.replica(leader).leadership.role !== 'leader', 'the old leader steps down', 2_000);
    cluster.network.heal();
    await untilAllQuiesced();
  });

  test('if a follower misses the quiesce message', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    // Wait until all replicas know of the first commit.
    await cluster.environment.run(20);
    const deaf = others(leader)[0]!;
    let missed = 0;
    cluster.network.lose = (from, to, lane, frame) => {
      if (from !== leader || to !== deaf || lane !== 'heartbeat' || missed > 0) return false;
      const quiesce = decodeHeartbeat(frame).messages.some(({ message }) => message.type === 'heartbeat' && message.quiesce);
      if (quiesce) missed++;
      return quiesce;
    };
    const { term } = cluster.replica(leader).leadership;
    const before = new Map(brokers.map((broker) => [broker, cluster.owner(broker).events.length]));
    await cluster.environment.until(() => missed > 0, 'a quiesce is lost');
    await cluster.environment.run(1);
    expect([isQuiesced(leader), isQuiesced(deaf)]).toEqual([true, false]);
    await cluster.environment.until(() => !isQuiesced(leader), 'the leader wakes', 400);
    await untilAllQuiesced();
    expect(cluster.replica(leader).leadership).toMatchObject({ role: 'leader', term });
    for (const broker of brokers) expect(cluster.owner(broker).events.slice(before.get(broker))).toEqual([]);
  });

  test('if a follower restarts before it is seen as down', async () => {
    const leader = await quiescent();
    const follower = others(leader)[0]!;
    const { term } = cluster.replica(leader).leadership;
    cluster.node(follower).storage.wal.dead = true;
    void cluster.node(follower).host.stop();
    cluster.nodes.delete(follower);
    cluster.boot(follower);
    await cluster.open(follower);
    await cluster.environment.until(() => !isQuiesced(leader), 'the leader wakes', 400);
    await untilAllQuiesced();
    expect(cluster.leader()).toBe(leader);
    expect(cluster.replica(leader).leadership.term).toBe(term);
  });

  test('if the leader restarts before it is seen as down', async () => {
    const leader = await quiescent();
    cluster.node(leader).storage.wal.dead = true;
    void cluster.node(leader).host.stop();
    cluster.nodes.delete(leader);
    cluster.boot(leader);
    await cluster.open(leader);
    const next = await cluster.elected();
    expect(cluster.environment.monotonicMs()).toBeLessThan(4_000);
    cluster.propose(next, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    await untilAllQuiesced();
  });

  test("if the leader's replica is closed while its broker is up", async () => {
    const groups = [0, 1, 2];
    const leader = await quiescent(groups);
    const closing = cluster.node(leader).host.close(groupKey(0));
    await cluster.environment.run(5);
    await closing;
    await moves(leader, 2_500);
    await untilAllQuiesced([1, 2]);
  });

  test("if a follower's replica is closed while its broker is up: the leader wakes, then quiesces without it", async () => {
    const leader = await quiescent();
    const closed = others(leader)[0]!;
    const closing = cluster.node(closed).host.close(groupKey(0));
    await cluster.environment.run(5);
    await closing;
    await cluster.environment.until(() => !isQuiesced(leader), 'the leader wakes', 1_000);
    const open = brokers.filter((broker) => broker !== closed);
    await untilAllQuiesced([0], open);
    await cluster.environment.run(3_000);
    await untilAllQuiesced([0], open);
    expect(cluster.leader()).toBe(leader);
    expect(cluster.replica(leader).inSync()).not.toContain(closed);
    cluster.propose(leader, 'missed');
    await cluster.applied(leader, ['missed']);
    await untilAllQuiesced([0], open);
    await cluster.open(closed);
    await cluster.applied(closed, ['missed']);
    await untilAllQuiesced();
    expect(cluster.leader()).toBe(leader);
  });

  test('if the leader steps down without the followers noticing', async () => {
    const leader = await quiescent();
    const follower = others(leader)[0]!;
    const { term } = cluster.replica(leader).leadership;
    const response = { rejected: true, matchIndex: 0, rejectedIndex: 0, hintIndex: 0, hintTerm: 0, probation: 0 };
    const message: Message = { type: 'appendResponse', from: replicaIdOf(follower), to: replicaIdOf(leader), term: term + 1, ...response };
    for (const frame of encodeFrames([{ group: groupKey(0), message }]))
      cluster.network.receivers.get(leader)!.frame(follower, 'raft', concat(frame));
    await cluster.environment.run(1);
    expect(cluster.replica(leader).leadership.role).toBe('follower');
    expect(others(leader).every((broker) => isQuiesced(broker))).toBe(true);
    const from = cluster.environment.monotonicMs();
    const next = await cluster.elected();
    expect(cluster.environment.monotonicMs() - from).toBeLessThan(2_500);
    cluster.propose(next, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    await untilAllQuiesced();
  });

  test.each([
    ['receive', (one: BrokerId, other: BrokerId) => `${other}>${one}`],
    ['send', (one: BrokerId, other: BrokerId) => `${one}>${other}`],
  ])('if the leader permanently cannot %s', async (_what, link) => {
    const leader = await quiescent();
    for (const other of others(leader)) cluster.network.cut.add(link(leader, other));
    await moves(leader, 3_000);
    await cluster.environment.until(() => cluster.replica(leader).leadership.role !== 'leader', 'the old leader steps down', 3_000);
  });

  test.each([
    ['receive', (one: BrokerId, other: BrokerId) => `${other}>${one}`],
    ['send', (one: BrokerId, other: BrokerId) => `${one}>${other}`],
  ])('if a follower permanently cannot %s', async (_what, link) => {
    const leader = await quiescent();
    const follower = others(leader)[0]!;
    const { term } = cluster.replica(leader).leadership;
    for (const other of others(follower)) cluster.network.cut.add(link(follower, other));
    await cluster.environment.run(5_000);
    expect(cluster.leader()).toBe(leader);
    expect(cluster.replica(leader).leadership.term).toBe(term);
    cluster.propose(leader, 'a');
    await cluster.applied(leader, ['a']);
    cluster.network.heal();
    await untilAllQuiesced();
    expect(cluster.leader()).toBe(leader);
  });

  test('if frames are lost under load: all groups quiesce afterwards', async () => {
    const groups = [0, 1, 2, 3, 4, 5, 6, 7];
    cluster = await Cluster.start(groups, {}, 11);
    for (const group of groups) await cluster.elected(group);
    cluster.network.lostPerMille = 300;
    for (let round = 0; round < 60; round++) {
      const group = groups[round % groups.length]!;
      const leader = cluster.leader(group);
      if (leader !== undefined && cluster.replica(leader, group).leadership.ready) {
        try {
          cluster.propose(leader, `${round}`, group);
        } catch {}
      }
      await cluster.environment.run(150);
    }
    cluster.network.lostPerMille = 0;
    await untilAllQuiesced(groups);
    for (const group of groups) {
      const leader = await cluster.elected(group);
      const commands = cluster.owner(leader, group).commands;
      for (const broker of brokers) expect(cluster.owner(broker, group).commands).toEqual(commands);
    }
  });
});
