import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { freePorts } from '../processes.ts';

const DEBIAN = '/usr/lib/postgresql';

/** A real PostgreSQL server in a temporary directory, on a free port of 127.0.0.1. Its user is a superuser. */
export class PostgresqlServer implements AsyncDisposable {
  readonly host = '127.0.0.1';
  readonly user = 'postgres';
  readonly password = 'test-password';
  readonly port: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'flotilla-postgresql-'));
  readonly #programs = findPrograms();
  readonly #owner = findOwner();
  #settings: Readonly<Record<string, string>> = {};
  #process: ChildProcess | undefined;

  private constructor(port: number) {
    this.port = port;
    if (this.#owner) chownSync(this.#directory, this.#owner.uid, this.#owner.gid);
  }

  /** @param settings Settings of the server, such as `{ wal_level: 'replica' }`. */
  static async start(settings: Readonly<Record<string, string>> = {}): Promise<PostgresqlServer> {
    const server = new PostgresqlServer(await freePorts(1));
    try {
      await server.#create();
      await server.restart(settings);
      return server;
    } catch (error) {
      await server.close();
      throw error;
    }
  }

  /** Opens a connection, which the caller ends. */
  async connect(database = 'postgres'): Promise<pg.Client> {
    const { host, port, user, password } = this;
    const client = new pg.Client({ host, port, user, password, database, ssl: false });
    // Tests stop the server under open connections.
    client.on('error', () => {});
    await client.connect();
    return client;
  }

  /** Runs statements on a connection of their own, and returns the rows of the last one. */
  async query<Row = Record<string, unknown>>(sql: string, database = 'postgres'): Promise<Row[]> {
    const client = await this.connect(database);
    try {
      return [await client.query(sql)].flat().at(-1)?.rows ?? [];
    } finally {
      await client.end();
    }
  }

  /** Writes a file that only the server's user can read, such as a private key, and returns its path. */
  writeFile(name: string, content: string): string {
    const path = join(this.#directory, name);
    writeFileSync(path, content, { mode: 0o600 });
    if (this.#owner) chownSync(path, this.#owner.uid, this.#owner.gid);
    return path;
  }

  /** Stops the server and keeps its data. `immediate` is like a crash: the next start recovers from the WAL. */
  async stop(mode: 'fast' | 'immediate' = 'fast'): Promise<void> {
    const running = this.#process;
    this.#process = undefined;
    if (running === undefined || running.exitCode !== null || running.signalCode !== null) return;
    running.kill(mode === 'fast' ? 'SIGINT' : 'SIGQUIT');
    await once(running, 'exit');
  }

  /** Stops the server if it runs, and starts it on the same port. Default: the settings that it had. */
  async restart(settings = this.#settings): Promise<void> {
    await this.stop();
    this.#settings = settings;
    const all = {
      ...{ listen_addresses: this.host, port: this.port, unix_socket_directories: '', shared_buffers: '16MB' },
      ...{ wal_level: 'logical', max_replication_slots: 50, max_wal_senders: 20, fsync: 'off', timezone: 'UTC' },
      ...settings,
    };
    const options = Object.entries(all).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
    const started = spawn(join(this.#programs, 'postgres'), ['-D', 'data', ...options], {
      ...{ cwd: this.#directory, env: { LC_ALL: 'C' }, ...this.#owner },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = started;
    await new Promise<void>((resolve, reject) => {
      let log = '';
      started.stderr.on('data', (text) => {
        log = (log + text).slice(-4_000);
        if (log.includes('ready to accept connections')) resolve();
      });
      started.on('error', reject).on('close', () => reject(new Error(`PostgreSQL did not start:\n${log}`)));
    });
  }

  /** Stops the server and removes its data. */
  async close(): Promise<void> {
    await this.stop('immediate');
    rmSync(this.#directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #create(): Promise<void> {
    const login = ['--username', this.user, '--pwfile', this.writeFile('password', this.password), '--auth', 'scram-sha-256'];
    const options = ['-D', 'data', '--encoding', 'UTF8', '--locale', 'C', '--no-sync', ...login];
    await promisify(execFile)(join(this.#programs, 'initdb'), options, { cwd: this.#directory, ...this.#owner });
  }
}

/** Returns the directory of the server's programs. */
function findPrograms(): string {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).sort((a, b) => Number(b) - Number(a)) : [];
  const directories = [...(process.env.PATH ?? '').split(delimiter), ...versions.map((version) => join(DEBIAN, version, 'bin'))];
  const found = directories.find((directory) => ['initdb', 'postgres'].every((program) => existsSync(join(directory, program))));
  if (found === undefined) throw new Error('This test needs PostgreSQL. Put initdb and postgres on the PATH: apt-get install postgresql');
  return found;
}

/** PostgreSQL and OpenSearch refuse to run as root. */
export function findOwner(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const idOf = (option: string) => Number(execFileSync('id', [option, 'nobody'], { encoding: 'utf8' }));
  return { uid: idOf('-u'), gid: idOf('-g') };
}
