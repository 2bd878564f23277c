/** Adapts a table to a record that does not fit it: its key, its columns and their types. */
import { ConnectorError, DataError, type Schema, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { requireKnownTypes } from '../../common/schemaless.ts';
import { hasOwnSource, isCaptured } from '../../common/table-records.ts';
import { eventOf, type RowChange } from '../rows/changes.ts';
import { type KeyColumn, keyFieldsOf } from '../rows/key-columns.ts';
import { keyOf } from '../rows/mapping.ts';
import { newValuesOf } from '../rows/schemaless-events.ts';
import type { Config } from '../settings.ts';
import { adoptKey, findContradiction, findSeparateColumn, type KeyAge, KeyWatch, moveKeyField } from './key-changes.ts';
import type { TableProgress } from './progress.ts';
import { retypeColumns, type TableEditor } from './retyping.ts';
import { evolveSchema, inferCommonRowType, inferRowType, planSchemaEvolution, type RowSample } from './schemas.ts';
import { isShared } from './sharing.ts';
import { findChangedFields, storeStaleColumns } from './stale-rows.ts';

/** Decides without I/O whether a record needs a change of its table, and makes that change. One instance serves one table of one task. */
export class TableAdaptation {
  readonly #context: SinkContext<Config>;
  readonly #editor: TableEditor;
  readonly #progress: TableProgress;
  readonly #keys: KeyWatch;
  /** The row schema of the last change event from each topic, to notice when the source changes its columns. */
  readonly #rowSchemas = new Map<string, Schema>();

  constructor(context: SinkContext<Config>, editor: TableEditor, progress: TableProgress) {
    this.#context = context;
    this.#editor = editor;
    this.#progress = progress;
    this.#keys = new KeyWatch(editor.table);
  }

  /**
   * Says how a record's key relates to the table's. Only captured changes have another age than `current`, because only their source can
   * send all rows again. So do only those of a table with one topic, because two shards do not change their keys at the same moment.
   */
  keyAgeOf(record: SinkRecord, change: RowChange): KeyAge {
    if (change.kind === 'append' || change.kind === 'truncate') return 'current';
    const age = this.#keys.ageOf(this.#editor.mapping(), record, change);
    if (age === 'current' || !isCaptured(record)) return 'current';
    const { topic } = record.origin;
    const hasOtherTopics = this.#progress.originTopics.some((each) => each !== topic) || isShared(this.#editor.table, topic);
    return hasOtherTopics ? 'current' : age;
  }

  /** Returns the change of the key's columns that a flat row needs, because it has a field with the name of one and another value. */
  findKeyMove(record: SinkRecord, change: RowChange) {
    if (change.kind !== 'upsert' || change.event !== undefined) return undefined;
    const mapping = this.#editor.mapping();
    const moved = findContradiction(mapping, record, change.after);
    const columns = moved && this.#keys.columnsOf(mapping);
    const target = moved && columns && findSeparateColumn(mapping, record, change.after, moved.field);
    return moved && columns && target !== undefined ? { columns, moved, target } : undefined;
  }

  /** Whether a change event has other columns than the one before it. */
  hasChangedColumns({ topic }: SinkRecord, change: RowChange): boolean {
    const schema = change.kind === 'upsert' && change.event !== undefined ? change.after.schema : undefined;
    const earlier = this.#rowSchemas.get(topic);
    if (schema === undefined || schema === earlier) return false;
    if (earlier !== undefined && findChangedFields(earlier, schema).length > 0) return true;
    this.#rowSchemas.set(topic, schema);
    return false;
  }

  /**
   * Makes the changes that the configuration allows. If the record has no schema, the records from `samples` help to choose the types of
   * new columns.
   * @throws DataError
   */
  async adapt(record: SinkRecord, change: RowChange, samples: () => readonly RowSample[]): Promise<void> {
    await this.#adaptKey(record, change);
    if (!('after' in change)) return;
    const sample = { record, change };
    const { schema } = change.after;
    const earlier = this.#rowSchemas.get(record.topic);
    if (schema !== undefined && eventOf(change) !== undefined) {
      await this.#noteStale(sample, earlier === undefined ? [] : findChangedFields(earlier, schema));
      this.#rowSchemas.set(record.topic, schema);
    }
    if (!this.#context.config['iceberg.tables.evolve-schema-enabled']) return;
    await this.#evolve(sample, samples);
    await this.#noteStale(sample, await retypeColumns(this.#editor, sample));
  }

  async #adaptKey(record: SinkRecord, change: RowChange): Promise<void> {
    const editor = this.#editor;
    // Another task may have followed the new key already.
    if (this.keyAgeOf(record, change) === 'new') await editor.table.refresh();
    if (this.keyAgeOf(record, change) === 'new') {
      const former = this.#keys.columnsOf(editor.mapping()) ?? [];
      await this.#requireFormerKey(former, record, change);
      await this.#noteStale({ record, change }, ['its key']);
      await adoptKey(editor, former, record, change);
    }
    // Each move settles one field of the key.
    const moves = this.#keys.columnsOf(editor.mapping())?.length ?? 0;
    for (let count = 0; count < moves; count++) {
      const move = this.findKeyMove(record, change);
      if (move !== undefined) await moveKeyField(editor, move.columns, move.moved, move.target);
    }
  }

  /**
   * Refuses a new key if the stored rows lack it and the new rows lack the former one, as after its column was renamed. Nothing would then
   * find the stored rows, except for a resync, which only this cluster's sources make.
   */
  async #requireFormerKey(former: readonly KeyColumn[], record: SinkRecord, change: RowChange): Promise<void> {
    const row = 'after' in change ? change.after : change.kind === 'delete' ? change.before : undefined;
    const key = keyFieldsOf(keyOf(record));
    const fields = [...key, ...(row === undefined ? [] : keyFieldsOf(row))].map((name) => name.toLowerCase());
    const gone = former.find(({ field }) => !fields.includes(field.toLowerCase()));
    const hasNewKey = key.every((name) => this.#editor.mapping().find(name) !== undefined);
    if (gone === undefined || hasNewKey || (await hasOwnSource(this.#context, record.origin.topic))) return;
    throw new ConnectorError(
      `The rows of ${this.#editor.table.name} are identified by ${gone.column}, which the records no longer have. If the source has renamed ` +
        'that column, rename it in the table too, and restart the task. Otherwise write a new snapshot to a new table.',
    );
  }

  async #evolve(sample: RowSample, samples: () => readonly RowSample[]): Promise<void> {
    const { table } = this.#editor;
    const mapping = this.#editor.mapping();
    const idNames = mapping.idNames(keyOf(sample.record));
    const own = inferRowType(sample, idNames, mapping.key?.columns);
    const planned = planSchemaEvolution(table, own);
    if (planned === undefined) return;
    const all = sample.change.after.schema === undefined ? samples() : [sample];
    const newValues = newValuesOf(all, (name) => mapping.find(name) !== undefined);
    await requireKnownTypes(this.#context, newValues);
    // The warning is stored first, because after a crash nothing would show that the columns are new.
    const added = planned.schema.fields.flatMap(({ name }) => (mapping.find(name) === undefined ? name : []));
    await this.#noteStale(sample, added);
    // If the types of all samples together are refused, as for too many columns, the next statement tries this record's type alone.
    await evolveSchema(table, inferCommonRowType(all, idNames, mapping.key?.columns)).catch((error: unknown) => {
      if (!(error instanceof DataError)) throw error;
    });
    if (planSchemaEvolution(table, own) !== undefined) await evolveSchema(table, own);
  }

  /** Stores the warning of stale rows, unless the events come from a source of this cluster, which decides that by itself. */
  async #noteStale({ record, change }: { readonly record: SinkRecord; readonly change: RowChange }, columns: readonly string[]) {
    const { table } = this.#editor;
    const hasRows = table.lineage.length > 0 || this.#progress.held().length > 0;
    if (columns.length === 0 || !hasRows || eventOf(change) === undefined) return;
    if (!(await this.#context.hasChangeSource(record.origin.topic))) await storeStaleColumns(table, columns);
  }
}
