/** Real processes for end-to-end tests: CLI commands, and brokers that tests start, watch and kill. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer as createHttpServer, type Server } from 'node:http';
import { type AddressInfo, createServer, type Server as SocketServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('../src/cli/main.ts', import.meta.url));

export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export function start(argv: readonly string[], extra: Record<string, string> = {}): ChildProcess {
  const env = { ...process.env, NODE_ENV: 'production', ...extra };
  return spawn(process.execPath, [MAIN, ...argv], { env, stdio: 'pipe' });
}

/** Runs one command until it exits. */
export async function run(argv: readonly string[], options: { bootstrap?: string; stdin?: string } = {}): Promise<Ended> {
  const child = start(argv, { FLOTILLA_BOOTSTRAP: options.bootstrap ?? '127.0.0.1:1' });
  child.stdin!.on('error', () => {}); // The command may exit before it has read all input.
  child.stdin!.end(options.stdin ?? '');
  const [out, err, code] = await Promise.all([
    child.stdout!.toArray(),
    child.stderr!.toArray(),
    new Promise<number | null>((resolve) => child.once('close', resolve)),
  ]);
  return { code, out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString() };
}

/** Tests use ports below the system's ephemeral ones, in blocks. Whoever listens on a block's lock port has reserved the block. */
const PORTS = { first: 20_000, blocks: 120, perBlock: 100, firstLock: 32_000 };
/** A process keeps only its latest reservations, so that a long campaign does not use up the blocks. */
const MAX_RESERVATIONS = 16;
const reservations: SocketServer[] = [];

/**
 * Returns the first of `count` consecutive free ports, and reserves them. Without that, a concurrent test could take a port before its
 * broker listens, or while its broker is down.
 */
export async function freePorts(count: number): Promise<number> {
  if (count > PORTS.perBlock) throw new Error(`A test can reserve at most ${PORTS.perBlock} ports at once, not ${count}.`);
  const start = Math.floor(Math.random() * PORTS.blocks);
  for (let step = 0; step < PORTS.blocks; step++) {
    const block = (start + step) % PORTS.blocks;
    const lock = await listen(PORTS.firstLock + block);
    if (lock === undefined) continue;
    if (reservations.push(lock.unref()) > MAX_RESERVATIONS) reservations.shift()?.close();
    const first = PORTS.first + block * PORTS.perBlock;
    const free = await Promise.all(Array.from({ length: count }, (_, at) => isFree(first + at)));
    if (free.every(Boolean)) return first;
  }
  throw new Error(`There are no ${count} free ports in a row.`);
}

/** Resolves with undefined if the port is in use. */
function listen(port: number): Promise<SocketServer | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server !== undefined) await new Promise((resolve) => server.close(resolve));
  return server !== undefined;
}

export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 20));
}

/** A command for `flotilla cluster roll` that asks this process to restart a broker. */
export class RestartCommand implements AsyncDisposable {
  readonly command: string;
  readonly #server: Server;

  private constructor(server: Server, port: number) {
    this.#server = server;
    const ask = `fetch('http://127.0.0.1:${port}/{id}').then(async (r) => { console.log(await r.text()); process.exit(r.ok ? 0 : 1); })`;
    this.command = `"${process.execPath}" -e "${ask}"`;
  }

  static async open(restart: (id: number) => Promise<unknown>): Promise<RestartCommand> {
    const server = createHttpServer((request, response) => {
      restart(Number(request.url?.slice(1))).then(
        () => response.end('restarted'),
        (error: Error) => response.writeHead(500).end(error.message),
      );
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new RestartCommand(server, (server.address() as AddressInfo).port);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    await closed;
  }
}

/** A directory that is deleted on disposal. */
export class TemporaryDirectory implements Disposable {
  readonly path = mkdtempSync(join(tmpdir(), 'flotilla-test-'));

  join(...names: string[]): string {
    return join(this.path, ...names);
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

export interface BrokerOptions {
  /** The limit on open files. Setting it needs a POSIX shell. */
  readonly openFiles?: number;
  /** A command prefix that execs the command after it. */
  readonly within?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The CLI's main file, to run another release. */
  readonly main?: string;
}

/** A `flotilla start` process and its log. */
export class BrokerUnderTest {
  readonly #child: ChildProcess;
  readonly #ended: Promise<Ended>;
  #log = '';

  constructor(argv: readonly string[], { openFiles, within = [], environment = {}, main = MAIN }: BrokerOptions = {}) {
    const limited = openFiles === undefined ? [] : ['sh', '-c', `ulimit -n ${openFiles}; exec "$@"`, 'sh'];
    const [file = '', ...args] = [...within, ...limited, process.execPath, main, 'start', ...argv];
    this.#child = spawn(file, args, { env: { ...process.env, NODE_ENV: 'production', ...environment }, stdio: 'pipe' });
    let out = '';
    this.#child.stdout!.on('data', (chunk: Buffer) => {
      out += chunk.toString();
    });
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.#log += chunk.toString();
    });
    this.#ended = new Promise((resolve) => this.#child.once('close', (code) => resolve({ code, out, err: this.#log })));
  }

  get pid(): number {
    return this.#child.pid!;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get log(): string {
    return this.#log;
  }

  /** Resolves when the process has exited, for any reason. */
  get ended(): Promise<Ended> {
    return this.#ended;
  }

  async ready(): Promise<this> {
    await until(() => this.#log.includes('"broker.ready"') || !this.isRunning);
    if (!this.isRunning) throw new Error(`the broker ended before it was ready: ${this.#log}`);
    return this;
  }

  end(signal: NodeJS.Signals): Promise<Ended> {
    this.#child.kill(signal);
    return this.#ended;
  }
}
