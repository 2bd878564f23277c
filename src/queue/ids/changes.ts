/** The changes of a partition's job ids. They are queue changes (../changes.ts). */
import { array, converted, type Layout, type RecordOf, record, struct, type ValueOf, varint } from '../../rsm/layout.ts';
import { type IdRow, ROW_BYTES, readRow, writeRow } from './id-row.ts';

/** A varint count, and that many rows of id-row.ts. */
const rows: Layout<readonly IdRow[]> = {
  minBytes: 1,
  write(w, all) {
    const bytes = new Uint8Array(all.length * ROW_BYTES);
    for (let at = 0; at < all.length; at++) writeRow(bytes, at * ROW_BYTES, all[at] as IdRow);
    w.varint(all.length).bytes(bytes);
  },
  read(r) {
    const bytes = r.bytes(r.varint() * ROW_BYTES);
    const all: IdRow[] = [];
    for (let at = 0; at < bytes.length; at += ROW_BYTES) all.push(readRow(bytes, at));
    return all;
  },
};

const check = struct({ nextOffset: varint, rows, duplicates: array(varint), misplaced: varint });
type Check = ValueOf<typeof check>;

/** A duplicate is stored as its distance from `nextOffset`. The same subtraction gives the offset back. */
function reflectDuplicates(value: Check): Check {
  return { ...value, duplicates: value.duplicates.map((each) => value.nextOffset - each) };
}

export const idChanges = {
  /**
   * Announces that the records from this offset on may have job ids, and arrived at about `atMs`. The leader checks them for duplicates
   * later. The change itself reserves no id, so it is harmless if their batch never commits.
   */
  idsArrived: record(20, { offset: varint, atMs: varint }),
  /**
   * The leader has checked the job ids of the records up to `nextOffset`. `rows` are the new jobs to add to the id table, and `duplicates`
   * are the offsets of records that repeat an id. `misplaced` counts the jobs that are not in the partition that their id hashes to.
   */
  idsChecked: { number: 21, body: converted(check, reflectDuplicates, reflectDuplicates) },
  /**
   * Removes the `idsArrived` announcements below the offset. The job ids of all their records have been checked, so the leader can stop
   * scanning the log for them.
   */
  idsEnded: record(22, { offset: varint }),
  /**
   * Removes these jobs from the id table. Also forgets the offsets of duplicates and cancelled jobs below `startOffset`, which no group can
   * read any more.
   */
  idsForgotten: record(23, { rows, startOffset: varint }),
  /** Records the topic's current number of partitions, which decides the partition that a job id hashes to. */
  idsPlaced: record(24, { partitionCount: varint, atMs: varint }),
  jobsCancelled: record(25, { rows }),
  jobsRescheduled: record(26, { rows, dueMs: varint }),
};

/** A change to the table of job ids, with which a partition detects duplicate jobs. */
export type IdChange = RecordOf<typeof idChanges>;

export function isIdChange(change: { readonly type: string }): change is IdChange {
  return change.type in idChanges;
}
