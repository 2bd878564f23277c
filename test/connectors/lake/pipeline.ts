/** The manual's two connectors, from a database's table to an Iceberg table, and what happens around them. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { run } from '../../processes.ts';
import { differences, type Rows } from '../copy/compare.ts';
import type { Reader, Readers } from '../iceberg/readers.ts';
import type { IcebergServer } from '../iceberg/server.ts';
import { exampleOf } from '../manual.ts';
import type { Database } from './databases.ts';
import { filtersOf } from './filters.ts';
import { Table } from './table.ts';
import { type ColumnType, textOf } from './types.ts';
import { Workers } from './workers.ts';

export interface Lake {
  readonly server: IcebergServer;
  readonly readers: Readers;
}

type Config = Readonly<Record<string, string>>;

export const SESSION_MS = 3_000;
const PARTITIONS = 3;
const SNAPSHOT_ROWS = 200;
const TRANSACTIONS = 20;
const PARTITIONINGS = ['', 'bucket(id, 4)', 'region', 'day(placed)'];
const MAX_SPARK_TRIES = 10;

export class Pipeline {
  readonly random: SeededRandom;
  readonly table: Table;
  readonly workers: Workers;
  readonly #database: Database;
  readonly #lake: Lake;
  readonly #target = `t${randomUUID().slice(0, 8)}.orders`;
  readonly #source: Config;
  readonly #topic: string;
  readonly #partitioning: string;
  /** Writes draw from it alone, so that a fault's timing does not change them. */
  readonly #writing: SeededRandom;
  /** The manual's converters, or Avro. */
  readonly #converters: Config;

  private constructor(seed: number, database: Database, lake: Lake, workers: Workers) {
    this.random = new SeededRandom(seed);
    this.#writing = this.random.fork();
    this.table = new Table(database, this.random.fork());
    this.workers = workers;
    this.#database = database;
    this.#lake = lake;
    this.#partitioning = PARTITIONINGS[seed % PARTITIONINGS.length] ?? '';
    this.#converters = seed % 3 === 0 ? { 'key.converter': 'AvroConverter', 'value.converter': 'AvroConverter' } : {};
    this.#source = { ...exampleOf(...database.example), ...database.config, ...this.#converters };
    this.#topic = `${this.#source['topic.prefix']}.${database.topic}`;
  }

  static async start(opened: AsyncDisposableStack, database: Database, lake: Lake, seed: number, source: Config = {}): Promise<Pipeline> {
    const pipeline = new Pipeline(seed, database, lake, await Workers.start(opened, 2, [`session.timeout.ms=${SESSION_MS}`]));
    const { table, workers } = pipeline;
    await database.run(table.create());
    await database.run(`BEGIN; ${Array.from({ length: SNAPSHOT_ROWS }, () => table.insert()).join('')} COMMIT;`);
    const { client } = workers;
    await client.admin.createTopic({ name: pipeline.#topic, partitions: PARTITIONS });
    // As the manual says, because a new key or type is not a compatible change of a registered schema.
    for (const part of ['key', 'value']) await client.admin.schemas.setCompatibility(`${pipeline.#topic}-${part}`, 'NONE');
    await workers.configure('source', { ...pipeline.#source, ...source });
    await pipeline.configureSink();
    return pipeline;
  }

  /** Creates the sink, or edits it. */
  configureSink(): Promise<void> {
    const example = Object.entries(exampleOf('iceberg.md', 'IcebergSinkConnector'));
    return this.workers.configure('sink', {
      ...Object.fromEntries(example.filter(([key]) => !key.startsWith('iceberg.catalog.'))),
      ...this.#lake.server.config,
      ...this.#converters,
      topics: this.#topic,
      'tasks.max': String(1 + this.random.below(PARTITIONS)),
      'iceberg.tables': this.#target,
      'iceberg.tables.default-partition-by': this.#partitioning,
      'iceberg.control.commit.interval-ms': String(300 + this.random.below(700)),
    });
  }

  /** Runs transactions for two seconds, and rolls a few of them back. `midway` may return other statements. */
  async write(midway?: () => string): Promise<void> {
    const random = this.#writing;
    for (let at = 0; at < TRANSACTIONS; at++) {
      if (at === TRANSACTIONS / 2 && midway !== undefined) await this.#database.run(midway());
      const changes = Array.from({ length: 1 + random.below(8) }, () => this.table.change());
      await this.#database.run(`BEGIN; ${changes.join('')} ${random.chance(0.1) ? 'ROLLBACK' : 'COMMIT'};`);
      await sleep(100);
    }
  }

  /** Asks for an incremental snapshot of the table. */
  async snapshot(): Promise<void> {
    const { code, err } = await run(['connect', 'snapshot', 'source', this.#database.topic, '--url', this.workers.url]);
    if (code !== 0) throw new Error(err);
  }

  /** Spark rewrites all files, and deletes the old ones. If the sink has changed one meanwhile, Spark's commit fails and it tries again. */
  async compact(): Promise<void> {
    const options = "options => map('rewrite-all', 'true')";
    const calls = [`rewrite_data_files(?, ${options})`, `rewrite_position_delete_files(?, ${options})`, 'rewrite_manifests(?)'];
    for (const call of [...calls, "expire_snapshots(?, older_than => timestamp '9999-01-01', retain_last => 1)"])
      await this.#inSpark(`call lake.system.${call.replace('?', `table => '${this.#target}'`)}`);
  }

  /** Waits until the source has no stale table. Returns those that remain if that never happens. */
  resynced(): Promise<readonly string[]> {
    return this.workers.until(async () => {
      const { offsets } = await (await fetch(`${this.workers.url}/connectors/source/offsets`)).json();
      return offsets.filter(({ partition }) => 'stale' in partition).map((each) => JSON.stringify(each));
    });
  }

  /** Waits until DuckDB finds the tables equal. Returns their differences if it never does. */
  async catchUp(rows?: Rows): Promise<readonly string[]> {
    const original = rows ?? (await this.table.rows());
    return this.workers.until(() => this.differences(this.#lake.readers.duckdb, original).catch((error) => [String(error)]));
  }

  /** Compares the tables in every reader, as a whole and through filters. */
  async allDifferences(): Promise<string[]> {
    const original = await this.table.rows();
    const found: string[] = [];
    const { all, duckdb, pyiceberg, spark } = this.#lake.readers;
    for (const reader of all) found.push(...(await this.differences(reader, original)));
    const copied = await duckdb.scan(this.#target);
    const dates = this.table.columns.filter(({ type }) => type.sql === 'date').map(({ name }) => name);
    const timestampDates = dates.filter((name) => copied.some((row) => textOf(row[name])?.includes('T')));
    for (const { sql, rows, isOnList } of filtersOf(this.random, this.table.columns, original, timestampDates)) {
      // DuckDB 1.5 rounds a bound before 1970 to the wrong day (duckdb/duckdb-iceberg#1361). The other two readers check that case.
      const misleadsDuckdb = this.#partitioning === 'day(placed)' && /^placed >?= '1969/.test(sql);
      const readers = misleadsDuckdb ? [pyiceberg, spark] : isOnList ? [duckdb, spark] : all;
      for (const reader of readers) found.push(...(await this.differences(reader, rows, sql)));
    }
    return found;
  }

  async differences(reader: Reader, original: Rows, filter?: string): Promise<string[]> {
    const { name, key, columns } = this.table;
    // After a migration to a narrower type, a copy's column keeps its wider one: a greater scale, or a timestamp for a date.
    const narrowed = (text: string, type?: ColumnType) => {
      if (type?.sql === 'date') return text.replace(/T00:00:00\.000000$/, '');
      return type?.kind === 'exact' ? text.replace(/\.0*$|(\.\d*[1-9])0+$/, '$1') : text;
    };
    const trimmed = (row: readonly (string | null)[]) => row.map((text, at) => (text === null ? null : narrowed(text, columns[at]?.type)));
    const rows = (await reader.scan(this.#target, filter)).map((row) => trimmed(columns.map((column) => textOf(row[column.name]))));
    const expected = new Map([...original].map(([each, row]) => [each, trimmed(row)]));
    const byKey = Map.groupBy(rows, (row) => row.slice(0, key.length).join());
    const repeats = [...byKey].filter(([, same]) => same.length > 1).map(([each]) => `${name} has the row ${each} more than once`);
    const copy = new Map([...byKey].map(([each, [row = []]]) => [each, row]));
    const described = { name, columns: columns.map((column) => ({ name: column.name, type: column.type.sql })) };
    return [...repeats, ...differences(described, expected, copy)].map(
      (text) => `${reader.name}${filter ? ` where ${filter}` : ''}: ${text}`,
    );
  }

  async #inSpark(sql: string): Promise<void> {
    for (let tries = 1; ; tries++)
      try {
        await this.#lake.readers.spark.query(sql);
        return;
      } catch (error) {
        if (tries === MAX_SPARK_TRIES || !/ValidationException|CommitFailedException/.test(String(error))) throw error;
      }
  }
}
