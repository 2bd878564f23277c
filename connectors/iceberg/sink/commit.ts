/** Commits a table's pending rows and their offsets as one snapshot. */

import { ConnectorError, concurrently, parquet } from 'flotilla/connect';
import { assert } from '../../common/assert.ts';
import { CONTENT, type ContentFile } from '../format/manifests.ts';
import { type DeletedRows, RowSet, writeDeletes } from '../table/deletes.ts';
import { writeFiles } from '../table/files.ts';
import { countRecords, type NewFile, type SnapshotChange, SnapshotCommit } from '../table/snapshots.ts';
import type { Table } from '../table/table.ts';
import { FILE, POSITION, select, WORDS, word } from '../upserts/entries.ts';
import type { KeyIndex, MatchCallback } from '../upserts/key-index.ts';
import { NO_CHANGE, type ResolvedChanges } from '../upserts/keyed-changes.ts';
import { UnavailableValues } from '../upserts/unavailable.ts';
import type { PendingGroup, PendingRows } from './pending.ts';
import type { TableProgress } from './progress.ts';

const FILES_AT_ONCE = 4;
export const KEYLESS_ADVICE =
  'Give the source table a primary key, and write a new snapshot to a new table. Without a key, its topic must have one partition and whole old rows.';

/** What a table's writer has collected for a commit. */
export interface CommitInput {
  readonly pending: PendingRows;
  readonly progress: TableProgress;
  /** Undefined if no row has had a key. */
  readonly index: KeyIndex | undefined;
  readonly deleted: DeletedRows;
  /** Throws if the table, as it was last loaded, can no longer take the pending rows. Each attempt calls it. */
  check(): void;
}

/** Writes the pending rows to data files, commits those with the deletes that they cause and the new offsets, and updates the key index. */
export async function commitRows(table: Table, { pending, progress, index, deleted, check }: CommitInput): Promise<void> {
  const { changes, dropped, truncatedBy } = pending;
  const commit = new SnapshotCommit(table);
  await table.refresh();
  // Checks the offsets early, so that a task whose partitions another task has written fails before it uploads anything.
  progress.prepareCommit(false);
  check();
  pending.spill(1);
  const truncates = truncatedBy !== undefined && !dropped.has(truncatedBy);
  const resolution = changes.resolve(dropped);
  const values = await UnavailableValues.find(table, truncates ? undefined : index, pending, resolution);
  reportUnavailable(table, values.missing, progress);
  const data: NewFile[] = [];
  await concurrently(pending.groups(), FILES_AT_ONCE, (group) => writeGroup(table, pending, group, { resolution, values, data }));
  const files = data.map(({ file }) => file);
  let outOfOrder = 0;
  await commit.run(async (): Promise<SnapshotChange> => {
    const properties = progress.prepareCommit(changes.count > 0);
    check();
    const replaced = await findReplacedRows(truncates ? undefined : index, pending, resolution, files);
    const unmatched = await pending.removals.find(table, deleted, { added: files, isTruncated: truncates }, dropped, replaced.rows);
    if (unmatched > 0)
      throw new ConnectorError(`${table.name} lacks a row that a change without a key updates or deletes. ${KEYLESS_ADVICE}`);
    await assertLiveTargets(table, replaced.rows, files);
    const deletes = await writeDeletes(table, replaced.rows);
    const removed = truncates ? [...(await table.files()).values()] : [];
    outOfOrder = resolution.outOfOrder + replaced.outOfOrder;
    return { operation: deletes.length + removed.length > 0 ? 'overwrite' : 'append', added: [...data, ...deletes], removed, properties };
  });
  progress.markCommitted();
  // Tell the key index where the new rows are, which saves it from reading the new files. Skip this if any row was appended without a key:
  // such rows have no index entry, so the index must read the files later.
  if (!pending.hasAppends) {
    const upserts = select(resolution.last, (change) => !changes.isDelete(change));
    await index?.adopt(files, changes.entries, upserts);
  }
  const deletes = select(resolution.last, (change) => changes.isDelete(change));
  await index?.adoptDeletes(changes.entries, deletes);
  if (outOfOrder > 0) warnOfOrder(table);
}

/** The state that is shared while the data files of one commit are written. */
interface CommitWriteState {
  /** The commit's upserts and deletes, grouped by key. */
  readonly resolution: ResolvedChanges;
  /** Supplies the large values that change events left out because they were unchanged. */
  readonly values: UnavailableValues;
  /** Collects the commit's new data files. The key index entry of each written row refers to its file by the position in this list. */
  readonly data: NewFile[];
}

/**
 * Writes a group's rows to data files. It leaves out rows that a later change replaced, and rows from topic partitions that were taken away
 * from this task.
 */
async function writeGroup(
  table: Table,
  pending: PendingRows,
  group: PendingGroup,
  { resolution, values, data }: CommitWriteState,
): Promise<void> {
  /** For each written row, in file order, the number of its upsert in `pending.changes`. Empty if the commit has no upserts or deletes. */
  const written = new Int32Array(pending.changes.count > 0 ? group.rows : 0);
  let count = 0;
  let loadedRows = 0;
  let keptRows = 0;
  async function* batches(): AsyncGenerator<parquet.RowBatch> {
    for (const { rows, sources, changes } of pending.spool.loadRows(group.spooled)) {
      const keeps = (at: number) => {
        const change = changes[at] as number;
        return change === NO_CHANGE ? !pending.dropped.has(sources[at] as number) : resolution.isLast[change] === 1;
      };
      const kept = parquet.filterRows(rows, keeps);
      const keptChanges = pending.changes.count > 0 ? changes.filter((_, at) => keeps(at)) : [];
      written.set(keptChanges, count);
      count += keptChanges.length;
      loadedRows += rows.length;
      keptRows += kept.length;
      yield await values.complete(table, group.schema, kept, keptChanges);
    }
  }
  const files = await writeFiles(table, { ...group, content: CONTENT.data }, group.schema, batches());
  assert(loadedRows === group.rows, `The spool has returned ${loadedRows} of ${group.rows} rows.`);
  assert(countRecords(files) === keptRows, `A commit's new files have ${countRecords(files)} of its ${keptRows} rows.`);
  let next = 0;
  for (const file of files) {
    const number = data.push(file) - 1;
    for (let position = 0; position < file.file.records && next < count; position++) {
      const change = written[next++] as number;
      if (change !== NO_CHANGE) pending.changes.entries.place(change, number, position);
    }
  }
}

/** Returns the rows that the changes replace or delete, in the table as it is now. */
async function findReplacedRows(
  index: KeyIndex | undefined,
  { changes }: PendingRows,
  { last }: ResolvedChanges,
  files: readonly ContentFile[],
) {
  const { entries } = changes;
  const rows = new RowSet();
  let outOfOrder = 0;
  const withdraw = (change: number) => {
    outOfOrder++;
    const own = (part: number) => word(entries.words, change * WORDS + part);
    if (!changes.isDelete(change)) rows.add(files[own(FILE)] as ContentFile, own(POSITION));
  };
  const found: MatchCallback = (change, file, position, isNewer) => (isNewer ? withdraw(change) : rows.add(file, position));
  if (last.length > 0) await index?.find(entries, last, found, withdraw);
  return { rows, outOfOrder };
}

/** Asserts that each row to delete is in a file of the current snapshot or of this commit. Any other delete would miss its row. */
async function assertLiveTargets(table: Table, rows: RowSet, added: readonly ContentFile[]): Promise<void> {
  if (rows.size === 0) return;
  const live = await table.files();
  const addedPaths = new Set(added.map(({ path }) => path));
  for (const path of rows.keys())
    assert(live.has(path) || addedPaths.has(path), 'A commit deletes from a file that the table does not have.');
}

/**
 * Reports the values that are lost because an update omitted them (PostgreSQL omits unchanged large values) and the table had no earlier
 * row to copy them from. The report's id names the commit's first record, so a restarted task does not count them twice.
 */
function reportUnavailable({ lake, name }: Table, count: number, progress: TableProgress): void {
  if (count === 0) return;
  const [first] = progress.held();
  lake.context.reportLoss({
    kind: 'lost',
    unit: 'value',
    count,
    id: `unavailable ${name} ${first?.topic}-${first?.partition} ${first?.offset}`,
    place: name,
    cause: 'An update left a large value out, and the table has no earlier row with it. The row has a placeholder.',
    remedy: "Set the source table's REPLICA IDENTITY to FULL, and run flotilla connect snapshot for it.",
  });
}

function warnOfOrder({ lake, name }: Table): void {
  lake.context.warn(
    `order ${name}`,
    `Records with the same id have come to ${name} from different partitions, and out of order. The later timestamp has won, ` +
      'but a row that another task has deleted, or one before a restart, can come back this way. Give records with the same id the ' +
      'same key. If the topic has gained partitions, compare the table with its source.',
  );
}
