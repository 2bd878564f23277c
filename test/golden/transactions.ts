/** The formats of transactions and their producers: markers, the log of a coordinator, and a snapshot with packed producers. */
import type { TopicId } from '../../src/base/ids.ts';
import { ProducerState } from '../../src/broker/partition/producer-state.ts';
import { RECENT_PRODUCERS } from '../../src/broker/partition/producer-table.ts';
import { partitionKey } from '../../src/coordinator/group/state/partition-key.ts';
import { transactionsMachine } from '../../src/coordinator/transaction/machine.ts';
import type { TransactionRecord } from '../../src/coordinator/transaction/records.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { MarkerBuilder, readMarker } from '../../src/record/marker.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const marker = { producerId: 5_000_000_007, epoch: 300, serial: 70_000, outcome: 'commit' } as const;
const partitions = [0, 200].map((partition) => partitionKey('0123456789abcdef0123456789abcdef' as TopicId, partition));

const records: readonly TransactionRecord[] = [
  ...(['empty', 'ongoing', 'committing', 'aborting', 'committed', 'aborted'] as const).map((state, at) => ({
    type: 'status' as const,
    status: {
      transactionalId: `zahlung-ä-${state}`,
      producerId: 5_000_000_000 + at,
      epoch: 300,
      timeoutMs: 60_000,
      state,
      serial: 70_000,
      startedAtMs: 1_800_000_000_000,
      updatedAtMs: 1_800_000_000_500,
      previous: at < 2 ? undefined : { producerId: 4_000, epoch: 32_766 },
    },
  })),
  { type: 'added', transactionalId: 'zahlung-ä-ongoing', metadataIndex: 900, partitions },
  { type: 'removed', transactionalId: 'zahlung-ä-empty' },
];

const { codec, empty, encodeState, decodeState } = transactionsMachine;
const image = empty.applied(records);
const listed = (all: typeof image) => [...all.values()].map((each) => ({ ...each, partitions: [...each.partitions.keys()].sort() }));

/** Producer 7 is in a sealed generation, and producer 5 in the next. Both began after sequence 0. Nothing after offset 3 has committed. */
function packedProducers(): Uint8Array {
  const state = new ProducerState(0);
  const append = (producerId: number) => {
    const baseOffset = state.nextOffset;
    state.append({ producerId, epoch: 2, firstSequence: 40, lastSequence: 40, baseOffset, nextOffset: baseOffset + 1, index: 0 });
  };
  for (const producerId of [7, 5]) append(producerId);
  state.appendMarker(marker, 3);
  state.committed(3);
  for (let at = 1; at < RECENT_PRODUCERS; at++) append(100 + at);
  state.expire(1_800_000_000_000, 1_000);
  append(100);
  return state.encode(3);
}

/** The `joinedAt` of each producer that has not expired, at two times. */
function readPacked(bytes: Uint8Array) {
  const state = ProducerState.decode(bytes, 3);
  return [999, 1_000].map((ms) => {
    state.expire(1_800_000_000_000 + ms, 1_000);
    return Array.from(state.lastBatches(), ({ producerId, joinedAt }) => `${producerId} from ${joinedAt}`);
  });
}

export const transactionFormats: readonly Format[] = [
  {
    name: 'producer-state-v2-packed',
    write: packedProducers,
    read: readPacked,
    says: [['7 from 40', '5 from 40'], ['5 from 40']],
    uncovered: 'all',
  },
  {
    name: 'marker-v0',
    write: () => new MarkerBuilder(crc32c).build(marker, 1_800_000_000_000),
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
