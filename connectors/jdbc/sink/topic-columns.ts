/**
 * Tells the columns that a topic's records have filled from those that somebody else fills. When a whole row lacks a field, only a column
 * of the first kind may be cleared. The database cannot tell the two apart, so the sink keeps a note for each column that it has written.
 */
import type { SinkContext, SinkRecord } from 'flotilla/connect';
import { readAcknowledged, someRecord } from '../../common/earlier-records.ts';
import { type Column, quotedName, type TableName } from '../dialect.ts';
import type { Columns } from './columns.ts';
import type { Mapping } from './mapping.ts';
import { isMarkOf } from './marks.ts';
import type { SinkRow } from './rows.ts';
import type { SinkConfig } from './settings.ts';

/**
 * The columns that a row must clear, because earlier records filled them and it has no field for them. The key is the row's `byName`, which
 * all rows with the same topic and fields share.
 */
export type LostColumns = ReadonlyMap<SinkRow['byName'], readonly Column[]>;

/** Finds the columns of one table that a batch's upserts must clear. */
export class TopicColumns {
  readonly #context: SinkContext<SinkConfig>;
  readonly #mapping: Mapping;
  readonly #table: TableName;
  readonly #columns: Columns;

  constructor(context: SinkContext<SinkConfig>, mapping: Mapping, table: TableName, columns: Columns) {
    this.#context = context;
    this.#mapping = mapping;
    this.#table = table;
    this.#columns = columns;
  }

  /** Notes the columns that the rows fill, and returns those that they must clear. Call it before the rows are written. */
  async follow(rows: readonly SinkRow[], rowOf: (record: SinkRecord) => SinkRow): Promise<LostColumns> {
    const samples = new Map<SinkRow['byName'], SinkRow>();
    for (const row of rows) if (!samples.has(row.byName) && this.#isWholeRow(row)) samples.set(row.byName, row);
    const lost = new Map<SinkRow['byName'], readonly Column[]>();
    for (const [topic, own] of Map.groupBy(samples.values(), ({ record }) => record.topic)) {
      const noted = await this.#note(topic, own, rowOf);
      for (const row of own) {
        const filled = new Set(this.#columnsOf(row));
        const unfilled = noted.filter((column) => !filled.has(column));
        lost.set(row.byName, unfilled);
      }
    }
    return lost;
  }

  /** A record of plain JSON may have only some fields. So may any other topic's record, unless the table is that topic's alone. */
  #isWholeRow({ effect, record }: SinkRow): boolean {
    if (effect !== 'write') return false;
    if (this.#context.config.isCopy) return true;
    return record.valueSchema?.type === 'struct' && isMarkOf(this.#context, record.origin.topic, this.#columns.mark);
  }

  /** Stores the notes for rows of one topic. Returns all columns of that topic that may be cleared. */
  async #note(topic: string, rows: readonly SinkRow[], rowOf: (record: SinkRecord) => SinkRow): Promise<Column[]> {
    const { notes } = this.#context;
    const noteOf = ({ name }: Column) => JSON.stringify([topic, quotedName(this.#table), name]);
    const isNoted = (column: Column) => notes.has(noteOf(column));
    const clearable = this.#columns.all.filter((column) => isClearable(column) && this.#mapping.mayWrite(topic, column.name));
    const filled = new Set(rows.flatMap((row) => this.#columnsOf(row)));
    if (![...filled, ...clearable].every(isNoted)) await notes.refresh();
    // Without any note, the table may have been written by a release that kept none.
    if (!this.#columns.all.some(isNoted)) await this.#searchTopic(rows[0] as SinkRow, rowOf, clearable, filled);
    await notes.add(Array.from(filled, noteOf));
    return clearable.filter(isNoted);
  }

  /** Adds the columns that the topic's earlier records have filled to `filled`. It stops once that has all of `wanted`. */
  async #searchTopic(first: SinkRow, rowOf: (record: SinkRecord) => SinkRow, wanted: readonly Column[], filled: Set<Column>) {
    const hasAll = () => wanted.every((column) => filled.has(column));
    if (hasAll()) return;
    const target = this.#mapping.targetOf(first.record);
    await someRecord(readAcknowledged(this.#context, first.record.origin.topic), (record) => {
      if (this.#mapping.targetOf(record) === target) for (const column of this.#columnsOf(rowOf(record))) filled.add(column);
      return hasAll();
    });
  }

  #columnsOf({ cells }: SinkRow): Column[] {
    return cells.flatMap(({ name }) => this.#columns.get(name) ?? []);
  }
}

function isClearable({ isKey, isSerial, isGenerated }: Column): boolean {
  return !isKey && !isSerial && !isGenerated;
}
