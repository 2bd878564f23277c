/** Three brokers and a worker, as real processes of any release. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { BrokerUnderTest } from '../processes.ts';
import { Running } from '../worker/processes.ts';
import type { ShiftedClock } from './stored/clock.ts';

export const IDS = [1, 2, 3] as const;
/** Each broker has an open port and one with logins, and the worker has one. */
export const PORTS = 2 * IDS.length + 1;
/** The first feature level of each part that these tests use. */
export const SINCE = { access: 5, transactions: 6, schemas: 7, workers: 10, queues: 12, grants: 13, jobIds: 14, store: 15, views: 17 };

/** These keep the directories small. */
const SMALL = {
  'offsets.topic.num.partitions': 2,
  'flotilla.wal.file.bytes': '1MiB',
  'flotilla.wal.file.count': 2,
  'flotilla.disk.reserve.bytes': 0,
};

export interface ReleaseClusterOptions {
  readonly directory: string;
  /** The feature level at which the cluster was formed. The brokers' files have only the settings of that time. */
  readonly level: number;
  readonly host: string;
  readonly firstPort: number;
  /** Default: the machine's clock. */
  readonly clock?: ShiftedClock;
  /** Further settings of each broker. */
  readonly settings?: object;
}

export class ReleaseCluster implements AsyncDisposable {
  readonly directory: string;
  readonly level: number;
  /** The open ports, whose callers are super users. */
  readonly bootstrap: string;
  /** The ports that need a login. */
  readonly loginBootstrap: string;
  readonly brokers = new Map<number, BrokerUnderTest>();
  worker: Running | undefined;
  readonly #options: ReleaseClusterOptions;
  readonly #nodeOptions: readonly string[];

  constructor(options: ReleaseClusterOptions) {
    this.#options = options;
    this.#nodeOptions = options.clock === undefined ? [] : [options.clock.nodeOption];
    this.directory = options.directory;
    this.level = options.level;
    this.bootstrap = IDS.map((id) => this.#openAddress(id)).join(',');
    this.loginBootstrap = IDS.map((id) => this.#loginAddress(id)).join(',');
  }

  /** Starts a broker from these sources, without waiting for it. */
  launch(id: number, sources: string): BrokerUnderTest {
    const config = join(this.directory, `broker-${id}.yaml`);
    writeFileSync(config, JSON.stringify(this.#settingsOf(id))); // JSON is YAML.
    const environment = { NODE_OPTIONS: this.#nodeOptions.join(' ') };
    const broker = new BrokerUnderTest(['--config', config], { main: join(sources, 'src/cli/main.ts'), environment });
    this.brokers.set(id, broker);
    return broker;
  }

  async startBrokers(sources: string, ids: readonly number[] = IDS): Promise<void> {
    await Promise.all(ids.map((id) => this.launch(id, sources).ready()));
  }

  async endBrokers(signal: NodeJS.Signals, ids: readonly number[] = IDS): Promise<void> {
    await Promise.all(ids.map((id) => this.brokers.get(id)?.end(signal)));
  }

  async startWorker(sources: string, password: string): Promise<void> {
    const settings = {
      listeners: `http://${this.#address(PORTS - 1)}`,
      'plugin.path': join(this.directory, 'plugins'),
      'flotilla.connect.file.roots': join(this.directory, 'files'),
      'flotilla.connect.allowed.variables': 'COPY_FILE',
      'flotilla.sql.state.dir': join(this.directory, 'worker'),
    };
    const login = ['--bootstrap', this.loginBootstrap, '--user', 'worker'];
    const argv = ['worker', ...login, ...Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])];
    const env = { FLOTILLA_PASSWORD: password, COPY_FILE: 'copy.log' };
    // The connectors' threads do not get NODE_OPTIONS, but they inherit the options on the command line.
    this.worker = new Running(argv, { env, node: [...this.#nodeOptions, join(sources, 'bin/flotilla.js')] });
    await this.worker.ready();
  }

  /** Calls the worker's API as a user, and returns the answer's JSON. */
  async callWorker(login: { user: string; password: string }, method: string, path: string, body?: object) {
    const authorization = `Basic ${btoa(`${login.user}:${login.password}`)}`;
    const headers = { authorization, 'content-type': 'application/json', accept: 'application/json' };
    const response = await fetch(`http://${this.#address(PORTS - 1)}${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return text === '' ? undefined : JSON.parse(text);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.worker?.end('SIGKILL'), this.endBrokers('SIGKILL')]);
  }

  #settingsOf(id: number): object {
    const open = `PLAINTEXT://${this.#openAddress(id)}`;
    return {
      ...SMALL,
      ...this.#options.settings,
      'node.id': id,
      listeners: open,
      'controller.quorum.voters': IDS.map((voter) => `${voter}@${this.#openAddress(voter)}`),
      'log.dirs': join(this.directory, `broker-${id}`),
      ...(this.level >= SINCE.access && {
        listeners: `${open},SASL_PLAINTEXT://${this.#loginAddress(id)}`,
        'inter.broker.listener.name': 'PLAINTEXT',
        'authorizer.class.name': 'StandardAuthorizer',
        'super.users': 'User:ANONYMOUS;User:worker',
      }),
      ...(this.level >= SINCE.transactions && { 'transaction.state.log.num.partitions': 2 }),
      ...(this.level >= SINCE.store && {
        'flotilla.remote.storage.url': pathToFileURL(join(this.directory, 'store')).href,
        'flotilla.remote.storage.encryption.keys': hash('sha256', 'the key of the stored backups', 'base64'),
        // The replicas then share files, as on a broker with thousands.
        'flotilla.log.tails.min.replicas': 0,
      }),
    };
  }

  #openAddress(id: number): string {
    return this.#address(id - 1);
  }

  #loginAddress(id: number): string {
    return this.#address(IDS.length + id - 1);
  }

  #address(index: number): string {
    return `${this.#options.host}:${this.#options.firstPort + index}`;
  }
}
