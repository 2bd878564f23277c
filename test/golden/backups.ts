/** The bodies of a backup's blocks. */
import type { BrokerId, TopicId } from '../../src/base/ids.ts';
import {
  type BackupRoot,
  decodeHistory,
  decodeRoot,
  decodeTable,
  encodeHistory,
  encodeRoot,
  encodeTable,
  type LogHistory,
  type PartitionEntry,
} from '../../src/features/backups/backup/format.ts';

const topicId = '0123456789abcdef0123456789abcdef' as TopicId;
const OLD = '0001700000000000-0123456789abcdef';
const NEW = '0001700000060000-fedcba9876543210';
const packRange = (pack: string, position: number) => ({ pack, position, length: 300, checksum: 0xf000_0000 + position });

const entry: PartitionEntry = {
  topicId,
  partition: 3,
  generation: 1,
  index: 900,
  term: 7,
  chainHigh: 0xdead_beef,
  chainLow: 0x0102_0304,
  logStartOffset: 10,
  localFrom: 205,
  nextOffset: 2 ** 33,
  cleanedTo: 250,
  history: packRange(NEW, 300),
  state: [packRange(NEW, 600), packRange(NEW, 900)],
  extents: [
    { baseOffset: 200, nextOffset: 400, packRange: packRange(OLD, 0) },
    { baseOffset: 400, nextOffset: 2 ** 33, packRange: packRange(NEW, 0) },
  ],
};

const root: BackupRoot = {
  timeMs: 1_700_000_060_000,
  featureLevel: 15,
  topics: 2,
  partitions: 6,
  packs: [OLD, NEW],
  metadata: [packRange(OLD, 300)],
  table: [packRange(OLD, 600)],
  changes: [entry],
  stale: [{ topicId, partition: 4, sinceMs: 1_700_000_000_000, reason: 'It had no leader.' }],
};

const rootWithDefaults: BackupRoot = {
  ...root,
  featureLevel: 17,
  defaults: [
    { brokers: [1, 300] as BrokerId[], values: new Map(Object.entries({ 'cleanup.policy': 'compact', 'retention.ms': '-1' })) },
    { brokers: [2] as BrokerId[], values: new Map([['cleanup.policy', '']]) },
  ],
  excluded: [{ topicId: 'fedcba9876543210fedcba9876543210' as TopicId, endOffsets: [0, 2 ** 33], queueGroups: ['mailers'] }],
};

const history: LogHistory = {
  terms: [
    { term: 1, offset: 0 },
    { term: 7, offset: 150, isUpperBound: true },
  ],
  remote: { localStartOffset: 100, endOffset: 205, manifest: Uint8Array.of(1, 0, 0, 0, 0) },
};

export const backupFormats = [
  { name: 'backup-root-v1', read: (bytes: Uint8Array) => decodeRoot(bytes, 'key'), says: root },
  {
    name: 'backup-root-v2',
    write: () => encodeRoot(rootWithDefaults),
    read: (bytes: Uint8Array) => decodeRoot(bytes, 'key'),
    says: rootWithDefaults,
  },
  { name: 'backup-table-v1', write: () => encodeTable([entry]), read: decodeTable, says: [entry] },
  { name: 'backup-history-v1', write: () => encodeHistory(history), read: decodeHistory, says: history },
].map((format) => ({ ...format, uncovered: 'all' as const }));
