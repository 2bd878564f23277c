/** Drives Producers.java, which commits single-record transactions with Kafka's Java client. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { usageOf } from '../../test/dev-cluster.ts';
import { javaCommand, KAFKA_VERSION } from '../../test/interop/java/jvm.ts';
import { sum } from '../figures.ts';
import { PARTITIONS, PeerError, RECORD_BYTES } from '../peers/system.ts';

/** KIP-890: a write adds its partition, and each transaction has a new epoch. */
const TRANSACTION_VERSION = 2;
const KEPT_ERROR_CHARACTERS = 2000;

export interface Round {
  readonly perSecond: number;
  /** CPU milliseconds per transaction, summed over all brokers. */
  readonly brokersMs: number;
  readonly clientMs: number;
}

export class JavaProducers implements Disposable {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #lines: AsyncIterator<string>;
  readonly #brokerPids: readonly number[];
  #errors = '';

  private constructor([file = '', ...args]: readonly string[], brokerPids: readonly number[]) {
    this.#brokerPids = brokerPids;
    this.#child = spawn(file, args, { stdio: 'pipe' });
    const said = (text: unknown) => {
      this.#errors = `${this.#errors}${text}`.slice(-KEPT_ERROR_CHARACTERS);
    };
    this.#child.on('error', said);
    this.#child.stdin.on('error', said);
    this.#child.stderr.on('data', said);
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Resolves when every producer has its id. @throws PeerError */
  static async start(bootstrap: string, producers: number, brokerPids: readonly number[]): Promise<JavaProducers> {
    const args = [bootstrap, producers, PARTITIONS, RECORD_BYTES].map(String);
    const command = await javaCommand(KAFKA_VERSION, 'client', join(import.meta.dirname, 'Producers.java'), ...args);
    const started = new JavaProducers(command, brokerPids);
    const [version] = await started.#answer();
    if (version === TRANSACTION_VERSION) return started;
    started[Symbol.dispose]();
    throw new PeerError(`The cluster at ${bootstrap} has transaction.version ${version}, but this benchmark needs ${TRANSACTION_VERSION}.`);
  }

  async run(seconds: number): Promise<Round> {
    const clientPids = [this.#child.pid ?? 0];
    const [brokersBefore, clientBefore] = [cpuMs(this.#brokerPids), cpuMs(clientPids)];
    this.#child.stdin.write(`${Math.round(seconds * 1000)}\n`);
    const [committed = Number.NaN, took = Number.NaN] = await this.#answer();
    return {
      perSecond: committed / took,
      brokersMs: (cpuMs(this.#brokerPids) - brokersBefore) / committed,
      clientMs: (cpuMs(clientPids) - clientBefore) / committed,
    };
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  /** Returns the numbers in the program's next line of output. */
  async #answer(): Promise<number[]> {
    const line = await this.#lines.next();
    if (line.done === true) throw new PeerError(`The Java producers exited: ${this.#errors}`);
    return line.value.split(' ').slice(1).map(Number);
  }
}

function cpuMs(pids: readonly number[]): number {
  return 1000 * sum(pids.map((pid) => usageOf(pid)?.cpuSeconds ?? Number.NaN));
}
