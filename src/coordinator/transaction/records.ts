/** The records in the log of a partition of __transaction_state. src/rsm/layout.ts explains the declarations. */

import { readInt32, readUint32 } from '../../base/big-endian.ts';
import type { RecordLayout } from '../../base/sorted-records.ts';
import { type Layout, oneOf, optional, type RecordOf, record, recordCodec, string, struct, varint } from '../../rsm/layout.ts';
import { partitionList } from '../group/state/partition-key.ts';
import { isOpen, type TransactionStatus, transactionStates } from './transaction.ts';

const STATUS = 1;
const VERSION = 1;
const ENVELOPE_BYTES = 7;

const producer = struct({ producerId: varint, epoch: varint });

const status: Layout<TransactionStatus> = struct({
  transactionalId: string,
  ...producer.fields,
  previous: optional(producer),
  timeoutMs: varint,
  state: oneOf(transactionStates, 'transaction state'),
  serial: varint,
  startedAtMs: varint,
  updatedAtMs: varint,
});

const records = {
  /** A state that is not open drops the transaction's partitions. */
  status: record(STATUS, { status }),
  added: record(2, { transactionalId: string, metadataIndex: varint, partitions: partitionList }),
  removed: record(3, { transactionalId: string }),
};

/** A record in a transaction coordinator's log. It sets a transactional id's status, adds partitions, or removes the id. */
export type TransactionRecord = RecordOf<typeof records>;

export const codec = recordCodec(records, VERSION);

/**
 * Functions that find the end and the key (the transactional id) of an encoded record without decoding it. Every id is shorter than 16,384
 * bytes, so its varint length takes one or two bytes.
 */
export const recordLayout: RecordLayout = {
  end: (bytes, at) => at + ENVELOPE_BYTES + readUint32(bytes, at + 3),
  keyStart: (bytes, at) => afterVarint(bytes, at + ENVELOPE_BYTES),
  keyEnd(bytes, at) {
    const low = bytes[at + ENVELOPE_BYTES] as number;
    return at + ENVELOPE_BYTES + (low < 0x80 ? 1 + low : 2 + (low & 0x7f) + 0x80 * (bytes[at + ENVELOPE_BYTES + 1] as number));
  },
};

/** Whether the encoded record at `at` is the status of an id without an open transaction. Faster than decoding it. */
export function isIdleStatus(bytes: Uint8Array, at: number): boolean {
  if (readInt32(bytes, at) >>> 8 !== ((STATUS << 8) | VERSION) || recordLayout.end(bytes, at) > bytes.length) return false;
  const afterIdentity = (start: number) => afterVarint(bytes, afterVarint(bytes, start));
  const hasPrevious = afterIdentity(recordLayout.keyEnd(bytes, at));
  const timeout = bytes[hasPrevious] === 0 ? hasPrevious + 1 : afterIdentity(hasPrevious + 1);
  const state = transactionStates[bytes[afterVarint(bytes, timeout)] as number];
  return state !== undefined && !isOpen({ state });
}

function afterVarint(bytes: Uint8Array, start: number): number {
  let at = start;
  while ((bytes[at] as number) >= 0x80) at++;
  return at + 1;
}
