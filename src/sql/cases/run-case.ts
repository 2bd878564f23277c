/**
 * Runs one SQL test case in memory: its statements, and then each input record through all queries. It uses the same planner and tasks as a
 * worker.
 */

import { InvariantError } from '../../base/assert.ts';
import { isSameBytes } from '../../base/bytes.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { MemoryRun, type WrittenRecord } from '../../streams/memory-run.ts';
import type { Loader } from '../../streams/topology/node.ts';
import { loaderOf } from '../../streams/topology/plan.ts';
import { Catalog, type CatalogEdit, type CatalogEntry, type PersistentQuery } from '../catalog/catalog.ts';
import { columnsIn, layoutOf, type Source } from '../catalog/source.ts';
import { explained, SqlError } from '../errors.ts';
import { nullKeyIn, splitWindow, withWindow } from '../execution/keys.ts';
import type { Functions, Host } from '../functions/definition.ts';
import { sourcesOf } from '../ksql/plan/steps.ts';
import { buildTopology } from '../ksql/topology/build.ts';
import { isCatalogStatement, prepareChange } from '../statements/change.ts';
import type { StatementContext } from '../statements/context.ts';
import { insertValues } from '../statements/insert.ts';
import { Session } from '../statements/session.ts';
import { DIALECT, SETTINGS, withSetting } from '../statements/settings.ts';
import { finishBuild } from '../statements/views.ts';
import { splitScript } from '../syntax/parser.ts';
import type { Statement } from '../syntax/tree.ts';
import type { Case, CaseRecord } from './case-file.ts';
import { MemoryTopics } from './memory-topics.ts';
import { decodePart, encodePart } from './records.ts';
import { differencesOf } from './verdict.ts';

export interface CaseOptions {
  readonly functions: Functions;
  readonly host: Host;
  readonly signal: AbortSignal;
  /** Restarts each query from its stored state after each input, as after a crash. Default: false. */
  readonly restarts?: boolean | undefined;
  /** Spreads the records over their topics' partitions by their keys. Default: all go to partition 0. */
  readonly spreads?: boolean | undefined;
}

export interface CaseResult {
  readonly passed: boolean;
  /** The error's message, if a statement was refused, a query stopped, or an input does not fit its topic. */
  readonly error: string | undefined;
  /** All that the queries wrote to their result topics, in order. */
  readonly outputs: readonly CaseRecord[];
  /** How the outputs differ from the expected ones. Empty if the case expects an error. */
  readonly differences: readonly string[];
}

/** A mistake in the case's input. It never counts as the error that a case expects. */
class WrongInput extends FlotillaError {}

interface RunningQuery {
  readonly run: MemoryRun;
  /** The schema loader for each topic that the query reads. */
  readonly loaders: ReadonlyMap<string, Loader | undefined>;
}

export async function runCase(test: Case, options: CaseOptions): Promise<CaseResult> {
  const run = new CaseRun(options);
  let error: string | undefined;
  let isMistake = false;
  try {
    await run.prepare(test);
    await run.feed(test.inputs);
  } catch (thrown) {
    if (thrown instanceof InvariantError || !(thrown instanceof FlotillaError)) throw thrown;
    error = thrown.message;
    isMistake = thrown instanceof WrongInput;
  }
  const differences = test.expectsError || test.outputs === undefined ? [] : differencesOf(test.outputs, run.outputs);
  return {
    passed: test.expectsError ? error !== undefined && !isMistake : error === undefined && differences.length === 0,
    error,
    outputs: run.outputs,
    differences,
  };
}

/**
 * One run of a case. `prepare` executes the statements and starts the queries. `feed` then processes one input at a time, and everything
 * that the queries write in response is processed before the next input.
 */
class CaseRun {
  readonly outputs: CaseRecord[] = [];
  readonly #options: CaseOptions;
  readonly #topics: MemoryTopics;
  readonly #entries = new Map<string, CatalogEntry>();
  readonly #session = new Session();
  readonly #running: RunningQuery[] = [];
  /**
   * The records that wait to be fed to the queries. `sink` is the stream or table that a query wrote the record to. It is undefined for the
   * case's inputs and for dead letters.
   */
  readonly #queue: { readonly record: WrittenRecord; readonly sink?: Source | undefined }[] = [];
  #catalog = new Catalog([]);

  constructor(options: CaseOptions) {
    this.#options = options;
    this.#topics = new MemoryTopics(options.spreads ?? false);
  }

  async prepare({ topics, properties, statements }: Case): Promise<void> {
    const session = this.#session;
    // The cases' format is ksqlDB's, and so are their rules unless they set the dialect.
    session.settings = { [DIALECT]: 'ksqldb' };
    for (const topic of topics) await this.#topics.add(topic);
    for (const [name, value] of properties) if (SETTINGS.has(name)) session.settings = withSetting(session.settings, name, value);
    for (const script of statements) {
      try {
        for (const place of splitScript(script)) await this.#execute(session.parse(script, place));
      } catch (error) {
        throw error instanceof SqlError ? new SqlError(explained(error, script)) : error;
      }
    }
    for (const query of this.#catalog.queries.values()) if (!query.isPaused) this.#running.push(await this.#start(query));
  }

  async feed(inputs: readonly CaseRecord[]): Promise<void> {
    for (const record of this.#topics.inserted) await this.#process(record);
    for (const [at, input] of inputs.entries()) {
      const record = await this.#encode(input).catch((cause) => {
        throw new WrongInput('INVALID_RECORD', `Input ${at + 1} cannot be written to ${input.topic}. ${messageOf(cause)}`, { cause });
      });
      await this.#process(record);
    }
  }

  async #execute(statement: Statement): Promise<void> {
    if (this.#session.apply(statement)) return;
    const owner = { principal: 'User:ANONYMOUS', host: '' };
    const context: StatementContext = {
      ...this.#options,
      catalog: this.#catalog,
      topics: this.#topics,
      settings: this.#session.settings,
      owner,
    };
    if (statement.kind === 'insertValues') return void (await insertValues(statement, context));
    if (!isCatalogStatement(statement)) {
      const advice = statement.kind === 'query' ? 'Put CREATE STREAM name AS or CREATE TABLE name AS before it.' : 'Leave it out.';
      throw new SqlError(`A case compares topics, and this statement cannot run in one. ${advice}`, statement);
    }
    const { edits, deletedTopic } = await prepareChange(statement, context);
    this.#store(edits);
    // No input has been read yet, so a new view has caught up already.
    for (const query of this.#catalog.queries.values()) this.#store(finishBuild(this.#catalog, query));
    if (deletedTopic !== undefined) await this.#topics.delete(deletedTopic);
  }

  #store(edits: readonly CatalogEdit[]): void {
    for (const [key, entry] of edits) {
      // Passes each entry through JSON, as a worker would read it from the catalog's topic.
      if (entry === null) this.#entries.delete(key);
      else this.#entries.set(key, JSON.parse(JSON.stringify(entry)));
    }
    this.#catalog = new Catalog(this.#entries);
  }

  async #start({ plan, application }: PersistentQuery): Promise<RunningQuery> {
    const { definition } = await buildTopology(plan, { ...this.#options, application, registry: this.#topics.registry });
    const written = (record: WrittenRecord) => {
      this.#queue.push({
        record: this.#topics.append(record.topic, record),
        sink: record.topic === plan.sink?.topic ? plan.sink : undefined,
      });
    };
    const sourcesIn = (topic: string) => definition.topology.nodes.flatMap(({ source }) => (source?.topic === topic ? source : []));
    const loaders = new Map(sourcesOf(plan.root).map(({ topic }) => [topic, loaderOf(sourcesIn(topic))]));
    const run = new MemoryRun(definition, { partitionsOf: this.#topics.partitionsOf, nowMs: 0, hasClock: false, cacheBytes: 0, written });
    return { run, loaders };
  }

  async #process(input: WrittenRecord): Promise<void> {
    const { signal, restarts } = this.#options;
    this.#queue.push({ record: input });
    try {
      for (const { record } of this.#queue) {
        for (const { run, loaders } of this.#running) {
          if (!loaders.has(record.topic)) continue;
          await loaders.get(record.topic)?.([record], signal);
          run.process(record);
          if (restarts) run.restart();
        }
      }
    } finally {
      for (const { record, sink } of this.#queue.splice(0)) if (sink !== undefined) this.outputs.push(await this.#decode(record, sink));
    }
  }

  async #encode({ topic, key, value, timestamp = 0, window, headers }: CaseRecord): Promise<WrittenRecord> {
    const { registry } = this.#topics;
    const source = [...this.#catalog.sources.values()].find((each) => each.topic === topic);
    if (source === undefined) throw new Error('No stream or table has this topic.');
    const inner = columnsIn(source, 'key').length === 0 ? null : await encodePart(key, layoutOf(source, 'key'), registry);
    const keyBytes = inner && window && source.window ? withWindow(inner, window, source.window) : inner;
    return this.#topics.append(topic, {
      key: keyBytes,
      partition: undefined,
      value: await encodePart(value, layoutOf(source, 'value'), registry),
      timestamp,
      headers,
    });
  }

  async #decode({ topic, key, value, timestamp, headers }: WrittenRecord, sink: Source): Promise<CaseRecord> {
    const decode = (bytes: Uint8Array | null, part: 'key' | 'value') =>
      bytes && decodePart(bytes, layoutOf(sink, part), this.#topics.registry);
    const windowed = key && sink.window && splitWindow(key, sink.window);
    const inner = windowed?.key ?? key;
    const nullKey = nullKeyIn(sink);
    const shownKey = inner && nullKey && isSameBytes(inner, nullKey) ? null : await decode(inner, 'key');
    return {
      topic,
      key: shownKey,
      value: await decode(value, 'value'),
      timestamp,
      headers,
      window: windowed
        ? { start: windowed.start, end: windowed.end, type: sink.window?.kind === 'SESSION' ? 'session' : 'time' }
        : undefined,
    };
  }
}
