/**
 * The definitions of the followed tables at the connector's position. Each is an offset of its own, which is stored in one transaction with
 * the position whenever it changes:
 *
 *   {"server", "database", "table"}   {"definition": the JSON of ddl/table.ts, or "" if the table exists and its columns are unknown}
 *   {"server", "database"}            {"definition": the JSON of the database}
 *   {"server", "lists": "tables"}     {"definition": the include and exclude lists, as filters.ts writes them}
 *
 * The position's field `definitions` is the CRC-32 of `FILE:POS:GTIDS`, begun with the XOR of each entry's CRC-32. If it does not match,
 * somebody has moved the position or it is Debezium's, so the entries are not trusted.
 */

import { crc32 } from 'node:zlib';
import type { SourceBatch, SourceRecord, Struct } from 'flotilla/connect';
import { assert } from '../common/assert.ts';
import { Definitions, type StatementChange, type TableName } from './ddl/index.ts';
import { type Position, toOffset } from './position.ts';
import type { Session } from './session.ts';

/**
 * The stored definition of one table or database, or the stored include and exclude lists. Each is the offset of its own source partition.
 */
interface CatalogEntry {
  readonly partition: Struct;
  readonly definition: string;
}

const keyOf = ({ database, table, lists }: Struct) => JSON.stringify([database, table, lists]);
const checksumOf = (entry: CatalogEntry | undefined) => (entry === undefined ? 0 : crc32(keyOf(entry.partition) + entry.definition));

/**
 * Holds the table definitions at the stream's position, and stores them with that position. Whoever changes {@link definitions} must call
 * {@link note} or {@link noteTable}, which queues the changed entries for the next {@link batch}. `#checksum` is always the XOR of the
 * checksums of `#entries`.
 */
export class Catalog {
  definitions: Definitions;
  readonly #session: Session;
  readonly #entries = new Map<string, CatalogEntry>();
  /** The partitions of the entries that have changed since the last batch. */
  readonly #changed = new Map<string, Struct>();
  #checksum = 0;
  /** The offset of the batch that has been built but not yet handed to the worker. */
  #pendingOffset: Struct | undefined;

  /** Reads the stored entries. {@link definitions} stays empty until {@link restore} or {@link replace} is called. */
  constructor(session: Session) {
    this.#session = session;
    this.definitions = new Definitions(session.server);
    for (const { partition, offset } of session.context.offsets()) {
      if (partition['server'] !== session.partition['server'] || typeof offset['definition'] !== 'string') continue;
      const entry = { partition, definition: offset['definition'] };
      this.#entries.set(keyOf(partition), entry);
      this.#checksum ^= checksumOf(entry);
    }
  }

  /** The include and exclude lists under which the definitions were stored. See `Filters.lists`. */
  get lists(): string | undefined {
    return this.#entries.get(keyOf({ lists: 'tables' }))?.definition;
  }

  /** The tables that have a stored entry, whether or not it fits the position. */
  get storedTables(): TableName[] {
    return [...this.#entries.values()].flatMap(({ partition: { database, table }, definition }) => {
      if (table === undefined) return [];
      return definition === '' ? { database: String(database), name: String(table) } : (JSON.parse(definition) as TableName);
    });
  }

  /** Loads the stored definitions if their checksum matches the position, and returns whether it did. */
  restore(position: Position): boolean {
    if (Number(this.#session.context.offset(this.#session.partition)?.['definitions']) !== this.#checksumAt(position)) return false;
    for (const { partition, definition } of this.#entries.values()) {
      const { database, table } = partition;
      if (table !== undefined && definition === '') this.definitions.setUnknown({ database: String(database), name: String(table) });
      else if (table !== undefined) this.definitions.setTable(JSON.parse(definition));
      else if (database !== undefined) this.definitions.setDatabase(JSON.parse(definition));
    }
    return true;
  }

  /** Replaces all definitions, and queues the differences for the next batch. */
  replace(definitions: Definitions): void {
    const gone = new Map(this.#entries);
    const keep = (partition: Struct) => gone.delete(keyOf(partition));
    this.definitions = definitions;
    for (const { name } of definitions.databases()) keep(this.#noteDatabase(name));
    for (const name of [...definitions.tables(), ...definitions.unknownTables()]) keep(this.noteTable(name));
    keep(this.#set({ lists: 'tables' }, this.#session.filters.lists));
    for (const { partition } of gone.values()) this.#set(partition, undefined);
  }

  /** Queues a statement's changes for the next batch. They must already have been applied to {@link definitions}. */
  note(changes: readonly StatementChange[]): void {
    for (const change of changes) {
      if (change.kind === 'drop-database') this.#noteDatabase(change.name);
      else if ('database' in change) this.#noteDatabase(change.database.name);
      else if ('name' in change) this.noteTable(change.name);
      if (change.kind === 'rename') this.noteTable(change.from);
    }
  }

  /** Queues a table's current definition for the next batch, or its removal. Returns the source partition that stores it. */
  noteTable(name: TableName): Struct {
    const { definitions } = this;
    if (!this.#session.filters.follows(name)) definitions.deleteTable(name);
    const table = definitions.table(name);
    const partition = { database: this.#fold(name.database), table: this.#fold(name.name) };
    return this.#set(partition, table === undefined ? (definitions.has(name) ? '' : undefined) : JSON.stringify(table));
  }

  /** Discards a table's definition, and queues that for the next batch. */
  forget(name: TableName): void {
    this.definitions.setUnknown(name);
    this.noteTable(name);
  }

  /** Returns a batch that stores the position together with the definitions that have changed. */
  batch(records: readonly SourceRecord[], position: Position): SourceBatch {
    assert(this.#pendingOffset === undefined, 'A batch was built and never handed to the worker.');
    const otherOffsets = Array.from(this.#changed, ([key, partition]) => {
      const entry = this.#entries.get(key);
      return { partition, offset: entry === undefined ? null : { definition: entry.definition } };
    });
    this.#changed.clear();
    const offset = { ...toOffset(position), definitions: this.#checksumAt(position) };
    this.#pendingOffset = offset;
    return { records, partition: this.#session.partition, offset, otherOffsets };
  }

  /**
   * Marks the last batch from {@link batch} as handed to the worker. Asserts that the given batch is that one, and that no table definition
   * has changed since it was built.
   */
  handOver({ offset }: SourceBatch): void {
    assert(offset !== undefined && offset === this.#pendingOffset, 'A batch does not come from the catalog.');
    assert(this.#changed.size === 0, 'A batch lacks a table definition that has changed.');
    this.#pendingOffset = undefined;
  }

  #checksumAt({ file, pos, gtids = '' }: Position): number {
    return crc32(`${file}:${pos}:${gtids}`, this.#checksum >>> 0);
  }

  #fold(name: string): string {
    return this.#session.server.lowerCaseTableNames === 0 ? name : name.toLowerCase();
  }

  #noteDatabase(name: string): Struct {
    const database = this.#session.filters.database(name) ? this.definitions.database(name) : undefined;
    return this.#set({ database: this.#fold(name) }, database && JSON.stringify(database));
  }

  #set(name: Struct, definition: string | undefined): Struct {
    const key = keyOf(name);
    const partition = { ...this.#session.partition, ...name };
    const old = this.#entries.get(key);
    const entry = definition === undefined ? undefined : { partition, definition };
    if (old?.definition === definition) return partition;
    if (entry === undefined) this.#entries.delete(key);
    else this.#entries.set(key, entry);
    this.#checksum ^= checksumOf(old) ^ checksumOf(entry);
    this.#changed.set(key, partition);
    return partition;
  }
}
