import { type Environment, type Logger, silentLogger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { linkSignals } from '../../base/linked-signals.ts';
import { Client } from '../../client/client.ts';
import type { Call, Connectors } from '../../connect/cluster/connectors.ts';
import type { OffsetChange } from '../../connect/cluster/offset-changes.ts';
import { ConnectRuntime, SESSION_TIMEOUT_MS } from '../../connect/cluster/runtime.ts';
import type { ConnectorView } from '../../connect/cluster/view.ts';
import { installed, type Plugin } from '../../connect/config/plugins.ts';
import type { RawConfig, System } from '../../connect/index.ts';
import { createInspector, type Validation } from '../../connect/task/inspector.ts';
import { type JobPlatform, runJob } from '../../connect/task/run-job.ts';
import { allCompressions } from '../../platform/compression/all.ts';
import { crc32c } from '../../platform/crc32c.ts';
import { CompressionTable } from '../../record/compression.ts';
import { nodeSystem } from '../../worker/system/system.ts';
import { type Duration, millisecondsOf } from '../clock.ts';
import { TestCluster } from '../test-cluster.ts';
import type { VirtualEnvironment } from '../world/virtual-environment.ts';

export interface TestConnectOptions {
  /** The connectors, transforms and converters to install, besides the built-in ones. */
  readonly plugins: readonly Plugin[];
  /** The number of workers. Their ids start at 1. Default: 1. */
  readonly workers?: number | undefined;
  /** The cluster to use. Default: a new cluster of one broker, which closes with the workers. */
  readonly cluster?: TestCluster | undefined;
  /** The directories in which connectors may use files. Default: none. */
  readonly fileRoots?: readonly string[] | undefined;
  /** The hosts that connectors may reach, as in `flotilla.connect.allowed.hosts`. Default: this machine's loopback addresses. */
  readonly allowedHosts?: readonly string[] | undefined;
  /**
   * Supplies AWS credentials in place of the worker's own identity and its roles. Default: connectors may use neither that identity nor its
   * roles.
   */
  readonly awsKey?: System['awsKey'] | undefined;
  /** The values of placeholders, such as `{ 'env:PASSWORD': 'secret' }`. Default: none. */
  readonly provided?: Readonly<Record<string, string>> | undefined;
  /** The workers' `key.converter`, `value.converter` and `header.converter`, with their keys. */
  readonly defaults?: RawConfig | undefined;
  /** Milliseconds until a silent worker's tasks go to others. Default: 6,000, as in production. At least 1,000. */
  readonly sessionTimeoutMs?: number | undefined;
  /** Receives the workers' logs. Default: no logging. */
  readonly log?: Logger | undefined;
}

/** A connector's configuration, with values as in JSON. Each value becomes a string. */
export type GivenConfig = Readonly<Record<string, string | number | boolean>>;

/** A running Connect worker on a simulated host. */
interface Worker {
  readonly host: string;
  readonly environment: VirtualEnvironment;
  readonly client: Client;
  readonly runtime: ConnectRuntime;
  /** Fires when the worker is killed, because its connectors' real sockets and files do not die with its simulated process. */
  readonly killed: AbortController;
}

/**
 * Workers and a cluster in this process. They run the production code on an in-memory network. The connectors reach real files and hosts.
 *
 * ```ts
 * await using connect = await TestConnect.start({ plugins: [counter] });
 * await connect.create('seconds', { 'connector.class': 'counter', topic: 'seconds' });
 * await connect.crash();
 * expect(await connect.cluster.records('seconds', { count: 3 })).toHaveLength(3);
 * ```
 */
export class TestConnect implements AsyncDisposable {
  readonly cluster: TestCluster;
  readonly #options: TestConnectOptions;
  readonly #system: System & { close(): void };
  readonly #workers = new Map<number, Worker>();
  readonly #closing = new AbortController();
  #started = 0;

  private constructor(cluster: TestCluster, options: TestConnectOptions) {
    const { fileRoots: roots = [], allowedHosts: hosts = ['localhost', '127.0.0.0/8', '::1'] } = options;
    this.cluster = cluster;
    this.#options = options;
    this.#system = nodeSystem({ files: { roots }, hosts }, options.awsKey);
  }

  static async start(options: TestConnectOptions): Promise<TestConnect> {
    const connect = new TestConnect(options.cluster ?? (await TestCluster.start()), options);
    for (let id = 1; id <= (options.workers ?? 1); id++) await connect.startWorker(id);
    return connect;
  }

  /** The ids of the running workers. */
  get running(): readonly number[] {
    return [...this.#workers.keys()];
  }

  /** Creates a connector, or replaces its configuration. @throws FlotillaError INVALID_CONFIG, with all that is wrong */
  async create(name: string, config: GivenConfig): Promise<ConnectorView> {
    return (await this.ask((connectors, call) => connectors.put(name, textOf(config), call))).view;
  }

  /** Returns the problems and the warnings of a configuration. */
  validate(config: GivenConfig): Promise<Validation> {
    return this.ask((connectors, call) => connectors.validate(textOf({ name: 'test', ...config }), call));
  }

  status(name: string): Promise<ConnectorView> {
    return this.ask((connectors, call) => connectors.get(name, call));
  }

  offsets(name: string): Promise<OffsetChange[]> {
    return this.ask((connectors, call) => connectors.offsets(name, call));
  }

  /** Waits until the connector or one of its tasks has failed, and returns its trace. */
  async failure(name: string, within?: Duration): Promise<string> {
    let trace: string | undefined;
    const hasFailed = async () => {
      const { connector, tasks } = await this.status(name);
      trace = [connector, ...tasks].find(({ state }) => state === 'FAILED')?.trace;
      return trace !== undefined;
    };
    await this.cluster.until(hasFailed, within);
    return trace ?? '';
  }

  /**
   * Calls any operation of a worker, such as `ask((connectors, call) => connectors.delete('orders', call))`. `worker` defaults to the first
   * running one.
   */
  ask<Result>(work: (connectors: Connectors, call: Call) => Promise<Result>, worker = this.running[0] ?? 1): Promise<Result> {
    const { runtime, killed } = this.#worker(worker);
    const call = {
      caller: { principal: 'User:ANONYMOUS', host: '127.0.0.1' },
      signal: linkSignals(killed.signal, this.#closing.signal).signal,
    };
    return this.cluster.clock.waitedFor(work(runtime.connectors, call));
  }

  /** Starts a worker that is not running. */
  async startWorker(id: number): Promise<void> {
    if (this.#workers.has(id)) throw new FlotillaError('INVALID_REQUEST', `Worker ${id} is running.`);
    this.#workers.set(id, await this.cluster.clock.waitedFor(this.#start(id)));
  }

  /** Kills a worker, as `kill -9` does. Nothing more reaches the cluster. Its tasks move when its session times out. */
  kill(id: number): void {
    const { environment, killed } = this.#worker(id);
    this.#workers.delete(id);
    environment.kill();
    this.cluster.world.network.kill(environment);
    killed.abort();
  }

  /** Kills a worker and starts it again. The cluster's clock runs ahead over the session timeout. */
  async crash(id = 1): Promise<void> {
    this.kill(id);
    await this.cluster.clock.advance(this.#options.sessionTimeoutMs ?? SESSION_TIMEOUT_MS);
    await this.startWorker(id);
  }

  /** Stops a worker cleanly. Its tasks move at once. */
  async stop(id: number): Promise<void> {
    const { runtime, client } = this.#worker(id);
    await this.cluster.clock.waitedFor(runtime.close().then(() => client.close({ deadlineMs: 0 }).catch(() => {})));
    this.kill(id);
  }

  /** Suspends a worker, like SIGSTOP or a long garbage collection. */
  freeze(id: number, duration: Duration): void {
    this.cluster.world.time.pause(this.#worker(id).environment, millisecondsOf(duration));
  }

  /** Cuts a worker off from the brokers, but not from its connectors' systems. Returns a function that undoes this. */
  cutOff(id: number): () => void {
    return this.cluster.world.network.isolate(this.#worker(id).host);
  }

  async close(): Promise<void> {
    await Promise.all(this.running.map((id) => this.stop(id)));
    this.#closing.abort();
    this.#system.close();
    if (this.#options.cluster === undefined) await this.cluster.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(id: number): Promise<Worker> {
    const { world, bootstrap } = this.cluster;
    const host = `worker-${id}-${++this.#started}`;
    const machine = world.client(host);
    const { environment } = machine;
    const client = await Client.open({ ...machine, compression: new CompressionTable(allCompressions), crc32c }, { bootstrap });
    const platform = this.#platform(id, client, environment);
    const killed = new AbortController();
    const runtime = await ConnectRuntime.start({
      client,
      environment,
      log: platform.log,
      sessionTimeoutMs: platform.sessionTimeoutMs,
      signal: this.#closing.signal,
      url: `http://worker-${id}:8083`,
      host: { run: (job, supervisor, signal) => runJob({ ...platform, killed: killed.signal }, job, supervisor, signal) },
      inspector: createInspector(platform),
    });
    return { host, environment, client, runtime, killed };
  }

  #platform(id: number, client: Client, environment: Environment): JobPlatform {
    const { plugins, defaults, provided = {}, log = silentLogger, sessionTimeoutMs = SESSION_TIMEOUT_MS } = this.#options;
    const provide = async (provider: string, argument: string) => {
      const value = provided[`${provider}:${argument}`];
      if (value === undefined) throw new FlotillaError('INVALID_CONFIG', `The test provides no value for ${provider}:${argument}.`);
      return value;
    };
    return {
      client,
      environment,
      log: log.child({ worker: id }),
      system: this.#system,
      plugins: installed(plugins),
      defaults,
      provide,
      sessionTimeoutMs,
    };
  }

  #worker(id: number): Worker {
    const worker = this.#workers.get(id);
    if (worker === undefined) throw new FlotillaError('INVALID_REQUEST', `Worker ${id} is not running.`);
    return worker;
  }
}

function textOf(config: GivenConfig): RawConfig {
  return Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)]));
}
