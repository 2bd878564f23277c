import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import { ByteRateLimiter } from '../../../src/base/rate-limiter.ts';
import type { RaftReplica } from '../../../src/raft/replica/replica.ts';
import { defaultRaftHostSettings } from '../../../src/raft/settings.ts';
import type { SnapshotMessage, SnapshotOffer, SnapshotPull } from '../../../src/raft/snapshot/codec.ts';
import { SnapshotSender } from '../../../src/raft/snapshot/sender.ts';
import { groupKey } from './cluster.ts';
import { VirtualEnvironment } from './virtual-environment.ts';

const SETTINGS = {
  ...defaultRaftHostSettings,
  snapshotChunkBytes: 10,
  snapshotWindowChunks: 2,
  snapshotRetryMs: 100,
  snapshotTimeoutMs: 1000,
  maxSnapshotTransfers: 2,
};

const PACED_BYTES_PER_SECOND = 100;

/** A leader of several groups. Its followers are replicas 1, 2, … on brokers 1, 2, … */
function leader(settings: Partial<typeof SETTINGS> = {}, throttledBytesPerSecond = Number.POSITIVE_INFINITY) {
  const environment = new VirtualEnvironment();
  const sent: { to: BrokerId; message: SnapshotMessage }[] = [];
  const world = {
    /** Snapshots that are held open. */
    open: 0,
    /** What the core was told: [group, replica, index]. */
    told: [] as [number, number, number | undefined][],
    doubted: 0,
    /** The replicas in each group's configuration. */
    members: new Set([1, 2, 3, 4, 5]),
    /** The followers that are paced learners. */
    paced: new Set<number>(),
    /** Opening a snapshot waits for this. */
    disk: Promise.resolve(),
    opens: true,
    reads: true,
    environment,
    sent,
  };
  const sender = new SnapshotSender({
    environment,
    settings: { ...SETTINGS, ...settings },
    log: silentLogger,
    throttle: new ByteRateLimiter(() => throttledBytesPerSecond),
    pace: new ByteRateLimiter(() => PACED_BYTES_PER_SECOND),
    send: (to, message) => void sent.push({ to, message }),
    onRejected: () => void world.doubted++,
  });
  const openSnapshot = async () => {
    await world.disk;
    if (!world.opens) throw new Error('the disk refuses');
    world.open++;
    let isOpen = true;
    return {
      lastIndex: 9,
      lastTerm: 2,
      files: [{ name: '0.log', length: 100 }],
      read: async (_file: number, _position: number, length: number) => {
        if (!world.reads) throw new Error('it rots');
        return { bytes: new Uint8Array(length), checksum: length };
      },
      release: () => {
        if (isOpen) world.open--;
        isOpen = false;
      },
    };
  };
  const replica = (group: number) =>
    ({
      group: groupKey(group),
      replicaId: 50 as ReplicaId,
      closed: false,
      log: { openSnapshot },
      describe: () => ({ followers: [] }),
      isPaced: (id: ReplicaId) => world.paced.has(id),
      hasMember: (id: ReplicaId) => world.members.has(id),
      brokerOf: (id: ReplicaId) => id as number as BrokerId,
      snapshotDone: (to: ReplicaId, index: number | undefined) => void world.told.push([group, to, index]),
    }) as unknown as RaftReplica;
  /** Advances time for the sender, as the host does. */
  const pass = async (ms: number) => {
    await environment.run(ms);
    sender.advance(ms);
    await environment.run(0);
  };
  return Object.assign(world, { sender, replica, pass });
}

const id = (replica: number) => replica as ReplicaId;
const broker = (brokerId: number) => brokerId as BrokerId;
const offers = (sent: readonly { message: SnapshotMessage }[]) =>
  sent.flatMap(({ message }) => (message.type === 'offer' ? [message] : []));
const chunks = (sent: readonly { message: SnapshotMessage }[]) =>
  sent.flatMap(({ message }) => (message.type === 'chunk' ? [message] : []));

function pull(offer: SnapshotOffer, position: number, length = 10, checksum?: number): SnapshotPull {
  return { type: 'pull', group: offer.group, from: offer.to, to: offer.from, id: offer.id, file: 0, position, length, checksum };
}

function done(offer: SnapshotOffer, failed = false): SnapshotMessage & { type: 'done' } {
  return { type: 'done', group: offer.group, from: offer.to, to: offer.from, id: offer.id, failed };
}

describe('an outgoing snapshot', () => {
  test('for a paced learner is sent at the pace, one at a time, and holds back no other snapshot', async () => {
    const world = leader();
    world.paced.add(1).add(2);
    for (const to of [1, 2, 3]) world.sender.wanted(world.replica(1), id(to));
    await world.pass(0);
    const [paced, urgent] = offers(world.sent) as [SnapshotOffer, SnapshotOffer];
    expect(offers(world.sent).map(({ to }) => to)).toEqual([1, 3]);
    for (const position of [0, 10, 20]) world.sender.received(broker(1), pull(paced, position));
    for (const position of [0, 10]) world.sender.received(broker(3), pull(urgent, position));
    const receivers = () => chunks(world.sent).map(({ to }) => to);
    await world.environment.run(99);
    expect(receivers()).toEqual([1, 3, 3]);
    await world.environment.run(102);
    expect(receivers()).toEqual([1, 3, 3, 1, 1]);
    world.sender.received(broker(1), done(paced));
    await world.pass(0);
    expect(offers(world.sent).at(-1)?.to).toBe(2);
  });

  test('ends as soon as its replica is removed from the group, and the next one takes its place', async () => {
    const world = leader();
    // Replica 9 pulls. It is a member only by a configuration that this replica lacks.
    for (const to of [3, 9, 4]) world.sender.wanted(world.replica(1), id(to));
    await world.pass(0);
    world.members.delete(3);
    await world.pass(1);
    expect(world.told).toEqual([[1, 3, undefined]]);
    expect(offers(world.sent).map(({ to }) => to)).toEqual([3, 9, 4]);
    expect(world.open).toBe(2);
  });

  test('is offered, served on demand and released, and the core is told its last index', async () => {
    const world = leader();
    world.sender.wanted(world.replica(1), id(3));
    await world.pass(0);
    const [offer] = offers(world.sent) as [SnapshotOffer];
    expect(world.sent[0]?.to).toBe(3);
    world.sender.received(broker(3), pull(offer, 0));
    // The follower already has this chunk.
    world.sender.received(broker(3), pull(offer, 10, 10, 10));
    await world.pass(1);
    expect(chunks(world.sent).map(({ position, bytes }) => [position, bytes?.length])).toEqual([
      [0, 10],
      [10, undefined],
    ]);
    world.sender.received(broker(3), done(offer));
    expect([world.open, world.told, world.doubted]).toEqual([0, [[1, 3, 9]], 0]);
  });

  test('waits for a free slot, and starts when another transfer succeeds or fails', async () => {
    const world = leader();
    for (let follower = 1; follower <= 7; follower++) world.sender.wanted(world.replica(1), id(follower));
    await world.pass(0);
    expect(offers(world.sent).map(({ to }) => to)).toEqual([1, 2]);
    const ends = [done, (offer: SnapshotOffer) => done(offer, true)];
    for (let at = 0; at < 5; at++) {
      const offer = offers(world.sent)[at] as SnapshotOffer;
      world.sender.received(broker(offer.to), (ends[at % 2] as typeof done)(offer));
      await world.pass(0);
      expect(world.open).toBe(2);
    }
    expect(offers(world.sent).map(({ to }) => to)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(world.told.map(([, to, index]) => [to, index])).toEqual([
      [1, 9],
      [2, undefined],
      [3, 9],
      [4, undefined],
      [5, 9],
    ]);
    expect(world.doubted).toBe(2);
  });

  test('frees its slot if it cannot be opened', async () => {
    const world = leader();
    world.opens = false;
    for (let follower = 1; follower <= 5; follower++) world.sender.wanted(world.replica(1), id(follower));
    await world.pass(0);
    expect(world.told.map(([, to, index]) => [to, index])).toEqual([1, 2, 3, 4, 5].map((to) => [to, undefined]));
    world.opens = true;
    world.sender.wanted(world.replica(1), id(1));
    await world.pass(0);
    expect(offers(world.sent)).toHaveLength(1);
  });

  test('is offered again and then abandoned, but only if the follower does not pull', async () => {
    const world = leader();
    world.sender.wanted(world.replica(1), id(3));
    await world.pass(0);
    const [offer] = offers(world.sent) as [SnapshotOffer];
    for (let at = 0; at < 30; at++) {
      await world.pass(90);
      world.sender.received(broker(3), pull(offer, 0));
    }
    expect(offers(world.sent)).toHaveLength(1);
    expect(world.told).toEqual([]);
    for (let at = 0; at < 9; at++) await world.pass(100);
    expect(offers(world.sent)).toHaveLength(10);
    expect(world.told).toEqual([]);
    await world.pass(100);
    expect([world.open, world.told]).toEqual([0, [[1, 3, undefined]]]);
    // A later pull is told that the snapshot is gone.
    world.sender.received(broker(3), pull(offer, 0));
    expect(world.sent.at(-1)).toEqual({ to: 3, message: { type: 'gone', group: offer.group, from: 50, to: 3, id: offer.id } });
  });

  test('is not ended by another broker, or by a late message about an earlier snapshot', async () => {
    const world = leader();
    const replica = world.replica(1);
    world.sender.wanted(replica, id(3));
    await world.pass(0);
    const [first] = offers(world.sent) as [SnapshotOffer];
    world.sender.received(broker(4), done(first));
    expect(world.told).toEqual([]);
    world.sender.received(broker(3), done(first, true));
    world.sender.wanted(replica, id(3));
    await world.pass(0);
    world.sender.received(broker(3), done(first));
    expect([world.open, world.told]).toEqual([1, [[1, 3, undefined]]]);
  });

  test('respects both the snapshot rate and the shared throttle', async () => {
    for (const world of [leader({ snapshotBytesPerSecond: 100 }), leader({}, 100)]) {
      world.sender.wanted(world.replica(1), id(3));
      await world.pass(0);
      const [offer] = offers(world.sent) as [SnapshotOffer];
      for (const position of [0, 10, 20]) world.sender.received(broker(3), pull(offer, position));
      await world.pass(0);
      expect(chunks(world.sent)).toHaveLength(1);
      await world.pass(99);
      expect(chunks(world.sent)).toHaveLength(1);
      await world.pass(1);
      expect(chunks(world.sent)).toHaveLength(2);
      await world.pass(100);
      expect(chunks(world.sent)).toHaveLength(3);
    }
  });

  test('ignores invalid pulls', async () => {
    const world = leader();
    world.sender.wanted(world.replica(1), id(3));
    await world.pass(0);
    const [offer] = offers(world.sent) as [SnapshotOffer];
    for (const [position, length] of [
      [0, 0],
      [0, 11],
      [95, 10],
    ] as const)
      world.sender.received(broker(3), pull(offer, position, length));
    world.sender.received(broker(3), { ...pull(offer, 0), file: 1 });
    await world.pass(0);
    expect(chunks(world.sent)).toEqual([]);
  });

  test('is abandoned if it cannot be read or its replica is closed', async () => {
    const world = leader();
    const replica = world.replica(2) as { closed: boolean };
    world.sender.wanted(world.replica(1), id(3));
    world.sender.wanted(replica as RaftReplica, id(4));
    await world.pass(0);
    world.reads = false;
    world.sender.received(broker(3), pull(offers(world.sent)[0] as SnapshotOffer, 0));
    await world.pass(0);
    expect(world.told).toEqual([[1, 3, undefined]]);
    replica.closed = true;
    await world.pass(1);
    expect([world.open, world.told.length]).toEqual([0, 2]);
  });

  test('is released when the host stops, even if it is still being opened', async () => {
    const world = leader();
    world.sender.wanted(world.replica(1), id(3));
    await world.pass(0);
    const { promise, resolve } = Promise.withResolvers<void>();
    world.disk = promise;
    world.sender.wanted(world.replica(2), id(4));
    world.sender.stop();
    resolve();
    await world.pass(0);
    expect(world.open).toBe(0);
    expect(offers(world.sent)).toHaveLength(1);
  });
});
