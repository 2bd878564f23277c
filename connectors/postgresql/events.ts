/** Makes the records of Debezium's PostgreSQL connector. */
import type { Context, Schema, SourceRecord, Struct } from 'flotilla/connect';
import { type BinaryForm, binaryForm } from '../common/debezium/binary.ts';
import type { Int64 } from '../common/debezium/codec.ts';
import { VERSION } from '../common/debezium/envelope.ts';
import type { TableName } from '../common/debezium/filters.ts';
import { Records, type RecordTime } from '../common/debezium/records.ts';
import type { Config } from './config.ts';
import { MESSAGE_KEY, messageSchema } from './envelope.ts';
import type { RowChange } from './pgoutput.ts';
import { fillUnsentValues, type Table } from './table.ts';

const OPERATIONS = { INSERT: 'c', UPDATE: 'u', DELETE: 'd' } as const;
const NO_TABLE = { schema: '', name: '' };

/** What the `source` blocks of a transaction or a snapshot have in common. */
export interface Transaction {
  readonly id: number | null;
  readonly time: RecordTime;
  /** The end LSN of the previous commit, which goes into `source.sequence`. */
  readonly previous: Int64 | null;
  readonly origin?: { readonly name: string; readonly lsn: Int64 };
}

export class Events extends Records {
  readonly #config: Config;
  readonly #binary: BinaryForm;
  readonly #messageSchema: Schema;

  constructor(context: Context<Config>) {
    super(context, 'postgresql');
    this.#config = context.config;
    this.#binary = binaryForm(context.config['binary.handling.mode']);
    this.#messageSchema = messageSchema(this.#binary.schema);
  }

  source({ schema, name }: TableName, { id, time, previous, origin }: Transaction, lsn: Int64, snapshot = 'false'): Struct {
    return {
      version: VERSION,
      connector: 'postgresql',
      name: this.#config['topic.prefix'],
      ts_ms: time.ms,
      snapshot,
      db: this.#config['database.dbname'],
      sequence: previous === null ? `[null,"${lsn}"]` : `["${previous}","${lsn}"]`,
      ts_us: time.us,
      ts_ns: time.ns,
      schema,
      table: name,
      txId: id,
      lsn,
      xmin: null,
      origin: origin?.name ?? null,
      origin_lsn: origin?.lsn ?? null,
    };
  }

  /** Builds the `source` block for a row of an incremental snapshot. As in Debezium, it has no transaction and no LSN. */
  incrementalSource(table: TableName): Struct {
    return { ...this.source(table, { id: null, time: this.now, previous: null }, 0, 'incremental'), sequence: '[null,null]', lsn: null };
  }

  /** Adds the records for a change of a row to `records`. */
  change(records: SourceRecord[], table: Table, { kind, before, after, lsn }: RowChange, transaction: Transaction): void {
    const source = this.source(table.description, transaction, lsn);
    this.addChange(records, table, OPERATIONS[kind], before, after && fillUnsentValues(before, after), source);
  }

  truncate(records: SourceRecord[], table: Table, lsn: Int64, transaction: Transaction): void {
    this.addTruncate(records, table, this.source(table.description, transaction, lsn));
  }

  message(prefix: string, content: Buffer, lsn: Int64, transaction: Transaction): SourceRecord {
    const message = { prefix, content: this.#binary.encode(content) };
    return {
      topic: `${this.#config['topic.prefix']}.message`,
      keySchema: MESSAGE_KEY,
      key: { prefix },
      valueSchema: this.#messageSchema,
      value: { op: 'm', ts_ms: this.now.ms, source: this.source(NO_TABLE, transaction, lsn), transaction: null, message },
    };
  }
}
