import type { Schema, SinkRecord } from 'flotilla/connect';
import type { SinkDialect, TableName } from '../dialect.ts';
import { type Fields, NO_FIELDS } from './values.ts';

/** What a record does to its table. A delete has only a key, and a truncation has no fields at all. */
export interface RowChange {
  readonly effect: 'write' | 'delete' | 'truncate';
  readonly values: Fields;
  readonly keys: Fields;
}

export const TRUNCATION: RowChange = { effect: 'truncate', values: NO_FIELDS, keys: NO_FIELDS };

/**
 * Maps records to tables, rows and columns. This is the only part in which Confluent's and Debezium's sinks differ. Each function may throw
 * a `DataError`.
 */
export interface Mapping {
  /**
   * True if the sink tries to preserve the source database's types. A new column then gets the source's type if the record's schema names
   * it.
   */
  readonly keepsTypes: boolean;
  /** Returns a grouping key: records with the same one go to the same table. */
  targetOf(record: SinkRecord): string;
  tableOf(record: SinkRecord, dialect: SinkDialect): Promise<TableName>;
  /** Returns the values that a record gives the placeholders of `table.name.format`, exactly as it spells them. */
  namesOf(record: SinkRecord): readonly string[];
  isDelete(record: SinkRecord): boolean;
  /** Whether the configuration's lists of fields let a topic's records write a column. */
  mayWrite(topic: string, column: string): boolean;
  changeOf(record: SinkRecord): RowChange;
  /** Returns the fields to write, in the order of a new table's columns. If a name is repeated, its first occurrence counts. */
  orderOf(change: RowChange): readonly string[];
  columnOf(field: string, schema: Schema | undefined): string;
}
