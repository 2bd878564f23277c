/** Makes Debezium's records from rows and changes. */
import { randomUUID } from 'node:crypto';
import type { Context, Header, Schema, SourceRecord, Struct, Value } from 'flotilla/connect';
import type { Config } from './config.ts';
import { HEARTBEAT, HEARTBEAT_KEY, MESSAGE_KEY, messageSchema } from './envelope.ts';
import { dotted, type TableName } from './filters.ts';
import { TRUNCATE_ADVICE } from './losses.ts';
import type { RowChange, Tuple } from './pgoutput.ts';
import type { Int64 } from './position.ts';
import { filledFrom, type Table } from './table.ts';
import { binaryForm } from './types/index.ts';

/** The release of Debezium whose records these are. Consumers choose how to read a record by it. */
const VERSION = '3.7.1.Final';
const OPERATIONS = { INSERT: 'c', UPDATE: 'u', DELETE: 'd' } as const;
const NO_TABLE = { schema: '', name: '' };

export interface Time {
  readonly ms: number;
  readonly us: number;
  readonly ns: bigint;
}

/** What the `source` blocks of a transaction or a snapshot have in common. */
export interface Transaction {
  readonly id: number | null;
  readonly time: Time;
  /** The end of the commit before it. */
  readonly previous: Int64 | null;
  readonly origin?: { readonly name: string; readonly lsn: Int64 };
}

export function timeOf(us: number): Time {
  return { ms: Math.floor(us / 1_000), us, ns: BigInt(us) * 1_000n };
}

export class Events {
  readonly #context: Context<Config>;
  readonly #config: Config;
  readonly #headers: readonly Header[];
  readonly #skipped: ReadonlySet<string>;
  readonly #binary: ReturnType<typeof binaryForm>;
  readonly #messageSchema: Schema;
  #now = timeOf(0);

  constructor(context: Context<Config>) {
    const { config } = context;
    const about = { connectorLogicalName: config['topic.prefix'], taskId: '0', connectorName: 'postgresql', runId: randomUUID() };
    const headers = Object.entries(about).map(
      ([name, value]): Header => Object.freeze({ key: `__debezium.context.${name}`, schema: { type: 'string' as const }, value }),
    );
    this.#context = context;
    this.#config = config;
    // The worker converts frozen headers only once.
    this.#headers = config['extended.headers.enabled'] ? Object.freeze(headers) : [];
    this.#skipped = new Set(config['skipped.operations']);
    this.#binary = binaryForm(config);
    this.#messageSchema = messageSchema(this.#binary.schema);
  }

  /** Sets the time of the records that follow. Once for each batch is enough. */
  readClock(): Time {
    this.#now = timeOf(Math.floor(this.#context.clock.wallMs() * 1_000));
    return this.#now;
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

  read(table: Table, tuple: Tuple, source: Struct): SourceRecord {
    return this.#record(table, table.key(tuple), 'r', null, table.row(tuple), source);
  }

  /** Adds the records for a change of a row to `records`. */
  change(records: SourceRecord[], table: Table, { kind, before, after: sent, lsn }: RowChange, transaction: Transaction): void {
    const operation = OPERATIONS[kind];
    const source = this.source(table.description, transaction, lsn);
    if (sent === undefined) {
      // A key with made-up values would delete another row downstream.
      if (before !== undefined) this.#delete(records, table, table.hasOldKey ? table.key(before) : null, before, source, this.#headers);
      return;
    }
    const after = filledFrom(before, sent);
    if (before !== undefined && this.#config['skip.messages.without.change'] && table.isSameRow(before, after)) return;
    const key = table.key(after);
    if (before === undefined || !table.hasOldKey || table.isSameKey(before, after)) {
      if (this.#skipped.has(operation)) return;
      records.push(this.#record(table, key, operation, before === undefined ? null : table.row(before), table.row(after), source));
      return;
    }
    const oldKey = table.key(before);
    const headersOf = (name: string, value: Value) => [{ key: `__debezium.${name}`, schema: table.keySchema, value }, ...this.#headers];
    this.#delete(records, table, oldKey, before, source, headersOf('newkey', key));
    if (!this.#skipped.has('c')) records.push(this.#record(table, key, 'c', null, table.row(after), source, headersOf('oldkey', oldKey)));
  }

  truncate(records: SourceRecord[], table: Table, lsn: Int64, transaction: Transaction): void {
    if (this.#skipped.has('t')) this.#ignoreTruncate(dotted(table.description));
    else records.push(this.#record(table, null, 't', null, null, this.source(table.description, transaction, lsn)));
  }

  #ignoreTruncate(name: string): void {
    const warning = `truncate ${name}`;
    this.#context.warn(warning, `A TRUNCATE of ${name} gave no record. ${TRUNCATE_ADVICE}`);
    this.#context.reportLoss({ kind: 'ignored', place: name, cause: 'A TRUNCATE gave no record.', remedy: TRUNCATE_ADVICE, warning });
  }

  message(prefix: string, content: Buffer, lsn: Int64, transaction: Transaction): SourceRecord {
    const message = { prefix, content: this.#binary.encode(content) };
    return {
      topic: `${this.#config['topic.prefix']}.message`,
      keySchema: MESSAGE_KEY,
      key: { prefix },
      valueSchema: this.#messageSchema,
      value: { op: 'm', ts_ms: this.#now.ms, source: this.source(NO_TABLE, transaction, lsn), transaction: null, message },
    };
  }

  heartbeat(): SourceRecord {
    const { 'topic.prefix': serverName, 'topic.heartbeat.prefix': prefix, 'topic.delimiter': delimiter } = this.#config;
    const topic = this.#config['topic.heartbeat.name'] || `${prefix}${delimiter}${serverName}`;
    return { topic, keySchema: HEARTBEAT_KEY, key: { serverName }, valueSchema: HEARTBEAT, value: { ts_ms: this.#now.ms } };
  }

  #delete(records: SourceRecord[], table: Table, key: Value, before: Tuple, source: Struct, headers: readonly Header[]): void {
    if (this.#skipped.has('d')) return;
    const record = this.#record(table, key, 'd', table.row(before), null, source, headers);
    records.push(record);
    if (this.#config['tombstones.on.delete'] && table.hasOldKey) records.push({ ...record, valueSchema: undefined, value: null });
  }

  #record(table: Table, key: Value, op: string, before: Value, after: Value, source: Struct, headers = this.#headers): SourceRecord {
    const now = this.#now;
    const value = { before, after, source, transaction: null, op, ts_ms: now.ms, ts_us: now.us, ts_ns: now.ns };
    return {
      topic: table.topic,
      keySchema: key === null ? undefined : table.keySchema,
      key,
      valueSchema: table.valueSchema,
      value,
      headers,
    };
  }
}
