/** Kills processes that another program started, and restarts them the same way. Reads /proc, so it needs Linux. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { isAlive } from '../../../src/platform/process/alive.ts';
import type { Environment } from '../../faults/preload.ts';

const POLL_INTERVAL_MS = 20;

interface Started {
  readonly command: readonly string[];
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
}

export class Processes implements AsyncDisposable {
  readonly #started: readonly Started[];
  #adopted: readonly number[];
  #children: readonly ChildProcess[] = [];

  /** `pids` must be running processes. */
  constructor(pids: readonly number[]) {
    this.#adopted = pids;
    this.#started = pids.map((pid) => ({
      command: stringsOf(`/proc/${pid}/cmdline`),
      directory: readlinkSync(`/proc/${pid}/cwd`),
      environment: Object.fromEntries(stringsOf(`/proc/${pid}/environ`).map((each) => splitAt(each, each.indexOf('=')))),
    }));
  }

  /** The pids of the running processes. */
  get pids(): readonly number[] {
    return [...this.#adopted, ...this.#children.flatMap(({ pid }) => (pid === undefined ? [] : [pid]))];
  }

  /** Sends SIGKILL to all processes at once. Resolves when they are gone. */
  async kill(): Promise<void> {
    const ended = this.#children.map((child) => child.exitCode ?? child.signalCode ?? once(child, 'exit'));
    for (const child of this.#children) child.kill('SIGKILL');
    for (const pid of this.#adopted) if (isAlive(pid)) process.kill(pid, 'SIGKILL');
    await Promise.all(ended);
    while (this.#adopted.some(isAlive)) await setTimeout(POLL_INTERVAL_MS);
    this.#adopted = [];
    this.#children = [];
  }

  /** Restarts all processes after a kill. `environment` is added to their original environment. */
  start(environment: Environment = {}): void {
    this.#children = this.#started.map(({ command: [program = '', ...args], directory, environment: own }) =>
      spawn(program, args, { cwd: directory, env: { ...own, ...environment }, stdio: 'ignore' }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }
}

function stringsOf(file: string): string[] {
  return readFileSync(file, 'utf8').split('\0').slice(0, -1);
}

function splitAt(text: string, at: number): [string, string] {
  return [text.slice(0, at), text.slice(at + 1)];
}
