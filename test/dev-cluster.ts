import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { DevLogin } from '../src/cli/dev/security.ts';
import { freePorts } from './processes.ts';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** Long enough for a busy machine. */
const READY_WITHIN_MS = 120_000;
const STOP_WITHIN_MS = 20_000;

type Ready = Pick<DevCluster, 'bootstrap' | 'login'>;

/** Returns undefined if the output has no ready line yet. */
function readyIn(output: string): Ready | undefined {
  const [, bootstrap, json] = /^(?:ready (\S+)|(\{.*\}))\n/m.exec(output) ?? [];
  if (json === undefined) return bootstrap === undefined ? undefined : { bootstrap, login: undefined };
  const { ready, ca, user, password } = JSON.parse(json) as DevLogin & { ready: string[] };
  return { bootstrap: ready.join(','), login: { ca, user, password } };
}

/** A cluster of real processes for benchmarks. It runs `flotilla dev` in a temporary directory. */
export class DevCluster implements AsyncDisposable {
  readonly directory: string;
  readonly port: number;
  readonly brokers: number;
  readonly readyMs: number;
  readonly bootstrap: string;
  /** Undefined unless the cluster was started with `secure`. */
  readonly login: DevLogin | undefined;
  readonly #child: ChildProcess;

  private constructor(directory: string, port: number, brokers: number, readyMs: number, { bootstrap, login }: Ready, child: ChildProcess) {
    this.login = login;
    this.directory = directory;
    this.port = port;
    this.brokers = brokers;
    this.readyMs = readyMs;
    this.bootstrap = bootstrap;
    this.#child = child;
  }

  /** `root` is the checkout to run. Default: this one. */
  static async start(
    options: { brokers?: number; args?: readonly string[]; quiet?: boolean; env?: NodeJS.ProcessEnv; root?: string; secure?: boolean } = {},
  ): Promise<DevCluster> {
    const brokers = options.brokers ?? 3;
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-'));
    const port = await freePorts(brokers);
    const started = performance.now();
    const child = spawn(
      process.execPath,
      [
        join(options.root ?? root, 'src/cli/main.ts'),
        'dev',
        '--brokers',
        String(brokers),
        '--port',
        String(port),
        '--data',
        directory,
        ...(options.secure ? ['--secure', '--json'] : []),
        ...(options.args ?? []),
      ],
      { stdio: ['pipe', 'pipe', options.quiet ? 'ignore' : 'inherit'], env: { ...process.env, ...options.env } },
    );
    const ready = await new Promise<Ready>((resolve, reject) => {
      let text = '';
      const timer = setTimeout(() => {
        child.kill('SIGINT');
        reject(new Error(`flotilla dev printed no ready line within ${READY_WITHIN_MS} ms: ${text}`));
      }, READY_WITHIN_MS);
      child.stdout.on('data', (chunk: Buffer) => {
        text += chunk.toString();
        const found = readyIn(text);
        if (found === undefined) return;
        clearTimeout(timer);
        resolve(found);
      });
      child.on('exit', (code) => reject(new Error(`flotilla dev exited with code ${code}: ${text}`)));
    });
    return new DevCluster(directory, port, brokers, performance.now() - started, ready, child);
  }

  pid(broker: number): number {
    return Number(readFileSync(this.#pidFile(broker), 'utf8'));
  }

  #pidFile(broker: number): string {
    return join(this.directory, `broker-${broker}.pid`);
  }

  signal(broker: number, signal: NodeJS.Signals): void {
    process.kill(this.pid(broker), signal);
  }

  /** Stops a broker, and resolves once `flotilla dev` has noticed. */
  async end(broker: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.signal(broker, signal);
    while (existsSync(this.#pidFile(broker))) await new Promise((resolve) => setTimeout(resolve, 5));
  }

  /** Restarts a stopped broker. */
  start(broker: number): void {
    this.#child.stdin?.write(`start ${broker}\n`);
  }

  usage(broker: number): Usage | undefined {
    return usageOf(this.pid(broker));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode === null && this.#child.signalCode === null) {
      const ended = new Promise<void>((resolve) => this.#child.once('exit', () => resolve()));
      this.#child.kill('SIGINT');
      const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_WITHIN_MS);
      await ended;
      clearTimeout(timer);
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A process's resource usage, as the kernel reports it. */
export interface Usage {
  readonly residentKiB: number;
  /** User and system time of all its threads. */
  readonly cpuSeconds: number;
}

/** /proc counts time in clock ticks, which are hundredths of a second on every architecture that Node runs on. */
const TICKS_PER_SECOND = 100;

/** Returns undefined if there is no /proc or the process has exited. */
export function usageOf(pid: number): Usage | undefined {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // Field 2, the command name, may contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return {
      residentKiB: Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0),
      cpuSeconds: (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND,
    };
  } catch {
    return undefined;
  }
}

const SECTOR_BYTES = 512;

/**
 * Returns the bytes that all processes have written to the directory's disk, or undefined if there is no /sys.
 *
 * The process's own `write_bytes` is too high if the page cache uses large folios (ext4 since Linux 6.16). An overwritten page then counts
 * as its whole folio, which gives 2.7 bytes for every 2.1 that the disk writes.
 */
export function writtenByDisk(directory: string): number | undefined {
  const { dev } = statSync(directory);
  // The same as glibc's major() and minor(), for values below 2^32.
  const device = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  try {
    return Number(readFileSync(`/sys/dev/block/${device}/stat`, 'utf8').trim().split(/\s+/)[6]) * SECTOR_BYTES;
  } catch {
    return undefined;
  }
}
