/** Runs a load with the SDK, in this process. */
import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { build } from 'hdr-histogram-js';
import { type Client, connect, type Producer } from '../../src/client/index.ts';
import type { Load, LoadClient, Window } from './loads.ts';

/** At full rate, one record in this many has a promise and is timed. */
const BURST = 256;

export class SdkClient implements LoadClient {
  readonly pid = process.pid;
  readonly #bootstrap: string;
  /** In microseconds. */
  readonly #times = build();
  #records = 0;
  #keys = 0;
  #stop = new AbortController();
  #opened = new AsyncDisposableStack();
  #running: Promise<unknown> = Promise.resolve();
  #failure: unknown;

  constructor(bootstrap: string) {
    this.#bootstrap = bootstrap;
  }

  async startLoad(topic: string, load: Load): Promise<void> {
    [this.#stop, this.#opened] = [new AbortController(), new AsyncDisposableStack()];
    const value = randomBytes(load.bytes);
    const open = async () => this.#opened.use(await connect({ bootstrap: this.#bootstrap }));
    const producers: Producer[] = [];
    while (producers.length < load.producers) producers.push(this.#opened.use((await open()).producer()));
    await Promise.all(Array.from({ length: load.partitions }, (_, partition) => producers[0]?.send(topic, { value: null, partition })));
    const loops = producers.map((producer) => {
      if (load.rate > 0) return this.#sendAtRate(producer, topic, load, value);
      return load.producers > 1 ? this.#sendInTurn(producer, topic, value) : this.#sendAll(producer, topic, load, value);
    });
    if (load.rate > 0) loops.push(this.#consume(await open(), topic));
    this.#running = Promise.all(loops).catch(this.#fail);
  }

  async takeWindow(): Promise<Window> {
    if (this.#failure !== undefined) throw this.#failure;
    const at = (percentile: number) => this.#times.getValueAtPercentile(percentile) / 1_000;
    const window = { records: this.#records, p50Ms: at(50), p99Ms: at(99) };
    this.#records = 0;
    this.#times.reset();
    return window;
  }

  async stopLoad(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    await this.#opened.disposeAsync();
    if (this.#failure !== undefined) throw this.#failure;
  }

  readonly #fail = (error: unknown): void => {
    this.#failure ??= error;
  };

  #arrived(records: number, sinceMs: number): void {
    this.#records += records;
    this.#times.recordValue(Math.round((performance.now() - sinceMs) * 1_000));
  }

  async #sendAll(producer: Producer, topic: string, { isKeyed, flushRecords = Infinity }: Load, value: Uint8Array): Promise<void> {
    const next = () => (isKeyed ? { key: String(this.#keys++), value } : { value });
    let unflushed = 0;
    while (!this.#stop.signal.aborted) {
      const sinceMs = performance.now();
      let taken = 1;
      while (taken < BURST && producer.enqueue(topic, next())) taken++;
      producer.send(topic, next()).then(() => this.#arrived(taken, sinceMs), this.#fail);
      unflushed += taken;
      if (unflushed >= flushRecords) {
        await producer.flush();
        unflushed = 0;
      }
      await producer.ready();
      await nextTurn();
    }
    await producer.flush();
  }

  async #sendInTurn(producer: Producer, topic: string, value: Uint8Array): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const sinceMs = performance.now();
      await producer.send(topic, { key: String(this.#keys++), value });
      this.#arrived(1, sinceMs);
    }
  }

  /** A value begins with the time when it was due, so a pause counts for every record that it holds up. */
  async #sendAtRate(producer: Producer, topic: string, { rate }: Load, value: Buffer): Promise<void> {
    for (let dueMs = performance.now(); !this.#stop.signal.aborted; dueMs += 1_000 / rate) {
      while (performance.now() < dueMs) await sleep(1);
      const stamped = Buffer.from(value);
      stamped.writeDoubleBE(dueMs);
      producer.send(topic, { key: String(this.#keys++), value: stamped }).catch(this.#fail);
    }
  }

  async #consume(client: Client, topic: string): Promise<void> {
    const consumer = client.consumer({ topics: [topic], from: 'beginning' });
    this.#stop.signal.addEventListener('abort', () => void consumer.close().catch(this.#fail));
    for await (const batch of consumer.batches())
      for (const { value } of batch.records)
        if (value !== null) this.#arrived(1, new DataView(value.buffer, value.byteOffset).getFloat64(0));
  }
}
