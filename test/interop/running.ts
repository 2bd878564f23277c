import { type ChildProcess, spawn } from 'node:child_process';
import { until } from '../processes.ts';

export interface Finished {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

const running = new Set<Running>();

process.once('exit', () => {
  for (const each of running) void each.end('SIGKILL');
});

/** Stops the processes that a failed test left running, and prints their output. */
export async function endRunning(): Promise<void> {
  for (const each of running) {
    console.log(`left running: ${each.command}\n${each.said}`);
    await each.end('SIGKILL');
  }
}

/** A child process and all its output. It ends with this process at the latest. */
export class Running implements AsyncDisposable {
  readonly command: string;
  readonly finished: Promise<Finished>;
  readonly #child: ChildProcess;
  #out = '';
  #err = '';

  constructor(file: string, args: readonly string[], stdin = '') {
    this.command = [file, ...args].join(' ');
    this.#child = spawn(file, args, { stdio: 'pipe' });
    running.add(this);
    this.#child.stdout!.on('data', (chunk: Buffer) => {
      this.#out += chunk.toString();
    });
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.#err += chunk.toString();
    });
    this.#child.stdin!.on('error', () => {}); // The process may exit without reading all its input.
    this.#child.stdin!.end(stdin);
    this.finished = new Promise((resolve, reject) => {
      this.#child.once('error', reject).once('close', (code) => {
        running.delete(this);
        resolve({ code, out: this.#out, err: this.#err });
      });
    });
  }

  get pid(): number {
    return this.#child.pid ?? Number.NaN;
  }

  get out(): string {
    return this.#out;
  }

  get said(): string {
    return this.#out + this.#err;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Waits until the output matches. Rejects if the process exits first. */
  says(pattern: RegExp): Promise<void> {
    return this.until(() => pattern.test(this.said));
  }

  /** Waits until the standard output has grown by more than this many lines. Rejects if the process exits first. */
  printsMoreThan(lines: number): Promise<void> {
    const before = this.#out.split('\n').length;
    return this.until(() => this.#out.split('\n').length > before + lines);
  }

  /** Waits until the condition holds. Rejects if the process exits first. */
  async until(condition: () => boolean | Promise<boolean>): Promise<void> {
    await until(async () => this.hasEnded || (await condition()));
    if (!(await condition())) throw new Error(`${this.command} ended before it was done: ${this.said}`);
  }

  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<Finished> {
    this.#child.kill(signal);
    return this.finished;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGKILL');
  }
}
