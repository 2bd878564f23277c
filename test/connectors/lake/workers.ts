/** A real broker and real workers, which can be killed and frozen. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../../src/client/index.ts';
import { DevCluster } from '../../dev-cluster.ts';
import { freePorts, TemporaryDirectory } from '../../processes.ts';
import { create, Running, type Status, statusOf } from '../../worker/processes.ts';

const WITHIN_MS = 180_000;
const POLL_MS = 1_000;
const KEPT_LOG_CHARACTERS = 3_000;
/** The broker's checks for records and offsets that have expired. These keys say only how often it looks, and not what it drops. */
const CHECK_INTERVALS = ['log.retention.check.interval.ms', 'offsets.retention.check.interval.ms', 'log.cleaner.backoff.ms'];
const CHECK_INTERVAL_MS = 1_000;

/**
 * Returns the option with which Node moves Flotilla's clock in a new process ahead by the days in a file. Libraries keep the real time,
 * because S3 refuses a signature from the future.
 */
function clockOption(file: string): string {
  const module = `import { readFileSync } from 'node:fs';
    import { nodeEnvironment } from ${JSON.stringify(import.meta.resolve('../../../src/platform/environment.ts'))};
    const aheadMs = 86400000 * Number(readFileSync(${JSON.stringify(file)}, 'utf8'));
    nodeEnvironment.wallMs = () => Date.now() + aheadMs;`;
  return `--import=data:text/javascript,${encodeURIComponent(module)}`;
}

export class Workers implements AsyncDisposable {
  readonly bootstrap: string;
  readonly client: Client;
  /** By the address at which each listens. */
  readonly #processes = new Map<string, Running>();
  readonly #connectors = new Set<string>();

  readonly #cluster: DevCluster;
  readonly #daysFile: string;
  readonly #settings: readonly string[];
  #daysAhead = 0;

  private constructor(cluster: DevCluster, client: Client, daysFile: string, settings: readonly string[]) {
    this.client = client;
    this.bootstrap = cluster.bootstrap;
    this.#cluster = cluster;
    this.#daysFile = daysFile;
    this.#settings = settings;
  }

  /** @param settings the workers' own, as `key=value`. */
  static async start(opened: AsyncDisposableStack, count: number, settings: readonly string[] = []): Promise<Workers> {
    const daysFile = opened.use(new TemporaryDirectory()).join('days');
    writeFileSync(daysFile, '0');
    const env = { NODE_OPTIONS: clockOption(daysFile) };
    const args = CHECK_INTERVALS.map((key) => `--set=${key}=${CHECK_INTERVAL_MS}`);
    const cluster = opened.use(await DevCluster.start({ brokers: 1, quiet: true, args, env }));
    const client = opened.use(await connect({ bootstrap: cluster.bootstrap }));
    const workers = opened.use(new Workers(cluster, client, daysFile, settings));
    const port = await freePorts(count);
    await Promise.all(Array.from({ length: count }, (_, at) => workers.#launch(`127.0.0.1:${port + at}`)));
    return workers;
  }

  /** Runs SQL statements, and returns their results. */
  async sql(statements: string) {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ ksql: statements }) };
    const answer = await fetch(`${this.url}/ksql`, request);
    if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
    return answer.json();
  }

  /** Kills the broker, and waits until another one answers. */
  async killBroker(): Promise<void> {
    await this.#cluster.end(1, 'SIGKILL');
    this.#cluster.start(1);
    await this.client.admin.listTopics();
  }

  /** Kills all processes, and starts them with later clocks. The broker gets time to drop what has expired before the workers start. */
  async skipDays(days: number): Promise<void> {
    await this[Symbol.asyncDispose]();
    this.#daysAhead += days;
    writeFileSync(this.#daysFile, String(this.#daysAhead));
    await this.killBroker();
    await sleep(6 * CHECK_INTERVAL_MS);
    await Promise.all(Array.from(this.#processes.keys(), (address) => this.#launch(address)));
  }

  /** Creates a connector, or edits it. */
  async configure(name: string, config: object): Promise<void> {
    await create(this.url, name, { ...config, name });
    this.#connectors.add(name);
  }

  /** Kills the worker that runs a connector's first task, and starts another. */
  async kill(connector: string): Promise<void> {
    const address = await this.#holderOf(connector);
    await this.#processes.get(address)?.end('SIGKILL');
    await this.#launch(address);
  }

  /** Freezes the worker that runs a connector's first task. */
  async whileFrozen(connector: string, work: () => Promise<unknown>): Promise<void> {
    const child = this.#processes.get(await this.#holderOf(connector))?.child;
    child?.kill('SIGSTOP');
    await work().finally(() => child?.kill('SIGCONT'));
  }

  /** Repeats `check` until it finds nothing, or the time is up. Returns its last findings. @throws Error at once if a task has failed */
  async until(check: () => Promise<readonly string[]>): Promise<readonly string[]> {
    for (const deadline = performance.now() + WITHIN_MS; ; await sleep(POLL_MS)) {
      const statuses = await Promise.all(Array.from(this.#connectors, (name) => statusOf(this.url, name)));
      const traces = statuses.flatMap(({ name, tasks = [] }) =>
        tasks.flatMap(({ state, trace }) => (state === 'FAILED' ? `${name}: ${trace}` : [])),
      );
      if (traces.length > 0) throw new Error(traces.join('\n'));
      const found = await check();
      if (found.length === 0) return found;
      if (performance.now() > deadline) return [...found, this.#account(statuses)];
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#processes.values(), (each) => each.end('SIGKILL')));
  }

  get url(): string {
    return `http://${this.#processes.keys().next().value}`;
  }

  #account(statuses: readonly Status[]): string {
    return [JSON.stringify(statuses), ...Array.from(this.#processes.values(), ({ said }) => said.slice(-KEPT_LOG_CHARACTERS))].join('\n');
  }

  async #launch(address: string): Promise<void> {
    const settings = [`listeners=http://${address}`, ...this.#settings].map((setting) => `--set=${setting}`);
    const env = { AWS_EC2_METADATA_DISABLED: 'true', NODE_OPTIONS: clockOption(this.#daysFile) };
    const worker = new Running(['worker', `--bootstrap=${this.bootstrap}`, ...settings], { env });
    this.#processes.set(address, worker);
    await worker.ready();
  }

  async #holderOf(connector: string): Promise<string> {
    let address = '';
    const found = await this.until(async () => {
      const [task] = (await statusOf(this.url, connector)).tasks ?? [];
      address = task?.state === 'RUNNING' ? task.worker_id : '';
      return this.#processes.has(address) ? [] : [`No worker runs ${connector}.`];
    });
    if (found.length > 0) throw new Error(found.join('\n'));
    return address;
  }
}
