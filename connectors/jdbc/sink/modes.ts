/** Fills in the keys that say what a record does to its table. Their defaults depend on whether the records are those of a table. */
import type { SinkContext, SinkRecord } from 'flotilla/connect';
import { SharedConnection } from '../database.ts';
import type { Mapping } from './mapping.ts';
import type { GivenConfig, SinkConfig } from './settings.ts';
import { Writer } from './writer.ts';

/**
 * Returns the configuration for one kind of records. Those of a table (`isCopy`) are upserted and deleted by their keys, in a table that
 * the sink creates and alters. Any others are appended to an existing table. The keys that the user has set decide for both.
 */
export function resolveConfig(given: GivenConfig, isCopy: boolean): SinkConfig {
  const isKeyed = given['pk.mode'] !== 'none' && given['pk.mode'] !== 'kafka';
  const mode = given['insert.mode'] ?? (isCopy && isKeyed ? 'upsert' : 'insert');
  const needsKey = mode !== 'insert' || given['delete.enabled'] === true;
  const keyMode = given['pk.mode'] ?? (needsKey ? 'record_key' : 'none');
  const findsRows = keyMode === 'record_key' || (isCopy && keyMode === 'record_value');
  return {
    ...given,
    'insert.mode': mode,
    'pk.mode': keyMode,
    'delete.enabled': given['delete.enabled'] ?? (mode === 'upsert' && findsRows),
    'auto.create': given['auto.create'] ?? isCopy,
    'auto.evolve': given['auto.evolve'] ?? isCopy,
    isCopy,
    choosesMode: given['insert.mode'] === undefined,
    choosesKey: isCopy && mode !== 'insert' && given['pk.mode'] === undefined && given['pk.fields'].length === 0,
    mayKeepDeleted: given['delete.enabled'] === false,
  };
}

/** Writes the records of tables and all others, each with their own defaults, over one connection. */
export class Writers {
  readonly #connection: SharedConnection;
  readonly #isCopied: (record: SinkRecord) => boolean;
  readonly #ofTables: Writer;
  readonly #ofOthers: Writer;

  /** @param isCopied Whether a record gets the defaults of a table's records. */
  constructor(context: SinkContext<GivenConfig>, mappingOf: (config: SinkConfig) => Mapping, isCopied: (record: SinkRecord) => boolean) {
    this.#connection = new SharedConnection(context);
    this.#isCopied = isCopied;
    const writerOf = (config: SinkConfig) => new Writer({ ...context, config }, mappingOf(config), this.#connection);
    this.#ofTables = writerOf(resolveConfig(context.config, true));
    this.#ofOthers = writerOf(resolveConfig(context.config, false));
  }

  /** Logs in at once, so that a wrong password shows before the first record comes. */
  async open(): Promise<this> {
    await this.#connection.get();
    return this;
  }

  /** Writes the records in their order. Each run of one kind is a transaction, and a batch usually has one run. */
  async write(records: readonly SinkRecord[]): Promise<void> {
    const kinds = records.map(this.#isCopied);
    for (let start = 0; start < records.length;) {
      const isCopy = kinds[start];
      const next = kinds.indexOf(!isCopy, start);
      const end = next < 0 ? records.length : next;
      await (isCopy ? this.#ofTables : this.#ofOthers).write(records.slice(start, end));
      start = end;
    }
  }

  close(): void {
    this.#connection.close();
  }
}
