/** Gives PostgreSQL's tables and undeclared topics the same JSON documents, and asks both the same queries. */
import pg from 'pg';
import { FlotillaError } from '../../../src/base/errors.ts';
import { SqlError } from '../../../src/sql/errors.ts';
import { World } from '../pull/world.ts';
import { type Cell, differenceOf, ourCell, theirCell } from './answers.ts';
import type { Case } from './cases.ts';

export interface Topic {
  readonly name: string;
  /** As in PostgreSQL's CREATE TABLE. */
  readonly columns: string;
  readonly documents: readonly string[];
}

interface TheirAnswer {
  readonly rows: Cell[][];
  readonly oids: readonly number[];
}

type OurAnswer = Awaited<ReturnType<World['query']>>;

const PARTITIONS = 3;
/** The columns are guessed from this many of a topic's last documents. */
export const SAMPLED = 24;
/** The classes of errors that values cause. Any other is a mistake in the test. */
const DATA_ERROR = /^2[12]/;
const AS_TEXT = { getTypeParser: () => (text: string) => text } as pg.CustomTypesConfig;

export function worldOf(topics: readonly Topic[]): World {
  const world = Object.assign(new World(), { batchSize: 7, sampleSize: SAMPLED / PARTITIONS });
  for (const { name, documents } of topics) {
    const logs = Array.from({ length: PARTITIONS }, () => []);
    world.logs.set(name, logs);
    for (const [at, value] of documents.entries()) world.put(name, { value, partition: at % PARTITIONS, timestamp: at });
  }
  return world;
}

/** Each check resolves with what is wrong, and so with an empty list if all is right. */
export class Oracle {
  readonly world: World;
  /** How many of PostgreSQL's answers had a value that is not null. */
  answered = 0;
  readonly #client: pg.Client;
  readonly #translate: (sql: string) => string;

  private constructor(client: pg.Client, world: World, translate: (sql: string) => string) {
    this.world = world;
    this.#client = client;
    this.#translate = translate;
  }

  /** `translate` rewrites the names that PostgreSQL spells differently. */
  static async of(client: pg.Client, topics: readonly Topic[], translate = (sql: string) => sql): Promise<Oracle> {
    await client.query('DISCARD TEMP');
    for (const { name, columns, documents } of topics) {
      await client.query(`CREATE TEMP TABLE ${name} (${columns})`);
      await client.query(`INSERT INTO ${name} SELECT * FROM jsonb_populate_recordset(NULL::${name}, $1)`, [`[${documents}]`]);
      await client.query(`ANALYZE ${name}`);
    }
    return new Oracle(client, worldOf(topics), translate);
  }

  /** Where PostgreSQL fails on a value, the query must count a failure, or be refused. */
  async checkQuery({ text, isOptional }: Case, run = () => this.world.query(text)): Promise<string[]> {
    const theirs = await this.#ask(text);
    let ours: OurAnswer;
    try {
      ours = await run();
    } catch (error) {
      const isClear = error instanceof SqlError || (error instanceof FlotillaError && error.code === 'QUERY_FAILED');
      if (!isClear) return [`${text} CRASHES: ${(error as Error).stack}`];
      return isOptional || theirs instanceof Error ? [] : [`${text} IS REFUSED: ${error.message}`];
    }
    if (theirs instanceof Error) return ours.failedRows > 0 ? [] : [`${text} COUNTS NO FAILURE, and PostgreSQL says: ${theirs.message}`];
    if (ours.failedRows > 0) return [`${text} FAILS: ${ours.firstFailure}`];
    const difference = differenceOf(cellsOf(ours, theirs.oids), theirs.rows, isOrdered(text));
    return difference === undefined ? [] : [`${text} GIVES ${difference}`];
  }

  /** Computes an expression for each order. It must be null for those on which PostgreSQL fails, and right for the others. */
  async checkExpression({ text: expression, isOptional }: Case): Promise<string[]> {
    const text = `SELECT id, ${expression} AS x FROM orders`;
    let ours: OurAnswer | undefined;
    const problems = await this.checkQuery({ text, isOptional }, async () => (ours = await this.world.query(text)));
    if (problems.length > 0 || ours === undefined || ours.failedRows === 0) return problems;
    for (const row of ours.rows) {
      const answer = await this.#ask(`${text} WHERE id = ${row[0]}`);
      const theirs = answer instanceof Error ? { rows: [[{ digits: String(row[0]) }, null]], oids: [] } : answer;
      const difference = differenceOf(cellsOf({ ...ours, rows: [row] }, theirs.oids), theirs.rows, true);
      if (difference !== undefined) return [`${text} GIVES ${difference}`];
    }
    return [];
  }

  async #ask(sql: string): Promise<TheirAnswer | Error> {
    try {
      const { rows, fields } = await this.#client.query({ text: this.#translate(sql), rowMode: 'array', types: AS_TEXT });
      const oids = fields.map(({ dataTypeID }) => dataTypeID);
      this.answered += Number(rows.some((row) => row.some((text) => text !== null)));
      return { oids, rows: rows.map((row) => oids.map((oid, at) => theirCell(row[at], oid))) };
    } catch (cause) {
      if (cause instanceof pg.DatabaseError && DATA_ERROR.test(cause.code ?? '')) return cause;
      throw new Error(`PostgreSQL refuses ${sql}`, { cause });
    }
  }
}

function cellsOf({ rows, columns }: OurAnswer, oids: readonly number[]): Cell[][] {
  return rows.map((row) => columns.map(({ type }, at) => ourCell(row[at]!, type, oids[at] ?? 0)));
}

/** Whether the outermost query has ORDER BY. */
function isOrdered(sql: string): boolean {
  const outer = sql.replace(/\([^()]*\)/g, '');
  return outer === sql ? /ORDER BY/i.test(sql) : isOrdered(outer);
}
