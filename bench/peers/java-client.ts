/** Drives Loads.java, which runs Kafka's Java client against any cluster that speaks the Kafka protocol. */
import { join } from 'node:path';
import { KAFKA_VERSION, kafkaJars } from '../../test/interop/java/jvm.ts';
import type { Load, LoadClient, Window } from '../steady/loads.ts';
import { JavaProgram } from './java-program.ts';
import { PARTITIONS, RECORD_BYTES, recordsToMB, type Topics } from './system.ts';

export class JavaClient implements Topics, LoadClient, Disposable {
  readonly #program: JavaProgram;

  private constructor(program: JavaProgram) {
    this.#program = program;
  }

  static async start(bootstrap: string): Promise<JavaClient> {
    // The tests' JVM options turn the optimizing compiler off, so they are not used here.
    const java = ['java', '-Xmx1g', '-cp', join(await kafkaJars(KAFKA_VERSION, 'client'), '*')];
    return new JavaClient(new JavaProgram([...java, join(import.meta.dirname, 'Loads.java'), bootstrap, String(RECORD_BYTES)]));
  }

  get pid(): number {
    return this.#program.pid;
  }

  async createTopic(topic: string, partitions = PARTITIONS): Promise<void> {
    await this.#program.request('create', topic, partitions);
  }

  async deleteTopic(topic: string): Promise<void> {
    await this.#program.request('delete', topic);
  }

  /** Returns the leader of partition 0. */
  async leaderOf(topic: string): Promise<number> {
    const [leader = Number.NaN] = await this.#program.request('leader', topic);
    return leader;
  }

  /** Produces as fast as possible, without keys. `file` holds one value per line. Without it, each value is 1 KiB of random bytes. */
  async produce(topic: string, records: number, settings: readonly string[], file = '-'): Promise<{ seconds: number; sentBytes: number }> {
    const [seconds = Number.NaN, sentBytes = Number.NaN] = await this.#program.request('produce', topic, records, file, ...settings);
    return { seconds, sentBytes };
  }

  async produceMBs(topic: string, records: number, settings: readonly string[]): Promise<number> {
    return recordsToMB(records) / (await this.produce(topic, records, settings)).seconds;
  }

  /** Reads from the beginning, without a group. */
  async consumeMBs(topic: string, records: number): Promise<number> {
    const [seconds = Number.NaN] = await this.#program.request('consume', topic, records);
    return recordsToMB(records) / seconds;
  }

  /** Measures the time until partition 0 acknowledges a record. Without a rate, one record is in flight. */
  async latency(topic: string, records: number, perSecond = 0): Promise<{ p50Ms: number; p99Ms: number; maxMs: number }> {
    const [p50Ms = Number.NaN, p99Ms = Number.NaN, maxMs = Number.NaN] = await this.#program.request('latency', topic, records, perSecond);
    return { p50Ms, p99Ms, maxMs };
  }

  async startLoad(topic: string, load: Load): Promise<void> {
    const { partitions, bytes, isKeyed, batchBytes, bufferBytes, producers, rate, isUnread = false, flushRecords = 0 } = load;
    const numbers = [partitions, bytes, Number(isKeyed), batchBytes, producers, rate, Number(isUnread), bufferBytes, flushRecords];
    await this.#program.request('start', topic, ...numbers);
  }

  async takeWindow(): Promise<Window> {
    const [records = Number.NaN, p50Ms = Number.NaN, p99Ms = Number.NaN] = await this.#program.request('window');
    return { records, p50Ms, p99Ms };
  }

  async stopLoad(): Promise<void> {
    await this.#program.request('stop');
  }

  [Symbol.dispose](): void {
    this.#program[Symbol.dispose]();
  }
}
