import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TopicId } from '../../../../src/base/ids.ts';
import { OffsetsLogReader } from '../../../../src/coordinator/group/offsets/log-reader.ts';
import {
  catchUpRecords,
  expireTombstones,
  TOMBSTONE_RETENTION_MS,
  withLogRecord,
} from '../../../../src/coordinator/group/offsets/log-records.ts';
import { commitOffsets, deleteGroup, forgetTopics } from '../../../../src/coordinator/group/offsets/offsets.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { decodeGroups, encodeGroups } from '../../../../src/coordinator/group/state/checkpoint.ts';
import { numberOf, partitionKey, topicOf } from '../../../../src/coordinator/group/state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../../../../src/coordinator/group/state/records.ts';
import type { MetadataImage } from '../../../../src/metadata/image.ts';
import { decodeRecords, encodeRecords } from '../../../../src/rsm/codec.ts';
import { history, topics as topicsOfHistories } from '../arbitrary.ts';
import { Topics } from '../fixtures.ts';
import { decoded } from '../kafka-reader.ts';

const NOW_MS = 1_800_000_000_000;

class Replica {
  state = noGroups;
  readonly reader = new OffsetsLogReader(() => ({ state: this.state, active: true }));

  apply(records: readonly GroupRecord[]): void {
    this.state = applyGroupRecords(this.state, records).state;
  }

  /** Decides an entry as a leader with this metadata does, and returns it. */
  lead(records: readonly GroupRecord[], metadata: MetadataImage): readonly GroupRecord[] {
    const entry = withLogRecord(this.state, records, metadata, () => NOW_MS);
    this.apply(entry);
    return entry;
  }

  commit(topicId: TopicId, offset: number, metadata: MetadataImage, text = ''): void {
    const offsets = new Map([[partitionKey(topicId, 0), { offset, leaderEpoch: -1, metadata: text, acknowledged: [], rewind: true }]]);
    this.lead(commitOffsets(this.state, { groupId: 'g', memberId: '', memberEpoch: 0, offsets }, NOW_MS).records, metadata);
  }

  read(from = 0) {
    return Array.from(this.reader.from(from), ({ offset, encode }) => ({ at: offset, ...decoded(encode()) }));
  }
}

test('a reader that follows the end knows exactly the committed offsets, also in a log that began without the offsets log', async () => {
  const metadata = topicsOfHistories.store.image;
  const property = fc.property(history, fc.nat(10), fc.integer({ min: 1, max: 4 }), (entries, beginsAt, readsEvery) => {
    const leader = new Replica();
    const seen = new Map<string, unknown>();
    let position = 0;
    for (const [at, records] of entries.entries()) {
      if (at === beginsAt) leader.apply(catchUpRecords(leader.state, metadata, () => NOW_MS));
      if (at < beginsAt) leader.apply(records);
      else leader.lead(records, metadata);
      if (at < beginsAt || at % readsEvery !== 0) continue;
      for (const { key, value } of leader.read(position)) value !== null && 'offset' in value ? seen.set(key, value) : seen.delete(key);
      position = leader.reader.endOffset;
      const committed = [...leader.state.groups.values()].flatMap(({ groupId, offsets }) =>
        Array.from(offsets, ([key, { offset, leaderEpoch, metadata, committedAtMs }]) => {
          const name = `${groupId} ${topicsOfHistories.store.image.topics.get(topicOf(key))?.name} ${numberOf(key)}`;
          return [name, { offset, leaderEpoch, metadata, committedAtMs }] as const;
        }),
      );
      expect(seen).toEqual(new Map(committed));
    }
  });
  await fc.assert(property, { numRuns: 100 });
});

test('a replica that gets a snapshot at any entry has the same records at the same offsets', async () => {
  const property = fc.property(history, fc.nat(20), (entries, snapshotAt) => {
    const leader = new Replica();
    const follower = new Replica();
    for (const [at, records] of entries.entries()) {
      const entry = leader.lead(records, topicsOfHistories.store.image);
      if (at === snapshotAt) follower.state = decodeGroups(encodeGroups(leader.state));
      else follower.apply(decodeRecords(groupCodec, encodeRecords(groupCodec, entry)));
      expect(follower.read()).toEqual(leader.read());
    }
    expect(encodeGroups(follower.state)).toEqual(encodeGroups(leader.state));
  });
  await fc.assert(property, { numRuns: 60 });
});

test('an offset in a topic that the leader does not know yet gets its record once the leader does', () => {
  const topics = new Topics();
  const replica = new Replica();
  const stale = topics.store.image;
  replica.commit(topics.create(1, 1), 5, stale);
  expect([replica.read(), catchUpRecords(replica.state, stale, () => NOW_MS)]).toEqual([[], []]);
  replica.apply(catchUpRecords(replica.state, topics.store.image, () => NOW_MS));
  expect(replica.read()).toMatchObject([{ at: 0, key: 'g topic-1 0', value: { offset: 5 } }]);
});

test('the late removal of a deleted topic does not delete the key of the topic that took its name', () => {
  const topics = new Topics();
  const replica = new Replica();
  const first = topics.create(1, 1);
  const second = topics.create(2, 1);
  const metadata = topics.store.image;
  const alike = { ...metadata, topics: new Map([...metadata.topics].map(([topicId, topic]) => [topicId, { ...topic, name: 'orders' }])) };
  replica.commit(first, 900, alike);
  replica.commit(second, 3, alike);
  replica.lead(forgetTopics(replica.state, new Set([first])), alike);
  expect(replica.read()).toMatchObject([{ key: 'g orders 0', value: { offset: 3 } }]);
  replica.lead(forgetTopics(replica.state, new Set([second])), alike);
  expect(replica.read()).toMatchObject([{ key: 'g orders 0', value: null }]);
});

test('tombstones are kept for a day, and then nothing remains of a group', () => {
  const topics = new Topics();
  const replica = new Replica();
  replica.commit(topics.create(1, 1), 5, topics.store.image);
  replica.lead(deleteGroup(replica.state, 'g'), topics.store.image);
  expect(replica.read()).toEqual([
    { at: 1, key: 'g topic-1 0', value: null },
    { at: 2, key: 'g', value: null },
  ]);
  expect(expireTombstones(replica.state, NOW_MS + TOMBSTONE_RETENTION_MS)).toEqual([]);
  replica.apply(expireTombstones(replica.state, NOW_MS + TOMBSTONE_RETENTION_MS + 1));
  expect(replica.read()).toEqual([]);
  expect(replica.state.offsetsLog).toMatchObject({ endOffset: 3, groups: { size: 0 }, topicNames: { size: 0 } });
});

test('a reader finds its place after the index has dropped thousands of replaced records', () => {
  const topics = new Topics();
  const replica = new Replica();
  const quiet = topics.create(1, 1);
  const busy = topics.create(2, 1);
  replica.commit(quiet, 7, topics.store.image);
  for (let at = 1; at <= 1_100; at++) {
    replica.commit(busy, at, topics.store.image);
    expect(replica.read(at).map((record) => record.at)).toEqual([at]);
  }
  expect(replica.read().map(({ at }) => at)).toEqual([0, 1_100]);
});

test("metadata that is too long for Kafka's strings is cut between two characters", () => {
  const topics = new Topics();
  const replica = new Replica();
  replica.commit(topics.create(1, 1), 2 ** 40, topics.store.image, 'é'.repeat(20_000));
  expect(replica.read()).toMatchObject([{ value: { offset: 2 ** 40, metadata: 'é'.repeat(16_383) } }]);
});
