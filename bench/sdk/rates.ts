/**
 * Measures the SDK alone and against a cluster: records per CPU second, an awaited `send` compared with a bare call, and `run` with per-key
 * ordering.
 */
import { create } from '@bufbuild/protobuf';
import { type TopicId, topicIdToBytes } from '../../src/base/ids.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { Acks, Data, ProduceRequestSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { grpcConnect } from '../../src/rpc/grpc-channel.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { type Figures, median } from '../figures.ts';
import { makeTopic } from '../measures.ts';
import { ENDLESS_TOPIC, endlessClient } from './endless-cluster.ts';

/** Includes the key. */
const RECORD_BYTES = 100;
const KEYS = Array.from({ length: 1000 }, (_, i) => `user-${1000 + i}`);
const VALUE = new Uint8Array(RECORD_BYTES - 9).fill(65);
const encoder = new TextEncoder();

export interface SdkAmount {
  /** Records sent and received per round, without a cluster. */
  readonly records: number;
  readonly rounds: number;
  /** Calls that are awaited one at a time. */
  readonly calls: number;
  /** Records that `run` handles. */
  readonly handled: number;
}

export const SDK: SdkAmount = { records: 1_000_000, rounds: 5, calls: 2_000, handled: 60_000 };
export const SMALL_SDK: SdkAmount = { records: 20_000, rounds: 1, calls: 50, handled: 1_000 };

export async function noteSdk(figures: Figures, { records, rounds, calls, handled }: SdkAmount): Promise<void> {
  const batch = batchOf(2_000);
  await using endless = await endlessClient({ partitions: 3, batch });
  const perCore = async (work: () => Promise<void>) => {
    const rates: number[] = [];
    for (let round = 0; round < rounds; round++) rates.push(records / (await cpuSeconds(work)));
    return median(rates);
  };
  const sent = await perCore(() => sendAll(endless, records));
  figures.note('send, unawaited, records a CPU second', sent, { atLeast: 500_000 });
  figures.note('receive, records a CPU second', await perCore(() => receiveAll(endless, records)), { atLeast: 1_000_000 });

  await using cluster = await DevCluster.start({ quiet: true });
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const { awaitedMs, bareMs } = await measureAwaited(client, calls);
  figures.note('await send, one after the other, p50 ms', awaitedMs);
  figures.note('a bare Produce call with the same record, p50 ms', bareMs);
  figures.note('await send, as a multiple of the bare call', awaitedMs / bareMs, { atMost: 1.25 });
  await noteRun(figures, client, handled);
}

/** The CPU time of all threads, including those of the garbage collector. */
async function cpuSeconds(work: () => Promise<void>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

/** Sends like an application that gets its records from elsewhere: in small groups, yielding to the event loop in between. */
async function sendAll(client: Client, records: number): Promise<void> {
  await using producer = client.producer();
  for (let sent = 0; sent < records; sent += KEYS.length) {
    for (const key of KEYS) void producer.send(ENDLESS_TOPIC, { key, value: VALUE });
    await new Promise((resolve) => setImmediate(resolve));
    await producer.ready();
  }
  await producer.flush();
}

/** Reads every field of each record. */
async function receiveAll(client: Client, records: number): Promise<void> {
  await using consumer = client.consumer({ topics: [ENDLESS_TOPIC], from: 'beginning' });
  let left = records;
  let total = 0;
  for await (const { key, value, headers, timestamp } of consumer) {
    total += timestamp + (key?.[0] ?? 0) + (value?.[0] ?? 0);
    for (const header of headers) total += header.key.length + (header.value?.[0] ?? 0);
    if (--left === 0) break;
  }
  if (!(total > 0)) throw new Error('The records were empty.');
}

function batchOf(records: number): Uint8Array {
  const builder = new BatchBuilder({ crc32c });
  const headers = [{ key: 'source', value: encoder.encode('web') }];
  for (let i = 0; i < records; i++) builder.append(encoder.encode(KEYS[i % KEYS.length]), VALUE, headers, Date.now());
  return builder.build();
}

/** Alternates the two kinds of call, so that changes in machine load affect both equally. */
async function measureAwaited(client: Client, calls: number): Promise<{ readonly awaitedMs: number; readonly bareMs: number }> {
  await makeTopic(client, 'awaited', 1);
  await using producer = client.producer();
  const bare = await bareProducer(client, 'awaited');
  const awaited: number[] = [];
  const called: number[] = [];
  const timed = async (times: number[], work: () => Promise<unknown>) => {
    const started = performance.now();
    await work();
    times.push(performance.now() - started);
  };
  for (let i = 0; i < calls; i++) {
    await timed(awaited, () => producer.send('awaited', { key: 'user-1000', value: VALUE }));
    await timed(called, () => bare.produce());
  }
  bare.close();
  // The first half is the warm-up.
  const half = calls / 2;
  return { awaitedMs: median(awaited.slice(half)), bareMs: median(called.slice(half)) };
}

/** Opens a raw produce stream to the leader of the topic's only partition. */
async function bareProducer(client: Client, topic: string): Promise<{ produce(): Promise<void>; close(): void }> {
  const [{ topicId, partitions }, { brokers }] = await Promise.all([client.admin.describeTopic(topic), client.admin.describeCluster()]);
  const address = brokers.find(({ brokerId }) => brokerId === partitions[0]?.leader)?.address;
  if (address === undefined) throw new Error(`${topic} has no leader.`);
  const channel = grpcConnect(address);
  const builder = new BatchBuilder({ crc32c });
  builder.append(encoder.encode('user-1000'), VALUE, [], Date.now());
  const common = {
    topicId: topicIdToBytes(topicId as TopicId),
    partition: 0,
    acks: Acks.QUORUM,
    timeoutMs: 30_000,
    recordBatch: builder.build(),
  };
  let answered = Promise.withResolvers<void>();
  const stream = channel.stream(
    Data.method.produce,
    {
      message: ({ results }) => {
        const error = results[0]?.error;
        if (error) answered.reject(new Error(error.message));
        else answered.resolve();
      },
      closed: () => answered.reject(new Error('The produce stream closed.')),
      drained: () => {},
    },
    {},
  );
  let correlation = 0;
  return {
    produce() {
      answered = Promise.withResolvers();
      stream.send(create(ProduceRequestSchema, { batches: [{ ...common, correlation: ++correlation }] }));
      return answered.promise;
    },
    close() {
      answered.promise.catch(() => {});
      stream.cancel();
      channel.close();
    },
  };
}

const CONCURRENCY = 64;
const HANDLER_MS = 5;

/** Runs 64 concurrent handlers of 5 ms each, with per-key ordering. */
async function noteRun(figures: Figures, client: Client, records: number): Promise<void> {
  await makeTopic(client, 'handled', 3);
  const producer = client.producer();
  for (let i = 0; i < records; i++) void producer.send('handled', { key: KEYS[i % KEYS.length] ?? '', value: String(i) });
  await producer.flush();
  await using subscription = client.subscribe('handled', { group: 'run' });
  const newest = new Map<string, number>();
  let handled = 0;
  let disordered = 0;
  let workedMs = 0;
  let firstMs = 0;
  let lastMs = 0;
  await subscription.run(
    async ({ keyBytes, valueBytes }) => {
      const startedMs = performance.now();
      firstMs ||= startedMs;
      const key = Buffer.from(keyBytes ?? []).toString();
      const value = Number(Buffer.from(valueBytes ?? []).toString());
      if (value <= (newest.get(key) ?? -1)) disordered++;
      await new Promise((resolve) => setTimeout(resolve, HANDLER_MS));
      newest.set(key, value);
      lastMs = performance.now();
      workedMs += lastMs - startedMs;
      if (++handled === records) subscription.stop();
    },
    { concurrency: CONCURRENCY },
  );
  // Node's timers can fire up to a millisecond late, so use the handlers' measured time.
  const ideal = CONCURRENCY / (workedMs / records);
  const rate = records / (lastMs - firstMs);
  figures.note('run with key order, records/s', rate * 1000);
  figures.note('run with key order, mean time of a handler, ms', workedMs / records);
  figures.note('run with key order, share of what the handlers leave', rate / ideal, { atLeast: 0.9 });
  figures.note('run with key order, records out of order', disordered, { atMost: 0 });
}
