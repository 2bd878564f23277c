/** A `flotilla worker` process that can be killed, paused and cut off, and calls to its REST API. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../cluster.ts';
import { between } from '../faults/network.ts';
import type { LinkMode } from '../proxy.ts';

const MAIN = join(import.meta.dirname, '../../../bin/flotilla.js');
export const SESSION_MS = 6_000;
/** Long enough for a busy machine to start the thread that validates a configuration. */
const CALL_MS = 15_000;
/** The worker is starting, or the cluster did not answer it in time. */
const UNAVAILABLE = [503, 504];

/** `fail` means that the call certainly had no effect, and `info` that this is unknown. */
export type Answer = { readonly outcome: 'ok'; readonly body: unknown } | { readonly outcome: 'info' | 'fail' };

export interface WorkerOptions {
  readonly cluster: Cluster;
  /** From 1. */
  readonly number: number;
  readonly port: number;
  /** The directory of the connectors' files. */
  readonly files: string;
  /** Gets what must not happen: an exit, or an error that faults do not explain. */
  readonly onFailure: (text: string) => void;
}

export class ConnectWorker {
  /** Its `worker_id` in statuses. */
  readonly id: string;
  readonly name: string;
  readonly #options: WorkerOptions;
  readonly #log: string;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.id = `127.0.0.1:${options.port}`;
    this.name = `worker-${options.number}`;
    this.#log = join(options.cluster.directory, `${this.name}.log`);
  }

  /** Does not wait until it serves. */
  start(): void {
    const { cluster, number, files, onFailure } = this.#options;
    const keys = { listeners: `http://${this.id}`, 'session.timeout.ms': SESSION_MS, 'flotilla.connect.file.roots': files };
    const argv = ['worker', `--bootstrap=${cluster.bootstrap}`, ...Object.entries(keys).map(([key, value]) => `--set=${key}=${value}`)];
    // Turn off the tracing that is meant for brokers.
    const env = { ...process.env, NODE_OPTIONS: '', FLOTILLA_TRACE: '', ...this.#login() };
    const log = openSync(this.#log, 'a');
    // Like a broker, it is detached, so that Ctrl-C ends only the faults. It exits when the IPC channel closes, unless it is paused.
    const child = spawn(process.execPath, [MAIN, ...argv], { env, detached: true, stdio: ['ignore', log, log, 'ipc'] });
    closeSync(log);
    this.#child = child;
    cluster.singleClients.set(-number, child.pid as number);
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    this.#ended = once(child, 'exit').then(([code, signal]) => {
      process.off('exit', kill);
      if (this.#child === child) onFailure(`${this.name} ended by itself (${code ?? signal}): ${this.#logged().at(-1)}`);
    });
  }

  /** kill -9. Resolves when it has ended. */
  kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
    return this.#ended;
  }

  signal(name: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(name);
  }

  /** Returns the failures of tasks in its log. A restart or a takeover would hide them from the statuses at the end. */
  failedTasks(): string[] {
    return this.#logged().flatMap((line) => (line.includes('"connect.failed"') ? [`a task failed on ${this.name}: ${line}`] : []));
  }

  /** Breaks its links to all brokers until the returned function is called. Callers still reach it. */
  isolate(mode: LinkMode): () => void {
    const { cluster, number } = this.#options;
    return cluster.network.break(between([-number], [...cluster.ids, cluster.spare]), { mode });
  }

  async call(method: string, path: string, body?: object): Promise<Answer> {
    const { cluster, onFailure } = this.#options;
    const sasl = cluster.login?.sasl;
    const headers = {
      'content-type': 'application/json',
      ...(sasl && { authorization: `Basic ${btoa(`${sasl.username}:${sasl.password}`)}` }),
    };
    let answer: Response;
    let text: string;
    try {
      const request = { method, headers, body: body === undefined ? null : JSON.stringify(body), signal: AbortSignal.timeout(CALL_MS) };
      answer = await fetch(`http://${this.id}${path}`, request);
      text = await answer.text();
    } catch (error) {
      return { outcome: (error as { cause?: { code?: string } }).cause?.code === 'ECONNREFUSED' ? 'fail' : 'info' };
    }
    if (answer.ok) return { outcome: 'ok', body: text === '' ? undefined : JSON.parse(text) };
    if (!UNAVAILABLE.includes(answer.status)) onFailure(`${this.name} answered ${method} ${path} with ${answer.status}: ${text}`);
    return { outcome: 'info' };
  }

  #logged(): string[] {
    return readFileSync(this.#log, 'utf8').trimEnd().split('\n');
  }

  #login(): Record<string, string> {
    const { login, directory } = this.#options.cluster;
    if (login === undefined) return {};
    const ca = join(directory, `${this.name}-ca.pem`);
    writeFileSync(ca, login.tls.ca);
    return { FLOTILLA_CA: ca, FLOTILLA_USER: login.sasl.username, FLOTILLA_PASSWORD: login.sasl.password };
  }
}
