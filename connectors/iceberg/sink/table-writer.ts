/** Converts the records for one table into appends, upserts and deletes, and commits them. */

import {
  ConnectorError,
  type Data,
  DataError,
  isSweepRecord,
  OutageError,
  type SinkContext,
  type SinkPartition,
  type SinkRecord,
  type Struct,
  type Value,
} from 'flotilla/connect';
import { assert } from '../../common/assert.ts';
import { placeholderTest } from '../../common/placeholder.ts';
import { isObject } from '../../common/structs.ts';
import { isCaptured, isTableRecord, KEY_COLUMN, requireTopicKey } from '../../common/table-records.ts';
import { encodeKey } from '../format/partitions.ts';
import type { Row } from '../format/schema.ts';
import { Maintenance } from '../maintenance/maintenance.ts';
import { changeOf, eventOf, type RowChange, type RowData } from '../rows/changes.ts';
import { MisfitError } from '../rows/convert.ts';
import { type IdColumn, keyOf } from '../rows/mapping.ts';
import { isSchemalessEvent, schemalessWarning } from '../rows/schemaless-events.ts';
import type { Config } from '../settings.ts';
import { DeletedRows } from '../table/deletes.ts';
import type { Table } from '../table/table.ts';
import { formerIdOf, KeyIndex } from '../upserts/key-index.ts';
import { NO_CHANGE } from '../upserts/keyed-changes.ts';
import { TableAdaptation } from './adaptation.ts';
import { AlteredValues } from './alterations.ts';
import { commitRows, KEYLESS_ADVICE } from './commit.ts';
import { findContradiction } from './key-changes.ts';
import { imageOf, trackSnapshot } from './keyless-events.ts';
import { PendingRows } from './pending.ts';
import { type SourceProgress, TableProgress } from './progress.ts';
import { followsTypes } from './retyping.ts';
import { capitalsWarning, inferRowType, isMadeBySink, planSchemaEvolution, type RowSample } from './schemas.ts';
import { TableTopics } from './sharing.ts';
import type { Spool } from './spool.ts';
import { showStaleColumns } from './stale-rows.ts';
import { createView, isEventLog, type TableView } from './table-view.ts';

export const TOMBSTONE = 'The record is a tombstone, and iceberg.tables.upsert-mode-enabled is false.';
const FORMER_KEY = "The record is from before a change of its table's key. A resync brings its row.";
/**
 * At the end of a `write`, the rows for one table partition move from memory to the scratch file if there are at least this many. Fewer
 * rows wait for the next flush.
 */
const CHUNK_ROWS = 200;
const NO_ID = 'The record changes a row, but has no key. Give it one, or name the columns of a row in iceberg.tables.default-id-columns.';
const ID_ADVICE = 'Remove iceberg.tables.default-id-columns, and write to a new table.';

type Upsert = Extract<RowChange, { kind: 'upsert' }>;

/**
 * Writes one table for one task. {@link add} puts a record's row or delete into `pending` and its offset into `progress`, or does neither
 * if the record is rejected or left out. {@link commit} stores both in one snapshot. The key index is created with the first record that
 * has id columns.
 */
export class TableWriter {
  readonly table: Table;
  readonly progress: TableProgress;
  pending: PendingRows;
  readonly #context: SinkContext<Config>;
  readonly #altered: AlteredValues;
  readonly #deleted = new DeletedRows();
  readonly #maintenance: Maintenance;
  readonly #adaptation: TableAdaptation;
  readonly #topics: TableTopics;
  readonly #isPlaceholder: (value: Value) => boolean;
  #index: KeyIndex | undefined;
  #cachedView: TableView | undefined;
  #warnsOfSchemas = false;

  constructor(context: SinkContext<Config>, table: Table, spool: Spool) {
    this.table = table;
    this.progress = new TableProgress(context, table);
    this.pending = new PendingRows(spool);
    this.#context = context;
    this.#altered = new AlteredValues(context, table.name);
    this.#maintenance = new Maintenance(table, this.#deleted);
    this.#topics = new TableTopics(context, table);
    this.#isPlaceholder = placeholderTest(context.config['unavailable.value.placeholder']);
    const editor = { table, deleted: this.#deleted, mapping: () => this.#view.mapping, commitPending: () => this.#commitInWrite() };
    this.#adaptation = new TableAdaptation(context, editor, this.progress);
  }

  /** The view of the table as it was last loaded. */
  get #view(): TableView {
    const { table } = this;
    if (this.#cachedView?.metadata === table.metadata) return this.#cachedView;
    this.#cachedView = createView(table, this.#altered, this.#cachedView);
    showStaleColumns(this.#context, table.name, table.metadata.properties);
    this.#context.warn(`capitals ${table.name}`, capitalsWarning(table));
    return this.#cachedView;
  }

  /** Whether the text of its key identifies a view's row in this table. */
  get hasTextKey(): boolean {
    const { mapping } = this.#view;
    return !mapping.hasChosenIds && mapping.find(KEY_COLUMN) !== undefined;
  }

  changeOf(record: SinkRecord): RowChange {
    const { config } = this.#context;
    const appliesEvents = config['iceberg.tables.apply-change-events'] && (this.progress.hasEvents || !isEventLog(this.#view, record));
    return changeOf(record, config, appliesEvents);
  }

  /**
   * Adds a record, or skips it if the table has it already. Returns false, and changes nothing, if the table must be adapted to it first.
   * Pass `isAdapted` after {@link adapt}: a record that still does not fit then throws.
   * @throws DataError
   */
  add(record: SinkRecord, source: SourceProgress, isAdapted: boolean): boolean {
    if (record.origin.offset <= (source.stored?.offset ?? -1)) return true;
    const change = this.changeOf(record);
    // The sink's own sweep deletes these rows. After a change of the key, such a record may have the id of a live row.
    if (isSweepRecord(record) && (change.kind === 'delete' || (change.kind === 'tombstone' && this.#deletesByTombstones(record))))
      return true;
    if (change.kind !== 'append' && change.kind !== 'truncate') this.#checkCopy(record, change);
    this.progress.checkOrder(record);
    this.#topics.admit(record.topic, change);
    const keyAge = this.#adaptation.keyAgeOf(record, change);
    if (keyAge === 'former') {
      this.#context.ignore(record, FORMER_KEY);
      return true;
    }
    const needsKey = keyAge === 'new' || this.#adaptation.findKeyMove(record, change) !== undefined;
    if (needsKey && isAdapted) throw new OutageError(`Another task has changed the ids of ${this.table.name}. The task starts again.`);
    if (needsKey || (!isAdapted && this.#adaptation.hasChangedColumns(record, change))) return false;
    const mayGrow = !isAdapted && this.#context.config['iceberg.tables.evolve-schema-enabled'] && 'after' in change;
    if (mayGrow && !this.#hasColumnsFor({ record, change })) return false;
    this.#altered.refusesCoercion = mayGrow && followsTypes(this.table, { change });
    try {
      this.#accept(change, record, source);
    } catch (error) {
      if (error instanceof MisfitError && mayGrow) return false;
      throw error;
    } finally {
      this.#altered.refusesCoercion = false;
    }
    return true;
  }

  /**
   * Whether {@link add} would store a record, and not leave it out. It changes nothing.
   * @throws DataError if the record is bad
   */
  wouldWrite(record: SinkRecord): boolean {
    const change = this.changeOf(record);
    if (!('after' in change)) return !isSweepRecord(record) && (change.kind !== 'tombstone' || this.#deletesByTombstones(record));
    // A rollback also removes the columns that were added since.
    const mayGrow = this.#context.config['iceberg.tables.evolve-schema-enabled'];
    if (mayGrow && planSchemaEvolution(this.table, inferRowType({ record, change }, [])) !== undefined) return true;
    this.#view.mapping.convertQuietly(change.after);
    return true;
  }

  /** Changes the table's key and columns to fit a record. See `TableAdaptation.adapt`. */
  adapt(record: SinkRecord, samples: () => readonly RowSample[]): Promise<void> {
    return this.#adaptation.adapt(record, this.changeOf(record), samples);
  }

  endWrite(): void {
    this.progress.endWrite();
    this.#altered.report();
    this.pending.spill(CHUNK_ROWS);
  }

  release(partition: SinkPartition): void {
    const source = this.progress.release(partition);
    if (source !== undefined) this.pending.dropped.add(source);
  }

  /** Returns whether there was anything to commit. */
  async commit(): Promise<boolean> {
    const { pending, progress } = this;
    const hasRecords = progress.held().length > 0;
    const check = () => {
      pending.checkLayout(this.table.name, this.#view.mapping);
      this.#topics.checkAgain();
    };
    if (hasRecords) await commitRows(this.table, { pending, progress, index: this.#index, deleted: this.#deleted, check });
    pending.changes.entries.clear();
    this.pending = new PendingRows(pending.spool);
    return hasRecords;
  }

  maintain(): Promise<void> {
    return this.#maintenance.run();
  }

  close(): void {
    this.#index?.close();
  }

  async #commitInWrite(): Promise<void> {
    this.endWrite();
    await this.commit();
  }

  #deletesByTombstones(record: SinkRecord): boolean {
    const { config } = this.#context;
    const { hasUpserts, hasEvents, isLog } = this.progress;
    if (deletesByTombstones(config) || this.#index !== undefined || hasUpserts || hasEvents) return true;
    return !isLog && !this.#view.looksLikeLog && copiesByDefault(config, record);
  }

  /** Checks that a record which changes a row by its id cannot harm the table. @throws DataError; ConnectorError */
  #checkCopy(record: SinkRecord, change: RowChange): void {
    const { config } = this.#context;
    const { chosenIds } = this.#view.mapping;
    if (change.kind === 'tombstone' && !this.#deletesByTombstones(record)) return;
    const isFlat = change.kind !== 'tombstone' && eventOf(change) === undefined;
    if (this.progress.isLog && isFlat && !deletesByTombstones(config))
      throw new ConnectorError(
        `The connector has appended the changes in ${record.origin.topic} to ${this.table.name}, so that table is no copy. For a copy, ` +
          "name a new table, and reset the connector's offsets. To go on appending, set iceberg.tables.upsert-mode-enabled=false.",
      );
    const hasOwnIds = record.isRekeyed || chosenIds.length > 0;
    if (hasOwnIds && (change.kind === 'tombstone' || isTableRecord(record))) requireTopicKey(record, chosenIds, ID_ADVICE);
  }

  /**
   * Returns true if the table already has columns for the whole schema of the sample's row. Checking the schema, and not the values, adds a
   * new column even while all its values are null.
   */
  #hasColumnsFor(sample: RowSample): boolean {
    const { schema } = sample.change.after;
    const { mapping, fitting } = this.#view;
    if (schema === undefined || fitting.has(schema)) return true;
    const wanted = inferRowType(sample, mapping.idNames(keyOf(sample.record)), mapping.key?.columns);
    if (planSchemaEvolution(this.table, wanted) !== undefined) return false;
    fitting.add(schema);
    return true;
  }

  /** Applies a change, and notes its record's offset. @throws DataError, and then has done neither */
  #accept(change: RowChange, record: SinkRecord, source: SourceProgress): void {
    const { pending } = this;
    const sizeBefore = pending.size;
    pending.useMapping(this.table.name, this.#view.mapping);
    let isApplied: boolean;
    try {
      isApplied = this.#apply(change, record, source);
    } catch (error) {
      // A rejected record must leave nothing pending. If its upsert were registered without its row, the commit would delete the table's
      // row with that id.
      const isUnchanged = this.pending === pending && pending.size === sizeBefore;
      assert(!(error instanceof DataError) || isUnchanged, 'A rejected record has changed the rows that wait for the commit.');
      throw error;
    }
    if (!isApplied) return;
    assert(change.kind === 'truncate' || pending.size > sizeBefore, "A record's offset would be committed without its row.");
    this.progress.take(source, record);
    if (eventOf(change) !== undefined) this.progress.noteEvent();
    if (change.kind === 'upsert') this.#warnOfSchemas(isSchemalessEvent(change));
  }

  /** Whoever has created a table has chosen its types, so only the sink's own tables get the warning. */
  #warnOfSchemas(isSchemaless: boolean): void {
    if (isSchemaless === this.#warnsOfSchemas) return;
    const { name } = this.table;
    this.#warnsOfSchemas = isSchemaless;
    this.#context.warn(`schemas ${name}`, isSchemaless && isMadeBySink(this.table) ? schemalessWarning(name) : undefined);
  }

  /** Adds a change to the pending rows. Returns false if it changes nothing. */
  #apply(change: RowChange, record: SinkRecord, source: SourceProgress): boolean {
    switch (change.kind) {
      case 'append':
        this.#addRow(this.#view.mapping.row(change.after, record, []), source, () => NO_CHANGE);
        return true;
      case 'truncate':
        this.progress.truncate(source, record);
        this.pending = new PendingRows(this.pending.spool, source.number);
        return true;
      case 'tombstone':
        if (!this.#deletesByTombstones(record)) {
          this.#context.ignore(record, TOMBSTONE);
          return false;
        }
        // The tombstone after the delete of a row without a key says nothing more.
        if (record.key === null && this.progress.hasEvents) return false;
    }
    const ids = this.#idColumns(record);
    if (ids.length === 0) return this.#applyWithoutIds(change, record, source);
    if (change.kind !== 'upsert') return this.#delete(change, record, source, ids);
    this.#upsert(change, record, source, ids);
    return true;
  }

  #upsert(change: Upsert, record: SinkRecord, source: SourceProgress, ids: readonly IdColumn[]): void {
    const { after, before, isInsert, event } = change;
    const { mapping } = this.#view;
    const row = mapping.row(after, record, ids);
    const id = ids.map(({ at }) => row[at] ?? null);
    const earlier = isInsert ? undefined : mapping.idInRow(before, ids);
    const former = event?.['op'] === 'c' ? undefined : mapping.formerIdOf(before?.value ? before : after, keyOf(record));
    this.#addRow(row, source, () => {
      const { changes } = this.pending;
      // If an update changes the row's id, delete the row with the old id. The source database sends a delete only when its own primary key
      // changes, and the table's id columns may be different from that key.
      if (earlier !== undefined && encodeKey(earlier) !== encodeKey(id)) changes.add(earlier, record, source.number, true);
      if (former !== undefined) changes.add(formerIdOf(former), record, source.number, true);
      const number = changes.add(id, record, source.number, false);
      const unavailable = this.#unavailableIn(after);
      if (unavailable !== undefined) changes.unavailable.set(number, unavailable);
      return number;
    });
    if (record.key !== null && !isObject(record.key)) this.progress.noteKey(this.#isIdOf(keyOf(record), id, ids));
    else if (record.key !== null && event === undefined) this.#compareKey(record, after);
  }

  /** Notes whether a flat row is identified by a field that disagrees with its key, because its tombstone would then miss it. */
  #compareKey(record: SinkRecord, row: Data): void {
    const { mapping } = this.#view;
    const conflict = findContradiction(mapping, record, row);
    this.progress.noteKey(conflict === undefined);
    if (conflict === undefined || mapping.hasChosenIds) return;
    this.#context.warn(
      `key ${this.table.name}`,
      `The rows of ${this.table.name} are identified by their field ${conflict.field}, but the records' keys have other values there. ` +
        'So a tombstone is a bad record. To identify rows by their keys, let the sink create a new table.',
    );
  }

  #isIdOf(key: Data, id: Row, ids: readonly IdColumn[]): boolean {
    try {
      return encodeKey(this.#view.mapping.idInKey(key, ids) ?? []) === encodeKey(id);
    } catch (error) {
      if (error instanceof DataError) return false;
      throw error;
    }
  }

  /** Returns false if no row can have the id, because the source has retyped its key, and no row has come with the new type yet. */
  #delete(change: RowChange, record: SinkRecord, source: SourceProgress, ids: readonly IdColumn[]): boolean {
    const { mapping } = this.#view;
    const before = change.kind === 'delete' ? change.before : undefined;
    const isKeyForeign = this.progress.hasForeignKeys && (eventOf(change) === undefined || !isObject(record.key));
    const key = isKeyForeign ? { value: null } : keyOf(record);
    let id: Row | undefined;
    try {
      id = mapping.idOfDelete(before, key, ids, eventOf(change));
    } catch (error) {
      if (error instanceof MisfitError && isCaptured(record)) return false;
      throw error;
    }
    if (id === undefined)
      throw new DataError("The record deletes a row, but its key does not have the row's id. Check iceberg.tables.default-id-columns.");
    const former = mapping.formerIdOf(before, key);
    if (former !== undefined) this.pending.changes.add(formerIdOf(former), record, source.number, true);
    this.pending.changes.add(id, record, source.number, true);
    return true;
  }

  /** Applies a change of a table that has no id columns. Returns false if it changes nothing. */
  #applyWithoutIds(change: RowChange, record: SinkRecord, source: SourceProgress): boolean {
    const event = eventOf(change);
    if (event !== undefined) return this.#applyKeylessEvent(change, event, record, source);
    if (change.kind === 'upsert' && change.isInsert) return this.#apply({ kind: 'append', after: change.after }, record, source);
    throw new DataError(NO_ID);
  }

  #applyKeylessEvent(change: RowChange, event: Struct, record: SinkRecord, source: SourceProgress): boolean {
    const { mapping, specId, partitionOf } = this.#view;
    const { partition, offset } = record.origin;
    const after = change.kind === 'upsert' ? change.after : undefined;
    const row = after && mapping.row(after, record, []);
    const place = row && { specId, partition: partitionOf(row) };
    const isInsert = change.kind === 'upsert' && change.isInsert;
    const beforeOffset = trackSnapshot(source, record, event) ?? (isInsert ? undefined : offset);
    if (beforeOffset !== undefined) {
      const image = imageOf(mapping, isInsert ? after : 'before' in change ? change.before : undefined);
      const removal = { source: source.number, partition, beforeOffset, isOptional: isInsert };
      if (image !== undefined) this.pending.removals.add(image.fields, image.values, removal);
      else if (!isInsert) throw new DataError(`The change of a table without a key lacks its old row. ${KEYLESS_ADVICE}`);
    }
    if (row !== undefined && place !== undefined) this.pending.add(mapping.schema, place, row, source.number, NO_CHANGE);
    return true;
  }

  /** Adds a row to the pending ones. `addChange` is called after the row's partition is computed, which is the last step that can throw. */
  #addRow(row: Row, source: SourceProgress, addChange: () => number): void {
    const { mapping, specId, partitionOf } = this.#view;
    const place = { specId, partition: partitionOf(row) };
    this.pending.add(mapping.schema, place, row, source.number, addChange());
  }

  /** Returns the id columns for a record, and makes sure that the key index is one of those. */
  #idColumns(record: SinkRecord): readonly IdColumn[] {
    const { mapping } = this.#view;
    const ids = mapping.idColumns(keyOf(record));
    if (ids.length === 0) return ids;
    const former = mapping.formerIdColumns();
    const index = this.#index;
    const areSame = (known: readonly number[], columns: readonly IdColumn[]) =>
      known.length === columns.length && columns.every(({ id }, at) => id === known[at]);
    const hasSameIds = index !== undefined && areSame(index.ids, ids);
    if (hasSameIds && (former.length === 0 || areSame(index.formerIds, former))) return ids;
    if (!hasSameIds && this.pending.changes.count > 0)
      throw new OutageError(`The id columns of ${this.table.name} have changed. The task starts again.`);
    const fieldIdsOf = (columns: readonly IdColumn[]) => columns.map(({ id }) => id);
    index?.close();
    this.#index = new KeyIndex(this.table, fieldIdsOf(ids), this.#deleted, fieldIdsOf(former));
    return ids;
  }

  /** Returns the field ids of the columns whose value is the source's placeholder for an omitted value, or undefined if there are none. */
  #unavailableIn({ value }: RowData): number[] | undefined {
    let ids: number[] | undefined;
    for (const name in value) {
      const field = this.#isPlaceholder(value[name] ?? null) ? this.#view.mapping.find(name) : undefined;
      if (field !== undefined) ids = [...(ids ?? []), field.id];
    }
    return ids;
  }
}

/** Whether a record is one of a captured table or a view, and the configuration leaves it to the sink what such records do. */
export function copiesByDefault(config: Config, record: SinkRecord): boolean {
  const isUnset = config['iceberg.tables.upsert-mode-enabled'] === undefined && config['iceberg.tables.apply-change-events'];
  return isUnset && isTableRecord(record);
}

export function deletesByTombstones(config: Config): boolean {
  return config['iceberg.tables.upsert-mode-enabled'] || Boolean(config['iceberg.tables.cdc-field']);
}
