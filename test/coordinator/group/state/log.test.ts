/** Checks that a reader of the coordinator's log and snapshots gets the same groups that the writer had. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { TopicId } from '../../../../src/base/ids.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { encodeGroups } from '../../../../src/coordinator/group/state/checkpoint.ts';
import type { Group, GroupsImage } from '../../../../src/coordinator/group/state/image.ts';
import { groupsMachine } from '../../../../src/coordinator/group/state/machine.ts';
import { byTopic, comparePartitions, numberOf, partitionKey, topicOf } from '../../../../src/coordinator/group/state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../../../../src/coordinator/group/state/records.ts';
import { decodeRecords, encodeRecords, MalformedRecordError } from '../../../../src/rsm/codec.ts';
import { uuid } from '../../../metadata/arbitrary.ts';
import { history } from '../arbitrary.ts';
import { details } from '../fixtures.ts';

const RUNS = { numRuns: 40, seed: 1 };
const apply = (image: GroupsImage, records: readonly GroupRecord[]) => groupsMachine.apply(image, 1, records);

/** Returns a comparable form of an image, with maps sorted by key. */
function plain({ groups, transactions, markers }: GroupsImage): unknown {
  const sorted = <V>(map: ReadonlyMap<string, V>) => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
  const plainGroups = sorted<Group>(groups).map(([groupId, group]) => [
    groupId,
    {
      ...group,
      offsets: sorted(group.offsets),
      pending: sorted(group.pending),
      classic: group.classic && { ...group.classic, members: sorted(group.classic.members) },
      members: sorted(group.members).map(([memberId, member]) => [
        memberId,
        { ...member, target: [...member.target].sort(), held: sorted(member.held) },
      ]),
    },
  ]);
  return [...plainGroups, ...sorted(transactions), ...sorted(markers)];
}

const p0 = partitionKey(uuid(1), 0);
const p12 = partitionKey(uuid(2), 12);

/** One record of each type. No field has its empty value. */
const everyRecord: readonly GroupRecord[] = [
  {
    type: 'group',
    groupId: 'g',
    protocolType: 'connect',
    epoch: 300,
    assignmentEpoch: 299,
    assignor: 'range',
    metadataIndex: 2 ** 40,
    emptySinceMs: 2 ** 41,
  },
  { type: 'classicGeneration', groupId: 'g', leader: 'c', isOver: true },
  {
    type: 'member',
    groupId: 'g',
    member: details('m', ['a', 'é'], {
      instanceId: 'i',
      clientId: 'c',
      host: 'h',
      rack: 'r',
      rebalanceTimeoutMs: 5,
      sessionTimeoutMs: 6,
      subscription: { topics: ['a', 'é'], pattern: 'b.*', assignor: 'client', userData: new Uint8Array([0, 255]) },
    }),
  },
  { type: 'target', groupId: 'g', memberId: 'm', partitions: new Set([p0, p12]) },
  {
    type: 'held',
    groupId: 'g',
    memberId: 'm',
    epoch: 7,
    partitions: new Map([
      [p0, 6],
      [p12, 7],
    ]),
  },
  {
    type: 'offsets',
    groupId: 'g',
    committedAtMs: 2 ** 41,
    offsets: new Map([
      [p0, { offset: 0, leaderEpoch: -1, metadata: '', acknowledged: [] }],
      [
        p12,
        {
          offset: 2 ** 40,
          leaderEpoch: 0,
          metadata: 'x',
          acknowledged: [
            { first: 2 ** 40 + 1, last: 2 ** 40 + 1 },
            { first: 2 ** 40 + 5, last: 2 ** 40 + 300 },
          ],
        },
      ],
    ]),
  },
  {
    type: 'classicMember',
    groupId: 'g',
    member: {
      memberId: 'c',
      instanceId: 'i',
      clientId: 'é',
      host: 'h',
      rebalanceTimeoutMs: 300,
      sessionTimeoutMs: 400,
      protocols: [
        { name: 'range', metadata: new Uint8Array([0, 255]) },
        { name: 'sticky', metadata: new Uint8Array() },
      ],
    },
  },
  { type: 'classicAssignment', groupId: 'g', memberId: 'c', assignment: new Uint8Array([7]) },
  { type: 'offsetsRemoved', groupId: 'g', partitions: new Set([p12]) },
  { type: 'memberRemoved', groupId: 'g', memberId: 'm' },
  { type: 'groupRemoved', groupId: 'g' },
];

test('every record is read as it was written', () => {
  expect(decodeRecords(groupCodec, encodeRecords(groupCodec, everyRecord))).toEqual(everyRecord);
});

test('a snapshot contains the complete state of a group', () => {
  const image = applyGroupRecords(noGroups, everyRecord.slice(0, 8)).state;
  expect(plain(groupsMachine.decodeState(groupsMachine.encodeState(image)))).toEqual(plain(image));
  expect(plain(image)).toMatchObject([
    ['g', { epoch: 300, members: [['m', { epoch: 7, host: 'h' }]], offsets: [{ length: 2 }, { length: 2 }] }],
  ]);
});

test('an entry that was written and read again has the same effect', async () => {
  await fc.assert(
    fc.property(history, (entries) => {
      let written = noGroups;
      let read = noGroups;
      for (const records of entries) {
        written = apply(written, records).state;
        read = apply(read, decodeRecords(groupCodec, encodeRecords(groupCodec, records))).state;
      }
      expect(plain(read)).toEqual(plain(written));
    }),
    RUNS,
  );
});

test('a replica that starts from a snapshot at any entry ends in the same state, byte for byte', async () => {
  await fc.assert(
    fc.property(history, fc.nat(40), (entries, at) => {
      let whole = groupsMachine.empty;
      let restored = groupsMachine.empty;
      for (const [index, records] of entries.entries()) {
        if (index === at % entries.length) restored = groupsMachine.decodeState(groupsMachine.encodeState(whole));
        whole = apply(whole, records).state;
        if (index >= at % entries.length) restored = apply(restored, records).state;
      }
      expect(plain(restored)).toEqual(plain(whole));
      expect(encodeGroups(restored)).toEqual(encodeGroups(whole));
    }),
    RUNS,
  );
});

test('an entry names each member that it changed or removed, and no other', async () => {
  await fc.assert(
    fc.property(history, (entries) => {
      let image = noGroups;
      for (const records of entries) {
        const { state, delta } = apply(image, records);
        const named = new Set(delta.members.map(({ groupId, memberId }) => `${groupId}/${memberId}`));
        const ids = new Set(
          [image, state].flatMap(({ groups }) => [...groups].flatMap(([id, { members }]) => [...members.keys()].map((m) => `${id}/${m}`))),
        );
        for (const id of ids) {
          const [groupId = '', memberId = ''] = id.split('/');
          const [before, after] = [image, state].map(({ groups }) => groups.get(groupId)?.members.get(memberId));
          if (before !== after) expect(named).toContain(id);
        }
        // A member may join and leave within one entry.
        for (const record of records) if (record.type === 'member') ids.add(`${record.groupId}/${record.member.memberId}`);
        for (const id of named) expect(ids).toContain(id);
        image = state;
      }
    }),
    RUNS,
  );
});

describe('damaged snapshots', () => {
  const records: GroupRecord[] = [
    {
      type: 'group',
      groupId: 'g',
      protocolType: 'consumer',
      epoch: 3,
      assignmentEpoch: 2,
      assignor: '',
      metadataIndex: 9,
      emptySinceMs: 0,
    },
    { type: 'member', groupId: 'g', member: details('m', ['a', 'b']) },
    { type: 'target', groupId: 'g', memberId: 'm', partitions: new Set([partitionKey(uuid(1), 3)]) },
  ];

  test('are refused if they are truncated or have trailing bytes', () => {
    const whole = encodeGroups(applyGroupRecords(noGroups, records).state);
    for (let length = 0; length < whole.length; length++) {
      expect(() => groupsMachine.decodeState(whole.subarray(0, length))).toThrow(MalformedRecordError);
    }
    expect(() => groupsMachine.decodeState(new Uint8Array([...whole, 0]))).toThrow(/1 bytes after the end/);
  });

  test('are distinguished from snapshots of a newer release', () => {
    const newer = encodeGroups(noGroups);
    newer[0] = 9;
    expect(() => groupsMachine.decodeState(newer)).toThrow(/groups checkpoint has format 9, which this broker cannot read\. Upgrade/);
  });

  test('with a huge item count are refused before anything is allocated', () => {
    const many = [0xff, 0xff, 0xff, 0xff, 0x07];
    expect(() => groupsMachine.decodeState(new Uint8Array([1, ...many, 0, 0]))).toThrow(/2147483647 items do not fit in 2 bytes/);
  });
});

test("a member's assignor data does not keep its log entry in memory", () => {
  const member = details('m', [], { subscription: { topics: [], pattern: '', assignor: '', userData: new Uint8Array([1, 2, 3]) } });
  const payload = encodeRecords(groupCodec, [{ type: 'member', groupId: 'g', member }]);
  const [read] = decodeRecords(groupCodec, payload);
  expect(read?.type === 'member' && read.member.subscription.userData.buffer).not.toBe(payload.buffer);
  expect(read?.type === 'member' && read.member.subscription.userData).toEqual(new Uint8Array([1, 2, 3]));
});

describe('a partition key', () => {
  const one = uuid<TopicId>(1);
  const two = uuid<TopicId>(2);

  test('contains its topic and partition number', () => {
    expect([topicOf(partitionKey(two, 12)), numberOf(partitionKey(two, 12))]).toEqual([two, 12]);
  });

  test('sorts by topic and then numerically by partition', () => {
    const inOrder = [partitionKey(one, 2), partitionKey(one, 10), partitionKey(two, 0), partitionKey(two, 9), partitionKey(two, 10)];
    expect([...inOrder].reverse().sort(comparePartitions)).toEqual(inOrder);
    expect([...byTopic([...inOrder].reverse())]).toEqual([
      [one, [2, 10]],
      [two, [0, 9, 10]],
    ]);
  });
});
