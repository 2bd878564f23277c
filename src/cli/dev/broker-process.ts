/** One broker process of `flotilla dev`, or of a machine's supervisor: started, killed, watched. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isAlive } from '../../platform/alive.ts';
import { brokerHeapFlags, brokerMallocSettings } from '../../platform/heap.ts';
import { Failure } from '../failures.ts';
import type { ChildMessage, ParentMessage } from './parent.ts';

/** JavaScript: for main.ts each process would load Node's compiler for TypeScript. */
const MAIN = fileURLToPath(new URL(`../../${import.meta.url.endsWith('.ts') ? '../' : ''}bin/flotilla.js`, import.meta.url));

export type BrokerState = 'starting' | 'serving' | 'stopping' | 'dead';

export interface BrokerFiles {
  /** Absent: the process waits for its settings, which {@link BrokerProcess.send} gives it. */
  readonly config?: string;
  readonly pid?: string;
  /** Absent: it logs to this process's stderr. */
  readonly log?: string;
  /** The directory with one for each replica; there is none before the first start. */
  readonly groups: string;
}

export interface BrokerSurroundings {
  /** Besides this process's own. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** A command that runs the command behind it, and is replaced by it. */
  readonly within?: readonly string[] | undefined;
  /** Hears all that the process says. */
  readonly onMessage?: (message: ChildMessage) => void;
}

export interface BrokerEvent {
  readonly id: number;
  readonly what: 'started' | 'serving' | 'killed' | 'stopped' | 'failed';
  readonly detail?: string;
}

export class BrokerProcess {
  readonly id: number;
  readonly address: string;
  state: BrokerState = 'dead';
  residentBytes = 0;
  readonly #files: BrokerFiles;
  readonly #onEvent: (event: BrokerEvent) => void;
  readonly #surroundings: BrokerSurroundings;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();

  constructor(
    id: number,
    address: string,
    files: BrokerFiles,
    onEvent: (event: BrokerEvent) => void,
    surroundings: BrokerSurroundings = {},
  ) {
    this.id = id;
    this.address = address;
    this.#files = files;
    this.#onEvent = onEvent;
    this.#surroundings = surroundings;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Resolves when the broker serves. No change when it runs already. Errors: {@link Failure} with what it said at its end. */
  async start(): Promise<void> {
    // One that was killed a moment ago may still be ending, or be dead before this process is told.
    if (this.#child?.pid !== undefined && (this.#child.killed || !isAlive(this.#child.pid))) await this.#exited;
    if (this.#child !== undefined) return;
    const { config, pid } = this.#files;
    const replicas = existsSync(this.#files.groups) ? readdirSync(this.#files.groups).length : 0;
    const { within = [], environment } = this.#surroundings;
    const settings = config === undefined ? ['--supervised', String(this.id)] : ['--config', config];
    const command = [process.execPath, ...brokerHeapFlags(replicas), MAIN, 'start', ...settings];
    const [file = '', ...args] = [...within, ...command];
    const log = this.#files.log === undefined ? 'inherit' : openSync(this.#files.log, 'a');
    // A group of its own: Ctrl-C in the terminal reaches only the parent, which ends the brokers in its own way.
    const child = spawn(file, args, {
      env: { ...brokerMallocSettings, ...process.env, ...environment },
      stdio: ['ignore', log, log, 'ipc'],
      detached: true,
    });
    if (log !== 'inherit') closeSync(log);
    this.#child = child;
    this.state = 'starting';
    if (child.pid !== undefined && pid !== undefined) writeFileSync(pid, `${child.pid}\n`);
    this.#onEvent({ id: this.id, what: 'started', detail: `pid ${child.pid}` });
    await this.#serving(child);
  }

  /** A process that does not run misses it. */
  send(message: ParentMessage): void {
    if (this.#child?.connected === true) this.#child.send(message, () => {});
  }

  /** kill -9. It stays dead until {@link start}. */
  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /** A clean end, which hands leaderships over; after `timeoutMs`, kill -9. */
  async stop(timeoutMs: number): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.state = 'stopping';
    child.kill('SIGTERM');
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    await this.#exited;
    clearTimeout(timer);
  }

  get #seeLog(): string {
    return `see ${this.#files.log ?? 'the log'}`;
  }

  #serving(child: ChildProcess): Promise<void> {
    let lastWords: string | undefined;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#exited = new Promise((exited) => {
      child.once('error', (error) => {
        lastWords = error.message;
      });
      child.once('close', (code, signal) => {
        this.#ended(child, code, signal, lastWords);
        exited();
        reject(new Failure(`Broker ${this.id} ended before it served: ${lastWords ?? this.#seeLog}`));
      });
    });
    child.on('message', (message: ChildMessage) => {
      if (message.type === 'ready') {
        this.state = 'serving';
        this.#onEvent({ id: this.id, what: 'serving' });
        resolve();
      } else if (message.type === 'memory') this.residentBytes = message.residentBytes;
      else if (message.type === 'failed') lastWords = message.message;
      this.#surroundings.onMessage?.(message);
    });
    return promise;
  }

  #ended(child: ChildProcess, code: number | null, signal: string | null, lastWords: string | undefined): void {
    if (this.#child !== child) return;
    // One that has only just started does not handle the signal yet.
    const isStopped = code === 0 || (signal === 'SIGTERM' && this.state === 'stopping');
    const what = signal === 'SIGKILL' ? 'killed' : isStopped ? 'stopped' : 'failed';
    this.#child = undefined;
    this.state = 'dead';
    this.residentBytes = 0;
    if (this.#files.pid !== undefined) rmSync(this.#files.pid, { force: true });
    const detail = signal ?? (code === 0 ? undefined : (lastWords ?? `exit ${code}, ${this.#seeLog}`));
    this.#onEvent({ id: this.id, what, ...(detail !== undefined && { detail }) });
  }
}
