/**
 * Fills in the values that change events omit. PostgreSQL does not send a large (TOASTed) value that an update left unchanged. The new row
 * takes the value from an earlier change in the same commit, or from the table's existing row. Because the values are large, they wait in
 * the spool (the task's scratch file).
 */
import { parquet } from 'flotilla/connect';
import type { ContentFile } from '../format/manifests.ts';
import { assembleRows } from '../format/parquet/copy.ts';
import { childrenOf, type Datum, type Row, type StructType, struct, type Type } from '../format/schema.ts';
import type { PendingRows } from '../sink/pending.ts';
import type { SpoolRange } from '../sink/spool.ts';
import { readFile } from '../table/files.ts';
import type { Table } from '../table/table.ts';
import { select } from './entries.ts';
import type { KeyIndex } from './key-index.ts';
import { NO_CHANGE, type ResolvedChanges } from './keyed-changes.ts';

/** An omitted value that must be found: the number of the change that lacks it, and the field id of its column. */
interface NeededValue {
  readonly change: number;
  readonly id: number;
}

/**
 * The omitted values of one commit. {@link find} collects them before the files are written, and {@link complete} puts them into the rows.
 */
export class UnavailableValues {
  /** How many values were not found, so that their rows keep the placeholder. */
  missing = 0;
  readonly #pending: PendingRows;
  /** The values that were found, by the number of the change that needs them. */
  readonly #found = new Map<number, { readonly id: number; readonly type: Type; readonly value: SpoolRange }[]>();

  private constructor(pending: PendingRows) {
    this.#pending = pending;
  }

  /** Finds the omitted values for the last change of each key. Without `index`, as after a TRUNCATE, the table's rows are not searched. */
  static async find(
    table: Table,
    index: KeyIndex | undefined,
    pending: PendingRows,
    resolution: ResolvedChanges,
  ): Promise<UnavailableValues> {
    const values = new UnavailableValues(pending);
    const { changes } = pending;
    const fromChanges = new Map<number, NeededValue[]>();
    const fromTable = new Map<number, NeededValue[]>();
    for (const [change, ids] of changes.unavailable)
      for (const id of resolution.isLast[change] === 1 ? ids : []) {
        // The donor is the latest earlier change of the same key that has the value. Without one, the value is in the table.
        let donor = change;
        while (changes.unavailable.get(donor)?.includes(id)) donor = resolution.previous[donor] as number;
        const needs = donor === NO_CHANGE ? fromTable : fromChanges;
        const key = donor === NO_CHANGE ? change : donor;
        needs.getOrInsert(key, []).push({ change, id });
        values.missing++;
      }
    for (const group of fromChanges.size === 0 ? [] : pending.groups())
      for (const chunk of pending.spool.loadRows(group.spooled)) {
        const donors = chunk.changes.filter((change) => fromChanges.has(change));
        const wanted = parquet.filterRows(chunk.rows, (at) => fromChanges.has(chunk.changes[at] as number));
        for (const [at, row] of (await assembleRows(wanted, group.schema, table.lake.codecs)).entries())
          values.#storeValues(fromChanges.get(donors[at] as number), group.schema, row);
        await table.lake.pace();
      }
    const places = new Map<ContentFile, Map<number, NeededValue[] | undefined>>();
    const order = select(resolution.last, (change) => fromTable.has(change));
    if (order.length > 0)
      await index?.find(changes.entries, order, (change, file, position) => {
        places.getOrInsertComputed(file, () => new Map()).set(position, fromTable.get(change));
        fromTable.delete(change);
      });
    for (const [file, needs] of places) await values.#readFromFile(table, file, needs);
    return values;
  }

  /** Replaces the placeholders in the rows with the values that were found. `changes` has each row's change number. */
  async complete(table: Table, schema: StructType, rows: parquet.ShreddedRows, changes: readonly number[]): Promise<parquet.RowBatch> {
    if (!changes.some((change) => this.#found.has(change))) return rows;
    return (await assembleRows(rows, schema, table.lake.codecs)).map((row, at) => this.#completeRow(changes[at] as number, schema, row));
  }

  #completeRow(change: number, schema: StructType, row: Row): Row {
    const found = this.#found.get(change);
    if (found === undefined) return row;
    return schema.fields.map((field, at) => {
      const kept = found.find(({ id }) => id === field.id);
      return kept === undefined ? (row[at] as Datum) : projectValue(this.#pending.spool.loadValue(kept.value), kept.type, field.type);
    });
  }

  async #readFromFile(table: Table, file: ContentFile, needs: ReadonlyMap<number, NeededValue[] | undefined>): Promise<void> {
    const ids = new Set([...needs.values()].flatMap((each) => each?.map(({ id }) => id) ?? []));
    const schema = struct(table.schema.fields.filter(({ id }) => ids.has(id)));
    const wants = (first: number, end: number) => [...needs.keys()].some((position) => position >= first && position < end);
    for await (const { first, rows } of readFile(table, file, schema, wants))
      for (const [at, row] of rows.entries()) this.#storeValues(needs.get(first + at), schema, row);
  }

  #storeValues(needs: readonly NeededValue[] | undefined, { fields }: StructType, row: Row): void {
    for (const { change, id } of needs ?? []) {
      const at = fields.findIndex((field) => field.id === id);
      const type = fields[at]?.type;
      const value = row[at] ?? null;
      // An omitted value is never null. A null here means that the earlier row was written before the column existed, so the value stays
      // missing.
      if (type === undefined || value === null) continue;
      this.#found.getOrInsert(change, []).push({ id, type, value: this.#pending.spool.storeValue(value) });
      this.missing--;
    }
  }
}

/** Converts a nested value to another version of its type, matching fields by id. A field that the value lacks becomes null. */
function projectValue(value: Datum, from: Type, to: Type): Datum {
  if (value === null || from === to || typeof from === 'string' || typeof to === 'string') return value;
  const before = childrenOf(from);
  const after = childrenOf(to);
  const project = (row: Row) =>
    after.map(({ id, type }) => {
      const at = before.findIndex((field) => field.id === id);
      return projectValue(row[at] ?? null, before[at]?.type ?? type, type);
    });
  if (to.type === 'struct') return project(value as Row);
  return (value as Row).map((item) => (to.type === 'list' ? (project([item])[0] as Datum) : project(item as Row)));
}
