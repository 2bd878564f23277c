/**
 * The changes of a partition's queues. They are the records of its entries of the kind `queue`. The frame is in src/rsm/codec.ts. The
 * bodies (version 0) have these fields, in order:
 *
 *    1 started   string groupId, varint offset, varint partitionCount
 *    2 removed   string groupId
 *    3 read      string groupId, varint nextOffset, offsets, u8 flags, and for each offset: varint dueMs if flag 1 is set,
 *                u32 key if flag 2 is set. Without its flag, a field is 0.
 *    4 locked    string groupId, offsets, string holder, varint lockMs
 *    5 blocked   string groupId, offsets
 *    6 finished  string groupId, offsets
 *    7 released  string groupId, offsets, varint dueMs, u8 isCounted
 *    8 died      string groupId, offsets, varint atMs, u8 cause, u8 isCopied, string message
 *    9 copied    string groupId, offsets
 *   10 revived   string groupId, offsets
 *   11 discarded string groupId, offsets
 *   12 trimmed   varint offset
 *   13 held      varint offset, varint untilMs, varint nowMs
 *   14 counted   string groupId, varint sinceMs
 *   15 trimmedAt varint offset, varint atMs
 *   16 explained string groupId, offsets, string message
 *   17 refunded  string groupId, offsets
 *   30 fenced    string groupId, varint metadataVersion
 *   20 to 26 are in ids/changes.ts
 *   40 to 44 are in schedules/changes.ts
 *   50 is in mirror.ts
 *   51 to 54 are in copy/changes.ts
 *   60 is in expired-positions.ts
 *   61 traced    string groupId, offsets, string stack
 *   62 suspected string groupId, offsets, varint lostLocks
 *   70 discardNoted string groupId, offsets (since feature level 18)
 *
 * Offsets are ascending: varint runs, and for each: varint offsets skipped since the previous run (or since 0), varint length.
 * Times are milliseconds since the epoch.
 */
import { type BodyCodecs, type ByteReader, type ByteWriter, recordCodec } from '../rsm/codec.ts';
import { type CopyChange, copyBodies } from './copy/changes.ts';
import { type ExpiryChange, expiryBodies } from './expired-positions.ts';
import { type IdChange, idBodies } from './ids/changes.ts';
import { type MirrorChange, mirrorBodies } from './mirror.ts';
import { type ScheduleChange, scheduleBodies } from './schedules/changes.ts';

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

/** The records that a change applies to: a group, and ascending offsets. */
interface GroupOffsets {
  readonly groupId: string;
  readonly offsets: readonly number[];
}

/** A change to the state of individual records in one group's queue. */
export type RecordsChange =
  /**
   * The group has read the log up to `nextOffset`, and `records` are added to its queue. Records that are not listed, such as transaction
   * markers, are never delivered.
   */
  | { readonly type: 'read'; readonly groupId: string; readonly nextOffset: number; readonly records: readonly ReadRecord[] }
  | (GroupOffsets & { readonly type: 'locked'; readonly holder: string; readonly lockMs: number })
  /** The records wait for earlier ones with the same key. */
  | (GroupOffsets & { readonly type: 'blocked' })
  | (GroupOffsets & { readonly type: 'finished' })
  /** Unlocks the records and makes them due at `dueMs`. If `isCounted` is false, the delivery does not count towards their limit. */
  | (GroupOffsets & { readonly type: 'released'; readonly dueMs: number; readonly isCounted: boolean })
  /** The records become dead. If `isCopied` is true, the leader must still write them to the dead letter topic. */
  | (GroupOffsets & {
      readonly type: 'died';
      readonly atMs: number;
      readonly cause: Cause;
      readonly isCopied: boolean;
      readonly message: string;
    })
  | (GroupOffsets & { readonly type: 'copied' })
  /**
   * Stores the error message of the last failure of these unfinished or dead records, and removes the stack trace of an earlier failure.
   */
  | (GroupOffsets & { readonly type: 'explained'; readonly message: string })
  /** Stores the stack trace of the last failure of these unfinished or dead records. */
  | (GroupOffsets & { readonly type: 'traced'; readonly stack: string })
  /**
   * Marks unfinished records as suspected of crashing their workers: `lostLocks` of their locks in a row were lost because the worker fell
   * silent. 0 clears the mark.
   */
  | (GroupOffsets & { readonly type: 'suspected'; readonly lostLocks: number })
  /** Lowers the delivery count of each of these unfinished records by one. */
  | (GroupOffsets & { readonly type: 'refunded' })
  /** Puts dead records back into the queue, with a delivery count of 0. */
  | (GroupOffsets & { readonly type: 'revived' })
  /** Dead records are forgotten. */
  | (GroupOffsets & { readonly type: 'discarded' })
  /** Like `discarded`, but the queue remembers the offsets, so that a lookup of such a job does not call it done. */
  | (GroupOffsets & { readonly type: 'discardNoted' });

/** A change to the queue state of a partition, as its log stores it. */
export type QueueChange =
  | RecordsChange
  | IdChange
  | ScheduleChange
  | MirrorChange
  | ExpiryChange
  /** The group starts reading at the offset. Its earlier state is discarded, except for its counts of lost records. */
  | { readonly type: 'started'; readonly groupId: string; readonly offset: number; readonly partitionCount: number }
  /** Deletes the group's state, or the position that was saved when the group expired. */
  | { readonly type: 'removed'; readonly groupId: string }
  /** The log now starts at the offset, so all groups drop the records before it. */
  | { readonly type: 'trimmed'; readonly offset: number }
  /**
   * The log now starts at the offset, so all groups drop the records before it. Unlike `trimmed`, it also has the time of the deletion, for
   * the groups' statistics of lost records.
   */
  | { readonly type: 'trimmedAt'; readonly offset: number; readonly atMs: number }
  /**
   * The group starts counting the records that it loses (dead, expired or deleted), unless it already does. Using a log entry for this
   * makes all replicas start at the same point, whenever each was upgraded.
   */
  | { readonly type: 'counted'; readonly groupId: string; readonly sinceMs: number }
  /**
   * From now on, a leader delivers the group's records only if its cluster metadata has at least this version, so that it knows the group's
   * current limits. See fence.ts.
   */
  | { readonly type: 'fenced'; readonly groupId: string; readonly metadataVersion: number }
  /**
   * Keeps retention from deleting the records from `offset` on until `untilMs`. `nowMs` is the leader's time, by which ended holds are
   * dropped.
   */
  | { readonly type: 'held'; readonly offset: number; readonly untilMs: number; readonly nowMs: number };

/** Any change that a log entry of the kind `queue` can hold. */
export type EntryChange = QueueChange | CopyChange;

const HAS_TIMES = 1;
const HAS_KEYS = 2;

const writeRecords = (w: ByteWriter, { groupId, offsets }: GroupOffsets) => writeOffsets(w.string(groupId), offsets);
const readRecords = (r: ByteReader): GroupOffsets => ({ groupId: r.string(), offsets: readOffsets(r) });
const plain = <T>(type: T, number: number) => ({ number, write: writeRecords, read: (r: ByteReader) => ({ type, ...readRecords(r) }) });

const bodies: BodyCodecs<EntryChange> = {
  ...idBodies,
  ...scheduleBodies,
  ...mirrorBodies,
  ...copyBodies,
  ...expiryBodies,
  started: {
    number: 1,
    write: (w, c) => w.string(c.groupId).varint(c.offset).varint(c.partitionCount),
    read: (r) => ({ type: 'started', groupId: r.string(), offset: r.varint(), partitionCount: r.varint() }),
  },
  removed: { number: 2, write: (w, c) => w.string(c.groupId), read: (r) => ({ type: 'removed', groupId: r.string() }) },
  read: {
    number: 3,
    write: (w, c) => writeRead(w.string(c.groupId).varint(c.nextOffset), c.records),
    read: (r) => ({ type: 'read', groupId: r.string(), nextOffset: r.varint(), records: readRead(r) }),
  },
  locked: {
    number: 4,
    write: (w, c) => writeRecords(w, c).string(c.holder).varint(c.lockMs),
    read: (r) => ({ type: 'locked', ...readRecords(r), holder: r.string(), lockMs: r.varint() }),
  },
  blocked: plain('blocked' as const, 5),
  finished: plain('finished' as const, 6),
  released: {
    number: 7,
    write: (w, c) => writeRecords(w, c).varint(c.dueMs).u8(Number(c.isCounted)),
    read: (r) => ({ type: 'released', ...readRecords(r), dueMs: r.varint(), isCounted: r.u8() !== 0 }),
  },
  died: {
    number: 8,
    write: (w, c) => writeRecords(w, c).varint(c.atMs).u8(c.cause).u8(Number(c.isCopied)).string(c.message),
    read: (r) => ({
      type: 'died',
      ...readRecords(r),
      atMs: r.varint(),
      cause: r.u8() as Cause,
      isCopied: r.u8() !== 0,
      message: r.string(),
    }),
  },
  copied: plain('copied' as const, 9),
  revived: plain('revived' as const, 10),
  discarded: plain('discarded' as const, 11),
  discardNoted: plain('discardNoted' as const, 70),
  trimmed: { number: 12, write: (w, c) => w.varint(c.offset), read: (r) => ({ type: 'trimmed', offset: r.varint() }) },
  held: {
    number: 13,
    write: (w, c) => w.varint(c.offset).varint(c.untilMs).varint(c.nowMs),
    read: (r) => ({ type: 'held', offset: r.varint(), untilMs: r.varint(), nowMs: r.varint() }),
  },
  counted: {
    number: 14,
    write: (w, c) => w.string(c.groupId).varint(c.sinceMs),
    read: (r) => ({ type: 'counted', groupId: r.string(), sinceMs: r.varint() }),
  },
  trimmedAt: {
    number: 15,
    write: (w, c) => w.varint(c.offset).varint(c.atMs),
    read: (r) => ({ type: 'trimmedAt', offset: r.varint(), atMs: r.varint() }),
  },
  explained: {
    number: 16,
    write: (w, c) => writeRecords(w, c).string(c.message),
    read: (r) => ({ type: 'explained', ...readRecords(r), message: r.string() }),
  },
  traced: {
    number: 61,
    write: (w, c) => writeRecords(w, c).string(c.stack),
    read: (r) => ({ type: 'traced', ...readRecords(r), stack: r.string() }),
  },
  suspected: {
    number: 62,
    write: (w, c) => writeRecords(w, c).varint(c.lostLocks),
    read: (r) => ({ type: 'suspected', ...readRecords(r), lostLocks: r.varint() }),
  },
  refunded: plain('refunded' as const, 17),
  fenced: {
    number: 30,
    write: (w, c) => w.string(c.groupId).varint(c.metadataVersion),
    read: (r) => ({ type: 'fenced', groupId: r.string(), metadataVersion: r.varint() }),
  },
};

export const changeCodec = recordCodec(bodies, 0);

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
