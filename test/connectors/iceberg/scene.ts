/**
 * Runs the sink's tasks against the real catalog, with a mock of the worker. So a test chooses each commit and the time, and can step in
 * between any two requests.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout } from 'node:timers/promises';
import {
  type HttpAnswer,
  type HttpRequest,
  isOutage,
  readKeys,
  type Schema,
  type SinkContext,
  type SinkRecord,
  type Value,
} from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { expect, onTestFinished } from 'vitest';
import { type Config, SETTINGS } from '../../../connectors/iceberg/settings.ts';
import { IcebergSink } from '../../../connectors/iceberg/sink/sink.ts';
import { silentLogger } from '../../../src/base/environment.ts';
import { nodeSystem } from '../../../src/worker/system/system.ts';
import type { IcebergServer } from './server.ts';
import { EAGER } from './subjects.ts';
import { TestTable } from './tables.ts';

export type Given = Partial<SinkRecord> & { readonly value: Value };
export type Send = (request?: HttpRequest) => Promise<HttpAnswer>;
/** A mock of a gateway before the catalog and S3. */
export type Gateway = (request: HttpRequest, send: Send) => Promise<HttpAnswer>;

export const UPSERTS = { 'iceberg.tables.upsert-mode-enabled': true };
export const VERSION_3 = { 'iceberg.tables.auto-create-props.format-version': 3 };
export const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);
export const keyed = (id: number, fields: object = {}): Given => ({ key: { id }, value: { id, ...fields } });
export const tombstone = (id: number): Given => ({ key: { id }, value: null });
export const structOf = (fields: Readonly<Record<string, Schema>>): Schema => ({
  type: 'struct',
  fields: Object.entries(fields).map(([name, schema]) => ({ name, schema })),
});
export const answerOf = (status: number, body: object | string = {}): HttpAnswer => ({
  status,
  headers: {},
  body: Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)),
});
export const isCommit = ({ body }: HttpRequest) => typeof body === 'string' && body.includes('"add-snapshot"');
export const isCompaction = (request: HttpRequest) => isCommit(request) && String(request.body).includes('"operation":"replace"');

export class Scene {
  readonly table: TestTable;
  /** What the tasks have told their worker. */
  readonly warnings = new Map<string, string>();
  readonly losses: Parameters<SinkContext<Config>['reportLoss']>[0][] = [];
  readonly rejected: string[] = [];
  readonly skipped: string[] = [];
  readonly ignored: string[] = [];
  /** What the worker tells the tasks about their topics. */
  topics: readonly string[] = [];
  hasChangeSource = false;
  /** Whether the tasks' pauses take real time. Without them, a task that commits in a loop can make another lose every conflict. */
  backsOff = false;
  /** How far the worker's two clocks are ahead. */
  readonly ahead = { monotonicMs: 0, wallMs: 0 };
  gateway: Gateway = (_, send) => send();
  readonly #config: GivenConfig;
  readonly #system = nodeSystem({ files: { roots: [] }, hosts: ['127.0.0.1'] });
  readonly #ends = new Map<string, number>();
  readonly #records: SinkRecord[] = [];
  readonly #topicId = randomUUID();
  #task: Promise<IcebergSink> | undefined;

  constructor(server: IcebergServer, config: GivenConfig = {}, table = new TestTable(server)) {
    this.table = table;
    this.#config = { ...server.config, ...EAGER, 'iceberg.tables': table.name, ...config };
    onTestFinished(() => this.#system.close());
  }

  /** Gives the records the next offsets of their partitions. */
  records(given: readonly Given[]): SinkRecord[] {
    const records = given.map(({ topic = 't', partition = 0, ...rest }) => {
      const offset = this.#ends.get(`${topic} ${partition}`) ?? 0;
      this.#ends.set(`${topic} ${partition}`, offset + 1);
      return {
        topic,
        partition,
        offset,
        origin: { topic, partition, offset },
        timestamp: 1_000,
        key: null,
        headers: [],
        ...rest,
      } as SinkRecord;
    });
    for (const record of records) this.#records.push(record);
    return records;
  }

  /** Writes new records with the scene's own task, which then commits and maintains its tables. */
  async write(given: readonly Given[]): Promise<void> {
    await deliver(await this.task(), this.records(given));
  }

  /** Like {@link write}, but an outage starts the task again, as in a worker. */
  async writeAgainAfterOutages(given: readonly Given[]): Promise<void> {
    const records = this.records(given);
    const attempt = async (task: Promise<IcebergSink>): Promise<void> =>
      deliver(await task, records).catch((error) => (isOutage(error) ? attempt(this.restart()) : Promise.reject(error)));
    await attempt(this.task());
  }

  /** Makes a commit of each record. */
  async writeEach(given: readonly Given[]): Promise<void> {
    for (const each of given) await this.write([each]);
  }

  task(): Promise<IcebergSink> {
    this.#task ??= this.open();
    return this.#task;
  }

  restart(more?: GivenConfig): Promise<IcebergSink> {
    this.#task = this.open(more);
    return this.#task;
  }

  /** Opens another task. `name` is its connector's. */
  async open(more: GivenConfig = {}, name = 'c'): Promise<IcebergSink> {
    const task = await IcebergSink.open(this.contextOf(more, name));
    onTestFinished(() => task.close());
    return task;
  }

  /** Lets `gateway` take the next request that matches. */
  once(matches: (request: HttpRequest) => boolean, gateway: Gateway): void {
    const before = this.gateway;
    let wasUsed = false;
    onTestFinished(() => expect(wasUsed, 'the awaited request has come').toBe(true));
    this.gateway = (request, send) => {
      if (wasUsed || !matches(request)) return before(request, send);
      wasUsed = true;
      return gateway(request, send);
    };
  }

  /** Does something just before the next request that matches is sent. */
  before(matches: (request: HttpRequest) => boolean, work: () => Promise<unknown>): void {
    this.once(matches, (_, send) => work().then(() => send()));
  }

  contextOf(more: GivenConfig = {}, name = 'c'): SinkContext<Config> {
    const raw = Object.entries({ ...this.#config, ...more }).map(([key, value]) => [key, String(value)]);
    const { config, problems } = readKeys(SETTINGS, Object.fromEntries(raw));
    expect(problems).toEqual([]);
    const context: Partial<SinkContext<Config>> = {
      ...this.#system,
      name,
      config: config as Config,
      task: 0,
      topics: this.topics,
      hasChangeSource: async () => this.hasChangeSource,
      conversion: 'none',
      signal: new AbortController().signal,
      log: silentLogger,
      clock: { monotonicMs: () => performance.now() + this.ahead.monotonicMs, wallMs: () => Date.now() + this.ahead.wallMs },
      http: (request) => this.gateway(request, (other = request) => this.#system.http(other)),
      sleep: (ms) => (this.backsOff ? setTimeout(ms) : setImmediate()),
      retry: (work) => work().catch((error) => (isOutage(error) ? work() : Promise.reject(error))),
      warn: (id, message) => void (message === undefined ? this.warnings.delete(id) : this.warnings.set(id, message)),
      reportLoss: (loss) => void this.losses.push(loss),
      reject: (_, error) => void this.rejected.push(error.message),
      skip: (_, error) => void this.skipped.push(error.message),
      ignore: (_, cause) => void this.ignored.push(cause),
      topicId: ({ topic }) => `${this.#topicId}-${topic}`,
      checksum: ({ offset }) => offset,
      isDiscarded: async () => false,
      acknowledged: async () => new Map(),
      readAgain: (start, end) => this.#readAgain(start, end),
    };
    return context as SinkContext<Config>;
  }

  async *#readAgain({ topic, partition, offset }: SinkRecord['origin'], end: number): AsyncGenerator<SinkRecord> {
    const isInRange = ({ origin }: SinkRecord) => origin.offset >= offset && origin.offset < end;
    yield* this.#records.filter((record) => record.origin.topic === topic && record.origin.partition === partition && isInRange(record));
  }
}

export async function deliver(task: IcebergSink, records: readonly SinkRecord[]): Promise<void> {
  await task.write(records);
  await task.flush();
}
