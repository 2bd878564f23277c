/** Drops the records that would change no table, and reports those whose omission the user should know about. */
import type { SinkContext, SinkRecord, Struct, Value } from 'flotilla/connect';
import { envelopeOf, isSchemaChange } from '../../common/debezium/events.ts';
import { keyText } from '../../common/table-records.ts';
import { resolveConfig } from '../sink/modes.ts';
import { namesSource } from './mapping.ts';
import { type DebeziumConfig, writerConfigOf } from './settings.ts';

const MAX_TABLES = 10_000;

const MAX_TOPICS = 10_000;

/**
 * Filters each batch before it is written. It remembers each partition's last delete, to drop the tombstone that follows it, and which
 * topics have several partitions, to report that a truncation may be out of order.
 */
export class RecordFilter {
  readonly #context: SinkContext<DebeziumConfig>;
  /** True if a tombstone is enough to find the row to delete, because the record's key has the fields of the primary key. */
  readonly #takesTombstones: boolean;
  readonly takesDeletes: boolean;
  /** The last delete event of each partition that was read. */
  readonly #deletes = new Map<string, SinkRecord>();
  /** The topics that are known to have several partitions, because a record from a partition above 0 was read. */
  readonly #partitioned = new Set<string>();
  /** Undefined unless the table's name comes from the events' `source`. */
  readonly #sources: TombstoneSources | undefined;
  #hasWarnedOfPlain = false;

  constructor(context: SinkContext<DebeziumConfig>) {
    this.#context = context;
    const copy = resolveConfig(writerConfigOf(context.config), true);
    this.takesDeletes = copy['delete.enabled'];
    this.#takesTombstones = context.config['primary.key.mode'] !== 'record_header';
    this.#sources = namesSource(context.config) ? new TombstoneSources() : undefined;
  }

  /** Returns the records to write. */
  pass(records: readonly SinkRecord[]): SinkRecord[] {
    for (const { origin } of records) if (origin.partition > 0 && this.#partitioned.size < MAX_TOPICS) this.#partitioned.add(origin.topic);
    const passed = records.filter((record) => (record.value === null ? this.#takesTombstone(record) : this.#takes(record)));
    return this.#sources === undefined ? passed : this.#sources.complete(passed);
  }

  #takes(record: SinkRecord): boolean {
    const envelope = envelopeOf(record);
    if (envelope === undefined)
      return !isSchemaChange(record) || this.#ignore(record, "A schema change is not applied. Leave its topic out of the sink's topics.");
    if (record.valueSchema === undefined) this.#warnOfPlain();
    if (envelope['op'] === 't') return this.#takesTruncation(record);
    if (envelope['op'] !== 'd') return true;
    if (this.#deletes.size >= MAX_TOPICS) this.#deletes.clear();
    this.#deletes.set(partitionOf(record), record);
    return this.#takesDelete(record);
  }

  #takesTombstone(record: SinkRecord): boolean {
    const last = this.#deletes.get(partitionOf(record));
    // Drop the tombstone that directly follows a delete event with the same key, because it adds nothing.
    if (last?.origin.offset === record.origin.offset - 1 && record.key !== null && keyText(last) === keyText(record)) return false;
    if (!this.#takesDelete(record)) return false;
    const cause = 'A tombstone does not say which row to delete, with primary.key.mode=record_header.';
    return this.#takesTombstones || this.#ignore(record, cause);
  }

  #takesDelete(record: SinkRecord): boolean {
    return this.takesDeletes || this.#ignore(record, 'A deleted row stays in its table, since delete.enabled is off.');
  }

  #takesTruncation(record: SinkRecord): boolean {
    const { config, reportLoss, topicId } = this.#context;
    const { origin } = record;
    if (!config['truncate.enabled']) return this.#ignore(record, 'A truncated table keeps its rows, since truncate.enabled is off.');
    if (this.#partitioned.has(origin.topic))
      reportLoss({
        kind: 'lost',
        unit: 'gap',
        id: `truncation ${topicId(origin)} ${origin.partition} ${origin.offset}`,
        place: origin,
        cause: 'A table was truncated whose topic has several partitions. That may have removed later rows, or kept earlier ones.',
        remedy: 'Compare the table with its source. Give the topic one partition, or turn truncate.enabled off.',
      });
    return true;
  }

  #warnOfPlain(): void {
    if (this.#hasWarnedOfPlain) return;
    this.#hasWarnedOfPlain = true;
    this.#context.warn(
      'plain-events',
      'The change events have no schemas, so the sink cannot tell a date from a number. ' +
        'Send them with schemas: use Avro, or set value.converter.schemas.enable=true in the source.',
    );
  }

  #ignore(record: SinkRecord, cause: string): false {
    this.#context.ignore(record, cause);
    return false;
  }
}

function partitionOf({ origin }: SinkRecord): string {
  return `${origin.partition} ${origin.topic}`;
}

/**
 * Gives a tombstone the `source` of its table's events, for a sink that names its tables by that. Compaction removes a delete event and
 * keeps its tombstone, so a sink that is behind gets only the tombstone.
 */
class TombstoneSources {
  /** The `source` of an event of each table, by {@link tableOf}. */
  readonly #known = new Map<string, Value>();

  /** Returns the records with a delete event in the place of each tombstone. */
  complete(records: readonly SinkRecord[]): SinkRecord[] {
    if (this.#known.size >= MAX_TABLES) this.#known.clear();
    for (const record of records) {
      const source = envelopeOf(record)?.['source'];
      if (source !== undefined) this.#known.set(tableOf(record), source);
    }
    return records.map((record) => {
      if (record.value !== null) return record;
      const source = this.#known.get(tableOf(record)) ?? sourceByName(record);
      return { ...record, valueSchema: undefined, value: { op: 'd', before: record.key, source } };
    });
  }
}

/** Returns `PREFIX.SCHEMA.TABLE`. The key's schema keeps that name if a transform has renamed the topic. */
function tableOf({ keySchema, origin }: SinkRecord): string {
  return keySchema?.name?.replace(/\.Key$/, '') ?? origin.topic;
}

/**
 * Builds the `source` of a table of which the task has seen no event. MySQL's names have the database where PostgreSQL's have the schema.
 */
function sourceByName(record: SinkRecord): Struct {
  const [table = null, schema = null] = tableOf(record).split('.').reverse();
  const isMysql = record.headers.some(({ key, value }) => key === '__debezium.context.connectorName' && value !== 'postgresql');
  return isMysql ? { db: schema, table } : { schema, table };
}
