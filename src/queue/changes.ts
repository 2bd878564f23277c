/**
 * The changes of a partition's queues. They are the records of its entries of the kind `queue`. src/rsm/layout.ts explains the
 * declarations. Times are milliseconds since the epoch.
 */

import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import { boolean, type Layout, narrowed, type RecordOf, record, recordCodec, string, u8, varint } from '../rsm/layout.ts';
import { copyChanges } from './copy/changes.ts';
import { expiryChanges } from './expired-positions.ts';
import { idChanges } from './ids/changes.ts';
import { mirrorChanges } from './mirror.ts';
import { scheduleChanges } from './schedules/changes.ts';

/** The reason why a record became dead, which means that it is not delivered again unless an operator retries it. */
export const Cause = { rejected: 1, exhausted: 2, expired: 3, unreadable: 4 } as const;
/** Why a record became dead: a worker rejected it, its deliveries were exhausted, it expired, or it could not be read. */
export type Cause = (typeof Cause)[keyof typeof Cause];

/** A record that a group has just read from the log, as a `read` change lists it. */
export interface ReadRecord {
  readonly offset: number;
  /** When the record may first be delivered, in milliseconds since the epoch. 0 means at once. */
  readonly dueMs: number;
  /** The hash of the record's key, or 0 if the record need not be delivered in key order. */
  readonly key: number;
}

const HAS_TIMES = 1;
const HAS_KEYS = 2;

/** Ascending offsets: varint runs, and for each: varint offsets skipped since the previous run (or since 0), varint length. */
const offsetRuns: Layout<readonly number[]> = { minBytes: 1, write: writeOffsets, read: readOffsets };
/** The offsets, u8 flags, and for each offset: varint dueMs with HAS_TIMES, u32 key with HAS_KEYS. Without its flag, a field is 0. */
const readRecords: Layout<readonly ReadRecord[]> = { minBytes: 2, write: writeRead, read: readRead };

/** The records that a change applies to. */
const ofRecords = { groupId: string, offsets: offsetRuns };

const recordsChanges = {
  /**
   * The group has read the log up to `nextOffset`, and `records` are added to its queue. Records that are not listed, such as transaction
   * markers, are never delivered.
   */
  read: record(3, { groupId: string, nextOffset: varint, records: readRecords }),
  locked: record(4, { ...ofRecords, holder: string, lockMs: varint }),
  /** The records wait for earlier ones with the same key. */
  blocked: record(5, ofRecords),
  finished: record(6, ofRecords),
  /** Unlocks the records and makes them due at `dueMs`. If `isCounted` is false, the delivery does not count towards their limit. */
  released: record(7, { ...ofRecords, dueMs: varint, isCounted: boolean }),
  /** The records become dead. If `isCopied` is true, the leader must still write them to the dead letter topic. */
  died: record(8, { ...ofRecords, atMs: varint, cause: narrowed<Cause, number>(u8), isCopied: boolean, message: string }),
  copied: record(9, ofRecords),
  /** Puts dead records back into the queue, with a delivery count of 0. */
  revived: record(10, ofRecords),
  /** Dead records are forgotten. */
  discarded: record(11, ofRecords),
  /** Stores the error message of the last failure of these unfinished or dead records, and removes the stack trace of an earlier one. */
  explained: record(16, { ...ofRecords, message: string }),
  /** Lowers the delivery count of each of these unfinished records by one. */
  refunded: record(17, ofRecords),
  /** Stores the stack trace of the last failure of these unfinished or dead records. */
  traced: record(61, { ...ofRecords, stack: string }),
  /**
   * Marks unfinished records as suspected of crashing their workers: `lostLocks` of their locks in a row were lost because the worker fell
   * silent. 0 clears the mark.
   */
  suspected: record(62, { ...ofRecords, lostLocks: varint }),
  /** From feature level 18. Like `discarded`, but the queue remembers the offsets, so that a lookup of such a job does not call it done. */
  discardNoted: record(70, ofRecords),
};

const queueChanges = {
  /** The group starts reading at the offset. Its earlier state is discarded, except for its counts of lost records. */
  started: record(1, { groupId: string, offset: varint, partitionCount: varint }),
  /** Deletes the group's state, or the position that was saved when the group expired. */
  removed: record(2, { groupId: string }),
  /** The log now starts at the offset, so all groups drop the records before it. */
  trimmed: record(12, { offset: varint }),
  /**
   * Keeps retention from deleting the records from `offset` on until `untilMs`. `nowMs` is the leader's time, by which ended holds are
   * dropped.
   */
  held: record(13, { offset: varint, untilMs: varint, nowMs: varint }),
  /**
   * The group starts counting the records that it loses (dead, expired or deleted), unless it already does. Using a log entry for this
   * makes all replicas start at the same point, whenever each was upgraded.
   */
  counted: record(14, { groupId: string, sinceMs: varint }),
  /** Like `trimmed`, with the time of the deletion, for the groups' statistics of lost records. */
  trimmedAt: record(15, { offset: varint, atMs: varint }),
  /**
   * From now on, a leader delivers the group's records only if its cluster metadata has at least this version, so that it knows the group's
   * current limits. See fence.ts.
   */
  fenced: record(30, { groupId: string, metadataVersion: varint }),
  ...recordsChanges,
  ...idChanges,
  ...scheduleChanges,
  ...mirrorChanges,
  ...expiryChanges,
};

const entryChanges = { ...queueChanges, ...copyChanges };

/** A change to the state of individual records in one group's queue. */
export type RecordsChange = RecordOf<typeof recordsChanges>;
/** A change to the queue state of a partition, as its log stores it. */
export type QueueChange = RecordOf<typeof queueChanges>;
/** Any change that a log entry of the kind `queue` can hold. */
export type EntryChange = RecordOf<typeof entryChanges>;

export const changeCodec = recordCodec(entryChanges, 0);

function writeOffsets(w: ByteWriter, offsets: readonly number[]): ByteWriter {
  const fields: number[] = [];
  let next = 0;
  for (const offset of offsets) {
    if (offset === next && fields.length > 0) (fields[fields.length - 1] as number)++;
    else fields.push(offset - next, 1);
    next = offset + 1;
  }
  w.varint(fields.length / 2);
  for (const field of fields) w.varint(field);
  return w;
}

function readOffsets(r: ByteReader): number[] {
  const offsets: number[] = [];
  let next = 0;
  for (let runs = r.count(2); runs > 0; runs--) {
    next += r.varint();
    for (let left = r.varint(); left > 0; left--) offsets.push(next++);
  }
  return offsets;
}

function writeRead(w: ByteWriter, records: readonly ReadRecord[]): void {
  const hasTimes = records.some(({ dueMs }) => dueMs > 0);
  const hasKeys = records.some(({ key }) => key > 0);
  const offsets = records.map(({ offset }) => offset);
  writeOffsets(w, offsets).u8((hasTimes ? HAS_TIMES : 0) | (hasKeys ? HAS_KEYS : 0));
  for (const { dueMs, key } of records) {
    if (hasTimes) w.varint(dueMs);
    if (hasKeys) w.u32(key);
  }
}

function readRead(r: ByteReader): ReadRecord[] {
  const offsets = readOffsets(r);
  const flags = r.u8();
  return offsets.map((offset) => ({ offset, dueMs: flags & HAS_TIMES ? r.varint() : 0, key: flags & HAS_KEYS ? r.u32() : 0 }));
}
