/**
 * The changes of a partition's job ids. ../changes.ts has the frame. The bodies have these fields, in order:
 *
 *   20 idsArrived      varint offset, varint atMs
 *   21 idsChecked      varint nextOffset, rows, varint duplicates, for each: varint nextOffset - its offset, varint misplaced
 *   22 idsEnded        varint offset
 *   23 idsForgotten    rows, varint startOffset
 *   24 idsPlaced       varint partitionCount, varint atMs
 *   25 jobsCancelled   rows
 *   26 jobsRescheduled rows, varint dueMs
 *
 * Rows are a varint count, and that many rows of id-row.ts. Times are milliseconds since the epoch.
 */
import type { BodyCodecs, ByteReader, ByteWriter } from '../../rsm/codec.ts';
import { type IdRow, ROW_BYTES, readRow, writeRow } from './id-row.ts';

/** A change to the table of job ids, with which a partition detects duplicate jobs. */
export type IdChange =
  /**
   * Announces that the records from this offset on may have job ids, and arrived at about `atMs`. The leader checks them for duplicates
   * later. The change itself reserves no id, so it is harmless if their batch never commits.
   */
  | { readonly type: 'idsArrived'; readonly offset: number; readonly atMs: number }
  /**
   * The leader has checked the job ids of the records up to `nextOffset`. `rows` are the new jobs to add to the id table, and `duplicates`
   * are the offsets of records that repeat an id. `misplaced` counts the jobs that are not in the partition that their id hashes to.
   */
  | {
      readonly type: 'idsChecked';
      readonly nextOffset: number;
      readonly rows: readonly IdRow[];
      readonly duplicates: readonly number[];
      readonly misplaced: number;
    }
  /**
   * Removes the `idsArrived` announcements below the offset. The job ids of all their records have been checked, so the leader can stop
   * scanning the log for them.
   */
  | { readonly type: 'idsEnded'; readonly offset: number }
  /**
   * Removes these jobs from the id table. Also forgets the offsets of duplicates and cancelled jobs below `startOffset`, which no group can
   * read any more.
   */
  | { readonly type: 'idsForgotten'; readonly rows: readonly IdRow[]; readonly startOffset: number }
  /** Records the topic's current number of partitions, which decides the partition that a job id hashes to. */
  | { readonly type: 'idsPlaced'; readonly partitionCount: number; readonly atMs: number }
  | { readonly type: 'jobsCancelled'; readonly rows: readonly IdRow[] }
  | { readonly type: 'jobsRescheduled'; readonly rows: readonly IdRow[]; readonly dueMs: number };

export const idBodies: BodyCodecs<IdChange> = {
  idsArrived: {
    number: 20,
    write: (w, c) => w.varint(c.offset).varint(c.atMs),
    read: (r) => ({ type: 'idsArrived', offset: r.varint(), atMs: r.varint() }),
  },
  idsChecked: {
    number: 21,
    write(w, { nextOffset, rows, duplicates, misplaced }) {
      writeRows(w.varint(nextOffset), rows).varint(duplicates.length);
      for (const offset of duplicates) w.varint(nextOffset - offset);
      w.varint(misplaced);
    },
    read(r) {
      const nextOffset = r.varint();
      const rows = readRows(r);
      const duplicates = Array.from({ length: r.count(1) }, () => nextOffset - r.varint());
      return { type: 'idsChecked', nextOffset, rows, duplicates, misplaced: r.varint() };
    },
  },
  idsEnded: { number: 22, write: (w, c) => w.varint(c.offset), read: (r) => ({ type: 'idsEnded', offset: r.varint() }) },
  idsForgotten: {
    number: 23,
    write: (w, c) => writeRows(w, c.rows).varint(c.startOffset),
    read: (r) => ({ type: 'idsForgotten', rows: readRows(r), startOffset: r.varint() }),
  },
  idsPlaced: {
    number: 24,
    write: (w, c) => w.varint(c.partitionCount).varint(c.atMs),
    read: (r) => ({ type: 'idsPlaced', partitionCount: r.varint(), atMs: r.varint() }),
  },
  jobsCancelled: { number: 25, write: (w, c) => writeRows(w, c.rows), read: (r) => ({ type: 'jobsCancelled', rows: readRows(r) }) },
  jobsRescheduled: {
    number: 26,
    write: (w, c) => writeRows(w, c.rows).varint(c.dueMs),
    read: (r) => ({ type: 'jobsRescheduled', rows: readRows(r), dueMs: r.varint() }),
  },
};

export function isIdChange(change: { readonly type: string }): change is IdChange {
  return change.type in idBodies;
}

function writeRows(w: ByteWriter, rows: readonly IdRow[]): ByteWriter {
  const bytes = new Uint8Array(rows.length * ROW_BYTES);
  for (let at = 0; at < rows.length; at++) writeRow(bytes, at * ROW_BYTES, rows[at] as IdRow);
  return w.varint(rows.length).bytes(bytes);
}

function readRows(r: ByteReader): IdRow[] {
  const bytes = r.bytes(r.varint() * ROW_BYTES);
  const rows: IdRow[] = [];
  for (let at = 0; at < bytes.length; at += ROW_BYTES) rows.push(readRow(bytes, at));
  return rows;
}
