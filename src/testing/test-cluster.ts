import type { Environment, Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import type { TopicSpec } from '../client/admin/create-topic.ts';
import { Client } from '../client/client.ts';
import type { ClientOptions } from '../client/connect-options.ts';
import type { Isolation } from '../client/consumer/offsets.ts';
import { abortable, sleep, withDeadline } from '../client/wait.ts';
import { nodeCompressions } from '../platform/compression.ts';
import { nativeCrc32c } from '../platform/crc32c.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import { CompressionTable } from '../record/compression.ts';
import { loadFormat } from '../schema/formats.ts';
import { schemaTypes } from '../schema/types.ts';
import { Clock, type Duration, millisecondsOf } from './clock.ts';
import { whenLate } from './patience.ts';
import { readRecords, type TextRecord } from './records.ts';
import { unsettled } from './settled.ts';
import { telling } from './waiting.ts';
import { hostOf, SimCluster } from './world/cluster.ts';

export interface TestClusterOptions {
  /** 1 to 9. Default 1: it starts fastest. Take 3 to kill one. */
  readonly brokers?: number | undefined;
  /** Topics to create: names, or what `admin.createTopic` takes. Default: none. */
  readonly topics?: readonly (string | TopicSpec)[] | undefined;
  /** 'virtual': time does not pass by itself, but as fast as it can while somebody waits for the cluster. Default: 'real'. */
  readonly time?: 'real' | 'virtual' | undefined;
  /** Of virtual time: decides all delays and all random numbers of the cluster. Default 1. */
  readonly seed?: number | undefined;
  /** Settings of all brokers, by the keys of their configuration files. */
  readonly settings?: Readonly<Record<string, string | number>> | undefined;
  /** What the brokers say. Default: nothing. */
  readonly log?: Logger | undefined;
}

export interface RecordsOptions {
  /** Wait for so many. Default: those that are there now. */
  readonly count?: number | undefined;
  /** How long. Default 30 s, of the cluster's time. */
  readonly within?: Duration | undefined;
  /** `read_uncommitted` also shows the records of aborted and open transactions. Default: `read_committed`. */
  readonly isolation?: Isolation | undefined;
}

const MAX_BROKERS = 9;
const MAX_CONTROLLERS = 3;
/** To form, to settle, to wait for records. */
const DEADLINE: Duration = '30s';
/** Between two looks at a condition: at first, and in the end. */
const LOOK_FIRST_MS = 2;
const LOOK_MAX_MS = 100;
/** Of a condition's source, in an error. */
const MAX_SOURCE = 100;
/** A clean stop. */
const STOP_MS = 10_000;
/** A write-ahead log lies in memory whole, twice: as it is read, and as a power cut would leave it. */
const SMALL = { 'flotilla.wal.file.bytes': '4MiB' };

/**
 * A cluster in this process: the production brokers and SDK on a network and disks in memory. No ports, no files, no other process.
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
  /** The cluster's time. */
  readonly clock: Clock;
  /** @internal */
  readonly world: SimCluster;
  /** That of the test itself, for its waits. */
  readonly #environment: Environment;
  readonly #clients = new Set<Client>();
  /** End what slows disks. */
  readonly #lifts: (() => void)[] = [];
  #named = 0;
  /** Ends the waits of this cluster. */
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;

  private constructor(world: SimCluster, clock: Clock) {
    this.world = world;
    this.#environment = world.client('test').environment;
    this.clock = clock;
  }

  /**
   * Starts the brokers and waits until they form a cluster. Close it, or take it with `await using`.
   * @throws FlotillaError INVALID_REQUEST (options), INVALID_CONFIG (settings), and what `admin.createTopic` throws
   */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const { brokers = 1, time = 'real', seed = 1, settings, topics = [], log } = options;
    if (!(Number.isInteger(brokers) && brokers >= 1 && brokers <= MAX_BROKERS)) {
      throw new FlotillaError('INVALID_REQUEST', `a test cluster has 1 to ${MAX_BROKERS} brokers, not ${brokers}`);
    }
    const isVirtual = time === 'virtual';
    if (isVirtual) await loadLazyParts();
    const controllers = Math.min(brokers, MAX_CONTROLLERS);
    const world = new SimCluster({
      seed: isVirtual ? seed : nodeEnvironment.uint32(),
      brokers,
      controllers,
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

  /** What `connect` would be given; only {@link client} reaches it. */
  get bootstrap(): string {
    return this.world.bootstrap;
  }

  /** The brokers that run, by their ids: 1, 2, 3, … */
  get running(): readonly number[] {
    return this.world.machines.map(({ id }) => id).filter((id) => this.world.isUp(id));
  }

  /** A client on a host of its own, as `connect` gives one with these options. It is closed with the cluster, if not before. */
  async client(options: Omit<ClientOptions, 'bootstrap'> = {}): Promise<Client> {
    this.#assertOpen();
    return telling(await this.clock.waitedFor(this.#connect(options)), this.clock);
  }

  /** Kills brokers, as `kill -9` does. */
  kill(...brokers: readonly number[]): void {
    for (const broker of brokers) this.world.kill(this.#machine(broker).id);
  }

  /** Cuts the power of brokers' machines: of what was written and not synced, any part may be lost. */
  powerCut(...brokers: readonly number[]): void {
    for (const broker of brokers) this.world.powerCut(this.#machine(broker).id);
  }

  /** Stops a broker cleanly: it hands over what it leads first. */
  async stop(broker: number): Promise<void> {
    const { broker: process, environment } = this.#machine(broker);
    if (process === undefined || environment === undefined || environment.killed) return;
    environment.stopping = true;
    await this.clock.waitedFor(process.stop(STOP_MS));
    this.world.kill(broker);
  }

  /**
   * Starts brokers again on their disks, killing them first if they run. Resolves when they are back in the cluster.
   * @throws FlotillaError REQUEST_TIMED_OUT when they are not after 30 s: where a majority is down, name all of them in one call
   */
  async restart(...brokers: readonly number[]): Promise<void> {
    this.kill(...brokers);
    const names = `${brokers.length === 1 ? 'broker' : 'brokers'} ${brokers.join(', ')}`;
    const others = this.world.machines.length - this.running.length - brokers.length;
    const hint = others === 0 ? '' : ' (it takes a majority: start those that are down in one call)';
    const up = Promise.all(brokers.map((broker) => this.#up(broker)));
    await this.clock.waitedFor(this.#within(DEADLINE, `${names} did not come back${hint}`, up));
  }

  /** A broker stands still for so long, as a process under SIGSTOP or a long garbage collection does. */
  pause(broker: number, duration: Duration): void {
    this.#machine(broker);
    this.world.pause(broker, millisecondsOf(duration));
  }

  /**
   * Cuts the network between groups of brokers: `partition([1], [2, 3])`. Brokers that are in none reach all, and so do clients.
   * What was on its way arrives after {@link heal}, or its connection breaks.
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

  /** Each operation of a broker's disk takes so much longer. */
  slowDisk(broker: number, duration: Duration): void {
    const ms = millisecondsOf(duration);
    this.#lifts.push(this.#machine(broker).disk.slow(() => ms));
  }

  /** Ends what {@link partition} and {@link slowDisk} began. Brokers that were killed stay down. */
  heal(): void {
    this.world.network.heal();
    for (const lift of this.#lifts.splice(0)) lift();
  }

  /**
   * Waits until the cluster has come to rest after what was done to it: it knows which brokers are gone, each partition has a leader, and all replicas on running
   * brokers are in sync. In real time, too, this takes no longer than it takes to compute.
   * @throws FlotillaError REQUEST_TIMED_OUT, which says what is missing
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
   * Waits until the condition holds: until it returns something else than false, and does not throw. For `within`, and for 5 s of the process's time if that is less.
   *
   * ```ts
   * await cluster.until(() => expect(service.orders).toBe(3));
   * ```
   * @throws what the condition threw last; FlotillaError REQUEST_TIMED_OUT if that was nothing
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
    await this.clock.waitedFor(this.#until(look, within, whenLate));
  }

  /**
   * The records of a topic from its beginning, by partition and offset, their bytes as text. It leaves out aborted transactions, and stops at an open one.
   * @throws FlotillaError REQUEST_TIMED_OUT, which says what has come; UNKNOWN_TOPIC_OR_PARTITION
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

  /** Ends all of it: brokers, clients, timers. @throws Error when a broker has ended itself, which none should */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #form(topics: readonly (string | TopicSpec)[]): Promise<void> {
    const { machines } = this.world;
    await this.#within(DEADLINE, 'the cluster does not form', Promise.all(machines.map(({ id }) => this.#up(id))));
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
    const platform = { compression: new CompressionTable(nodeCompressions), crc32c: nativeCrc32c };
    const client = await Client.open(
      { ...this.world.client(`client-${++this.#named}`), ...platform },
      { ...options, bootstrap: this.bootstrap },
    );
    this.#clients.add(client);
    return client;
  }

  async #disconnect(client: Client): Promise<void> {
    this.#clients.delete(client);
    // What its producers still had is no fault of the test: no time was left to deliver it.
    await client.close({ deadlineMs: 0 }).catch(() => {});
  }

  #machine(id: number) {
    this.#assertOpen();
    const machine = this.world.machines[id - 1];
    if (machine === undefined)
      throw new FlotillaError('INVALID_REQUEST', `there is no broker ${id}: there are 1 to ${this.world.machines.length}`);
    return machine;
  }

  #within<T>(duration: Duration, what: string, promise: Promise<T>): Promise<T> {
    const ms = millisecondsOf(duration);
    return withDeadline(
      this.#environment,
      ms,
      abortable(promise, this.#closing.signal),
      () => new FlotillaError('REQUEST_TIMED_OUT', `${what} within ${ms} ms`),
    );
  }

  /** Waits until there is no reason any more to wait. */
  async #until(look: () => Reason | Promise<Reason>, within: Duration, after: typeof whenLate): Promise<void> {
    const ms = millisecondsOf(within);
    let isLate = false;
    const timer = after(this.#environment, ms, () => {
      isLate = true;
    });
    try {
      for (let pauseMs = LOOK_FIRST_MS; ; pauseMs = Math.min(LOOK_MAX_MS, pauseMs * 2)) {
        const reason = await look();
        if (reason === undefined) return;
        if (isLate) throw reason instanceof Error ? reason : new FlotillaError('REQUEST_TIMED_OUT', `after ${ms} ms: ${reason}`);
        await sleep(this.#environment, pauseMs, this.#closing.signal);
      }
    } finally {
      timer.cancel();
    }
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw new FlotillaError('CLOSED', 'the cluster is closed: start another');
  }

  async #close(): Promise<void> {
    this.#closing.abort(new FlotillaError('CLOSED', 'the cluster is closed'));
    await this.clock.ahead(Promise.all([...this.#clients].map((client) => this.#disconnect(client))));
    for (const { id } of this.world.machines) this.world.kill(id);
    await this.clock.close();
    const [cause] = this.world.failures;
    if (cause !== undefined) throw new Error(`a broker ended itself, which is a fault of Flotilla: ${cause.message}`, { cause });
  }
}

/** Brokers import these on first use. That takes real time, in which virtual time would run ahead, differently in each run. */
async function loadLazyParts(): Promise<void> {
  await Promise.all([import('../registry/registry.ts'), ...schemaTypes.map(loadFormat)]);
}

/** Why a wait goes on; undefined: it is over. */
type Reason = string | Error | undefined;

function source(condition: () => unknown): string {
  const text = String(condition).replaceAll(/\s+/g, ' ');
  return `${text.length > MAX_SOURCE ? `${text.slice(0, MAX_SOURCE)}…` : text} does not hold`;
}
