import { afterEach, describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import type { ReplicaOptions } from '../../../src/raft/types.ts';
import { neverAborted, outcome } from '../../rsm/fakes.ts';
import { brokers, Cluster, configurationOf, groupKey, RecordingOwner, replicaIdOf } from './cluster.ts';

let cluster: Cluster;
afterEach(() => cluster.assertHealthy());

const others = (broker: BrokerId) => brokers.filter((other) => other !== broker);

describe('a group that could not be opened', () => {
  const [broker] = brokers as [BrokerId];
  const options = (owner: ReplicaOptions['owner']): ReplicaOptions => ({
    group: groupKey(0),
    replicaId: replicaIdOf(broker),
    configuration: configurationOf(0),
    settings: { segmentBytes: 1 << 20 },
    campaign: false,
    owner,
  });

  /** Restarts broker 1 after a crash, with entries that are only in its write-ahead log. */
  async function crashed(): Promise<void> {
    cluster = await Cluster.start();
    cluster.propose(await cluster.elected(), 'a');
    for (const each of brokers) await cluster.applied(each, ['a']);
    cluster.kill(broker);
    cluster.boot(broker);
  }

  test.each(['its log', 'its owner, at once', 'its owner, by what the log still has'])(
    'because of %s can be opened once the cause is fixed',
    async (what) => {
      await crashed();
      const { host, storage } = cluster.node(broker);
      const { openLog } = storage;
      const failure = new FlotillaError('STORAGE_ERROR', 'not now');
      const failing: ReplicaOptions['owner'] = (replica) => {
        if (what === 'its owner, at once') throw failure;
        return Object.assign(new RecordingOwner(replica), {
          appended: () => {
            throw failure;
          },
        });
      };
      if (what === 'its log') storage.openLog = () => Promise.reject(failure);
      await expect(host.open(options(failing))).rejects.toBe(failure);
      expect(host.get(groupKey(0))).toBeUndefined();
      storage.openLog = openLog;
      await cluster.open(broker);
      await cluster.applied(broker, ['a']);
    },
  );
});

describe('overlapping calls', () => {
  test('stop and close resolve for every caller once everything is flushed', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    const { host, storage } = cluster.node(leader);
    const log = cluster.replica(leader).log as unknown as { readonly closed: boolean };
    storage.wal.stalledSince = cluster.environment.monotonicMs();
    cluster.propose(leader, 'a');
    await cluster.environment.run(1);
    const calls = [host.close(groupKey(0)), host.close(groupKey(0)), host.stop(), host.stop()].map(outcome);
    await cluster.environment.run(10);
    expect(calls.map(({ value }) => value)).toEqual([undefined, undefined, undefined, undefined]);
    storage.wal.stalledSince = undefined;
    storage.wal.pump();
    await cluster.environment.run(10);
    expect([log.closed, ...calls.map(({ value }) => value)]).toEqual([true, 'resolved', 'resolved', 'resolved', 'resolved']);
  });

  test('a group that is closed and reopened keeps all its entries', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    cluster.propose(leader, 'a');
    const before = cluster.replica(leader);
    const closed = outcome(cluster.node(leader).host.close(groupKey(0)));
    const opened = outcome(cluster.open(leader));
    await cluster.environment.run(1_000);
    expect([closed.value, opened.error]).toEqual(['resolved', undefined]);
    expect(cluster.replica(leader)).not.toBe(before);
    expect(cluster.replica(leader).log.lastIndex).toBeGreaterThanOrEqual(before.log.lastIndex);
  });

  test('a failure to close the log is reported to the callers of close, not to the caller that reopens the group', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    const { host } = cluster.node(leader);
    const failure = new FlotillaError('STORAGE_ERROR', 'EIO');
    cluster.replica(leader).log.close = () => Promise.reject(failure);
    const calls = [outcome(host.close(groupKey(0))), outcome(host.close(groupKey(0))), outcome(cluster.open(leader))];
    await cluster.environment.run(10);
    expect(calls.map(({ error }) => error)).toEqual([failure, failure, undefined]);
    await expect(host.close(groupKey(0))).resolves.toBeUndefined();
  });

  test('a group that is being opened while the host stops stays closed, and so does its log', async () => {
    cluster = await Cluster.start();
    const { host, storage } = cluster.node(brokers[0]!);
    const { openLog } = storage;
    const logs: { readonly closed: boolean }[] = [];
    storage.openLog = async (group) => {
      const opened = await openLog.call(storage, group);
      logs.push(opened.log);
      await new Promise<void>((resolve) => cluster.environment.after(10, resolve));
      return opened;
    };
    const calls = [outcome(cluster.open(brokers[0]!, 1)), outcome(host.stop())];
    await cluster.environment.run(20);
    expect(calls.map(({ value, code }) => value ?? code)).toEqual(['CLOSED', 'resolved']);
    expect([host.get(groupKey(1)), logs.map(({ closed }) => closed)]).toEqual([undefined, [true]]);
  });

  test('the later of two transfers to different voters wins, and the earlier fails unless it accepts any leader', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    cluster.propose(leader, 'a');
    for (const broker of brokers) await cluster.applied(broker, ['a']);
    const [first, second] = others(leader) as [BrokerId, BrokerId];
    // The first target cannot take over yet, because it lacks entries.
    cluster.network.isolate(first, [leader]);
    cluster.propose(leader, 'b');
    await cluster.environment.run(20);
    const transfer = (to: BrokerId, anyLeader = false) =>
      outcome(cluster.replica(leader).transferLeadership(replicaIdOf(to), neverAborted, { anyLeader }));
    const calls = [transfer(first), transfer(first, true), transfer(second)];
    await cluster.environment.run(100);
    expect(cluster.leader()).toBe(second);
    expect(calls.map(({ value, code }) => value ?? code)).toEqual(['NOT_LEADER_OR_FOLLOWER', 'resolved', 'resolved']);
  });
});

describe('a pending read or leadership transfer', () => {
  /** An isolated leader with a pending read and a pending transfer to each other replica. */
  async function waiting() {
    cluster = await Cluster.start();
    const leader = await cluster.elected();
    await cluster.environment.run(100);
    cluster.network.isolate(leader, others(leader));
    const replica = cluster.replica(leader);
    const read = outcome(replica.readIndex(neverAborted));
    const transfers = others(leader).map((to) => outcome(replica.transferLeadership(replicaIdOf(to), neverAborted)));
    await cluster.environment.run(1);
    return { leader, all: [read, ...transfers] };
  }

  test('fails when the replica is closed', async () => {
    const { leader, all } = await waiting();
    void cluster.node(leader).host.close(groupKey(0));
    await cluster.environment.run(1);
    expect(all.map(({ code }) => code)).toEqual(Array(3).fill('NOT_LEADER_OR_FOLLOWER'));
  });

  test('fails with its own error code when the other replicas are found to be down', async () => {
    const { all } = await waiting();
    await cluster.environment.run(1_900);
    expect(all.map(({ code }) => code)).toEqual(['NOT_LEADER_OR_FOLLOWER', 'BROKER_NOT_AVAILABLE', 'BROKER_NOT_AVAILABLE']);
  });
});

test('aborting one read does not affect the other reads in its round', async () => {
  cluster = await Cluster.start();
  const leader = await cluster.elected();
  const { index } = cluster.propose(leader, 'a');
  await cluster.applied(leader, ['a']);
  await cluster.environment.run(10);
  const abort = new AbortController();
  const signals = [neverAborted, abort.signal, neverAborted, abort.signal];
  const reads = signals.map((signal) => outcome(cluster.replica(leader).readIndex(signal)));
  abort.abort();
  await cluster.environment.run(1);
  expect(reads.map(({ value, code }) => value ?? code)).toEqual([index, 'ABORTED', index, 'ABORTED']);
});
