/** A `flotilla worker` process that can be killed, paused and cut off, and calls to its REST API. */
import { join } from 'node:path';
import { ClientProcess, type ClientProcessOptions } from './client-process.ts';

const MAIN = join(import.meta.dirname, '../../../bin/flotilla.js');
export const SESSION_MS = 6_000;
/** Long enough for a busy machine to start the thread that validates a configuration. */
const CALL_MS = 15_000;
/** The worker is starting, or the cluster did not answer it in time. */
const UNAVAILABLE = [503, 504];

/** `fail` means that the call certainly had no effect, and `info` that this is unknown. */
export type Answer = { readonly outcome: 'ok'; readonly body: unknown } | { readonly outcome: 'info' | 'fail' };

export interface WorkerOptions extends ClientProcessOptions {
  readonly port: number;
  /** The directory of the connectors' files. */
  readonly files: string;
}

export class ConnectWorker extends ClientProcess {
  /** Its `worker_id` in statuses. */
  readonly id: string;
  readonly #options: WorkerOptions;

  constructor(options: WorkerOptions) {
    const id = `127.0.0.1:${options.port}`;
    const keys = { listeners: `http://${id}`, 'session.timeout.ms': SESSION_MS, 'flotilla.connect.file.roots': options.files };
    const settings = Object.entries(keys).map(([key, value]) => `--set=${key}=${value}`);
    super('worker', [MAIN, 'worker', `--bootstrap=${options.cluster.bootstrap}`, ...settings], options);
    this.id = id;
    this.#options = options;
  }

  /** Returns the failures of tasks in its log. A restart or a takeover would hide them from the statuses at the end. */
  failedTasks(): string[] {
    return this.logged().flatMap((line) => (line.includes('"connect.failed"') ? [`a task failed on ${this.name}: ${line}`] : []));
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
}
