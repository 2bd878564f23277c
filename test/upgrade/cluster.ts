/** Three brokers, each running the older release or this one, started as in production. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { SHARED_FILES_LEVEL, TIERS_LEVEL } from '../../src/metadata/feature-levels.ts';
import { BrokerUnderTest, type Ended, freePorts, RestartCommand, run } from '../processes.ts';
import { checkOut } from './base.ts';

export type Release = 'older' | 'newer';

export const IDS = [1, 2, 3] as const;
const SETTINGS = {
  'default.replication.factor': 3,
  'offsets.topic.num.partitions': 4,
  // Small files rotate often, so each release reads files that the other wrote.
  'flotilla.wal.file.bytes': '1MiB',
  'log.segment.bytes': '100KiB',
};

/** A release that can do so stores its replicas as a broker with thousands does. */
const SHARED_FILES = ['--set', 'flotilla.log.tails.min.replicas=0'];

export class MixedCluster implements AsyncDisposable {
  readonly directory: string;
  readonly bootstrap: string;
  readonly olderSources: string;
  keep = false;
  readonly #olderLevel: number;
  readonly #brokers = new Map<number, BrokerUnderTest>();
  readonly #mains: Readonly<Record<Release, string>>;

  private constructor(directory: string, olderSources: string, olderLevel: number, firstPort: number) {
    this.directory = directory;
    this.olderSources = olderSources;
    this.#olderLevel = olderLevel;
    const addresses = IDS.map((id) => `127.0.0.1:${firstPort + id - 1}`);
    this.bootstrap = addresses.join(',');
    this.#mains = { older: join(olderSources, 'src/cli/main.ts'), newer: fileURLToPath(new URL('../../src/cli/main.ts', import.meta.url)) };
    mkdirSync(this.#store);
    for (const id of IDS) {
      mkdirSync(this.dataOf(id));
      const settings = {
        ...SETTINGS,
        'node.id': id,
        listeners: `PLAINTEXT://${addresses[id - 1]}`,
        'controller.quorum.voters': addresses.map((address, at) => `${at + 1}@${address}`),
        'log.dirs': this.dataOf(id),
      };
      writeFileSync(this.#configOf(id), JSON.stringify(settings)); // JSON is YAML.
    }
  }

  /** Starts all brokers on the older release. Resolves when all are ready. */
  static async start(base: string, level: number): Promise<MixedCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-upgrade-'));
    const cluster = new MixedCluster(directory, checkOut(base, join(directory, 'older')), level, await freePorts(IDS.length));
    await Promise.all(IDS.map((id) => cluster.start(id, 'older')));
    return cluster;
  }

  dataOf(id: number): string {
    return join(this.directory, `broker-${id}`);
  }

  async start(id: number, release: Release): Promise<void> {
    await this.launch(id, release).ready();
  }

  /** Starts a broker without waiting for it to be ready. */
  launch(id: number, release: Release, options: readonly string[] = []): BrokerUnderTest {
    const own = release === 'newer' || this.#olderLevel >= SHARED_FILES_LEVEL ? SHARED_FILES : [];
    const hasStore = release === 'newer' || this.#olderLevel >= TIERS_LEVEL;
    const store = hasStore ? ['--set', `flotilla.remote.storage.url=${pathToFileURL(this.#store)}`] : [];
    const broker = new BrokerUnderTest(['--config', this.#configOf(id), ...own, ...store, ...options], { main: this.#mains[release] });
    this.#brokers.set(id, broker);
    return broker;
  }

  /** Sends SIGTERM. Throws if the broker does not exit with 0. */
  async stop(id: number): Promise<void> {
    const ended = await this.#brokers.get(id)?.end('SIGTERM');
    if (ended === undefined || ended.code === 0) return;
    throw new Error(`broker ${id} ended with exit ${ended.code}: ${ended.err.slice(-2_000)}`);
  }

  /** Runs the CLI of this release. */
  flotilla(...argv: string[]): Promise<Ended> {
    return run(argv, { bootstrap: this.bootstrap });
  }

  /** Runs `flotilla cluster roll` with a command that restarts each broker on the given release. */
  async roll(release: Release, ids: readonly number[]): Promise<void> {
    await using restarts = await RestartCommand.open(async (id) => {
      await this.stop(id);
      await this.start(id, release);
    });
    const argv = ['cluster', 'roll', '--command', restarts.command, '--brokers', ids.join(','), '--timeout', '120'];
    const { code, err } = await this.flotilla(...argv);
    if (code !== 0) throw new Error(`cluster roll ended with exit ${code}: ${err}`);
  }

  /** Waits until the cluster is healthy. Throws an {@link Error} with the health report if it does not become healthy. */
  async whole(): Promise<void> {
    const { code, out } = await this.flotilla('cluster', 'health', '--wait', '--timeout', '120');
    if (code !== 0) throw new Error(`the cluster is not healthy: ${out}`);
  }

  /** Describes each broker that has exited, with the end of its log. */
  get crashes(): string[] {
    return [...this.#brokers].flatMap(([id, broker]) =>
      broker.isRunning ? [] : [`broker ${id} exited unexpectedly: ${broker.log.slice(-2_000)}`],
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#brokers.values()].map((broker) => (broker.isRunning ? broker.end('SIGKILL') : broker.ended)));
    if (!this.keep) rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  get #store(): string {
    return join(this.directory, 'store');
  }

  #configOf(id: number): string {
    return join(this.directory, `broker-${id}.yaml`);
  }
}
