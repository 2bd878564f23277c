/** A source, its topic, two views of a view, and a sink from each of those three topics to each end. */
import { differences, type Rows } from '../copy/compare.ts';
import { Workers } from '../lake/workers.ts';
import type { End, EndName } from './ends.ts';
import * as forms from './forms.ts';
import type { Row } from './rows.ts';
import { type Column, type Config, IS_KEPT, IS_LIVE, type Question, type Source, TOTALS } from './source.ts';

/** One sink, and the question to the source that its table must answer. */
export interface Copy {
  /** The name of its connector, and of its topic for dead letters. */
  readonly name: string;
  readonly end: EndName;
  readonly question: Question;
  readonly topic: string;
}

/** Returns the keys of the rows that a copy may lack. */
type Excuse = (copy: Copy) => Promise<ReadonlySet<string>>;

const TOTALS_COLUMNS: readonly Column[] = [
  { name: 'region', type: 'text', form: forms.text },
  { name: 'n', type: 'bigint', form: forms.exact },
  { name: 'versions', type: 'bigint', form: forms.exact },
];
/** A view refuses a statement in these words while it follows a migration by itself. */
const BUSY = /is being replaced/;

export class Chain {
  readonly workers: Workers;
  readonly copies: readonly Copy[];
  readonly #source: Source;
  readonly #ends: ReadonlyMap<EndName, End>;
  readonly #sinkConfigOf: (copy: Copy) => Config;
  /** The names of the source's columns when the views were created. */
  readonly #viewed: readonly string[];

  private constructor(workers: Workers, source: Source, ends: ReadonlyMap<EndName, End>, sinkConfigOf: (copy: Copy) => Config) {
    const topics = { table: source.topic, kept: 'KEPT', totals: 'TOTALS' };
    const all = [...ends.keys()].flatMap((end) =>
      Object.entries(topics).map(([question, topic]) => ({ name: `${end}-${question}`, end, question: question as Question, topic })),
    );
    this.workers = workers;
    this.copies = all.filter(({ end, question }) => question !== 'table' || !source.hasDocuments || end === 'mongodb');
    this.#source = source;
    this.#ends = ends;
    this.#sinkConfigOf = sinkConfigOf;
    this.#viewed = source.columns.map(({ name }) => name);
  }

  /** @param sinkConfigOf returns further keys for a sink. */
  static async start(
    opened: AsyncDisposableStack,
    source: Source,
    ends: ReadonlyMap<EndName, End>,
    sinkConfigOf = (_: Copy): Config => ({}),
  ) {
    const chain = new Chain(await Workers.start(opened, 1), source, ends, sinkConfigOf);
    await chain.workers.configure('source', source.config);
    // A view needs its topic, and the columns of a collection are guessed from its documents.
    const count = (await source.answer('table')).length;
    const missing = await chain.workers.until(async () =>
      (await chain.records(source.topic)).length < count ? ['The snapshot has not ended.'] : [],
    );
    if (missing.length > 0) throw new Error(missing.join('\n'));
    await chain.#deployViews().catch(async (cause) => {
      throw new Error((await chain.#stoppedViews()).join('\n'), { cause });
    });
    await chain.#deploySinks();
    return chain;
  }

  /** Deploys everything again, as a script would that runs with each release. */
  async deploy(): Promise<void> {
    await this.workers.configure('source', this.#source.config);
    const refusals = await this.workers.until(() =>
      this.#deployViews().then(
        () => [],
        (error) => (BUSY.test(String(error)) ? [String(error)] : Promise.reject(error)),
      ),
    );
    if (refusals.length > 0) throw new Error(refusals.join('\n'));
    await this.#deploySinks();
  }

  /** Waits until every copy equals the source's answer. Returns the last differences. @throws Error if a task has failed */
  async catchUp(excuse?: Excuse): Promise<readonly string[]> {
    const answers = new Map<Question, Row[]>();
    for (const question of ['table', 'kept', 'totals'] as const) answers.set(question, await this.#source.answer(question));
    let unequal = this.copies;
    return this.workers.until(async () => {
      const found = new Map<Copy, string[]>();
      for (const copy of unequal) found.set(copy, await this.#differences(copy, answers.get(copy.question) ?? [], await excuse?.(copy)));
      unequal = unequal.filter((copy) => found.get(copy)?.length !== 0);
      return [...(await this.#stoppedViews()), ...[...found.values()].flat()];
    });
  }

  /** Waits until a task or a view has stopped, and returns the reason. */
  async stopReason(): Promise<string> {
    let reasons: string[] = [];
    try {
      await this.workers.until(async () => {
        reasons = await this.#stoppedViews();
        return reasons.length > 0 ? [] : ['Nothing has stopped.'];
      });
    } catch (error) {
      return String(error);
    }
    return reasons.join('\n');
  }

  /** A view also stops for a moment when it follows a migration. */
  async #stoppedViews(): Promise<string[]> {
    const [{ queryDescriptions }] = await this.workers.sql('SHOW QUERIES EXTENDED;');
    const stopped = queryDescriptions.filter(({ state }) => state === 'ERROR');
    return stopped.map(({ id, queryErrors }) => `${id} has stopped: ${JSON.stringify(queryErrors)}`);
  }

  /** Returns a topic's records, or none if it does not exist. */
  async records(topic: string) {
    const { client } = this.workers;
    if (!(await client.admin.listTopics()).some(({ name }) => name === topic)) return [];
    await using consumer = client.consumer({ topics: [topic], from: 'beginning', until: 'end' });
    return await Array.fromAsync(consumer);
  }

  async #deployViews(): Promise<void> {
    await this.workers.sql(`
      CREATE OR REPLACE MATERIALIZED VIEW live AS SELECT * FROM "${this.#source.topic}" WHERE ${IS_LIVE};
      CREATE OR REPLACE MATERIALIZED VIEW kept AS SELECT * FROM live WHERE ${IS_KEPT};
      CREATE OR REPLACE MATERIALIZED VIEW totals AS SELECT ${TOTALS} FROM live GROUP BY region;`);
  }

  async #deploySinks(): Promise<void> {
    const configOf = (copy: Copy) => ({
      topics: copy.topic,
      ...this.#ends.get(copy.end)?.configOf(copy.topic),
      ...this.#sinkConfigOf(copy),
    });
    await Promise.all(this.copies.map((copy) => this.workers.configure(copy.name, configOf(copy))));
  }

  async #differences({ name, end, question, topic }: Copy, answer: readonly Row[], excused = new Set<string>() as ReadonlySet<string>) {
    const { key, columns: all } = this.#source;
    const viewed = all.filter((column) => this.#viewed.includes(column.name)).map(end === 'redis' ? asJsonMember : (column) => column);
    const columns = { table: all, kept: viewed, totals: TOTALS_COLUMNS }[question];
    const identity = question === 'totals' ? ['region'] : key;
    try {
      const rows = await (this.#ends.get(end) as End).read(topic);
      const expected = [...spelled(answer, columns, identity)].filter(([each]) => !excused.has(each));
      return differences({ name, columns }, new Map(expected), spelled(rows, columns, identity));
    } catch (error) {
      // The sink may not have created its table yet.
      return [`${name}: ${error}`];
    }
  }
}

/** Redis holds a view's row as one JSON document. That has `null` for both kinds of null, as the database's own JSON of the row has. */
function asJsonMember(column: Column): Column {
  return column.form === forms.json ? { ...column, form: (value) => (value === 'null' ? null : forms.json(value)) } : column;
}

/** Spells the rows' values, by their keys. A view may lack a part of the key, so rows with the same key are sorted and numbered. */
function spelled(rows: readonly Row[], columns: readonly Column[], key: readonly string[]): Rows {
  const spell = (row: Row, { name, form }: Column) => (row[name] === undefined || row[name] === null ? null : form(row[name]));
  const keyOf = (row: Row) => columns.flatMap(({ name }) => (key.includes(name) ? forms.id(row[name] ?? null) : [])).join();
  const result = new Map<string, (string | null)[]>();
  for (const [each, same] of Map.groupBy(rows, keyOf)) {
    const texts = same.map((row) => columns.map((column) => spell(row, column))).sort();
    for (const [at, row] of texts.entries()) result.set(at === 0 ? each : `${each} (${at + 1})`, row);
  }
  return result;
}
