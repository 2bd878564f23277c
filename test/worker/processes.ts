/** Real `flotilla worker` and `flotilla dev` processes, and calls to Connect's REST API. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { until } from '../processes.ts';

const MAIN = fileURLToPath(new URL('../../bin/flotilla.js', import.meta.url));

export interface RunningOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Node's own arguments, which end with the command's file. */
  readonly node?: readonly string[];
}

export class Running implements AsyncDisposable {
  /** Its stdout and stderr. */
  said = '';
  readonly child: ChildProcess;
  readonly exitCode: Promise<number | null>;

  constructor(argv: readonly string[], { cwd, env, node = [MAIN] }: RunningOptions = {}) {
    this.child = spawn(process.execPath, [...node, ...argv], { cwd, env: { ...process.env, ...env }, stdio: 'pipe' });
    for (const stream of [this.child.stdout!, this.child.stderr!]) stream.on('data', (chunk) => (this.said += chunk));
    this.exitCode = once(this.child, 'close').then(([code]) => code);
  }

  /** Waits for a text, and returns the pattern's first group. */
  async says(pattern: RegExp): Promise<string> {
    let hasEnded = false;
    void this.exitCode.then(() => (hasEnded = true));
    await until(() => hasEnded || pattern.test(this.said));
    const match = pattern.exec(this.said);
    if (match === null) throw new Error(`The process ended without saying ${pattern}:\n${this.said}`);
    return match[1] ?? '';
  }

  /** Resolves with a worker's URL. */
  ready(): Promise<string> {
    return this.says(/"url":"([^"]+)"[^\n]*"worker\.ready"/);
  }

  end(signal: NodeJS.Signals): Promise<number | null> {
    this.child.kill(signal);
    return this.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGTERM');
  }
}

export interface Status {
  readonly name?: string;
  readonly tasks?: readonly { readonly state: string; readonly worker_id: string; readonly trace?: string }[];
}

export function put(url: string, name: string, config: object): Promise<Response> {
  const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(config) };
  return fetch(`${url}/connectors/${name}/config`, request);
}

export async function create(url: string, name: string, config: object): Promise<void> {
  const answer = await put(url, name, config);
  if (!answer.ok) throw new Error(`${name}: ${answer.status} ${await answer.text()}`);
}

export async function statusOf(url: string, name: string): Promise<Status> {
  return (await fetch(`${url}/connectors/${name}/status`)).json() as Promise<Status>;
}
