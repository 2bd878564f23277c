/** SQL engines in a simulated cluster, each on its own machine with its own disk. They run the production code. */
import type { Logger } from '../../../src/base/environment.ts';
import { Client, type ClientOptions } from '../../../src/client/index.ts';
import { STATE_PATH } from '../../../src/contracts/sql-http.ts';
import { type EngineCall, type EngineOptions, type OpenQuery, SqlEngine, type StatementOutcome } from '../../../src/sql/cluster/engine.ts';
import { BUILT_IN } from '../../../src/sql/functions/index.ts';
import { parseScript, parseStatement } from '../../../src/sql/syntax/parser.ts';
import type { StatementOf } from '../../../src/sql/syntax/tree.ts';
import type { Row } from '../../../src/sql/types.ts';
import type { Fetch } from '../../../src/streams/query/wire.ts';
import { MemoryDisk } from '../../../src/streams/state/disk.ts';
import { type SeededRandom, type SimulateOptions, simulate, type TestCluster } from '../../../src/testing/index.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';

export interface Process {
  readonly host: string;
  readonly environment: VirtualEnvironment;
  readonly client: Client;
  engine: SqlEngine | undefined;
}

export interface As extends Partial<Pick<EngineCall, 'settings' | 'signal' | 'version'>> {
  /** Default: 1. */
  readonly on?: number;
  readonly user?: string;
  readonly stamp?: string | undefined;
}

type Options = Pick<EngineOptions, 'limits' | 'processingLog'> & Pick<ClientOptions, 'sasl'> & { readonly hostPrefix?: string };

export const SESSION_MS = 2_000;
export const EARLIEST = { 'auto.offset.reset': 'earliest' };
export const LATEST = { 'auto.offset.reset': 'latest' };
export const SKIPPING = { 'flotilla.sql.on.error': 'skip' };
export const KSQLDB = { 'flotilla.sql.dialect': 'ksqldb' };
const FEW_PARTITIONS = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const delay = (environment: VirtualEnvironment, ms: number) => new Promise<void>((resolve) => environment.after(ms, resolve));

export function callOf({ user = 'ANONYMOUS', stamp, settings = {}, signal = new AbortController().signal, version }: As = {}): EngineCall {
  return { caller: { principal: `User:${user}`, host: '10.0.0.9', ...(stamp !== undefined && { stamp }) }, settings, signal, version };
}

/** Runs a scenario once, by default on one broker that does not fail. */
export async function withWorkers(
  count: number,
  scenario: (workers: Workers, cluster: TestCluster, random: SeededRandom) => Promise<void>,
  { limits, processingLog, sasl, ...options }: SimulateOptions & Options = {},
): Promise<void> {
  const settings = { ...FEW_PARTITIONS, ...options.settings };
  await simulate({ seeds: [1], brokers: 1, faults: [], ...options, settings }, async (cluster, random) => {
    using workers = new Workers(cluster, { limits, processingLog, sasl });
    for (let id = 1; id <= count; id++) await cluster.until(() => workers.start(id), '3m');
    await scenario(workers, cluster, random);
  });
}

/** Returns a fault of each kind for workers 1 and 2. Each takes a worker and a duration. One of them adds worker 3. */
export function workerFaultsOf(cluster: TestCluster, workers: Workers): ((id: number, ms: number) => Promise<unknown>)[] {
  const start = (id: number, ms: number) => sleep(ms).then(() => cluster.until(() => workers.start(id), '3m'));
  const kill = (id: number, ms: number, wipes: boolean) => {
    workers.kill(id);
    if (wipes) workers.folders.delete(id);
    return start(id, ms);
  };
  return [
    (id, ms) => kill(id, ms, false),
    (id, ms) => kill(id, ms, true),
    (_, ms) => Promise.all([1, 2].map((id) => kill(id, ms, id === 1))),
    (id, ms) => workers.stop(id).then(() => start(id, ms)),
    async (id, ms) => workers.freeze(id, 2 * ms),
    async (id, ms) => void setTimeout(workers.cutOff(id), 2 * ms),
    (_, ms) => kill(3, ms, true),
  ];
}

export async function rowsOf({ batches }: OpenQuery): Promise<Row[]> {
  const all: Row[] = [];
  for await (const { rows } of batches) all.push(...rows);
  return all;
}

export class Workers {
  readonly log: { readonly id: number; readonly event: string; readonly fields: Readonly<Record<string, unknown>> }[] = [];
  readonly processes = new Map<number, Process>();
  /** By worker, and then by application. */
  readonly folders = new Map<number, Map<string, MemoryDisk>>();
  readonly #cluster: TestCluster;
  readonly #options: Options;
  #started = 0;

  constructor(cluster: TestCluster, options: Options) {
    this.#cluster = cluster;
    this.#options = options;
  }

  get(id = 1): SqlEngine {
    return this.processes.get(id)!.engine!;
  }

  /** Resolves with the outcome of the last statement. */
  async run(script: string, as: As = {}): Promise<StatementOutcome> {
    let outcome: StatementOutcome | undefined;
    for (const statement of parseScript(script)) outcome = await this.get(as.on).execute(statement, callOf(as));
    return outcome!;
  }

  open(text: string, as: As = {}): Promise<OpenQuery> {
    return this.get(as.on).query(parseStatement(text) as StatementOf<'query'>, callOf(as));
  }

  async rows(text: string, as: As = {}): Promise<Row[]> {
    return rowsOf(await this.open(text, as));
  }

  /** Waits until each worker runs a task of each query. */
  async spread(): Promise<void> {
    const isBusy = (id: number) =>
      this.get(id).metrics.persistent.length > 0 && this.get(id).metrics.persistent.every(({ tasks }) => tasks > 0);
    await this.#cluster.until(() => [...this.processes.keys()].every(isBusy), '1m');
  }

  async start(id: number, release = { Client, SqlEngine, BUILT_IN }): Promise<void> {
    const host = `${this.#options.hostPrefix ?? ''}worker-${id}-${++this.#started}`;
    const machine = this.#cluster.world.client(host);
    const { environment, cryptography } = machine;
    const write = (event: string, fields = {}) => void this.log.push({ id, event, fields });
    const log: Logger = { debug() {}, info: write, warn: write, error: write, child: () => log };
    const folders = this.folders.get(id) ?? new Map<string, MemoryDisk>();
    this.folders.set(id, folders);
    const openDisk = async (_: unknown, name: string) => folders.set(name, folders.get(name) ?? new MemoryDisk()).get(name)!;
    const disk = {
      list: async () => [...folders.keys()],
      removeTree: async (path: string) => void folders.delete(path.slice('state/'.length)),
    };
    const { limits, processingLog, sasl } = this.#options;
    try {
      const client = await release.Client.open(machine, { bootstrap: this.#cluster.bootstrap, logger: log, sasl });
      const process: Process = { host, environment, client, engine: undefined };
      this.processes.set(id, process);
      process.engine = await release.SqlEngine.start({
        client,
        environment,
        log,
        url: `http://${host}`,
        platform: { cryptography, fetch: this.#fetchFrom(environment), openDisk },
        directory: 'state',
        disk,
        functions: release.BUILT_IN,
        limits,
        processingLog,
        sessionTimeoutMs: SESSION_MS,
        signal: new AbortController().signal,
      });
    } catch (error) {
      this.kill(id);
      throw error;
    }
  }

  kill(id: number): void {
    const process = this.processes.get(id);
    if (process === undefined) return;
    this.processes.delete(id);
    process.environment.kill();
    this.#cluster.world.network.kill(process.environment);
  }

  async stop(id: number): Promise<void> {
    const { engine, client } = this.processes.get(id)!;
    await engine!.close();
    await client.close();
    this.kill(id);
  }

  freeze(id: number, ms: number): void {
    this.#cluster.world.time.pause(this.processes.get(id)!.environment, ms);
  }

  /** Cuts a worker off from the brokers. Returns a function that undoes this. */
  cutOff(id: number): () => void {
    return this.#cluster.world.network.isolate(this.processes.get(id)!.host);
  }

  [Symbol.dispose](): void {
    for (const id of [...this.processes.keys()]) this.kill(id);
  }

  /** A mock of HTTP, which calls the other worker's handler in that worker's time. */
  #fetchFrom(environment: VirtualEnvironment): Fetch {
    return async (url, { headers }) => {
      const { host, pathname } = new URL(url);
      const server = [...this.processes.values()].find((each) => each.host === host);
      const handler = server?.engine?.stateHandler(pathname.slice(STATE_PATH.length));
      if (server === undefined || handler === undefined) throw new Error(`connect ECONNREFUSED ${url}`);
      await delay(server.environment, 1);
      const response = { status: 0, headers: {} as Record<string, string>, body: '' };
      await handler(
        { headers },
        {
          writeHead: (status, sent) => Object.assign(response, { status, headers: sent }),
          end: (body) => Object.assign(response, { body }),
        },
      );
      await delay(environment, 1);
      return { status: response.status, headers: new Headers(response.headers), text: async () => response.body };
    };
  }
}
