/** The formats of transactions: markers, and the log of a coordinator. */
import type { TopicId } from '../../src/base/ids.ts';
import { partitionKey } from '../../src/coordinator/group/partition-key.ts';
import { applyRecords, type TransactionRecord, transactionsMachine } from '../../src/coordinator/transaction/machine.ts';
import { nativeCrc32c } from '../../src/platform/crc32c.ts';
import { MarkerBuilder, readMarker } from '../../src/record/marker.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const marker = { producerId: 5_000_000_007, epoch: 300, serial: 70_000, outcome: 'commit' } as const;
const partitions = [0, 200].map((partition) => partitionKey('0123456789abcdef0123456789abcdef' as TopicId, partition));

const records: readonly TransactionRecord[] = [
  ...(['empty', 'ongoing', 'committing', 'aborting', 'committed', 'aborted'] as const).map((state, at) => ({
    type: 'status' as const,
    status: {
      ...{ transactionalId: `zahlung-ä-${state}`, producerId: 5_000_000_000 + at, epoch: 300, timeoutMs: 60_000, state, serial: 70_000 },
      ...{ startedAtMs: 1_800_000_000_000, updatedAtMs: 1_800_000_000_500 },
      previous: at < 2 ? undefined : { producerId: 4_000, epoch: 32_766 },
    },
  })),
  { type: 'added', transactionalId: 'zahlung-ä-ongoing', metadataIndex: 900, partitions },
  { type: 'removed', transactionalId: 'zahlung-ä-empty' },
];

const { codec, empty, encodeState, decodeState } = transactionsMachine;
const image = applyRecords(empty, records);
const listed = (all: typeof image) => [...all.values()].map((each) => ({ ...each, partitions: [...each.partitions.keys()].sort() }));

export const transactionFormats: readonly Format[] = [
  {
    name: 'marker-v0',
    write: () => new MarkerBuilder(nativeCrc32c).build(marker, 1_800_000_000_000),
    read: readMarker,
    says: marker,
    uncovered: 'all',
  },
  {
    name: 'transaction-records-v1',
    write: () => encodeRecords(codec, records),
    read: (bytes) => decodeRecords(codec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'transactions-v1',
    write: () => encodeState(image),
    read: (bytes) => listed(decodeState(bytes)),
    says: listed(image),
    uncovered: 'all',
  },
];
