import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import type { BrokerId, ClusterId } from '../../src/base/ids.ts';
import { CHECKPOINT_LAG, FOLLOW_KEEPALIVE_MS } from '../../src/controller/controller-service.ts';
import { FOLLOW_SILENCE_MS, MetadataFollower } from '../../src/controller/follow.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import {
  FollowMetadataRequestSchema,
  type FollowMetadataResponse,
  Controller as Service,
} from '../../src/gen/flotilla/v1/controller_pb.ts';
import { encodeImage } from '../../src/metadata/checkpoint.ts';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import type { QuorumRecovery } from '../../src/metadata/image.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';
import { formed as formedLongAgo, topicRecord } from '../metadata/arbitrary.ts';
import { settled } from '../rsm/fakes.ts';
import { clusterId, Voter, World } from './voters.ts';

const formed = formedLongAgo.with(0, { type: 'featureLevel', level: FEATURE_LEVEL });

describe('MetadataFollower', () => {
  function follow(world: World, { metadata = new MetadataStore(), brokerId = 6, cluster = clusterId } = {}) {
    const failures: Error[] = [];
    const triedMs: number[] = [];
    const follower = new MetadataFollower({
      clusterId: cluster,
      brokerId: brokerId as BrokerId,
      addresses: () => {
        triedMs.push(world.environment.monotonicMs());
        return [...world.voters.keys()];
      },
      connect: world.network.connect,
      metadata,
      environment: world.environment,
      logger: silentLogger,
      failed: (error) => void failures.push(error),
    });
    follower.start();
    return { follower, metadata, failures, triedMs };
  }
  const topic = (voter: Voter, n: number) => topicRecord(voter.metadata.image, n, [[0, 1]]);

  test('receives the existing metadata and then each new entry', async () => {
    const world = new World('a');
    const voter = world.voter('a');
    voter.commit(...formed);
    voter.group.append({ kind: EntryKind.noop, payload: new Uint8Array(), recordCount: 0, payloadChecksum: 0 });
    voter.group.commit();
    voter.metadata.applyEntry(2, new Uint8Array());
    const { metadata, follower } = follow(world);
    await settled();
    expect(metadata.image.index).toBe(2);
    voter.commit(topic(voter, 1));
    await settled();
    expect(encodeImage(metadata.image)).toEqual(encodeImage(voter.metadata.image));
    follower.stop();
    await settled();
    expect(world.environment.timers).toBe(0);
  });

  test('receives a checkpoint if it is far behind or the log no longer has the entries', async () => {
    const world = new World('a');
    const voter = world.voter('a');
    voter.commit(...formed);
    for (let i = 0; i < CHECKPOINT_LAG; i++) voter.commit({ type: 'allocateProducerIds', nextProducerId: 2 + i });
    voter.commit(topic(voter, 1));
    const { metadata } = follow(world);
    const indexes: number[] = [];
    metadata.subscribe(({ image }) => void indexes.push(image.index));
    await settled();
    expect(indexes).toEqual([0, CHECKPOINT_LAG + 2]);
    expect(encodeImage(metadata.image)).toEqual(encodeImage(voter.metadata.image));

    const cut = new World('a');
    cut.voter('a').metadata.replace(voter.metadata.image);
    const late = follow(cut);
    await settled();
    expect(late.metadata.image.index).toBe(CHECKPOINT_LAG + 2);
  });

  test('receives nothing on a full stream until the stream has drained', async () => {
    const world = new World('a');
    const voter = world.voter('a');
    const { metadata } = follow(world);
    await settled();
    const stream = world.network.streams[0]!;
    stream.full = true;
    voter.commit(...formed);
    await settled();
    voter.commit(topic(voter, 1));
    voter.commit(topic(voter, 2));
    await settled();
    expect(metadata.image.index).toBe(1);
    stream.drain();
    await settled();
    expect(metadata.image.index).toBe(3);
  });

  test('resumes from the next voter when a stream breaks', async () => {
    const world = new World('a', 'b');
    for (const voter of world.voters.values()) voter.commit(...formed);
    const { metadata } = follow(world);
    await settled();
    for (const voter of world.voters.values()) voter.commit(topic(voter, 1));
    world.network.streams[0]!.break();
    await world.environment.advance(1_000);
    expect(world.network.streams.map(({ address }) => address)).toEqual(['a', 'b']);
    expect(metadata.image.index).toBe(2);
    // The end of the previous stream causes only one reconnection.
    world.voter('b').leader = { brokerId: 2, address: 'b', leaderEpoch: 1 };
    await world.environment.advance(60_000);
    expect(world.network.streams).toHaveLength(2);
  });

  test('leaves a voter that knows no leader, and stays with a voter that knows one', async () => {
    const world = new World('a', 'b');
    world.voter('b').leader = { brokerId: 2, address: 'b', leaderEpoch: 1 };
    follow(world);
    await world.environment.advance(FOLLOW_SILENCE_MS + 2_000);
    expect(world.network.streams.map(({ address }) => address)).toEqual(['a', 'b']);
    await world.environment.advance(20 * FOLLOW_KEEPALIVE_MS);
    expect(world.network.streams).toHaveLength(2);
  });

  test('stops at an unknown record type', async () => {
    const world = new World('a');
    const voter = world.voter('a');
    voter.commit(...formed);
    const { failures, metadata } = follow(world);
    await settled();
    const payload = encodeRecords({ encode: () => ({ type: 77, version: 0, body: new Uint8Array() }), decode: () => '' }, ['']);
    voter.group.append({ kind: EntryKind.batch, payload, recordCount: 0, payloadChecksum: 0 });
    voter.group.commit();
    voter.metadata.applyEntry(2, new Uint8Array());
    await settled();
    expect(failures[0]?.message).toMatch(/after entry 1: Unknown record type 77/);
    expect(metadata.image.index).toBe(1);
    await world.environment.advance(60_000);
    expect(world.network.streams).toHaveLength(1);
  });

  test('followers spread over the voters', async () => {
    const world = new World('a', 'b', 'c');
    for (const brokerId of [4, 5, 6]) follow(world, { brokerId });
    await settled();
    expect(world.network.streams.map(({ address }) => address).sort()).toEqual(['a', 'b', 'c']);
  });

  test('keeps retrying with growing pauses while no voter is known, and follows once one appears', async () => {
    const world = new World();
    const { metadata, follower, triedMs } = follow(world);
    await world.environment.advance(60_000);
    const pausesMs = triedMs.slice(1).map((atMs, at) => atMs - triedMs[at]!);
    expect(pausesMs[0]).toBeLessThanOrEqual(50);
    expect(Math.min(...pausesMs.slice(10))).toBeGreaterThanOrEqual(500);
    expect(Math.max(...pausesMs)).toBeLessThanOrEqual(1_000);
    world.voters.set('a', new Voter(world.network, 'a', world.environment));
    world.voter('a').commit(...formed);
    await world.environment.advance(1_000);
    expect([metadata.image.index, world.network.streams.length]).toEqual([1, 1]);
    follower.stop();
    world.voter('a').commit(topic(world.voter('a'), 1));
    await world.environment.advance(60_000);
    expect([metadata.image.index, world.network.streams.length, world.environment.timers]).toEqual([1, 1, 0]);
  });

  test('replaces a broken stream at once, even after many earlier failures', async () => {
    const world = new World();
    follow(world);
    await world.environment.advance(60_000);
    world.voters.set('a', new Voter(world.network, 'a', world.environment));
    world.voter('a').commit(...formed);
    await world.environment.advance(1_000);
    world.network.streams[0]!.break();
    await world.environment.advance(50);
    expect(world.network.streams).toHaveLength(2);
  });

  test('cancels its pending retry when it is stopped', async () => {
    const world = new World();
    const { follower } = follow(world);
    follower.stop();
    expect(world.environment.timers).toBe(0);
  });

  test('receives nothing from another cluster', async () => {
    const world = new World('a');
    world.voter('a').commit(...formed);
    const { metadata, failures } = follow(world, { cluster: 'b'.repeat(32) as ClusterId });
    await world.environment.advance(10_000);
    expect([metadata.image.index, failures]).toEqual([0, []]);
    expect(world.network.streams.length).toBeGreaterThan(3);
  });

  test('receives the metadata of a broker without the log, and then switches to a controller', async () => {
    const world = new World('a', 'b');
    for (const voter of world.voters.values()) voter.commit(...formed);
    world.voter('a').keepsLog = false;
    world.voter('b').commit(topic(world.voter('b'), 1));
    const { metadata } = follow(world);
    await settled();
    expect(metadata.image.index).toBe(1);
    await world.environment.advance(1_000);
    expect(world.network.streams.map(({ address }) => address)).toEqual(['a', 'b']);
    expect(metadata.image.index).toBe(2);
  });

  describe('after the quorum was recovered from one survivor with 3 entries', () => {
    const recovery: QuorumRecovery = {
      generation: 1,
      brokerId: 1 as BrokerId,
      lastIndex: 3,
      lastTerm: 1,
      atMs: 0,
      fromReplicaId: 9,
      toReplicaId: 10,
    };
    /** Sets up a follower with `had` entries and a voter with `has`. `knows` says whether the follower knows of the recovery. */
    const both = async (had: number, knows: boolean, has: number, isVoterNew = true) => {
      const world = new World('a');
      const { metadata: here } = world.voter('a');
      here.replace({ ...here.image, index: has, recovery: isVoterNew ? recovery : undefined });
      const metadata = new MetadataStore();
      metadata.replace({ ...metadata.image, index: had, recovery: knows ? recovery : undefined });
      const { failures } = follow(world, { metadata });
      await settled();
      return { metadata, failures, world };
    };

    test('a follower with more entries fails and explains that it must restart', async () => {
      const { metadata, failures, world } = await both(4, false, 9);
      expect(failures).toMatchObject([
        {
          code: 'INCONSISTENT_CLUSTER_ID',
          message: expect.stringMatching(/formed again without the last of the 4 entries .*\. Restart the broker/),
        },
      ]);
      await world.environment.advance(60_000);
      expect([metadata.image.index, world.network.streams.length]).toEqual([4, 1]);
    });

    test.each([
      [3, false],
      [7, true],
    ])('a follower with %i entries continues (knows of the recovery: %s)', async (had, knows) => {
      const { metadata, failures } = await both(had, knows, 9);
      expect([metadata.image.index, failures]).toEqual([9, []]);
    });

    test('a voter that does not know of the recovery sends nothing to a follower that does', async () => {
      const { metadata, failures, world } = await both(4, true, 9, false);
      expect([metadata.image.index, failures]).toEqual([4, []]);
      await world.environment.advance(2_000);
      expect(world.network.streams.length).toBeGreaterThan(1);
    });
  });
});

/** Starts a follower that only listens. Returns a function that sends another request. */
function follow(world: World, message: (message: FollowMetadataResponse) => void): () => void {
  const receiver = { message, closed: () => {}, drained: () => {} };
  const stream = world.network.connect('a').stream(Service.method.followMetadata, receiver, {});
  const ask = () => void stream.send(create(FollowMetadataRequestSchema, { fromIndex: 1n, brokerId: 6, clusterId }));
  ask();
  return ask;
}

test('a follower starts from a checkpoint if the start of the log was deleted', async () => {
  const world = new World('a');
  const voter = world.voter('a');
  voter.commit(...formed);
  for (let at = 0; at < 3; at++) voter.commit({ type: 'allocateProducerIds', nextProducerId: 2 + at });
  voter.group.log.firstReplicableIndex = 3;
  const indexes: [number, number][] = [];
  follow(world, ({ checkpointIndex, entries }) => void indexes.push([Number(checkpointIndex), entries.length]));
  await settled();
  voter.commit({ type: 'allocateProducerIds', nextProducerId: 9 });
  await settled();
  expect(indexes).toEqual([
    [4, 0],
    [0, 1],
  ]);
});

test('a follower starts from a checkpoint if the log begins below the floor', async () => {
  const world = new World('a');
  world.voter('a').commit(...formedLongAgo);
  const messages: FollowMetadataResponse[] = [];
  follow(world, (message) => void messages.push(message));
  await settled();
  expect(messages).toMatchObject([{ checkpointIndex: 1n, entries: [] }]);
});

test('each entry is sent only once, even if the disk is slow', async () => {
  const world = new World('a');
  const voter = world.voter('a');
  const { promise, resolve } = Promise.withResolvers<void>();
  voter.group.log.gate = promise;
  const seen: number[] = [];
  follow(world, ({ entries }) => void seen.push(...entries.map(({ index }) => Number(index))));
  await settled();
  voter.commit(...formed);
  for (let at = 0; at < 3; at++) {
    voter.commit({ type: 'allocateProducerIds', nextProducerId: 2 + at });
    await settled();
  }
  resolve();
  await settled();
  expect(seen).toEqual([1, 2, 3, 4]);
});

test('an idle stream sends keepalives unless it is full', async () => {
  const world = new World('a');
  const voter = world.voter('a');
  voter.leader = { brokerId: 1, address: 'a', leaderEpoch: 1 };
  let messages = 0;
  follow(world, () => void messages++);
  await world.environment.advance(5 * FOLLOW_KEEPALIVE_MS);
  expect(messages).toBe(5);
  world.network.streams[0]!.full = true;
  voter.commit(...formed);
  await world.environment.advance(5 * FOLLOW_KEEPALIVE_MS);
  expect(messages).toBe(6);
  world.network.streams[0]!.drain();
  await world.environment.advance(FOLLOW_KEEPALIVE_MS);
  expect(messages).toBe(7);
});

test('a metadata stream ignores a second request', async () => {
  const world = new World('a');
  world.voter('a').commit(...formed);
  const seen: number[] = [];
  const again = follow(world, ({ entries }) => void seen.push(entries.length));
  await settled();
  again();
  await settled();
  expect(seen).toEqual([1]);
});
