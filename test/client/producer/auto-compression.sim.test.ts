/** Tests `compression: 'auto'`, first in a partition's queue with compression jobs that the test completes, then with simulated brokers. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import {
  AutoCompression,
  GATHERED_BYTES,
  MAX_BACKGROUND_BATCHES,
  MIN_BACKGROUND_BYTES,
} from '../../../src/client/producer/auto-compression.ts';
import type { ProducerBatch } from '../../../src/client/producer/batch.ts';
import { checkOptions } from '../../../src/client/producer/options.ts';
import { MAX_IN_FLIGHT } from '../../../src/client/producer/partition-queue.ts';
import { gzipCompression, nodeCompressions, quickZstd as zstd } from '../../../src/platform/compression/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { validateBatch } from '../../../src/record/batch.ts';
import type { BatchBuilder } from '../../../src/record/builder.ts';
import { type BackgroundCompression, CompressionTable } from '../../../src/record/compression.ts';
import type { Compression } from '../../../src/record/types.ts';
import { SimWorld } from '../../broker/sim-world.ts';
import { append, FakeOwner, numbers, refused, send } from './queue-owner.ts';

const LARGE = 2 * MIN_BACKGROUND_BYTES;
const codecsOf = (batches: readonly ProducerBatch[]) =>
  batches.map(({ bytes }) => validateBatch(bytes!, { crc32c, maxBytes: 2 * LARGE }).compression);
const noise = (seed: number, outputLength: number) => createHash('shake128', { outputLength }).update(String(seed)).digest();

it('chooses zstd, and no other codec', () => {
  const chosen = (codecs: readonly Compression[]) => {
    const compression = new CompressionTable(codecs);
    return checkOptions({ warnOnce: () => {} }, { compression: ' Auto' }, { compression, crc32c }).queues.auto?.codec.name;
  };
  expect([nodeCompressions, [gzipCompression]].map(chosen)).toEqual(['zstd', undefined]);
});

it('output from a background thread decompresses to the input', async () => {
  for (const plain of [Buffer.alloc(LARGE, 'flotilla'), noise(1, LARGE)]) {
    expect(plain.equals(zstd.decompress(await zstd.compressInBackground!(plain), LARGE))).toBe(true);
  }
});

it('decides separately for each topic', () => {
  const auto = new AutoCompression(zstd);
  for (let at = 0; at < 8; at++) expect(auto.now('noise', noise(at, 5_000))).toBeUndefined();
  expect([auto.now('noise', new Uint8Array(5_000)), auto.now('zeros', new Uint8Array(5_000))]).toEqual([undefined, expect.any(Uint8Array)]);
});

describe('with threads', () => {
  async function threadedQueue(codec: Compression = zstd) {
    const owner = new FakeOwner();
    const jobs: (() => void)[] = [];
    const compressInBackground = (bytes: Uint8Array) =>
      new Promise<void>((resolve) => jobs.push(resolve)).then(() => codec.compress(bytes));
    const auto = new AutoCompression({ ...codec, compressInBackground });
    const builders: BatchBuilder[] = [];
    const queue = await owner.queueOf({ auto, builders, maxBatchBytes: LARGE });
    const finish = (...which: number[]) => {
      for (const at of which) jobs[at]!();
      return owner.brokers.time.run(0);
    };
    return { owner, queue, builders, jobs, finish };
  }

  it('sends batches in order, whichever is compressed first', async () => {
    const { owner, queue, finish } = await threadedQueue();
    append(queue, 2, LARGE);
    append(queue, 1, 500);
    await finish(1);
    expect(send(queue)).toEqual([]);
    const { woken } = owner.wireTo('b1:9400');
    woken.length = 0;
    await finish(0);
    expect(woken).toEqual([true]);
    const batches = send(queue);
    expect(batches.map(({ baseSequence }) => baseSequence)).toEqual([0, 1, 2]);
    expect(codecsOf(batches)).toEqual(['zstd', 'zstd', 'none']);
  });

  it("reuses a batch's buffer only after the batch is compressed", async () => {
    const { queue, builders, finish } = await threadedQueue();
    append(queue, 1, LARGE);
    send(queue);
    expect(builders).toHaveLength(0);
    await finish(0);
    expect(builders).toHaveLength(1);
  });

  it('limits the number of batches that are compressed at once', async () => {
    const { queue, jobs, finish } = await threadedQueue();
    append(queue, 10, LARGE);
    expect(jobs).toHaveLength(MAX_BACKGROUND_BATCHES);
    await finish(0);
    expect(jobs).toHaveLength(MAX_BACKGROUND_BATCHES + 1);
  });

  it('holds back compressed batches while others wait for a thread, up to a limit', async () => {
    const { queue, finish } = await threadedQueue({ ...zstd, compress: () => new Uint8Array(9) });
    const gathered = 8;
    append(queue, 2 * gathered, GATHERED_BYTES / gathered);
    for (let at = 0; at < gathered - 1; at++) await finish(at);
    expect(send(queue)).toEqual([]);
    await finish(gathered - 1);
    expect(send(queue)).toHaveLength(MAX_IN_FLIGHT);
    await finish(gathered);
    expect(queue.unsettled().findIndex(({ compressing }) => compressing)).toBe(gathered);
  });

  it('sends a batch uncompressed if the codec fails', async () => {
    const compress = () => {
      throw new Error('out of memory');
    };
    const { queue, finish } = await threadedQueue({ ...zstd, compress });
    append(queue, 1, LARGE);
    append(queue, 1, 5_000);
    await finish(0);
    expect(codecsOf(send(queue))).toEqual(['none', 'none']);
  });

  it('never sends a batch that expired or whose queue closed during compression', async () => {
    const { owner, queue, finish } = await threadedQueue();
    const late = append(queue, 1, LARGE);
    expect(send(queue)).toEqual([]);
    queue.expire(owner.brokers.environment.monotonicMs() + 10_000);
    const closed = append(queue, 1, LARGE);
    expect(send(queue)).toEqual([]);
    queue.close(new FlotillaError('CLOSED', 'sent'), new FlotillaError('CLOSED', 'unsent'));
    await finish(0, 1);
    expect(send(queue)).toEqual([]);
    expect([...late, ...closed]).toMatchObject([{ message: expect.stringContaining('It was not appended') }, { message: 'unsent' }]);
  });

  it('splits a compressed batch that is too large for the topic, and keeps its sequence numbers', async () => {
    const { owner, queue, finish } = await threadedQueue();
    append(queue, 4, 30_000);
    send(queue);
    await finish(0);
    queue.receive(send(queue)[0]!, refused('MESSAGE_TOO_LARGE'));
    await owner.brokers.time.run(0);
    const halves = send(queue);
    expect([numbers(halves).flat(), codecsOf(halves)]).toEqual([
      [0, 2, 2, 2],
      ['zstd', 'zstd'],
    ]);
  });
});

it('delivers data of changing compressibility once and in order, across a leader failure and in a transaction', async () => {
  await using world = await SimWorld.start();
  const { environment, connect } = world.cluster.client('writer');
  const compressInBackground = (bytes: Uint8Array) =>
    new Promise<Uint8Array>((resolve) => environment.after(environment.uint32() % 8, () => resolve(zstd.compress(bytes))));
  const autoCodec: BackgroundCompression = { ...zstd, compressInBackground };
  const client = await world.settle(Client.open({ environment, connect, crc32c, autoCodec }, { bootstrap: world.cluster.bootstrap }));
  const topic = await world.createTopic('mixed');
  const producer = client.producer({ compression: 'auto', maxBatchBytes: 80_000, maxBufferedBytes: 400_000 });
  const sent: Buffer[] = [];
  /** Returns the ratio of the records' size on the wire to their original size. */
  const share = async (sender: Pick<typeof producer, 'send'>, count: number, make: (at: number) => Buffer) => {
    const values = Array.from({ length: count }, (_, at) => make(sent.length + at));
    sent.push(...values);
    const before = client.statistics.sent.bytes;
    await Promise.all(values.map((value) => sender.send(topic.name, { value })));
    return (client.statistics.sent.bytes - before) / (count * 10_000);
  };
  const json = (at: number) => Buffer.alloc(10_000, `{"flight":${at}}`);

  expect(await world.settle(share(producer, 30, json))).toBeLessThan(0.1);
  expect(await world.settle(share(producer, 50, (at) => noise(at, 10_000)))).toBeGreaterThan(1);
  const leader = await world.leaderOf(topic);
  environment.after(3, () => world.cluster.kill(leader));
  // The first of these are sent uncompressed, until the pause that the incompressible data caused is over.
  expect(await world.settle(share(producer, 150, json))).toBeLessThan(0.9);
  expect(await world.settle(producer.transaction((tx) => share(tx, 30, json)))).toBeLessThan(0.1);
  await world.settle(client.close());

  const consumer = world.client.consumer({ topics: [topic.name], from: 'beginning', isolation: 'read_committed' });
  const records = await world.take(consumer, sent.length);
  expect(records.findIndex(({ value }, at) => !sent[at]!.equals(value!))).toBe(-1);
  await world.settle(consumer.close());
});
