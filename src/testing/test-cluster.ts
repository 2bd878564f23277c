import { openFlows } from '../admin/flows/open.ts';
import type { Environment, Logger } from '../base/environment.ts';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { withTimeout } from '../base/timeout.ts';
import type { TopicSpec } from '../client/admin/create-topic.ts';
import { Client } from '../client/client.ts';
import type { ClientOptions } from '../client/connect-options.ts';
import type { Isolation } from '../client/consumer/offsets.ts';
import { abortable, sleep } from '../client/wait.ts';
import { loadCron } from '../features/schedules/calendar.ts';
import { allCompressions } from '../platform/compression/all.ts';
import { crc32c } from '../platform/crc32c.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import { nodeAsyncContexts } from '../platform/process/async-context.ts';
import { CompressionTable } from '../record/compression.ts';
import { loadFormat } from '../schema/formats.ts';
import { schemaTypes } from '../schema/types.ts';
import { Clock, type Duration, millisecondsOf } from './clock.ts';
import { readRecords, type TextRecord } from './records.ts';
import { unsettled } from './settled.ts';
import { afterTimeout } from './timeout.ts';
import { tracked } from './waiting.ts';
import { hostOf, SimCluster } from './world/cluster.ts';

export interface TestClusterOptions {
  /** The number of brokers, from 1 to 9. Use 3 if the test kills one. Default: 1, which starts fastest. */
  readonly brokers?: number | undefined;
  /** Topics to create, given as names or as `admin.createTopic` arguments. Default: none. */
  readonly topics?: readonly (string | TopicSpec)[] | undefined;
  /** With 'virtual', time runs as fast as possible while the test waits for the cluster. Default: 'real'. */
  readonly time?: 'real' | 'virtual' | undefined;
  /** With virtual time, determines all delays and random numbers of the cluster. Default: 1. */
  readonly seed?: number | undefined;
  /** Settings for all brokers, with the keys of the configuration file. */
  readonly settings?: Readonly<Record<string, string | number>> | undefined;
  /** Receives the brokers' logs. Default: no logging. */
  readonly log?: Logger | undefined;
}

export interface RecordsOptions {
  /** Waits for this many records. Default: returns the records that currently exist. */
  readonly count?: number | undefined;
  /** How long to wait, in cluster time. Default: 30 s. */
  readonly within?: Duration | undefined;
  /** `read_uncommitted` also shows the records of aborted and open transactions. Default: `read_committed`. */
  readonly isolation?: Isolation | undefined;
}

const MAX_BROKERS = 9;
const MAX_CONTROLLERS = 3;
/** How long the cluster may take to form, settle or deliver records. */
const DEADLINE: Duration = '30s';
/** The first and the longest interval between two checks of a condition. */
const FIRST_POLL_MS = 2;
const MAX_POLL_MS = 100;
/** The maximum length of a condition's source code in an error. */
const MAX_SOURCE = 100;
/** The deadline for a clean stop. */
const STOP_MS = 10_000;
/**
 * Broker settings that keep write-ahead log files small. The simulated disk holds each file in memory twice: as reads see it, and as a
 * power cut would leave it.
 */
const SMALL = { 'flotilla.wal.file.bytes': '4MiB' };

/**
 * A cluster in this process. It runs the production brokers and SDK on an in-memory network and disks, and uses no ports, files or other
 * processes.
 *
 * ```ts
 * await using cluster = await TestCluster.start({ brokers: 3, topics: ['orders'] });
 * const client = await cluster.client();
 * await client.producer().send('orders', { key: 'a', value: 'placed' });
 * cluster.kill(1);
 * expect(await cluster.records('orders')).toMatchObject([{ key: 'a', value: 'placed' }]);
 * ```
 */
export class TestCluster implements AsyncDisposable {
  /** The cluster's clock. */
  readonly clock: Clock;
  /** @internal */
  readonly world: SimCluster;
  /** The test's own environment, used for its waits. */
  readonly #environment: Environment;
  readonly #clients = new Set<Client>();
  /** Functions that undo {@link slowDisk}. */
  readonly #lifts: (() => void)[] = [];
  #named = 0;
  /** Aborts this cluster's waits when it closes. */
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;

  private constructor(world: SimCluster, clock: Clock) {
    this.world = world;
    this.#environment = world.client('test').environment;
    this.clock = clock;
  }

  /**
   * Starts the brokers and waits until they form a cluster. Close it afterwards, or declare it with `await using`.
   * @throws FlotillaError INVALID_REQUEST (options), INVALID_CONFIG (settings), and the errors of `admin.createTopic`
   */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const { brokers = 1, time = 'real', seed = 1, settings, topics = [], log } = options;
    if (!(Number.isInteger(brokers) && brokers >= 1 && brokers <= MAX_BROKERS)) {
      throw new FlotillaError('INVALID_REQUEST', `A test cluster must have 1 to ${MAX_BROKERS} brokers, not ${brokers}.`);
    }
    const isVirtual = time === 'virtual';
    if (isVirtual) await loadLazyParts();
    const controllers = Math.min(brokers, MAX_CONTROLLERS);
    const world = new SimCluster({
      seed: isVirtual ? seed : nodeEnvironment.uint32(),
      brokers,
      controllers,
      openFlows: (...given) => openFlows(Client, ...given),
      settings: { ...SMALL, 'default.replication.factor': controllers, ...settings },
      ...(log && { log }),
    });
    if (!isVirtual) world.network.shape = { minDelayMs: 0, maxDelayMs: 0, loss: 0 };
    const cluster = new TestCluster(world, new Clock(world.time, isVirtual));
    try {
      await cluster.clock.ahead(cluster.#form(topics));
      return cluster;
    } catch (error) {
      await cluster.close().catch(() => {});
      throw error;
    }
  }

  /** The brokers' addresses, in the format of `connect`. Only a {@link client} can reach them. */
  get bootstrap(): string {
    return this.world.bootstrap;
  }

  /** The ids of the running brokers. Ids start at 1. */
  get running(): readonly number[] {
    return this.world.machines.map(({ id }) => id).filter((id) => this.world.isUp(id));
  }

  /** Connects a client on its own simulated host, like `connect` with these options. Closing the cluster also closes the client. */
  async client(options: Omit<ClientOptions, 'bootstrap'> = {}): Promise<Client> {
    this.#assertOpen();
    return tracked(await this.clock.waitedFor(this.#connect(options)), this.clock);
  }

  /** Kills brokers, as `kill -9` does. */
  kill(...brokers: readonly number[]): void {
    for (const broker of brokers) this.world.kill(this.#machine(broker).id);
  }

  /** Cuts the power to the brokers' machines. Any part of the unsynced data may be lost. */
  powerCut(...brokers: readonly number[]): void {
    for (const broker of brokers) this.world.powerCut(this.#machine(broker).id);
  }

  /** Stops a broker cleanly. It first hands over its leaderships. */
  async stop(broker: number): Promise<void> {
    const { broker: process, environment } = this.#machine(broker);
    if (process === undefined || environment === undefined || environment.killed) return;
    environment.stopping = true;
    await this.clock.waitedFor(process.stop(STOP_MS));
    this.world.kill(broker);
  }

  /**
   * Restarts brokers with their existing disks, and kills them first if they are running. Resolves when they have rejoined the cluster.
   * @throws FlotillaError REQUEST_TIMED_OUT if they have not rejoined after 30 s. If a majority is down, restart all of them in one call.
   */
  async restart(...brokers: readonly number[]): Promise<void> {
    this.kill(...brokers);
    const names = `${brokers.length === 1 ? 'broker' : 'brokers'} ${brokers.join(', ')}`;
    const others = this.world.machines.length - this.running.length - brokers.length;
    const hint = others === 0 ? '' : ' The cluster needs a majority. Restart all brokers that are down in one call.';
    const up = Promise.all(brokers.map((broker) => this.#up(broker)));
    await this.clock.waitedFor(this.#within(DEADLINE, `The restart of ${names} did not finish`, up, hint));
  }

  /** Suspends a broker for a duration, like SIGSTOP or a long garbage collection. */
  pause(broker: number, duration: Duration): void {
    this.#machine(broker);
    this.world.pause(broker, millisecondsOf(duration));
  }

  /**
   * Cuts the network between groups of brokers, for example `partition([1], [2, 3])`. Clients, and brokers that are in no group, still
   * reach all brokers. Data in flight either arrives after {@link heal} or its connection breaks.
   */
  partition(...groups: readonly (readonly number[])[]): void {
    const directions = groups.flatMap((group) =>
      groups
        .filter((other) => other !== group)
        .flatMap((other) =>
          group.flatMap((from) => other.map((to) => [hostOf(this.#machine(from).id), hostOf(this.#machine(to).id)] as const)),
        ),
    );
    this.world.network.impose(directions, { blocked: true });
  }

  /** Adds this delay to each operation of a broker's disk. */
  slowDisk(broker: number, duration: Duration): void {
    const ms = millisecondsOf(duration);
    this.#lifts.push(this.#machine(broker).disk.slow(() => ms));
  }

  /** Undoes {@link partition} and {@link slowDisk}. Killed brokers stay down. */
  heal(): void {
    this.world.network.heal();
    for (const lift of this.#lifts.splice(0)) lift();
  }

  /**
   * Waits until the cluster is stable. It then knows which brokers are down, each partition has a leader, and all replicas on running
   * brokers are in sync. Even in real-time mode, the clock runs ahead during this wait.
   * @throws FlotillaError REQUEST_TIMED_OUT, with a message that says what is missing
   */
  async settled(within: Duration = DEADLINE): Promise<void> {
    this.#assertOpen();
    await this.clock.ahead(
      this.#until(
        () => unsettled(this.world),
        within,
        (environment, ms, late) => environment.after(ms, late),
      ),
    );
  }

  /**
   * Waits until the condition returns anything other than false, without throwing. It gives up after `within` of cluster time, but not
   * before `within` or 5 s of real time has passed, whichever is shorter.
   *
   * ```ts
   * await cluster.until(() => expect(service.orders).toBe(3));
   * ```
   * @throws The error of the condition's last call, or FlotillaError REQUEST_TIMED_OUT if that call returned false.
   */
  async until(condition: () => unknown, within: Duration = DEADLINE): Promise<void> {
    this.#assertOpen();
    const look = async () => {
      try {
        return (await condition()) === false ? source(condition) : undefined;
      } catch (error) {
        return error instanceof Error ? error : new Error(String(error));
      }
    };
    await this.clock.waitedFor(this.#until(look, within, afterTimeout));
  }

  /**
   * Returns the records of a topic from its beginning, sorted by partition and offset, with their bytes as text. By default it skips
   * aborted transactions and stops at an open one.
   * @throws FlotillaError REQUEST_TIMED_OUT (the message lists the records received), UNKNOWN_TOPIC_OR_PARTITION
   */
  async records(topic: string, options: RecordsOptions = {}): Promise<TextRecord[]> {
    this.#assertOpen();
    const { count, within = DEADLINE, isolation = 'read_committed' } = options;
    const read = async () => {
      const client = await this.#connect();
      try {
        return await readRecords(client, this.#environment, { topic, count, isolation, withinMs: millisecondsOf(within) });
      } finally {
        await this.#disconnect(client);
      }
    };
    return this.clock.waitedFor(read());
  }

  /** Stops all brokers, clients and timers. @throws Error if a broker stopped itself unexpectedly */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #form(topics: readonly (string | TopicSpec)[]): Promise<void> {
    const { machines } = this.world;
    await this.#within(DEADLINE, 'The cluster did not form', Promise.all(machines.map(({ id }) => this.#up(id))));
    if (topics.length === 0) return;
    const client = await this.#connect();
    const create = (topic: string | TopicSpec) => client.admin.createTopic(typeof topic === 'string' ? { name: topic } : topic);
    await Promise.all(topics.map(create));
    await this.#disconnect(client);
  }

  async #up(id: number): Promise<void> {
    await this.world.start(id);
    await this.#machine(id).broker?.ready(new AbortController().signal);
  }

  async #connect(options: Omit<ClientOptions, 'bootstrap'> = {}): Promise<Client> {
    const platform = { compression: new CompressionTable(allCompressions), crc32c };
    const client = await Client.open(
      { ...this.world.client(`client-${++this.#named}`), ...platform, contexts: nodeAsyncContexts },
      { ...options, bootstrap: this.bootstrap },
    );
    this.#clients.add(client);
    return client;
  }

  async #disconnect(client: Client): Promise<void> {
    this.#clients.delete(client);
    // Undelivered records are not a test failure, because the producers get no time to deliver them.
    await client.close({ deadlineMs: 0 }).catch(() => {});
  }

  #machine(id: number) {
    this.#assertOpen();
    const machine = this.world.machines[id - 1];
    if (machine === undefined)
      throw new FlotillaError('INVALID_REQUEST', `There is no broker ${id}. The brokers are 1 to ${this.world.machines.length}.`);
    return machine;
  }

  #within<T>(duration: Duration, what: string, promise: Promise<T>, advice = ''): Promise<T> {
    const ms = millisecondsOf(duration);
    return withTimeout(
      this.#environment,
      ms,
      undefined,
      () => new FlotillaError('REQUEST_TIMED_OUT', `${what} within ${ms} ms.${advice}`),
      abortable(promise, this.#closing.signal),
    );
  }

  /** Waits until `look` returns no reason to keep waiting. */
  async #until(look: () => WaitReason | Promise<WaitReason>, within: Duration, after: typeof afterTimeout): Promise<void> {
    const ms = millisecondsOf(within);
    let isLate = false;
    const timer = after(this.#environment, ms, () => {
      isLate = true;
    });
    try {
      for (let pauseMs = FIRST_POLL_MS; ; pauseMs = Math.min(MAX_POLL_MS, pauseMs * 2)) {
        const reason = await look();
        if (reason === undefined) return;
        if (isLate)
          throw reason instanceof Error
            ? reason
            : new FlotillaError('REQUEST_TIMED_OUT', `Timed out after ${ms} ms: ${sentenceOf(reason)}`);
        await sleep(this.#environment, pauseMs, this.#closing.signal);
      }
    } finally {
      timer.cancel();
    }
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw new FlotillaError('CLOSED', 'The cluster is closed. Start another one.');
  }

  async #close(): Promise<void> {
    this.#closing.abort(new FlotillaError('CLOSED', 'The cluster is closed.'));
    await this.clock.ahead(Promise.all([...this.#clients].map((client) => this.#disconnect(client))));
    for (const { id } of this.world.machines) this.world.kill(id);
    await this.clock.close();
    const [cause] = this.world.failures;
    if (cause !== undefined) throw new Error(`A broker stopped itself, which is a bug in Flotilla: ${sentenceOf(cause)}`, { cause });
  }
}

/**
 * Preloads modules that brokers import on first use. An import takes real time, during which virtual time would advance differently in each
 * run.
 */
async function loadLazyParts(): Promise<void> {
  await Promise.all([import('../registry/registry.ts'), loadCron(), ...schemaTypes.map(loadFormat)]);
}

/** Why a wait continues, or undefined if it is over. */
type WaitReason = string | Error | undefined;

function source(condition: () => unknown): string {
  const text = String(condition).replaceAll(/\s+/g, ' ');
  return `${text.length > MAX_SOURCE ? `${text.slice(0, MAX_SOURCE)}…` : text} does not hold`;
}
