/** Instances of an application in a simulated cluster, each on its own machine with its own disk. They run the production code. */
import type { ClientLogger, OpenTelemetryApi } from '../../src/client/index.ts';
import { Client } from '../../src/client/index.ts';
import type { StartOptions, StreamsApplication, StreamsInstance } from '../../src/streams/index.ts';
import type { Fetch } from '../../src/streams/query/wire.ts';
import { MemoryDisk, type StateDisk } from '../../src/streams/state/disk.ts';
import type { TestCluster } from '../../src/testing/index.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';

interface Process<Tables> {
  readonly host: string;
  readonly environment: VirtualEnvironment;
  readonly client: Client;
  instance: StreamsInstance<Tables> | undefined;
}

export interface Logged {
  readonly id: number;
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

const delay = (environment: VirtualEnvironment, ms: number) => new Promise<void>((resolve) => environment.after(ms, resolve));

/** A write takes time, and a process that is killed meanwhile leaves nothing of it. */
function slowed(disk: MemoryDisk, environment: VirtualEnvironment): StateDisk {
  const later = <Result>(work: () => Promise<Result>) => delay(environment, 1 + (environment.uint32() % 20)).then(work);
  return {
    get: (key) => disk.get(key),
    range: (range, limit) => later(() => disk.range(range, limit)),
    write: (changes) => later(() => disk.write(changes)),
    clear: (range) => later(() => disk.clear(range)),
    close: async () => {},
  };
}

export class Instances<Tables> {
  readonly log: Logged[] = [];
  /** The errors with which instances have stopped by themselves. */
  readonly failures: unknown[] = [];
  /** For the clients of instances that start from now on. */
  openTelemetry: OpenTelemetryApi | undefined;
  readonly #cluster: TestCluster;
  readonly #application: StreamsApplication<Tables>;
  readonly #options: StartOptions;
  readonly #processes = new Map<number, Process<Tables>>();
  readonly #disks = new Map<number, MemoryDisk>();
  #started = 0;

  constructor(cluster: TestCluster, application: StreamsApplication<Tables>, options: StartOptions = {}) {
    this.#cluster = cluster;
    this.#application = application;
    this.#options = options;
  }

  get running(): number[] {
    return [...this.#processes].filter(([, { instance }]) => instance !== undefined).map(([id]) => id);
  }

  get(id: number): StreamsInstance<Tables> {
    return this.#processes.get(id)!.instance!;
  }

  /** The states of an instance's tasks, by name. */
  tasksOf(id: number): Record<string, string> {
    return Object.fromEntries(this.get(id).tasks.map(({ task, state }) => [task, state]));
  }

  logged(event: string): Logged[] {
    return this.log.filter((line) => line.event === event);
  }

  /** An application of another release needs that release's class of clients. */
  async start<Own = Tables>(id: number, application?: StreamsApplication<Own>, clients = Client): Promise<StreamsInstance<Own>> {
    const host = `instance-${id}-${++this.#started}`;
    const machine = this.#cluster.world.client(host);
    const { environment, cryptography } = machine;
    const write = (event: string, fields = {}) => void this.log.push({ id, event, fields });
    const logger: ClientLogger = { debug() {}, info: write, warn: write, error: write };
    const disk = this.#disks.get(id) ?? new MemoryDisk();
    this.#disks.set(id, disk);
    const begin = async () => {
      const client = await clients.open(machine, { bootstrap: this.#cluster.bootstrap, logger, openTelemetry: this.openTelemetry });
      const process: Process<Tables> = { host, environment, client, instance: undefined };
      this.#processes.set(id, process);
      const platform = { cryptography, fetch: this.#fetchFrom(environment), openDisk: async () => slowed(disk, environment) };
      const chosen = (application ?? this.#application) as StreamsApplication<Tables>;
      process.instance = await chosen.startOn(platform, client, { url: `http://${host}/streams`, ...this.#options });
      process.instance.ended.catch((error: unknown) => this.failures.push(error));
      return process.instance as unknown as StreamsInstance<Own>;
    };
    return this.#cluster.clock.waitedFor(begin()).catch((error: unknown) => {
      this.kill(id);
      throw error;
    });
  }

  kill(id: number): void {
    const process = this.#processes.get(id);
    if (process === undefined) return;
    this.#processes.delete(id);
    process.environment.kill();
    this.#cluster.world.network.kill(process.environment);
  }

  async stop(id: number): Promise<void> {
    const { instance, client } = this.#processes.get(id)!;
    await this.#cluster.clock.waitedFor(instance!.close().then(() => client.close()));
    this.kill(id);
  }

  diskOf(id: number): StateDisk {
    return this.#disks.get(id)!;
  }

  wipe(id: number): void {
    this.#disks.delete(id);
  }

  freeze(id: number, ms: number): void {
    this.#cluster.world.time.pause(this.#processes.get(id)!.environment, ms);
  }

  /** Cuts an instance off from the brokers. Returns a function that undoes this. */
  cutOff(id: number): () => void {
    return this.#cluster.world.network.isolate(this.#processes.get(id)!.host);
  }

  [Symbol.dispose](): void {
    for (const id of [...this.#processes.keys()]) this.kill(id);
  }

  /** A mock of HTTP, which calls the other instance's handler in that instance's time. */
  #fetchFrom(environment: VirtualEnvironment): Fetch {
    return async (url, { headers }) => {
      const server = [...this.#processes.values()].find(({ host }) => url.startsWith(`http://${host}/`));
      if (server?.instance === undefined) throw new Error(`connect ECONNREFUSED ${url}`);
      await delay(server.environment, 1);
      const response = { status: 0, headers: {} as Record<string, string>, body: '' };
      await server.instance.handler(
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
