import { afterEach, describe, expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import type { BrokerId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import type { Configuration, Member } from '../../../src/entry/types.ts';
import { decodeFrame, encodeFrames } from '../../../src/raft/frames/codec.ts';
import { brokers, Cluster, configurationOf, groupKey, replicaIdOf } from './cluster.ts';

const [first, second, third] = brokers as [BrokerId, BrokerId, BrokerId];
const newcomer = 32 as ReplicaId;
let cluster: Cluster;
afterEach(() => cluster.assertHealthy());

const idsOf = (members: readonly Member[]) => members.map(({ replicaId }) => replicaId);

/** Waits until the leader has a committed configuration that is not joint. */
async function settled(index: number): Promise<Configuration> {
  const leader = () => cluster.replica(cluster.leader() ?? first);
  await cluster.environment.until(() => {
    const { configurationIndex, commitIndex, configuration } = leader();
    return configurationIndex >= index && configurationIndex <= commitIndex && configuration.outgoing.length === 0;
  }, 'the change of members has committed');
  return leader().configuration;
}

describe('a wiped disk (B14)', () => {
  let directoryId: DirectoryId;
  const wiped = (): Member => ({ replicaId: newcomer, brokerId: third, directoryId });

  async function start(): Promise<BrokerId> {
    cluster = await Cluster.start();
    await cluster.replica(first).campaign();
    const leader = await cluster.elected();
    cluster.propose(leader, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    directoryId = cluster.wipe(third);
    return cluster.elected(0, third);
  }

  test('cannot open the replica that it held before', async () => {
    await start();
    await expect(cluster.open(third)).rejects.toMatchObject({ code: 'DATA_DIRECTORY' });
    expect(cluster.replica(third)).toBeUndefined();
  });

  test('returns as a learner, and votes after it has caught up and passed through a joint configuration', async () => {
    const leader = await start();
    const { voters } = configurationOf(0);
    const newborn = await cluster.open(third, 0, false, newcomer);
    await settled(cluster.replica(leader).changeMembers({ voters, learners: [wiped()] }));
    await cluster.applied(third, ['a']);
    newborn.campaign();
    await cluster.environment.run(500);
    expect(newborn.leadership).toMatchObject({ role: 'follower', term: cluster.replica(leader).leadership.term });

    const target = { voters: [...voters.filter(({ brokerId }) => brokerId !== third), wiped()], learners: [] };
    const { voters: after } = await settled(cluster.replica(leader).changeMembers(target));
    expect(idsOf(after)).toEqual([replicaIdOf(first), replicaIdOf(second), newcomer]);
    cluster.kill(leader);
    const next = await cluster.elected();
    cluster.propose(next, 'b');
    await cluster.applied(third, ['a', 'b']);
  });

  test('does not count as its predecessor in the old half of a joint configuration', async () => {
    const leader = await start();
    const other = leader === first ? second : first;
    const { voters } = configurationOf(0);
    await cluster.open(third, 0, false, newcomer);
    await settled(cluster.replica(leader).changeMembers({ voters, learners: [wiped()] }));
    await cluster.applied(third, ['a']);
    cluster.network.isolate(other, brokers);
    const target = { voters: [...voters.filter(({ brokerId }) => brokerId !== third), wiped()], learners: [] };
    const index = cluster.replica(leader).changeMembers(target);
    await cluster.environment.run(400);
    // The leader and the new member are a majority of the new voters, but the leader is the only reachable old voter.
    expect(cluster.replica(leader).commitIndex).toBeLessThan(index);
    cluster.network.heal();
    await settled(index);
  });
});

test('a leader that is removed while records arrive hands over without losing any', async () => {
  cluster = await Cluster.start();
  const leader = await cluster.elected();
  const sent: string[] = [];
  const send = () => {
    sent.push(`r${sent.length}`);
    cluster.propose(cluster.leader()!, sent.at(-1)!);
  };
  for (let i = 0; i < 20; i++) send();
  const { voters } = configurationOf(0);
  const remaining = voters.filter(({ brokerId }) => brokerId !== leader);
  const index = cluster.replica(leader).changeMembers({ voters: remaining, learners: [] });
  for (let i = 0; i < 20; i++) send();
  const { voters: after } = await settled(index);
  expect(idsOf(after)).toEqual(idsOf(remaining));
  await cluster.elected(0, leader);
  send();
  for (const { brokerId } of remaining) await cluster.applied(brokerId, sent);
  expect(cluster.replica(leader).leadership.role).toBe('follower');
});

test.each(['is down', 'is back without the replica'])(
  'the voters do not change while a broker that their majority needs %s',
  async (fate) => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    cluster.propose(leader, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    const [absent, present] = brokers.filter((broker) => broker !== leader) as [BrokerId, BrokerId];
    if (fate === 'is down') cluster.kill(absent);
    else cluster.wipe(absent);
    await cluster.environment.run(2000);
    const without = (left: BrokerId) => ({ voters: configurationOf(0).voters.filter(({ brokerId }) => brokerId !== left), learners: [] });
    const replica = cluster.replica(leader);
    expect(() => replica.changeMembers(without(present))).toThrow(
      expect.objectContaining({ code: 'INELIGIBLE_REPLICA', message: expect.stringContaining(`have caught up: ${absent}.`) }),
    );
    expect(replica.configurationIndex).toBe(0);
    expect((await settled(replica.changeMembers(without(absent)))).voters).toEqual(without(absent).voters);
  },
);

test('an invalid membership change is refused and changes nothing', async () => {
  cluster = await Cluster.start();
  const leader = await cluster.elected();
  const replica = cluster.replica(leader);
  const { voters } = configurationOf(0);
  const stranger = { replicaId: newcomer, brokerId: third, directoryId: 'f'.repeat(32) as DirectoryId };
  const refused = (target: { voters: readonly Member[]; learners: readonly Member[] }, code: string) =>
    expect(() => replica.changeMembers(target)).toThrow(expect.objectContaining({ code }));
  refused({ voters: [], learners: [] }, 'INVALID_REQUEST');
  refused({ voters, learners: [voters[0]!] }, 'INVALID_REQUEST');
  refused({ voters: [...voters, stranger], learners: [] }, 'INVALID_REQUEST');
  refused({ voters: [voters[0]!, voters[1]!, stranger], learners: [] }, 'INELIGIBLE_REPLICA');
  refused({ voters: [{ ...voters[0]!, directoryId: 'e'.repeat(32) as DirectoryId }], learners: [] }, 'INVALID_REQUEST');
  const follower = brokers.find((broker) => broker !== leader)!;
  expect(() => cluster.replica(follower).changeMembers({ voters, learners: [] })).toThrow(
    expect.objectContaining({ code: 'NOT_LEADER_OR_FOLLOWER' }),
  );
  expect(replica.configurationIndex).toBe(0);
  replica.changeMembers({ voters: voters.slice(0, 2), learners: [] });
  refused({ voters, learners: [] }, 'REASSIGNMENT_IN_PROGRESS');
});

test('a lagging replica responds to any number of leaders that are not in its configuration', async () => {
  cluster = await Cluster.start();
  await cluster.elected();
  // Drop all real traffic, so that it hears only from the later leaders below.
  cluster.network.lose = () => true;
  const answered: [BrokerId, ReplicaId][] = [];
  cluster.network.observe = (from, to, lane, frame) => {
    if (from !== first || lane !== 'raft') return;
    for (const { message } of decodeFrame(frame)) if (message.type === 'appendResponse') answered.push([to, message.to]);
  };
  const leaders = Array.from({ length: 200 }, (_, at) => [at % 2 === 0 ? second : third, 1_000 + at] as [BrokerId, ReplicaId]);
  for (const [at, [broker, from]] of leaders.entries()) {
    const envelope = { from, to: replicaIdOf(first), term: 1_000 + at };
    const message = { ...envelope, type: 'append', prevIndex: 99, prevTerm: 9, commit: 0, entries: [] } as const;
    cluster.network.receivers.get(first)!.frame(broker, 'raft', concat(encodeFrames([{ group: groupKey(0), message }])[0]!));
    await cluster.environment.run(1);
  }
  expect(answered).toEqual(leaders);
});
