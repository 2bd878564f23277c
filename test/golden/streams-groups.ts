/** Streams groups, from feature level 16. */
import type { TopicId } from '../../src/base/ids.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import { type GroupRecord, groupCodec } from '../../src/coordinator/group/state/records.ts';
import type { TaskHoldings } from '../../src/coordinator/group/streams/image.ts';
import { type Tasks, taskId } from '../../src/coordinator/group/streams/tasks.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const groupId = 'cöunts';
const words = { name: 'words', partitions: 300, replicas: -1, configs: new Map() };
const changelog = { name: 'log', partitions: 0, replicas: 3, configs: new Map([['cleanup.policy', 'compact']]) };
const topology = {
  epoch: 2,
  subtopologies: [
    { id: '0', sources: ['lines'], repartitionSources: [], repartitionSinks: ['words'], changelogs: [], copartitions: [] },
    {
      id: '1_a',
      sources: ['names'],
      repartitionSources: [words],
      repartitionSinks: [],
      changelogs: [changelog],
      copartitions: [['names', 'words']],
    },
  ],
};
const details = { topics: new Map([['lines', { topicId: 'ab'.repeat(16) as TopicId, partitions: 300 }]]), standbys: 1, shutdownBy: 'two' };
const one = {
  memberId: 'one',
  clientId: 'thread-1',
  host: '10.0.0.1',
  rack: 'a',
  rebalanceTimeoutMs: 300_000,
  topologyEpoch: 1,
  processId: 'process',
  endpoint: { host: 'queries', port: 65_535 },
  tags: new Map([['zone', 'a']]),
};
const two = { ...one, memberId: 'two', rack: '', endpoint: undefined, tags: new Map() };
const target: Tasks = new Map([
  [taskId('0', 0), 'active'],
  [taskId('1_a', 299), 'standby'],
]);
const holding: TaskHoldings = {
  epoch: 200,
  previousEpoch: 7,
  held: new Map([
    [taskId('0', 0), { role: 'active', epoch: 7, state: 'owned' }],
    [taskId('0', 1), { role: 'active', epoch: 3, state: 'revoked' }],
    [taskId('1_a', 299), { role: 'standby', epoch: 200, state: 'offered' }],
  ]),
};
const records: readonly GroupRecord[] = [
  { type: 'streamsTopology', groupId, topology },
  { type: 'streamsGroup', groupId, ...details },
  { type: 'streamsMember', groupId, member: two },
  { type: 'streamsMember', groupId, member: one },
  { type: 'streamsTarget', groupId, memberId: 'one', tasks: target },
  { type: 'streamsHeld', groupId, memberId: 'one', ...holding },
];

export const streamsGroupFormats: readonly Format[] = [
  {
    name: 'streams-group-records-v0',
    write: () => encodeRecords(groupCodec, records),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'groups-v7',
    read(bytes) {
      const { groups, shareGroups } = decodeGroups(bytes);
      return [
        shareGroups,
        ...[...groups.keys()]
          .sort()
          .map((groupId) => groups.get(groupId)!)
          .map(({ streams }) => streams && { ...streams, members: streams.members.valuesByKey() }),
      ];
    },
    says: [
      undefined,
      {
        topology,
        ...details,
        revision: 6,
        members: [
          { ...one, target, ...holding },
          { ...two, target: new Map(), epoch: 0, previousEpoch: 0, held: new Map() },
        ],
      },
      undefined,
    ],
    uncovered: 'all',
  },
];
