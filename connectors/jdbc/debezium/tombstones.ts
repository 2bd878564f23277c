/**
 * Gives a tombstone the `source` of its table's events, for a sink that names its tables by that. Compaction removes a delete event and
 * keeps its tombstone, so a sink that is behind gets only the tombstone.
 */
import type { SinkRecord, Struct, Value } from 'flotilla/connect';
import { envelopeOf } from '../../common/debezium/events.ts';

const MAX_TABLES = 10_000;

export class TombstoneSources {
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
