/** Packing idle groups changes nothing but the memory that they take. */
import { expect, test } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import { expireOffsets } from '../../../src/coordinator/group/offsets/expiry.ts';
import { OffsetsLogReader } from '../../../src/coordinator/group/offsets/log-reader.ts';
import { commitOffsets } from '../../../src/coordinator/group/offsets/offsets.ts';
import { applyGroupRecords, noGroups } from '../../../src/coordinator/group/state/apply.ts';
import { decodeGroups, encodeGroups } from '../../../src/coordinator/group/state/checkpoint.ts';
import { groupsMachine } from '../../../src/coordinator/group/state/machine.ts';
import { MIN_PACKED } from '../../../src/coordinator/group/state/packed-map.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../src/coordinator/group/state/records.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';

const TOPIC = 'a'.repeat(32) as TopicId;
const offsetsLog: GroupRecord = { type: 'offsetsLog', nowMs: 1, names: new Map([[TOPIC, 'orders']]) };
const shareGroup: GroupRecord = { type: 'shareGroup', groupId: 'queue', epoch: 0, topics: ['jobs'] };
const shareIdle: GroupRecord = { type: 'shareIdle', groupId: 'queue', idleSince: new Map([['jobs', 1]]) };

test.each([
  ['only offsets', 1, []],
  ['a log of offsets', 4, [offsetsLog]],
  ['an idle share group', 8, [offsetsLog, shareGroup, shareIdle]],
])('packed and unpacked images with %s have the same groups, log and snapshot', (_, seed, first) => {
  const random = new SeededRandom(seed);
  let plain = applyGroupRecords(noGroups, first).state;
  let packed = plain;
  const readers = [() => plain, () => packed].map((state) => new OffsetsLogReader(() => ({ state: state(), active: true })));
  const recordsAt = (nowMs: number): GroupRecord[] => {
    const groupId = `grüppe-${random.below(4 * MIN_PACKED)}`;
    if (random.chance(0.002)) return [{ type: 'tombstonesRemoved', writtenBeforeMs: nowMs }];
    if (random.chance(0.1) && plain.groups.has(groupId)) return [{ type: 'groupRemoved', groupId }];
    const offset = { offset: nowMs, leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false };
    const offsets = new Map([[partitionKey(TOPIC, random.below(3)), offset]]);
    return commitOffsets(packed, { groupId, memberId: '', memberEpoch: 0, offsets }, nowMs).records;
  };
  for (let step = 1; step <= 2_000; step++) {
    const records = recordsAt(step);
    plain = applyGroupRecords(plain, records).state;
    packed = groupsMachine.apply(packed, step, records).state;
    if (step % 250 > 0) continue;
    expect(Buffer.compare(encodeGroups(packed), encodeGroups(plain))).toBe(0);
    const [expected, read] = readers.map((reader) => Array.from(reader.from(0), ({ offset }) => offset));
    expect(read).toEqual(expected);
    if (step === 1_000) packed = decodeGroups(encodeGroups(packed));
  }
  expect([...packed.groups.loose()].length).toBeLessThan(packed.groups.size / 2);
  expect([...packed.groups.keys()].sort()).toEqual([...plain.groups.keys()].sort());
  const expired = [plain, packed].map((image) => new Set(expireOffsets(image, 2_000, 500)));
  expect(expired[1]?.size).toBe(expired[0]?.size);
});
