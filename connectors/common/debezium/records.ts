/** Makes Debezium's records from rows and changes. */
import { randomUUID } from 'node:crypto';
import type { Context, Header, Schema, SourceRecord, Struct, Value } from 'flotilla/connect';
import { HEARTBEAT, HEARTBEAT_KEY } from './envelope.ts';
import type { RecordConfig } from './keys.ts';

/** One instant in three units: milliseconds, microseconds and nanoseconds since 1970. */
export interface RecordTime {
  readonly ms: number;
  readonly us: number;
  readonly ns: bigint;
}

export function timeOf(us: number): RecordTime {
  return { ms: Math.floor(us / 1_000), us, ns: BigInt(us) * 1_000n };
}

/** Returns true if the record is a change event with an `after` row, unlike a delete or a tombstone. */
export function hasNewRow(record: SourceRecord | undefined): boolean {
  return (record?.value as Struct | null | undefined)?.['after'] != null;
}

/** The topic and schemas of a table's records. */
export interface RecordTopic {
  readonly topic: string;
  readonly keySchema: Schema | undefined;
  readonly valueSchema: Schema;
}

/** Converts a table's rows, in whatever form the database sends them, to the key and row structs of change events. */
export interface RowTable<Row> extends RecordTopic {
  /** True if the old row that the database sends with an update or a delete includes the key columns. */
  readonly hasOldKey: boolean;
  /** Returns null if the table has no key. */
  key(row: Row): Struct | null;
  row(row: Row): Struct;
  isSameKey(before: Row, after: Row): boolean;
  /** Returns true if an update is known to have left all captured columns unchanged. */
  isSameRow(before: Row, after: Row): boolean;
}

/** The settings that determine a Debezium connector's topics, schemas and records. */
type Config = RecordConfig & { readonly 'skip.messages.without.change'?: boolean };
/** The parts of a task's context that are needed to build records. */
type RecordContext = Pick<Context<Config>, 'config' | 'clock'>;

/**
 * Builds records as the configuration asks, with tombstones, skipped operations and headers. Their time is that of the last
 * {@link readClock}.
 */
export class Records {
  /** The headers of each record of a table. */
  readonly headers: readonly Header[];
  readonly #context: RecordContext;
  readonly #config: Config;
  readonly #skipped: ReadonlySet<string>;
  #now = timeOf(0);
  #lastTimestamp = 0;

  /** @param connectorName Debezium's name for the database, such as `postgresql`. */
  constructor(context: RecordContext, connectorName: string) {
    const { config } = context;
    const about = { connectorLogicalName: config['topic.prefix'], taskId: '0', connectorName, runId: randomUUID() };
    const headers = Object.entries(about).map(
      ([name, value]): Header => Object.freeze({ key: `__debezium.context.${name}`, schema: { type: 'string' as const }, value }),
    );
    this.#context = context;
    this.#config = config;
    // Freeze the headers, so that the worker converts them once instead of for each record.
    this.headers = config['extended.headers.enabled'] ? Object.freeze(headers) : [];
    this.#skipped = new Set(config['skipped.operations']);
  }

  /** The time that {@link readClock} has read. */
  get now(): RecordTime {
    return this.#now;
  }

  /** Sets the time of the records that follow. Once for each batch is enough. */
  readClock(): RecordTime {
    this.#now = timeOf(Math.floor(this.#context.clock.wallMs() * 1_000));
    return this.#now;
  }

  /**
   * Returns the timestamp for the next record of a table: the time of its commit, so that what was written after the commit is later than
   * the row. It is never ahead of this clock, and never behind the last record's, because readers take a topic to be in the order of time.
   */
  timestampOf(op: string, source: Struct): number {
    const nowMs = this.#now.ms;
    const committedMs = op === 'r' ? nowMs : (source['ts_ms'] as number);
    this.#lastTimestamp = Math.min(nowMs, Math.max(this.#lastTimestamp, committedMs));
    return this.#lastTimestamp;
  }

  /** Whether `skipped.operations` has an operation, such as `u`. */
  skips(operation: string): boolean {
    return this.#skipped.has(operation);
  }

  /** Returns the record for a row of a snapshot. */
  read<Row>(table: RowTable<Row>, row: Row, source: Struct): SourceRecord {
    return this.#record(table, table.key(row), 'r', null, table.row(row), source);
  }

  /** Adds the records for a change of a row to `records`. A delete has no `after`. An update may lack `before`. */
  addChange<Row>(
    records: SourceRecord[],
    table: RowTable<Row>,
    operation: 'c' | 'u' | 'd',
    before: Row | undefined,
    after: Row | undefined,
    source: Struct,
  ): void {
    if (after === undefined) {
      // If the database did not send the old key, the delete gets a null key. A key with placeholder values would delete the wrong row
      // downstream.
      if (before !== undefined) this.#delete(records, table, table.hasOldKey ? table.key(before) : null, before, source, this.headers);
      return;
    }
    if (before !== undefined && this.#config['skip.messages.without.change'] && table.isSameRow(before, after)) return;
    const key = table.key(after);
    if (before === undefined || !table.hasOldKey || table.isSameKey(before, after)) {
      if (this.#skipped.has(operation)) return;
      records.push(this.#record(table, key, operation, before === undefined ? null : table.row(before), table.row(after), source));
      return;
    }
    const oldKey = table.key(before);
    const headersOf = (name: string, value: Value) => [{ key: `__debezium.${name}`, schema: table.keySchema, value }, ...this.headers];
    this.#delete(records, table, oldKey, before, source, headersOf('newkey', key));
    if (!this.#skipped.has('c')) records.push(this.#record(table, key, 'c', null, table.row(after), source, headersOf('oldkey', oldKey)));
  }

  /** Adds the record for a TRUNCATE of a table, unless those are skipped. The caller marks the table as stale. */
  addTruncate(records: SourceRecord[], table: RecordTopic, source: Struct): void {
    if (!this.#skipped.has('t')) records.push(this.#record(table, null, 't', null, null, source));
  }

  heartbeat(): SourceRecord {
    const { 'topic.prefix': serverName, 'topic.heartbeat.prefix': prefix, 'topic.delimiter': delimiter } = this.#config;
    const topic = this.#config['topic.heartbeat.name'] || `${prefix}${delimiter}${serverName}`;
    return { topic, keySchema: HEARTBEAT_KEY, key: { serverName }, valueSchema: HEARTBEAT, value: { ts_ms: this.#now.ms } };
  }

  #delete<Row>(records: SourceRecord[], table: RowTable<Row>, key: Value, before: Row, source: Struct, headers: readonly Header[]): void {
    if (this.#skipped.has('d')) return;
    const record = this.#record(table, key, 'd', table.row(before), null, source, headers);
    records.push(record);
    if (this.#config['tombstones.on.delete'] && table.hasOldKey) records.push({ ...record, valueSchema: undefined, value: null });
  }

  #record(table: RecordTopic, key: Value, op: string, before: Value, after: Value, source: Struct, headers = this.headers): SourceRecord {
    const now = this.#now;
    const value = { before, after, source, transaction: null, op, ts_ms: now.ms, ts_us: now.us, ts_ns: now.ns };
    return {
      topic: table.topic,
      keySchema: key === null ? undefined : table.keySchema,
      key,
      valueSchema: table.valueSchema,
      value,
      headers,
      timestamp: this.timestampOf(op, source),
    };
  }
}
