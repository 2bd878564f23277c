/**
 * The compaction workload sends keyed records to a topic with small segments that are compacted often. At the end, each key must have its
 * newest value, deleted keys must be gone, and no offset may ever have held two different records.
 */
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, type ConsumedBatch, connect } from '../../../src/client/index.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Poll } from '../history.ts';
import { leaderOf } from './leader.ts';
import { Recorder } from './recorder.ts';
import { RECOVER_WITHIN_MS, throughputRecovers } from './recovery.ts';
import type { Findings, Workload, WorkloadContext } from './workload.ts';

const PARTITIONS = 3;
const PRODUCERS = 2;
const SEND_EVERY_MS = 5;
/** After this many records, an active key is replaced by a new one. Retired keys show what compaction did to them. */
const RECORDS_A_KEY = 30;
const KEYS_AT_ONCE = 10;
const TOMBSTONES = 0.1;
const START_OVER_EVERY_MS = 10_000;
const CONFIGS = {
  'cleanup.policy': 'compact',
  'segment.bytes': '50000',
  'min.cleanable.dirty.ratio': '0.1',
  // Longer than it takes to read the whole topic.
  'delete.retention.ms': '20000',
};
const CLEAN_EVERY_MS = 1_000;
const PADDING = '.'.repeat(300);
const text = new TextDecoder();

export class CompactionWorkload implements Workload {
  readonly topic = 'jepsen-compacted';
  readonly #client: Client;
  readonly #setting: WorkloadContext;
  readonly #recorder: Recorder;
  readonly #failures: string[] = [];
  readonly #stopProducing = new AbortController();
  readonly #stopConsuming = new AbortController();
  #producing: Promise<void>[] = [];
  #consuming: Promise<void> = Promise.resolve();
  #consumers = 0;

  private constructor(client: Client, setting: WorkloadContext) {
    this.#client = client;
    this.#setting = setting;
    this.#recorder = new Recorder(setting.history);
  }

  static async start(setting: WorkloadContext): Promise<CompactionWorkload> {
    const client = await connect({ bootstrap: setting.bootstrap, ...setting.login });
    const workload = new CompactionWorkload(client, setting);
    await client.admin.alterBrokerConfigs(undefined, { set: { 'log.cleaner.backoff.ms': String(CLEAN_EVERY_MS) } });
    await client.admin.createTopic({ name: workload.topic, partitions: PARTITIONS, replicas: 3, configs: CONFIGS });
    workload.#producing = Array.from({ length: PRODUCERS }, (_, at) => workload.#produce(at + 1, setting.random.fork()));
    workload.#consuming = workload.#startOver();
    return workload;
  }

  leader(): Promise<number> {
    return leaderOf(this.#client, this.topic);
  }

  async finish(): Promise<Findings> {
    const throughput = await throughputRecovers(this.#setting.gaps);
    this.#stopProducing.abort();
    await Promise.all(this.#producing);
    this.#stopConsuming.abort();
    await this.#consuming;
    const left = await this.#survivors();
    await this.#client.close();
    const judged = this.#recorder.judge();
    if (left >= judged.acknowledged) this.#failures.push('nothing was compacted: the run proves nothing');
    return {
      ...judged,
      summary: [...judged.summary, `${left} of ${judged.acknowledged} records are left after compaction`, ...throughput.summary],
      failures: [...this.#failures, ...throughput.failures],
    };
  }

  async #produce(producer: number, random: SeededRandom): Promise<void> {
    const handle = this.#client.producer();
    for (let count = 0; !this.#stopProducing.signal.aborted; count++) {
      const number = Math.floor(count / RECORDS_A_KEY) + random.below(KEYS_AT_ONCE);
      void this.#send(handle, producer, count, number, random.chance(TOMBSTONES));
      await setTimeout(SEND_EVERY_MS);
    }
    await handle.close({ deadlineMs: RECOVER_WITHIN_MS });
  }

  async #send(handle: ReturnType<Client['producer']>, producer: number, count: number, number: number, tombstone: boolean): Promise<void> {
    const partition = number % PARTITIONS;
    const key = `${producer}/${number}`;
    const id = `${producer}.${count}`;
    const sent = { type: 'send', partition, value: id, producer, key, tombstone, begun: this.#recorder.now() } as const;
    try {
      const { offset } = await handle.send(this.topic, { partition, key, value: tombstone ? null : PADDING, headers: { id } });
      this.#setting.gaps.acknowledged(partition);
      this.#recorder.record({ ...sent, outcome: 'ok', offset, ended: this.#recorder.now() });
    } catch (error) {
      this.#failures.push(`send of ${id}: ${messageOf(error)}`);
      this.#recorder.record({ ...sent, outcome: 'info', ended: this.#recorder.now() });
    }
  }

  /** Repeatedly reads from the beginning while compaction removes records. */
  async #startOver(): Promise<void> {
    while (!this.#stopConsuming.signal.aborted) {
      const consumer = ++this.#consumers;
      const signal = AbortSignal.any([this.#stopConsuming.signal, AbortSignal.timeout(START_OVER_EVERY_MS)]);
      try {
        await using handle = this.#client.consumer({ topics: [this.topic], from: 'beginning', signal });
        for await (const batch of handle.batches()) {
          this.#recorder.record({ type: 'poll', consumer, partition: batch.partition, records: read(batch), at: this.#recorder.now() });
        }
      } catch (error) {
        if (!signal.aborted) this.#failures.push(`consumer ${consumer}: ${messageOf(error)}`);
      }
    }
  }

  /** Reads all remaining records and returns their number. */
  async #survivors(): Promise<number> {
    const found = Array.from({ length: PARTITIONS }, (): Poll['records'][number][] => []);
    const signal = AbortSignal.timeout(RECOVER_WITHIN_MS);
    try {
      await using handle = this.#client.consumer({ topics: [this.topic], from: 'beginning', until: 'end', signal });
      for await (const batch of handle.batches()) found[batch.partition]?.push(...read(batch));
    } catch (error) {
      this.#failures.push(`reading back: ${messageOf(error)}`);
      return 0;
    }
    const consumer = ++this.#consumers;
    for (const [partition, records] of found.entries()) {
      this.#recorder.record({ type: 'poll', consumer, partition, records, at: this.#recorder.now() });
      this.#recorder.record({ type: 'survivors', partition, records });
    }
    return found.flat().length;
  }
}

/** A header identifies the record, because a tombstone has no value. */
function read({ records }: ConsumedBatch): Poll['records'] {
  return records.map(({ offset, headers }) => ({ offset, value: text.decode(headers[0]?.value ?? undefined) }));
}
