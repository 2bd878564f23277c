/** A process beside the brokers, such as a worker, that can be killed, paused and cut off. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../cluster.ts';
import { between } from '../faults/network.ts';
import type { LinkMode } from '../proxy.ts';

export interface ClientProcessOptions {
  readonly cluster: Cluster;
  /** From 1. */
  readonly number: number;
  /** Gets what must not happen: an exit, or an error that faults do not explain. */
  readonly onFailure: (text: string) => void;
}

export class ClientProcess {
  readonly name: string;
  readonly #options: ClientProcessOptions;
  readonly #argv: readonly string[];
  readonly #log: string;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();

  /** `argv` is Node's. The process gets its login in the variables that the command line reads. */
  constructor(kind: string, argv: readonly string[], options: ClientProcessOptions) {
    this.name = `${kind}-${options.number}`;
    this.#options = options;
    this.#argv = argv;
    this.#log = join(options.cluster.directory, `${this.name}.log`);
  }

  /** Does not wait until it serves. */
  start(): void {
    const { cluster, number, onFailure } = this.#options;
    // Turn off the tracing that is meant for brokers.
    const env = { ...process.env, NODE_OPTIONS: '', FLOTILLA_TRACE: '', ...this.#login() };
    const log = openSync(this.#log, 'a');
    // Like a broker, it is detached, so that Ctrl-C ends only the faults. It exits when the IPC channel closes, unless it is paused.
    const child = spawn(process.execPath, this.#argv, { env, detached: true, stdio: ['ignore', log, log, 'ipc'] });
    closeSync(log);
    this.#child = child;
    cluster.singleClients.set(-number, child.pid as number);
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    this.#ended = once(child, 'exit').then(([code, signal]) => {
      process.off('exit', kill);
      if (this.#child === child) onFailure(`${this.name} ended by itself (${code ?? signal}): ${this.logged().at(-1)}`);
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

  /** Breaks its links to all brokers until the returned function is called. Callers still reach it. */
  isolate(mode: LinkMode): () => void {
    const { cluster, number } = this.#options;
    return cluster.network.break(between([-number], [...cluster.ids, cluster.spare]), { mode });
  }

  logged(): string[] {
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
