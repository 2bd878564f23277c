import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { expect } from 'vitest';
import { type ErrorCode, FlotillaError } from '../../src/base/errors.ts';
import type { Call } from '../../src/broker/operations/call.ts';
import { Client } from '../../src/client/client.ts';
import type { Consumer } from '../../src/client/consumer/consumer.ts';
import type { ConsumerRecord } from '../../src/client/consumer/fetch-buffer.ts';
import type { ConsumerOptions } from '../../src/client/consumer/options.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { loadCron } from '../../src/features/schedules/calendar.ts';
import {
  Data,
  type FetchRequest,
  type FetchResponse,
  type FetchResult,
  type ProduceBatchSchema,
  type ProduceRequest,
  ProduceRequestSchema,
  type ProduceResponse,
  type ProduceResult,
} from '../../src/gen/flotilla/v1/data_pb.ts';
import { nodeCompressions } from '../../src/platform/compression/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { maxTimestampOf } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { Connect, RpcChannel, RpcStream } from '../../src/rpc/types.ts';
import { SimCluster, type SimClusterOptions } from '../../src/testing/world/cluster.ts';
import { leftOver, stopAll } from '../sim/resource-leaks.ts';
import { call } from './operations/one-of-three.ts';

// An import takes real time, and simulated time would run on meanwhile.
await loadCron();

export type ProduceBatchInit = MessageInitShape<typeof ProduceBatchSchema>;

interface StartedCluster {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly connect: Connect;
  readonly clientHost: string;
}

/**
 * Production brokers in simulation, three by default, with the production SDK on a machine of its own. Use the options of `start` for
 * another cluster, and extend this class only to add the steps and checks of a feature.
 */
export class SimWorld implements AsyncDisposable {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly connect: Connect;
  /** Of the client's machine. */
  readonly #name: string;

  protected constructor({ cluster, client, connect, clientHost }: StartedCluster) {
    this.#name = clientHost;
    this.cluster = cluster;
    this.client = client;
    this.connect = connect;
  }

  static async start(options: Partial<SimClusterOptions> = {}): Promise<SimWorld> {
    return new SimWorld(await SimWorld.startCluster(options));
  }

  /** Starts the brokers, waits until they are ready, and connects the client. A subclass passes the result to its constructor. */
  protected static async startCluster(options: Partial<SimClusterOptions>): Promise<StartedCluster> {
    const settings = { 'flotilla.wal.file.bytes': '16MiB', ...options.settings };
    const cluster = new SimCluster({ seed: 11, brokers: 3, ...options, settings });
    await cluster.startAll();
    const { signal } = new AbortController();
    await cluster.time.settle(Promise.all(cluster.machines.map(({ broker }) => broker?.ready(signal))), 30_000);
    const { environment, connect } = cluster.client(`${options.hostPrefix ?? ''}client`);
    const compression = new CompressionTable(nodeCompressions);
    const platform = { environment, connect, compression, crc32c };
    const client = await cluster.time.settle(Client.open(platform, { bootstrap: cluster.bootstrap }), 30_000);
    return { cluster, client, connect, clientHost: environment.name };
  }

  settle<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    return this.cluster.time.settle(promise, withinMs);
  }

  /** Checks that the promise rejects with this code and a matching message, and returns the error. */
  async refused(promise: Promise<unknown>, code: ErrorCode, message: RegExp): Promise<FlotillaError> {
    const error = await this.settle(
      promise.then(
        (value) => new Error(`expected ${code}, got ${JSON.stringify(value)}`),
        (thrown: unknown) => thrown,
      ),
    );
    expect(error).toBeInstanceOf(FlotillaError);
    expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
    return error as FlotillaError;
  }

  /** Waits until a running broker is ready. */
  ready(id: number): Promise<void> {
    const { broker } = this.cluster.machine(id);
    if (broker === undefined) throw new Error(`broker ${id} has never run`);
    return this.settle(broker.ready(new AbortController().signal));
  }

  /** Starts a broker that is down, and waits until it is ready. */
  async restart(id: number): Promise<void> {
    await this.settle(this.cluster.start(id));
    await this.ready(id);
  }

  /** Returns the operations that a broker offers to clients of any protocol. */
  async served(brokerId: number): Promise<ServedOperations> {
    const { operations } = this.cluster.machine(brokerId);
    if (operations === undefined) throw new Error(`broker ${brokerId} has never run`);
    return this.settle(operations);
  }

  /** Runs an operation on a broker, as an anonymous caller. */
  async ask<T>(brokerId: number, operation: (served: ServedOperations, call: Call) => Promise<T> | T): Promise<T> {
    const served = await this.served(brokerId);
    return this.settle(Promise.resolve(operation(served, call)));
  }

  /** Cuts the power of all brokers at once, and restarts them. */
  async restartAll(): Promise<void> {
    const { machines } = this.cluster;
    for (const { id } of machines) this.cluster.powerCut(id);
    await this.settle(Promise.all(machines.map(({ id }) => this.cluster.start(id))));
  }

  async createTopic(name: string, configs: Readonly<Record<string, string>> = {}): Promise<Topic> {
    const replicas = Math.min(3, this.cluster.machines.length);
    const { topicId } = await this.settle(this.client.admin.createTopic({ name, partitions: 1, replicas, configs }));
    return { name, topicId: Uint8Array.from(Buffer.from(topicId, 'hex')) };
  }

  async leaderOf({ name }: Topic): Promise<number> {
    const { topics } = await this.settle(this.client.admin.describeCluster());
    const leader = topics.find((topic) => topic.name === name)?.partitions[0]?.leader;
    if (leader === undefined) throw new Error(`${name} has no leader`);
    return leader;
  }

  async send(topic: Topic, ...values: string[]): Promise<number[]> {
    const producer = this.client.producer();
    const sent = await this.settle(Promise.all(values.map((value) => producer.send(topic.name, { value }))));
    await this.settle(producer.close());
    return sent.map(({ offset }) => offset);
  }

  /** Appends a batch whose records nobody has looked at, as releases before feature level 9 did. */
  async storeUnchecked(topic: Topic, batch: Uint8Array): Promise<void> {
    const { broker } = await (this.cluster.machine(await this.leaderOf(topic)).operations as Promise<ServedOperations>);
    const time = maxTimestampOf(batch);
    const inspection = { oldestTimestamp: time, newestTimestamp: time, hasUntimed: false, largestRecordBytes: 0, keyless: [] };
    const partition = broker.partitions.find(broker.partitions.topicIdOf(topic.name), 0);
    const deadlineMs = broker.environment.monotonicMs() + 30_000;
    await this.settle(partition.produce(batch, { acks: 'quorum', leaderEpoch: 0, deadlineMs, inspection }));
  }

  /** Every record of the topic. */
  async readAll(topic: Topic, count: number, options: Partial<ConsumerOptions> = {}): Promise<string[]> {
    const consumer = this.client.consumer({ topics: [topic.name], from: 'beginning', ...options });
    const records = await this.take(consumer, count);
    await this.settle(consumer.close());
    return records.map(textOf);
  }

  async take(consumer: Consumer, count: number): Promise<ConsumerRecord[]> {
    const records: ConsumerRecord[] = [];
    const iterator = consumer[Symbol.asyncIterator]();
    while (records.length < count) {
      const { value, done } = await this.settle(iterator.next());
      if (done) throw new Error(`the consumer ended after ${records.length} records`);
      records.push(value);
    }
    return records;
  }

  /** Opens a raw produce stream, as a client without the SDK would. */
  produceStream(brokerId: number, connect: Connect = this.connect): RawProduce {
    return new RawProduce(this, connect(`${this.cluster.machine(brokerId).host}:9000`));
  }

  fetchStream(brokerId: number, connect: Connect = this.connect): RawFetch {
    return new RawFetch(connect(`${this.cluster.machine(brokerId).host}:9000`));
  }

  /** Checks that no broker failed. Every test ends with this. */
  assertAllUp(): void {
    expect(this.cluster.failures).toEqual([]);
    expect(this.cluster.machines.filter(({ isUp }) => !isUp).map(({ id }) => id)).toEqual([]);
  }

  /** Checks that no broker failed, and kills them all. Unlike disposal, this works for a cluster that cannot stop cleanly. */
  async killAll(): Promise<void> {
    expect(this.cluster.failures.map(({ message }) => message)).toEqual([]);
    await this.settle(this.client.close({ deadlineMs: 0 }));
    for (const { id } of this.cluster.machines) this.cluster.kill(id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.settle(this.client.close({ deadlineMs: 0 }));
    // Streams that a test opened itself may still be open.
    expect([...leftOver(this.cluster)].filter(({ whose, what }) => whose === this.#name && what.startsWith('a timer'))).toEqual([]);
    await stopAll(this.cluster);
    for (const { id } of this.cluster.machines) this.cluster.kill(id);
  }
}

export interface Topic {
  readonly name: string;
  readonly topicId: Uint8Array;
}

/** The state of a stream: 'open', or how it ended. */
export type StreamState = 'open' | Error | undefined;

export class RawFetch {
  readonly results: FetchResult[] = [];
  closedWith: StreamState = 'open';
  readonly stream: RpcStream<FetchRequest>;

  constructor(channel: RpcChannel) {
    const message = (response: FetchResponse) => void this.results.push(...response.results);
    const closed = (error: Error | undefined) => {
      this.closedWith = error;
    };
    this.stream = channel.stream(Data.method.fetch, { message, closed, drained: () => undefined }, {});
  }
}

export class RawProduce {
  readonly results: ProduceResult[] = [];
  closedWith: StreamState = 'open';
  readonly stream: RpcStream<ProduceRequest>;
  readonly #world: SimWorld;

  constructor(world: SimWorld, channel: RpcChannel) {
    this.#world = world;
    const message = (response: ProduceResponse) => void this.results.push(...response.results);
    const closed = (error: Error | undefined) => {
      this.closedWith = error;
    };
    this.stream = channel.stream(Data.method.produce, { message, closed, drained: () => undefined }, {});
  }

  send(...batches: ProduceBatchInit[]): boolean {
    return this.stream.send(create(ProduceRequestSchema, { batches }));
  }

  /** Sends the batches, and resolves with their results in order. */
  async produce(...batches: ProduceBatchInit[]): Promise<ProduceResult[]> {
    const from = this.results.length;
    this.send(...batches.map((batch, correlation) => ({ correlation, ...batch })));
    const answered = () => this.results.length >= from + batches.length || this.closedWith !== 'open';
    if (!(await this.#world.cluster.time.runUntil(answered, 60_000))) throw new Error('no answer');
    return this.results.slice(from).sort((a, b) => a.correlation - b.correlation);
  }
}

export function textOf(record: { readonly value: Uint8Array | null }): string {
  return new TextDecoder().decode(record.value ?? undefined);
}
