/**
 * The txn workload. Transactions append unique values to several partitions and poll them. They commit, abort and time out, and their
 * producers are fenced, paused and killed. At the end, all producers are killed with their open transactions, and everything is read back.
 */
import { setTimeout } from 'node:timers/promises';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Transaction } from '../history.ts';
import { DIED, Worker, type WorkerError } from '../workers/worker.ts';
import { leaderBy } from './leader.ts';
import type { LogClient } from './log-client.ts';
import { Observer } from './observer.ts';
import { Recorder } from './recorder.ts';
import { recovers } from './recovery.ts';
import { Tally } from './tally.ts';
import { type Interruption, type Shared, TIMEOUT_MS, TxnSession } from './txn-session.ts';
import type { Clients, ControlledWorkload, Findings, WorkloadContext } from './workload.ts';

const PARTITIONS = 4;
const WORKERS = 2;
/** Transactional ids that are in use at a time. */
const SLOTS = 6;
const MOST_REST_MS = 60;
const REOPEN_AFTER_MS = 200;
const MISHAP_EVERY_MS = [500, 3_000] as const;
/**
 * An `abandoned` producer is killed and its id is not reused, so only the timeout ends its transaction. A `stalled` producer continues at
 * about the time of its timeout.
 */
const MISHAPS = ['fenced', 'killed', 'stalled', 'fenced', 'paused', 'abandoned'] as const;
type Mishap = (typeof MISHAPS)[number];
/** The consumer that does the final read-back. Sessions count from 1. */
const READS_BACK = 0;

interface Slot {
  readonly number: number;
  readonly random: SeededRandom;
  transactionalId: string;
  /** The mishap for its next transaction. */
  mishap: Mishap | undefined;
  successor: TxnSession | undefined;
}

export class TxnWorkload implements ControlledWorkload {
  readonly topic = 'jepsen-txn';
  readonly hasTransactions = true;
  readonly #client: LogClient;
  readonly #setting: WorkloadContext;
  readonly #shared: Shared;
  readonly #observer: Observer;
  readonly #failures: string[] = [];
  readonly #stop = new AbortController();
  readonly #workers: Worker[] = [];
  readonly #outcomes = new Tally();
  readonly #mishaps = new Tally();
  readonly #errors = new Tally();
  /** By partition: the start time of the newest transaction that committed a write to it. */
  readonly #committedAt = new Array<number>(PARTITIONS).fill(-1);
  #work: Promise<void>[] = [];
  #sessions = 0;

  private constructor(client: LogClient, setting: WorkloadContext, clients: Clients) {
    this.#client = client;
    this.#setting = setting;
    this.#shared = {
      topic: this.topic,
      partitions: PARTITIONS,
      program: clients.program,
      isolation: setting.isolation ?? 'read_committed',
      recorder: new Recorder(setting.history),
      newest: new Array<number>(PARTITIONS).fill(0),
      onError: (error) => this.#failed(error),
      onEnd: (transaction) => this.#ended(transaction),
    };
    this.#observer = new Observer(this.#spawn(), this.#shared.recorder, this.#failures);
  }

  static async start(setting: WorkloadContext, clients: Clients): Promise<TxnWorkload> {
    const client = await clients.open(setting.bootstrap, { login: setting.login });
    const workload = new TxnWorkload(client, setting, clients);
    await client.createTopic(workload.topic, PARTITIONS);
    const slots = Array.from({ length: SLOTS }, (_, number): Slot => {
      return { number, random: setting.random.fork(), transactionalId: `jepsen-${number}`, mishap: undefined, successor: undefined };
    });
    workload.#work = slots.map((slot) => workload.#keepBusy(slot));
    await recovers('transactions that do not begin', () => workload.#idleSince(0));
    workload.#work.push(workload.#planMishaps(slots), workload.#observer.watch(workload.#shared, workload.#stop.signal));
    return workload;
  }

  leader(): Promise<number> {
    return leaderBy(this.#client, this.topic);
  }

  async acknowledges(signal: AbortSignal): Promise<void> {
    const from = this.#shared.recorder.now();
    while (!signal.aborted && this.#idleSince(from).length > 0) await setTimeout(REOPEN_AFTER_MS);
  }

  async finish(beforeReadBack?: () => Promise<void>): Promise<Findings> {
    const { recorder, isolation } = this.#shared;
    const healedAt = recorder.now();
    this.#failures.push(...(await recovers('a partition in which nothing commits', () => this.#idleSince(healedAt))));
    this.#stop.abort();
    await Promise.all(this.#workers.map((worker) => worker.kill()));
    const [settled] = await Promise.all([this.#observer.settle(this.#shared, TIMEOUT_MS), ...this.#work]);
    await beforeReadBack?.();
    await this.#observer.readBack(this.#shared, isolation, READS_BACK);
    await Promise.all([this.#observer.close(), this.#client.close()]);
    const judged = recorder.judge();
    const { G0, G1c } = judged.verdict.allowed;
    const summary = [
      `transactions: ${this.#outcomes}; in the middle of one, producers were: ${this.#mishaps}`,
      `errors: ${this.#errors}`,
      `circles that Kafka's model allows: ${G0} of writes, ${G1c} of writes and reads`,
      settled,
    ];
    return { ...judged, summary: [...judged.summary, ...summary], failures: this.#failures };
  }

  #idleSince(moment: number): string[] {
    return this.#committedAt.flatMap((at, partition) => (at >= moment ? [] : [`partition ${partition}`]));
  }

  async #keepBusy(slot: Slot): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const worker = this.#workerOf(slot);
      const session = slot.successor ?? (await this.#open(slot));
      slot.successor = undefined;
      while (session.isUsable && slot.successor === undefined && !this.#stop.signal.aborted) {
        await session.transact(this.#interruption(slot, worker));
        await this.#rest(slot.random.between(0, this.#setting.restMs ?? MOST_REST_MS));
      }
      session.close();
      await this.#rest(REOPEN_AFTER_MS);
    }
  }

  async #open(slot: Slot): Promise<TxnSession> {
    const session = new TxnSession(this.#workerOf(slot), ++this.#sessions, this.#shared, slot.random);
    await session.open(slot.transactionalId);
    return session;
  }

  /** Returns the slot's worker, and replaces it if it has died. */
  #workerOf({ number }: Slot): Worker {
    const known = this.#workers[number % WORKERS];
    if (known !== undefined && (!known.isDead || this.#stop.signal.aborted)) return known;
    const worker = this.#spawn();
    this.#workers[number % WORKERS] = worker;
    return worker;
  }

  #spawn(): Worker {
    return new Worker(this.#shared.program, this.#setting, (text) => this.#failures.push(text));
  }

  /**
   * Cycles through the mishaps, so that a short run has them all. Waits for commits between them, because on a slow machine workers would
   * otherwise do nothing but restart.
   */
  async #planMishaps(slots: readonly Slot[]): Promise<void> {
    const { random } = this.#setting;
    for (let turn = random.below(MISHAPS.length); !this.#stop.signal.aborted; turn++) {
      await this.acknowledges(this.#stop.signal);
      await this.#rest(random.between(...MISHAP_EVERY_MS));
      random.pick(slots).mishap = MISHAPS[turn % MISHAPS.length];
    }
  }

  #interruption(slot: Slot, worker: Worker): Interruption | undefined {
    const { mishap } = slot;
    if (mishap === undefined) return undefined;
    return async () => {
      slot.mishap = undefined;
      this.#mishaps.add(mishap);
      if (mishap === 'fenced') {
        slot.successor = await this.#open(slot);
        return slot.successor.isUsable && (await slot.successor.transact());
      }
      if (mishap === 'abandoned') slot.transactionalId = `jepsen-${slot.number}-${this.#sessions}`;
      if (mishap === 'abandoned' || mishap === 'killed') await worker.kill();
      else {
        if (mishap === 'paused') worker.signal('SIGSTOP');
        await this.#rest(TIMEOUT_MS * slot.random.between(0.8, 1.5));
        if (mishap === 'paused') worker.signal('SIGCONT');
      }
      return false;
    };
  }

  #ended({ outcome, sends, begun = 0 }: Transaction): void {
    this.#outcomes.add(outcome);
    if (outcome !== 'ok') return;
    for (const { partition } of sends) {
      this.#setting.gaps.acknowledged(partition);
      this.#committedAt[partition] = Math.max(this.#committedAt[partition] ?? 0, begun);
    }
  }

  #failed({ code, message }: WorkerError): void {
    if (code === DIED) return;
    this.#errors.add(code);
    if (!this.#shared.program.expects(code)) this.#failures.push(`a transaction failed with ${message}`);
  }

  #rest(ms: number): Promise<void> {
    return setTimeout(ms, undefined, { signal: this.#stop.signal }).catch(() => {});
  }
}
