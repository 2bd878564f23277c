import { crc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { commitOffsets } from '../../../src/coordinator/group/offsets/offsets.ts';
import { noGroups } from '../../../src/coordinator/group/state/apply.ts';
import type { MemberDetails } from '../../../src/coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { groupCodec, MAX_DECISION_BYTES } from '../../../src/coordinator/group/state/records.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { encodeRecords } from '../../../src/rsm/codec.ts';
import { outcome, settled } from '../../rsm/fakes.ts';
import { Stream, World } from './coordinator-world.ts';
import { details, subscription, Topics } from './fixtures.ts';
import { decoded } from './kafka-reader.ts';

describe('a member', () => {
  test('receives its assignment when it joins, and again when others join, release partitions or leave', async () => {
    const world = await World.start();
    const topicId = world.topics.create(1, 4);
    const a = await world.join('a');
    expect([a.assigned, world.coordinator.isConnected('g', 'a')]).toEqual([[0, 1, 2, 3], true]);
    const b = await world.join('b');
    expect([a.assigned, b.assigned]).toEqual([[0, 1], []]);
    await world.coordinator.holds('g', 'a', a.revision, new Set([0, 1].map((number) => partitionKey(topicId, number))));
    await world.environment.advance(0);
    expect(b.assigned).toEqual([2, 3]);
    await world.coordinator.leave('g', 'b');
    await world.environment.advance(0);
    expect(b.ended).toMatchObject({ code: 'UNKNOWN_MEMBER_ID', message: 'Member b was removed from group g. Join again.' });
    expect([a.assigned, world.coordinator.isConnected('g', 'b')]).toEqual([[0, 1, 2, 3], false]);
  });

  test('gets the new topics when it changes its subscription', async () => {
    const world = await World.start();
    world.topics.create(1, 1);
    world.topics.create(2, 2);
    const a = await world.join('a');
    expect(a.assigned).toEqual([0]);
    await world.coordinator.subscribe('g', 'a', subscription(['topic-2']));
    await world.environment.advance(0);
    await world.coordinator.holds('g', 'a', a.revision, new Set());
    await world.environment.advance(0);
    expect(a.assigned).toEqual([0, 1]);
  });

  test('gets its last subscription if it changes it twice at once', async () => {
    const world = await World.start();
    for (const number of [1, 2, 3]) world.topics.create(number, number);
    const a = await world.join('a');
    await Promise.all(['topic-2', 'topic-3'].map((topic) => world.coordinator.subscribe('g', 'a', subscription([topic]))));
    await world.environment.advance(0);
    await world.coordinator.holds('g', 'a', a.revision, new Set());
    await world.environment.advance(0);
    expect(a.assigned).toEqual([0, 1, 2]);
  });

  test('stays while it sends heartbeats, and is removed after a silent session timeout so that others get its partitions', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    const a = await world.join('a');
    const b = await world.join('b');
    await world.alive(9_000, 'a');
    expect(world.group()?.members.size).toBe(2);
    await world.alive(50_000, 'a');
    expect([...(world.group()?.members.keys() ?? [])]).toEqual(['a']);
    expect([a.ended, b.ended?.code]).toEqual([undefined, 'UNKNOWN_MEMBER_ID']);
    expect(a.assigned).toEqual([0, 1]);
  });

  test('that opens a second stream while its first join is pending is served only on the second', async () => {
    const world = await World.start();
    world.topics.create(1, 1);
    const first = expect(world.join('a')).rejects.toMatchObject({ code: 'NOT_COORDINATOR' });
    const second = await world.join('a');
    await first;
    expect(second.assigned).toEqual([0]);
    expect(world.coordinator.isConnected('g', 'a')).toBe(true);
    world.coordinator.disconnected('g', 'a', second);
    expect(world.coordinator.isConnected('g', 'a')).toBe(false);
  });

  test('that does not release partitions in time is evicted, and can only join as a new member', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    const a = await world.join('a', { rebalanceTimeoutMs: 5_000 });
    await world.join('b');
    await world.alive(6_000, 'a', 'b');
    expect(a.ended).toMatchObject({ code: 'UNKNOWN_MEMBER_ID', message: expect.stringContaining('within 5000 ms') });
    const back = { groupId: 'g', member: details('a', ['topic-1']), epoch: a.told.at(-1)!.epoch, held: new Set<PartitionKey>() };
    await expect(world.coordinator.join(back, new Stream())).rejects.toMatchObject({
      code: 'FENCED_MEMBER_EPOCH',
      message: 'Member a was evicted from group g. Drop all partitions and join again.',
    });
    expect((await world.join('a')).assigned).toHaveLength(1);
  });

  test('is refused if the group is at the current size limit, and admitted once there is room', async () => {
    const world = await World.start();
    world.maxMembers = 1;
    await world.join('a');
    for (let round = 0; round < 3; round++) await expect(world.join('b')).rejects.toMatchObject({ code: 'GROUP_MAX_SIZE_REACHED' });
    await world.coordinator.leave('g', 'a');
    await world.join('b');
    await expect(world.join('a')).rejects.toMatchObject({ code: 'GROUP_MAX_SIZE_REACHED' });
    world.maxMembers = 2;
    await world.join('a');
    expect(world.group()?.members.size).toBe(2);
  });

  test('is asked to run a client assignor, and the coordinator assigns if it does not answer', async () => {
    const world = await World.start();
    const topicId = world.topics.create(1, 2);
    const wants = { subscription: subscription(['topic-1'], { assignor: 'client' }) };
    const b = await world.join('b', wants);
    expect([b.assigned, b.tasks.length]).toEqual([undefined, 1]);
    const both = new Set([0, 1].map((number) => partitionKey(topicId, number)));
    world.coordinator.computed('g', 'b', b.tasks[0]!.groupEpoch, new Map([['b', both]]));
    await world.environment.advance(0);
    expect([b.assigned, world.group()?.assignor]).toEqual([[0, 1], 'client']);
    // The assigning member is the one with the lowest id among those present.
    const a = await world.join('a', wants);
    expect([a.tasks.length, b.tasks.length, a.assigned, b.assigned]).toEqual([1, 1, [], [0, 1]]);
    await world.alive(11_000, 'a', 'b');
    expect([a.assigned, b.assigned, world.group()?.assignor]).toEqual([[], [0], 'uniform']);
  });
});

describe('a member whose session runs out while its join is not answered', () => {
  const { sessionTimeoutMs } = details('a', []);

  async function rejoining(more: Partial<MemberDetails>) {
    const world = await World.start();
    world.topics.create(1, 1);
    await world.join('a');
    await world.environment.advance(sessionTimeoutMs - 1);
    world.log.autoCommit = false;
    const stream = new Stream();
    const joined = world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1'], more), epoch: 0, held: new Set() }, stream);
    return { world, stream, joined };
  }

  test.each([sessionTimeoutMs, 3 * sessionTimeoutMs])('keeps its partitions for the %i ms that the answer promises', async (promisedMs) => {
    const { world, stream, joined } = await rejoining({ sessionTimeoutMs: promisedMs });
    await world.environment.advance(sessionTimeoutMs + 2_000);
    world.log.commit(world.log.log.committed + 1);
    await joined;
    world.log.autoCommit = true;
    world.log.commit();
    await world.environment.advance(promisedMs - 1);
    expect([stream.assigned, stream.ended]).toEqual([[0], undefined]);
    await world.environment.advance(1);
    expect(stream.ended).toMatchObject({ code: 'UNKNOWN_MEMBER_ID' });
  });

  test('is removed once the join has been refused', async () => {
    const world = await World.start();
    world.topics.create(1, 1);
    await world.join('a');
    const { promise, resolve } = Promise.withResolvers<void>();
    world.log.confirmation = promise;
    const refused = world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1']), epoch: 7, held: new Set() }, new Stream());
    await world.environment.advance(sessionTimeoutMs);
    expect(world.group()?.members.has('a')).toBe(true);
    resolve();
    await expect(refused).rejects.toMatchObject({ code: 'FENCED_MEMBER_EPOCH' });
    await world.environment.advance(1_000);
    expect(world.group()?.members.has('a')).toBe(false);
  });
});

describe('a late call', () => {
  test('by a member that is removed while joining tells it to retry', async () => {
    const world = await World.start();
    const joining = outcome(world.join('a'));
    const leaving = world.coordinator.leave('g', 'a');
    await leaving;
    await settled();
    expect(joining.error).toMatchObject({
      code: 'NOT_COORDINATOR',
      message: "The group's coordinator changed while the member was joining. Find the coordinator and try again.",
    });
  });

  test('by a removed member changes nothing', async () => {
    const world = await World.start();
    const stream = await world.join('a');
    await world.coordinator.leave('g', 'a');
    await world.environment.advance(0);
    const { length } = world.log.log.entries;
    world.coordinator.recordHeartbeat('g', 'a');
    await world.coordinator.holds('g', 'a', 1, new Set());
    world.coordinator.disconnected('g', 'a', stream);
    await world.coordinator.leave('g', 'a');
    await world.environment.advance(20_000);
    expect(world.log.log.entries).toHaveLength(length);
  });

  test('by a member that was removed and rejoins starts a new session, which expires normally', async () => {
    const world = await World.start();
    for (let round = 0; round < 3; round++) {
      await world.join('a');
      await world.alive(9_000);
      expect(world.group()?.members.size).toBe(1);
      await world.alive(2_000);
      expect(world.group()?.members.size).toBe(0);
    }
  });
});

test('a second process with the same instance id can join only after the first disconnects', async () => {
  const world = await World.start();
  const first = await world.join('a', { instanceId: 'i' });
  await expect(world.join('b', { instanceId: 'i' })).rejects.toMatchObject({ code: 'UNRELEASED_INSTANCE_ID' });
  world.coordinator.disconnected('g', 'a', first);
  await world.join('b', { instanceId: 'i' });
  expect([...(world.group()?.members.keys() ?? [])]).toEqual(['b']);
});

test('a client assignment is requested from a connected member that has the assignor', async () => {
  const world = await World.start();
  world.topics.create(1, 2);
  const own = { subscription: subscription(['topic-1'], { assignor: 'client' }) };
  const b = await world.join('b', own);
  const c = await world.join('c', own);
  const d = await world.join('d', own);
  world.coordinator.disconnected('g', 'b', b);
  const before = c.tasks.length;
  const other = d.tasks.length;
  const a = await world.join('a');
  expect([a.tasks.length, c.tasks.length - before, d.tasks.length - other]).toEqual([0, 1, 0]);
});

test('topics created and deleted in one entry are followed, and unrelated changes schedule no work', async () => {
  const world = await World.start();
  const one = world.topics.create(1, 1);
  const two = world.topics.create(2, 1);
  const a = await world.join('a', { subscription: subscription(['topic-2', 'topic-3']) });
  world.topics.replace(two, 3, 2);
  await world.environment.advance(0);
  await world.coordinator.holds('g', 'a', a.revision, new Set());
  await world.environment.advance(0);
  expect(a.assigned).toEqual([0, 1]);
  const { timers } = world.environment;
  world.topics.configure(one);
  expect(world.environment.timers).toBe(timers);
});

describe('a broker that is no longer the coordinator', () => {
  test('leaves pending assignments to the next coordinator', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    await world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1']), epoch: 0, held: new Set() }, new Stream());
    expect(world.group()?.members.get('a')?.target.size).toBe(0);
    await world.takeOver();
    expect(world.group()?.members.get('a')?.target.size).toBe(2);
  });

  test('tells its members to find the next coordinator, which gives each a new session', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    const a = await world.join('a');
    await world.join('b');
    const former = world.coordinator;
    await world.alive(8_000, 'a');
    await world.takeOver();
    expect(a.ended).toMatchObject({
      code: 'NOT_COORDINATOR',
      message: expect.stringMatching(/no longer the group's coordinator\. Find the coordinator and try again/),
    });
    expect([former.active, world.coordinator.active, former.isConnected('g', 'a')]).toEqual([false, true, false]);
    await expect(former.leave('g', 'a')).rejects.toMatchObject({ code: 'NOT_COORDINATOR' });
    await expect(former.read(() => 1)).rejects.toMatchObject({ code: 'NOT_COORDINATOR' });
    await world.environment.advance(9_000);
    expect(world.group()?.members.size).toBe(2);
    const returned = new Stream();
    const { epoch, held } = world.group()!.members.get('a')!;
    await world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1']), epoch, held: new Set(held.keys()) }, returned);
    await world.alive(5_000, 'a');
    expect([returned.assigned, world.group()?.members.size]).toEqual([[0, 1], 1]);
  });

  test('leaves no streams or timers behind when it is closed', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    const a = await world.join('a', { subscription: subscription(['topic-1'], { assignor: 'client' }) });
    await world.coordinator.close();
    expect([a.ended?.code, world.environment.timers]).toEqual(['NOT_COORDINATOR', 0]);
  });

  test('leaves no timers behind when it is closed while waiting to retry an assignment', async () => {
    const world = await World.start();
    await world.join('a');
    world.log.refusal = new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'too much is under way');
    world.topics.create(1, 2);
    await world.environment.advance(0);
    expect(world.environment.timers).toBe(2);
    await world.coordinator.close();
    await settled();
    expect(world.environment.timers).toBe(0);
  });
});

describe('a coordinator that is deposed and re-elected', () => {
  /** Returns a coordinator whose assignment for member `a` is proposed but not committed. */
  async function assigning(): Promise<World> {
    const world = await World.start();
    world.topics.create(1, 2);
    await world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1']), epoch: 0, held: new Set() }, new Stream());
    world.log.autoCommit = false;
    await world.environment.advance(0);
    expect([world.log.log.entries.length - world.log.log.committed, world.group()?.members.get('a')?.held.size]).toEqual([1, 0]);
    return world;
  }

  test('during an assignment assigns at once when it is back', async () => {
    const world = await assigning();
    world.depose();
    await settled();
    world.log.autoCommit = true;
    world.log.elect(world.replica);
    await world.environment.advance(0);
    expect(world.group()?.members.get('a')?.held.size).toBe(2);
  });

  test('before it notices that its assignment failed assigns within a second', async () => {
    const world = await assigning();
    world.deposeAndReturn();
    world.log.autoCommit = true;
    await world.environment.advance(1_000);
    expect(world.group()?.members.get('a')?.held.size).toBe(2);
  });

  test('while waiting to retry keeps retrying once a second', async () => {
    const world = await assigning();
    const propose = world.replica.propose.bind(world.replica);
    let tries = 0;
    world.replica.propose = () => {
      tries++;
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'too much is under way');
    };
    world.deposeAndReturn();
    await world.environment.advance(1_500);
    world.deposeAndReturn();
    await world.environment.advance(3_000);
    const triesInAll = tries;
    world.replica.propose = propose;
    world.log.autoCommit = true;
    await world.environment.advance(500);
    expect([triesInAll, world.group()?.members.get('a')?.held.size]).toEqual([4, 2]);
  });

  test('gives its members a full session timeout to return, and then removes them', async () => {
    const world = await World.start();
    const a = await world.join('a');
    await world.environment.advance(9_000);
    world.depose();
    expect(a.ended?.code).toBe('NOT_COORDINATOR');
    await world.environment.advance(50_000);
    world.log.elect(world.replica);
    await world.environment.advance(9_999);
    expect([world.group()?.members.size, world.coordinator.isConnected('g', 'a')]).toEqual([1, false]);
    await world.environment.advance(1);
    expect(world.group()?.members.size).toBe(0);
  });

  test('removes a silent member even if that member left and rejoined in between', async () => {
    const world = await World.start();
    await world.join('a');
    const { coordinator, replica } = world;
    await world.takeOver();
    await world.coordinator.leave('g', 'a');
    Object.assign(world, { coordinator, replica });
    world.log.elect(replica);
    await world.join('a');
    await world.environment.advance(9_999);
    expect(world.group()?.members.size).toBe(1);
    await world.environment.advance(1);
    expect(world.group()?.members.size).toBe(0);
  });

  test('does not wait for a client assignment that it requested earlier', async () => {
    const world = await World.start();
    world.topics.create(1, 2);
    const a = await world.join('a', { subscription: subscription(['topic-1'], { assignor: 'client' }) });
    expect([a.tasks.length, a.assigned]).toEqual([1, undefined]);
    world.deposeAndReturn();
    await world.environment.advance(0);
    expect(world.group()).toMatchObject({ assignor: 'uniform', assignmentEpoch: 1 });
  });
});

test('hundreds of groups are all assigned without any further trigger', async () => {
  const world = await World.start();
  const groupIds = Array.from({ length: 250 }, (_, at) => `g${at}`);
  const streams = await Promise.all(groupIds.map((groupId) => world.join('m', { groupId })));
  world.topics.create(1, 1);
  await world.environment.advance(0);
  expect(streams.filter(({ assigned }) => assigned?.length === 1)).toHaveLength(250);
});

test('groups are all assigned even if their assignments do not fit into one entry together', async () => {
  const world = await World.start();
  // The member id is in each of the member's records, so they are as long as with thousands of partitions.
  const memberId = 'm'.repeat(20_000);
  const streams = await Promise.all(Array.from({ length: 60 }, (_, at) => world.join(memberId, { groupId: `g${at}` })));
  world.topics.create(1, 1);
  await world.environment.advance(0);
  expect(streams.map(({ assigned }) => assigned)).toEqual(Array(60).fill([0]));
});

test('a group whose assignment takes several megabytes is assigned', async () => {
  const world = await World.start();
  const stream = await world.join('m'.repeat(2_000_000));
  world.topics.create(1, 1);
  await world.environment.advance(0);
  expect(stream.assigned).toEqual([0]);
});

test('a group whose assignment is too large for an entry is reported once, and does not block other groups', async () => {
  const world = await World.start();
  const large = 'm'.repeat(MAX_DECISION_BYTES / 2);
  const streams = [await world.join(large, { groupId: 'large' }), await world.join('m', { groupId: 'small' })];
  world.topics.create(1, 1);
  await world.environment.advance(2_000);
  expect(streams.map(({ assigned }) => assigned)).toEqual([[], [0]]);
  expect(world.errors).toEqual([['group.assignment-too-large', 'large']]);
});

test('a new coordinator whose metadata is behind assigns a new member once it has caught up', async () => {
  const world = await World.start();
  const topicId = world.topics.create(1, 1);
  world.topics.configure(topicId);
  await world.join('a');
  world.topics = new Topics();
  world.topics.create(1, 1);
  await world.takeOver();
  await world.coordinator.leave('g', 'a');
  const stream = await world.join('b');
  expect(stream.assigned ?? []).toEqual([]);
  world.topics.configure(topicId);
  await world.environment.advance(0);
  expect(stream.assigned).toEqual([0]);
});

test('a coordinator whose groups are all assigned makes no quorum reads', async () => {
  const world = await World.start();
  world.topics.create(1, 1);
  await world.join('a');
  let asked = 0;
  world.replica.readIndex = async () => ++asked;
  await world.alive(5_000, 'a');
  expect(asked).toBe(0);
});

test('a failed assignment is retried after a second', async () => {
  const world = await World.start();
  world.topics.create(1, 1);
  const propose = world.replica.propose.bind(world.replica);
  const a = new Stream();
  await world.coordinator.join({ groupId: 'g', member: details('a', ['topic-1']), epoch: 0, held: new Set() }, a);
  world.replica.propose = () => {
    throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'too much is under way');
  };
  await world.environment.advance(500);
  world.replica.propose = propose;
  await world.environment.advance(499);
  expect(a.assigned).toBeUndefined();
  await world.environment.advance(1);
  expect(a.assigned).toEqual([0]);
});

describe('offsets', () => {
  test('of a deleted topic are removed, and other offsets stay', async () => {
    const world = await World.start();
    const one = world.topics.create(1, 2);
    const two = world.topics.create(2, 2);
    await world.commit([partitionKey(one, 0), partitionKey(one, 1), partitionKey(two, 0)]);
    await world.commit([partitionKey(two, 0)], 'h');
    world.topics.delete(one);
    await world.environment.advance(0);
    expect([...world.group()!.offsets.keys()]).toEqual([partitionKey(two, 0)]);
    expect(world.group('h')?.offsets.size).toBe(1);
  });

  test('expire when they are due, and nothing is written before that', async () => {
    const world = await World.start();
    await world.commit([partitionKey(world.topics.create(1, 1), 0)]);
    const { length } = world.log.log.entries;
    // The coordinator does not ask a majority for confirmation either.
    world.log.confirmation = new Promise(() => undefined);
    await world.coordinator.expire(999, 1_000);
    expect(world.log.log.entries).toHaveLength(length);
    await world.coordinator.expire(1_000, 1_000);
    expect(world.group()).toBeUndefined();
  });

  test('that are committed again while they expire are kept', async () => {
    const world = await World.start();
    const partition = partitionKey(world.topics.create(1, 1), 0);
    await world.commit([partition]);
    await world.environment.advance(1_000);
    world.log.autoCommit = false;
    const committed = world.commit([partition]);
    const expired = world.coordinator.expire(1_000, 1_000);
    world.log.commit();
    await Promise.all([committed, expired]);
    expect(world.group()?.offsets.get(partition)).toMatchObject({ offset: 5, committedAtMs: 1_000 });
  });

  test('are read only after a majority has confirmed the coordinator', async () => {
    const world = await World.start();
    await world.commit([partitionKey(world.topics.create(1, 1), 0)]);
    const { promise, resolve } = Promise.withResolvers<void>();
    world.log.confirmation = promise;
    const read = outcome(world.coordinator.read(({ groups }) => groups.get('g')?.offsets.size));
    const confirmed = outcome(world.coordinator.confirmed());
    await settled();
    expect([read, confirmed]).toEqual([{}, {}]);
    resolve();
    await settled();
    expect([read.value, confirmed.value]).toEqual([1, 'resolved']);
  });
});

test('offsets that an earlier release committed without the offsets log can be read from the next coordinator', async () => {
  const world = await World.start();
  const offset = { offset: 5, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: true };
  const offsets = new Map([[partitionKey(world.topics.create(1, 1), 0), offset]]);
  const { records } = commitOffsets(noGroups, { groupId: 'g', memberId: '', memberEpoch: 0, offsets }, 1);
  const payload = encodeRecords(groupCodec, records);
  world.replica.propose({ kind: EntryKind.batch, payload, recordCount: 0, payloadChecksum: crc32(payload) });
  await world.takeOver();
  const read = Array.from(world.coordinator.records.from(0), ({ encode }) => decoded(encode()));
  expect(read).toMatchObject([{ key: 'g topic-1 0', value: { offset: 5 } }]);
});

test('one round of expiry removes everything that is due, even if that takes several entries', async () => {
  const world = await World.start();
  const key = partitionKey(world.topics.create(1, 1), 0);
  await Promise.all(Array.from({ length: 70 }, (_, at) => world.commit([key], `${at}`.padEnd(30_000, 'g'))));
  await world.coordinator.expire(10, 1);
  expect([...world.coordinator.groups]).toEqual([]);
});
