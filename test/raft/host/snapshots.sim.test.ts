import { describe, expect, test } from 'vitest';
import { randomBelow } from '../../../src/base/environment.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { decodeSnapshotMessage } from '../../../src/raft/snapshot/codec.ts';
import { seeds, upTo } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { brokers } from './cluster.ts';
import { StoredCluster } from './stored-cluster.ts';

/** Broker 3 is offline while the others commit entries and drop those that it needs. */
async function awayAndBehind(cluster: StoredCluster): Promise<void> {
  await cluster.elected();
  cluster.propose(20);
  await cluster.environment.run(300);
  cluster.kill(3 as BrokerId);
  await cluster.elected();
  for (let i = 0; i < 10; i++) {
    cluster.propose(10);
    await cluster.environment.run(50);
  }
  for (const broker of [1, 2] as BrokerId[]) expect(await cluster.drop(broker, 50)).toBeGreaterThan(30);
}

/** Counts the chunk bytes sent to broker 3, the bytes that were sent again, and the chunks that it already had. */
function watchChunks(cluster: StoredCluster): { bytes: number; again: number; same: number } {
  const seen = { bytes: 0, again: 0, same: 0 };
  const sent = new Set<string>();
  cluster.network.observe = (_from, to, lane, frame) => {
    if (lane !== 'bulk' || to !== 3) return;
    const message = decodeSnapshotMessage(frame);
    if (message.type !== 'chunk') return;
    if (message.bytes === undefined) seen.same++;
    else {
      seen.bytes += message.bytes.length;
      const place = `${message.file}:${message.position}`;
      if (sent.has(place)) seen.again += message.bytes.length;
      sent.add(place);
    }
  };
  return seen;
}

describe('a follower below the log’s start', () => {
  test('catches up from a snapshot while proposals continue (B36)', async () => {
    const cluster = await StoredCluster.start(1);
    await awayAndBehind(cluster);
    const chunks = watchChunks(cluster);
    await cluster.boot(3 as BrokerId);
    let committed = 0;
    for (let i = 0; i < 60 && cluster.owner(3 as BrokerId).restores === 0; i++) {
      cluster.propose(2);
      await cluster.environment.run(20);
      const { commitIndex } = cluster.replica((await cluster.elected()) as BrokerId);
      // Commits do not wait for the replica that is installing.
      expect(commitIndex).toBeGreaterThan(committed);
      committed = commitIndex;
    }
    expect(cluster.owner(3 as BrokerId).restores).toBe(1);
    expect(chunks.bytes).toBeGreaterThan(1000);
    await cluster.converge();
    expect(cluster.replica(3 as BrokerId).describe().firstReplicableIndex).toBeGreaterThan(30);
    cluster.kill(3 as BrokerId);
    await cluster.boot(3 as BrokerId);
    await cluster.converge();
    expect(cluster.owner(3 as BrokerId).restores).toBe(0);
    expect(cluster.fatal).toEqual([]);
  });

  test('gets a checkpoint instead of segments if it is a state machine', async () => {
    const cluster = await StoredCluster.start(2, {}, true);
    await awayAndBehind(cluster);
    await cluster.boot(3 as BrokerId);
    await cluster.environment.until(() => cluster.owner(3 as BrokerId).restores === 1, 'the snapshot is installed');
    await cluster.converge();
    expect(cluster.fatal).toEqual([]);
  });

  test.each([1, 2, 3])('does not fetch chunks again that arrived before a broken link or survived a crash (seed %i)', async (seed) => {
    const settings = { snapshotBytesPerSecond: 20_000 };
    const whole = await StoredCluster.start(seed, settings);
    await awayAndBehind(whole);
    const expected = watchChunks(whole);
    await whole.boot(3 as BrokerId);
    await whole.environment.until(() => whole.owner(3 as BrokerId).restores === 1, 'the snapshot is installed', 60_000);

    const cluster = await StoredCluster.start(seed, settings);
    await awayAndBehind(cluster);
    const chunks = watchChunks(cluster);
    await cluster.boot(3 as BrokerId);
    await cluster.environment.until(() => chunks.bytes > expected.bytes / 2, 'half of it came', 60_000);
    cluster.network.isolate(3 as BrokerId, brokers);
    await cluster.environment.run(6_000);
    cluster.network.heal();
    await cluster.environment.until(() => chunks.bytes > expected.bytes * 0.7, 'more of it came', 60_000);
    expect(chunks.same).toBeGreaterThan(5);
    // Only the data that was in flight when the link broke is sent again.
    expect(chunks.again).toBeLessThan(expected.bytes / 10);
    const { same } = chunks;
    // Chunks are synced only at the end, so a power cut may leave none of them.
    cluster.kill(3 as BrokerId, 'process');
    await cluster.boot(3 as BrokerId);
    await cluster.environment.until(() => cluster.owner(3 as BrokerId).restores === 1, 'the snapshot is installed', 60_000);
    expect(chunks.same).toBeGreaterThan(same);
    await cluster.converge();
    expect(cluster.fatal).toEqual([]);
  });

  test.each([1, 2, 3, 4])('installs the snapshot after a power cut in its middle, whatever is left of it (seed %i)', async (seed) => {
    const cluster = await StoredCluster.start(seed, { snapshotBytesPerSecond: 20_000 });
    await awayAndBehind(cluster);
    const chunks = watchChunks(cluster);
    await cluster.boot(3 as BrokerId);
    await cluster.environment.until(() => chunks.bytes > 5_000, 'a part of it came', 60_000);
    expect(cluster.owner(3 as BrokerId).restores).toBe(0);
    cluster.kill(3 as BrokerId);
    await cluster.boot(3 as BrokerId);
    await cluster.environment.until(() => cluster.owner(3 as BrokerId).restores === 1, 'the snapshot is installed', 60_000);
    await cluster.converge();
    expect(cluster.fatal).toEqual([]);
  });

  test('gets the snapshot at the current catch-up throttle rate, and no chunk twice', async () => {
    const cluster = await StoredCluster.start(4);
    const { environment, settings } = cluster;
    await awayAndBehind(cluster);
    // A chunk takes almost a second, which is longer than a follower waits before it asks again.
    settings.throttledBytesPerSecond = 800;
    const chunks = watchChunks(cluster);
    await cluster.boot(3 as BrokerId);
    await environment.until(() => chunks.bytes > 0, 'the first chunk came');
    const before = chunks.bytes;
    await environment.run(10_000);
    expect(chunks.bytes - before).toBeGreaterThan(6_000);
    expect(chunks.bytes - before).toBeLessThan(8_800);
    settings.throttledBytesPerSecond = Number.POSITIVE_INFINITY;
    await environment.until(() => cluster.owner(3 as BrokerId).restores === 1, 'the snapshot is installed', 2_000);
    expect(chunks.again).toBe(0);
    await cluster.converge();
    expect(cluster.fatal).toEqual([]);
  });

  test('catches up despite power cuts, lost frames, partitions and leader changes', async () => {
    let installs = 0;
    for (const seed of seeds(upTo(4), further(4))) installs += await disturbed(seed);
    expect(installs).toBeGreaterThan(2 + further(3));
  });
});

/** Runs a cluster with faults, and returns the number of installed snapshots. */
async function disturbed(seed: number): Promise<number> {
  const cluster = await StoredCluster.start(seed * 101, { snapshotBytesPerSecond: 50_000 });
  const { environment, network } = cluster;
  for (let step = 0; step < 40; step++) {
    const victim = brokers[randomBelow(environment, brokers.length)] as BrokerId;
    const fault = randomBelow(environment, 8);
    if (fault <= 1 && cluster.nodes.size === 3) cluster.kill(victim);
    if (fault === 2) for (const broker of brokers) if (!cluster.nodes.has(broker)) await cluster.boot(broker);
    if (fault === 3) network.isolate(victim, brokers);
    if (fault === 4) network.heal();
    if (fault === 5) network.lostPerMille = randomBelow(environment, 2) * 150;
    if (fault >= 6 && cluster.nodes.has(victim))
      await cluster.drop(victim, fault === 6 ? undefined : cluster.replica(victim).lastIndex - 30);
    for (let i = 0; i < 4; i++) {
      cluster.propose(4);
      await environment.run(randomBelow(environment, 150));
    }
    expect(cluster.fatal).toEqual([]);
  }
  network.heal();
  network.lostPerMille = 0;
  for (const broker of brokers) if (!cluster.nodes.has(broker)) await cluster.boot(broker);
  await cluster.converge();
  expect(cluster.fatal, `seed ${seed}`).toEqual([]);
  return cluster.installs;
}
