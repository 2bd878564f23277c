/**
 * The queue workload sends jobs, some for later, to workers that join, leave and are killed. Each job must end accepted or dead. None may
 * have two workers, come early, or come again after its acknowledgement.
 */
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, connect } from '../../../src/client/index.ts';
import { checkJobs } from '../checker/jobs.ts';
import { leaderOf } from './leader.ts';
import { MAX_DELAY_MS, PARTITIONS, QueueGroup } from './queue-group.ts';
import type { Job } from './queue-worker.ts';
import { RECOVER_WITHIN_MS, throughputRecovers } from './recovery.ts';
import type { Findings, Workload, WorkloadContext } from './workload.ts';

const WORKERS = 3;
const KEYS = 50;
const SEND_EVERY_MS = 20;

export class QueueWorkload implements Workload {
  readonly topic = 'jepsen-queue';
  readonly #client: Client;
  readonly #setting: WorkloadContext;
  readonly #stop = new AbortController();
  readonly #failures: string[] = [];
  readonly #sent: number[] = [];
  readonly #group: QueueGroup;
  #work: Promise<unknown> = Promise.resolve();

  private constructor(client: Client, setting: WorkloadContext) {
    this.#client = client;
    this.#setting = setting;
    this.#group = new QueueGroup(client, setting, { topic: this.topic, group: 'jepsen-workers' });
  }

  static async start(setting: WorkloadContext): Promise<QueueWorkload> {
    const client = await connect({ bootstrap: setting.bootstrap, ...setting.login });
    const workload = new QueueWorkload(client, setting);
    // Small segments make a restarted broker begin from a snapshot of the queue.
    await client.admin.createTopic({ name: workload.topic, partitions: PARTITIONS, replicas: 3, configs: { 'segment.ms': '10000' } });
    workload.#work = workload.#produce();
    await workload.#group.start(WORKERS, { 'share.ordering': 'key' });
    return workload;
  }

  leader(): Promise<number> {
    return leaderOf(this.#client, this.topic);
  }

  async finish(): Promise<Findings> {
    const throughput = await throughputRecovers(this.#setting.gaps);
    this.#stop.abort();
    await this.#work;
    const { deliveries, dead, accepted, summary, failures } = await this.#group.finish();
    await this.#client.close();
    return {
      acknowledged: accepted,
      summary: [`${this.#sent.length} jobs, ${summary}`, ...throughput.summary],
      anomalies: checkJobs({ sent: this.#sent, deliveries, dead }),
      failures: [...this.#failures, ...throughput.failures, ...failures],
    };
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
}
