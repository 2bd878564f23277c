/**
 * The queue workload sends jobs, some for later, to workers that join, leave and are killed. Each job must end accepted or dead. None may
 * have two workers, come early, or come again after its acknowledgement.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, connect } from '../../../src/client/index.ts';
import { checkJobs, type JobDelivery } from '../checker/jobs.ts';
import { monotonicMs } from './group-member.ts';
import { leaderOf } from './leader.ts';
import { type Job, jobOf, LOCK_MS, type WorkerLine } from './queue-worker.ts';
import { RECOVER_WITHIN_MS, recovers, throughputRecovers } from './recovery.ts';
import { Tally } from './tally.ts';
import type { Findings, Workload, WorkloadContext } from './workload.ts';

const PARTITIONS = 3;
const WORKERS = 3;
const KEYS = 50;
const SEND_EVERY_MS = 20;
const MAX_DELAY_MS = 10_000;
const SETTINGS = { 'share.record.lock.duration.ms': String(LOCK_MS), 'share.retry.backoff.ms': '100', 'share.ordering': 'key' };

interface Worker {
  readonly child: ChildProcess;
  /** Resolves when all of its output has been read. */
  readonly ended: Promise<unknown>;
  readonly deliveries: Map<number, JobDelivery>;
  /** Monotonic milliseconds. */
  killedAt: number;
}

export class QueueWorkload implements Workload {
  readonly topic = 'jepsen-queue';
  readonly #name = { topic: this.topic, group: 'jepsen-workers' };
  readonly #client: Client;
  readonly #setting: WorkloadContext;
  readonly #stop = new AbortController();
  readonly #failures: string[] = [];
  readonly #sent: number[] = [];
  /** The last {@link WORKERS} of them are running. */
  readonly #workers: Worker[] = [];
  readonly #tally = new Tally();
  #work: Promise<unknown> = Promise.resolve();

  private constructor(client: Client, setting: WorkloadContext) {
    this.#client = client;
    this.#setting = setting;
  }

  static async start(setting: WorkloadContext): Promise<QueueWorkload> {
    const client = await connect({ bootstrap: setting.bootstrap, ...setting.login });
    const workload = new QueueWorkload(client, setting);
    // Small segments make a restarted broker begin from a snapshot of the queue.
    await client.admin.createTopic({ name: workload.topic, partitions: PARTITIONS, replicas: 3, configs: { 'segment.ms': '10000' } });
    await client.admin.queues.configure(workload.#name.group, { set: SETTINGS });
    workload.#work = Promise.all([workload.#produce(), workload.#replaceWorkers()]);
    const hasBegun = () => workload.#workers.some(({ deliveries }) => deliveries.size > 0);
    workload.#failures.push(...(await recovers('a queue that does not begin', () => (hasBegun() ? [] : ['no job was delivered']))));
    return workload;
  }

  leader(): Promise<number> {
    return leaderOf(this.#client, this.topic);
  }

  async finish(): Promise<Findings> {
    const throughput = await throughputRecovers(this.#setting.gaps);
    this.#stop.abort();
    await this.#work;
    const behind = await recovers('a queue that is not drained', () => this.#unfinished(), RECOVER_WITHIN_MS + MAX_DELAY_MS);
    for (const worker of this.#workers) this.#end(worker, 'SIGKILL');
    await Promise.all(this.#workers.map(({ ended }) => ended));
    const dead = await this.#dead();
    await this.#client.close();
    const deliveries = this.#workers.flatMap(({ deliveries, killedAt }) =>
      Array.from(deliveries.values(), (delivery) => ({ ...delivery, ended: Math.min(delivery.ended, killedAt) })),
    );
    return {
      acknowledged: deliveries.filter(({ accepted }) => accepted !== undefined).length,
      summary: [`${this.#sent.length} jobs, ${dead.size} dead; ${this.#tally}`, ...throughput.summary],
      anomalies: checkJobs({ sent: this.#sent, deliveries, dead }),
      failures: [...this.#failures, ...throughput.failures, ...behind],
    };
  }

  async #dead(): Promise<Set<number>> {
    const ids = new Set<number>();
    for (let partition = 0; partition < PARTITIONS; partition++) {
      for (let fromOffset = 0, hasMore = true; hasMore; ) {
        const letters = await this.#client.admin.queues.deadLetters(this.#name, { partition, fromOffset });
        for (const { record } of letters) ids.add(jobOf(record?.value).id);
        [fromOffset, hasMore] = [(letters.at(-1)?.offset ?? 0) + 1, letters.length > 0];
      }
    }
    return ids;
  }

  async #unfinished(): Promise<string[]> {
    const { partitions } = await this.#client.admin.queues.describe(this.#name);
    return partitions
      .filter(({ error, startOffset, endOffset }) => error !== undefined || startOffset !== endOffset)
      .map(({ partition, error, startOffset, endOffset }) => `partition ${partition}: ${error ?? `at ${startOffset} of ${endOffset}`}`);
  }

  async #produce(): Promise<void> {
    const { random, gaps } = this.#setting;
    const producer = this.#client.producer();
    const send = async (job: Job) => {
      const record = { key: job.key ?? null, value: JSON.stringify(job), ...(job.dueMs > 0 && { deliverAt: job.dueMs }) };
      const { partition } = await producer.send(this.topic, job.key === undefined ? { ...record, partition: job.id % PARTITIONS } : record);
      gaps.acknowledged(partition);
      this.#sent.push(job.id);
    };
    for (let id = 0; !this.#stop.signal.aborted; id++) {
      const key = random.chance(0.3) ? `k${random.below(KEYS)}` : undefined;
      const dueMs = random.chance(0.3) ? Date.now() + random.below(MAX_DELAY_MS) : 0;
      send({ id, key, dueMs }).catch((error: unknown) => this.#failures.push(`send of job ${id}: ${messageOf(error)}`));
      await setTimeout(SEND_EVERY_MS);
    }
    await producer.close({ deadlineMs: RECOVER_WITHIN_MS });
  }

  async #replaceWorkers(): Promise<void> {
    const { random } = this.#setting;
    const { signal } = this.#stop;
    while (this.#workers.length < WORKERS) this.#add();
    for (;;) {
      await setTimeout(random.between(4_000, 10_000), undefined, { signal }).catch(() => {});
      if (signal.aborted) return;
      const oldest = this.#workers.at(-WORKERS) as Worker;
      // On a busy machine, every worker could otherwise end before it has loaded its code.
      if (oldest.deliveries.size === 0) continue;
      const how = random.chance(0.7) ? 'SIGKILL' : 'SIGTERM';
      this.#tally.add(how === 'SIGKILL' ? 'workers killed' : 'workers stopped');
      this.#end(oldest, how);
      this.#add();
    }
  }

  #add(): void {
    const args = [join(import.meta.dirname, 'queue-worker.ts'), this.#setting.bootstrap, this.#name.group, this.topic];
    // Turn off the tracing that is meant for brokers.
    const env = { ...process.env, NODE_OPTIONS: '', FLOTILLA_TRACE: '', JEPSEN_LOGIN: JSON.stringify(this.#setting.login ?? {}) };
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    const worker: Worker = { child, ended: once(child, 'close'), deliveries: new Map(), killedAt: Number.POSITIVE_INFINITY };
    const number = this.#workers.push(worker);
    // A killed worker may leave a partial line.
    createInterface(child.stdout).on('line', (line) => line.endsWith('}') && this.#said(worker, JSON.parse(line) as WorkerLine));
    createInterface(child.stderr).on('line', (line) => this.#failures.push(`worker ${number}: ${line}`));
  }

  #end(worker: Worker, signal: 'SIGKILL' | 'SIGTERM'): void {
    if (signal === 'SIGKILL') worker.killedAt = Math.min(worker.killedAt, monotonicMs());
    worker.child.kill(signal);
  }

  #said({ deliveries }: Worker, line: WorkerLine): void {
    this.#tally.add(line.type);
    if (line.type === 'delivered') {
      const { job, attempt, earlyMs, at } = line;
      const open = { ended: Number.POSITIVE_INFINITY, isAccepting: false, accepted: undefined };
      deliveries.set(line.delivery, { id: job.id, key: job.key, attempt, earlyMs, begun: at, ...open });
      return;
    }
    const delivery = deliveries.get(line.delivery) as JobDelivery;
    if (line.type === 'accepted') delivery.accepted = line.at;
    else [delivery.ended, delivery.isAccepting] = [line.at, line.isAccepting];
  }
}
