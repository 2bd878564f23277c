/** The records of the migration to the floor. migration.sim.test.ts runs it in brokers. */
import { expect, test } from 'vitest';
import { isMajorityUpgraded, migrationRecords } from '../../src/controller/migration.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { metadataCodec } from '../../src/metadata/records.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';
import { MAX_OPERATION_BYTES } from '../../src/rsm/runtime.ts';
import { brokerRecord, formed, topicRecord } from '../metadata/arbitrary.ts';

const repair = { type: 'brokerConfig', brokerId: undefined, key: 'flotilla.balancer.mode', value: 'repair' };
const floor = { type: 'featureLevel', level: 17 };
const after = (image, ...records) => applyRecords(image, image.index + 1, records).image;

/** Brokers 1 and 2 share a rack, and broker 3 has another. */
function formedAt(level: number) {
  const brokers = ['a', 'a', 'b'].map((rack, at) => ({ ...brokerRecord(at + 1), rack }));
  return after(emptyImage, { type: 'featureLevel', level }, formed[1], ...brokers);
}

test('it pins the partitions that use fewer racks than they could, and raises the level last', () => {
  const topic = topicRecord(formedAt(16), 1, [[0, 1], [0, 2], [1]]);
  const pin = { type: 'pinPartitions', topicId: topic.topicId, pinned: true, partitions: [0] };
  expect(migrationRecords(after(formedAt(16), topic), false)).toEqual([pin, repair, floor]);
  expect(migrationRecords(after(formedAt(16), topic), true)).toEqual([pin, floor]);
});

test('at the floor, it only stores the mode of a cluster that is older than the balancer', () => {
  expect(migrationRecords(after(formedAt(16), floor), false)).toEqual([repair]);
  expect(migrationRecords(after(formedAt(16), floor), true)).toEqual([]);
  expect(migrationRecords(after(formedAt(16), { type: 'featureLevel', level: 18 }), false)).toEqual([]);
  expect(migrationRecords(formedAt(17), false)).toEqual([]);
  expect(migrationRecords(emptyImage, false)).toEqual([]);
});

test('pins that do not fit into one entry take several, and the level waits for the last', () => {
  let image = formedAt(16);
  for (const id of [1, 2]) image = after(image, topicRecord(image, id, Array(90_000).fill([0, 1])));
  const first = migrationRecords(image, false);
  expect(first.map(({ type }) => type)).toEqual(['pinPartitions']);
  expect(encodeRecords(metadataCodec, first).length).toBeLessThan(MAX_OPERATION_BYTES);
  expect(migrationRecords(after(image, ...first), false).map(({ type }) => type)).toEqual([
    'pinPartitions',
    'brokerConfig',
    'featureLevel',
  ]);
});

test('only voters that are known to be upgraded count for the majority', () => {
  const voters = [1, 2, 3, 4].map((brokerId) => ({ brokerId }));
  expect(isMajorityUpgraded(voters, [1, 2, 2, 5])).toBe(false);
  expect(isMajorityUpgraded(voters, [1, 2, 4])).toBe(true);
});
