/** A catalog with topics and stored tables in memory, for pull queries. It notes what they read. */
import { Readable } from 'node:stream';
import type { Extent } from '../../../src/admin/scans.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import { partitionForKey } from '../../../src/client/index.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { Catalog, type CatalogEdit, type CatalogEntry } from '../../../src/sql/catalog/catalog.ts';
import type { Source } from '../../../src/sql/catalog/source.ts';
import type { MemoryBudget, PartitionRecords, PullDataSource, StoredRow, StoredTable } from '../../../src/sql/pull/data.ts';
import { deleteRows, type PullPlan, planPull } from '../../../src/sql/pull/query.ts';
import { isCatalogStatement, prepareChange } from '../../../src/sql/statements/change.ts';
import type { StatementContext, Topics } from '../../../src/sql/statements/context.ts';
import { insertValues } from '../../../src/sql/statements/insert.ts';
import { Session } from '../../../src/sql/statements/session.ts';
import { splitScript } from '../../../src/sql/syntax/parser.ts';
import type { StatementOf } from '../../../src/sql/syntax/tree.ts';
import type { Row } from '../../../src/sql/types.ts';
import type { SourceRecord } from '../../../src/streams/topology/node.ts';
import { caseOptions } from '../host.ts';

export interface Put {
  readonly key?: Uint8Array | string | null;
  /** An object is written as JSON. */
  readonly value: object | string | null;
  readonly partition?: number | undefined;
  readonly timestamp?: number;
  readonly headers?: SourceRecord['headers'];
}

const utf8 = new TextEncoder();
const bytesOf = (data: Put['value']) =>
  data === null || data instanceof Uint8Array ? data : utf8.encode(typeof data === 'string' ? data : JSON.stringify(data));

export async function collected(run: AsyncIterable<Row[]>): Promise<Row[][]> {
  const batches: Row[][] = [];
  for await (const batch of run) batches.push(batch);
  return batches;
}

export class World implements PullDataSource {
  /** By topic and partition. */
  readonly logs = new Map<string, SourceRecord[][]>();
  /** The rows of the tables that a query keeps, by their names. */
  readonly tables = new Map<string, StoredRow[]>();
  /** Each call for data, as its name and its arguments. */
  readonly calls: unknown[][] = [];
  /** The rights that the caller lacks, such as `read orders`. */
  readonly denied = new Set<string>();
  batchSize = 3;
  /** How many of each partition's last records a sample has. */
  sampleSize = Number.POSITIVE_INFINITY;
  /** Whether it gives only what was asked for. */
  isExact = true;
  maxBytes = 64 * 1024 * 1024;
  readBatches = 0;
  openReaders = 0;
  yields = 0;
  nowMs = () => 0;
  readonly #session = new Session();
  readonly #entries = new Map<string, CatalogEntry>();
  #catalog = new Catalog([]);

  readonly #topics: Topics = {
    registry: new MemoryRegistry(),
    isLenient: true,
    describe: async (topic) => (this.logs.has(topic) ? { partitions: this.#logOf(topic).length, replicas: 1 } : undefined),
    require: async (operation, topic) => {
      if (this.denied.has(`${operation} ${topic}`)) throw new Error(`You may not ${operation} ${topic}.`);
    },
    create: async ({ name, partitions = 1 }) => {
      if (!this.logs.has(name))
        this.logs.set(
          name,
          Array.from({ length: partitions }, () => []),
        );
    },
    send: async (topic, records) => this.put(topic, ...records),
    names: async () => [...this.logs.keys()],
    estimateRecords: async (topic) => this.#logOf(topic).flat().length,
    sample: async (topic) => this.#logOf(topic).flatMap((log) => log.slice(-this.sampleSize)),
    scan: (topic) => Readable.from(this.#logOf(topic)),
  };

  /** Its queries count the rows that fail, so that one query can show the results of many. After {@link STOPPING}, they stop. */
  constructor() {
    this.#session.settings = { 'flotilla.sql.on.error': 'skip' };
  }

  static async of(script: string): Promise<World> {
    const world = new World();
    await world.run(script);
    return world;
  }

  get context(): StatementContext {
    const owner = { principal: 'User:ANONYMOUS', host: '' };
    return { ...caseOptions, catalog: this.#catalog, topics: this.#topics, settings: this.#session.settings, owner };
  }

  /** Runs any statements but queries. Returns how many rows the last DELETE deleted. */
  async run(script: string): Promise<number> {
    let count = 0;
    for (const place of splitScript(script)) {
      const statement = this.#session.parse(script, place);
      if (statement.kind === 'insertValues') await insertValues(statement, this.context);
      else if (statement.kind === 'delete') count = await deleteRows(statement, this.context, this, this.memory());
      else if (!isCatalogStatement(statement)) this.#session.apply(statement);
      else {
        const { edits } = await prepareChange(statement, this.context);
        this.edit(edits);
      }
    }
    return count;
  }

  edit(edits: readonly CatalogEdit[]): void {
    for (const [key, entry] of edits) entry === null ? this.#entries.delete(key) : this.#entries.set(key, entry);
    this.#catalog = new Catalog(this.#entries);
  }

  put(topic: string, ...records: Put[]): void {
    const partitions = this.#logOf(topic);
    for (const { key: given = null, value, partition, timestamp = 0, headers = [] } of records) {
      const key = bytesOf(given);
      const log = partitions[partition ?? (key === null ? 0 : partitionForKey(key, partitions.length))] as SourceRecord[];
      log.push({ offset: log.length, timestamp, key, value: bytesOf(value), headers });
    }
  }

  async plan(sql: string): Promise<PullPlan> {
    return planPull((this.#session.parse(`${sql};`) as StatementOf<'query'>).query, this.context);
  }

  memory(): MemoryBudget {
    let left = this.maxBytes;
    return {
      take(bytes) {
        left -= bytes;
        if (left < 0) throw new FlotillaError('QUERY_FAILED', 'The memory is full.');
      },
    };
  }

  async query(sql: string, signal = caseOptions.signal) {
    const plan = await this.plan(sql);
    const run = plan.run(this, this.memory(), signal);
    const batches = await collected(run);
    if (batches.some(({ length }) => length === 0)) throw new Error('A batch is empty.');
    return { rows: batches.flat(), batches, columns: plan.columns, failedRows: run.failedRows, firstFailure: run.firstFailure };
  }

  async rows(sql: string): Promise<Row[]> {
    return (await this.query(sql)).rows;
  }

  async *records(topic: string, extent: Extent): AsyncIterable<PartitionRecords> {
    this.calls.push(['records', topic, extent]);
    const { partitions, fromOffset = 0, toOffset, fromTime = -1 } = this.isExact ? extent : ({} as Extent);
    const logs = this.#logOf(topic).map((log, partition) => {
      const first = log.findIndex(({ timestamp }) => timestamp >= fromTime);
      return first < 0 || partitions?.includes(partition) === false ? [] : log.slice(Math.max(first, fromOffset), toOffset);
    });
    this.openReaders++;
    try {
      for (let at = 0; logs.some((log) => at < log.length); at += this.batchSize) {
        for (const [partition, log] of logs.entries()) {
          if (at >= log.length) continue;
          this.readBatches++;
          yield { partition, records: log.slice(at, at + this.batchSize) };
        }
      }
    } finally {
      this.openReaders--;
    }
  }

  stored({ name, window }: Source): StoredTable | undefined {
    const rows = this.tables.get(name);
    if (rows === undefined) return undefined;
    const { calls } = this;
    const partsOf = ({ key }: StoredRow) => (window === undefined ? { key, start: 0 } : (key as { key: unknown; start: number }));
    const within = (span = { from: 0, to: Number.POSITIVE_INFINITY }) =>
      rows.filter((row) => partsOf(row).start >= span.from && partsOf(row).start <= span.to);
    return {
      async get(key, span) {
        calls.push(span === undefined ? ['get', key] : ['get', key, span]);
        return within(span).filter((row) => JSON.stringify(partsOf(row).key) === JSON.stringify(key));
      },
      async *scan(range) {
        calls.push(['scan', range]);
        const { from, to, span } = range;
        const isOutside = (key: string) => (from !== undefined && key < from) || (to !== undefined && key > to);
        yield within(span).filter((row) => !isOutside(partsOf(row).key as string));
      },
    };
  }

  async yield(): Promise<void> {
    this.yields++;
  }

  #logOf(topic: string): SourceRecord[][] {
    return this.logs.get(topic) as SourceRecord[][];
  }
}

export const STOPPING = "UNSET 'flotilla.sql.on.error';";
export const KSQLDB = "SET 'flotilla.sql.dialect' = 'ksqldb';";

/** A shop: six orders, one of them without a user, and three users. */
export const SHOP = `
  CREATE STREAM orders (id INT KEY, user_id STRING, amount INT, tags ARRAY<STRING>) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
  CREATE TABLE users (id STRING PRIMARY KEY, city STRING, age BIGINT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON');
  INSERT INTO orders (ROWTIME, id, user_id, amount, tags) VALUES
    (1000, 1, 'ann', 10, ARRAY['a', 'b']), (2000, 2, 'bob', 30, ARRAY['b']), (2500, 3, 'ann', 20, NULL),
    (9000, 4, NULL, 30, NULL), (4000, 5, 'eve', NULL, ARRAY['c', 'b']), (12000, 6, 'ann', 10, NULL);
  INSERT INTO users (ROWTIME, id, city, age) VALUES (1, 'ann', 'Rome', 9), (2, 'bob', 'Oslo', 30), (3, 'cat', 'Oslo', NULL), (4, 'ann', 'Lima', 10);`;

/** Writes rows as `1 a, 2 null`, so that a table of cases stays short. */
export function textOf(rows: readonly Row[]): string {
  const valueText = (value: unknown): string => (Array.isArray(value) ? `[${value.map(valueText).join(' ')}]` : String(value));
  return rows.map((row) => row.map(valueText).join(' ')).join(', ');
}
