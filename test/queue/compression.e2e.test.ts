/** A real broker decompresses a queue's large batches in another thread, which the simulator does not have. */

import { compressSync } from 'snappy';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { lz4Compression } from '../../src/platform/compression/lz4.ts';
import { snappyCompression } from '../../src/platform/compression/snappy.ts';
import { DevCluster } from '../dev-cluster.ts';

let cluster: DevCluster;
beforeAll(async () => {
  cluster = await DevCluster.start({ brokers: 1, quiet: true });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** As librdkafka writes it, without xerial's framing. */
const rawSnappy = { ...snappyCompression, compress: (bytes: Uint8Array) => compressSync(bytes) };

test.each([
  ['gzip', 'gzip', []],
  ['zstd', 'zstd', []],
  ['lz4', 'lz4', [lz4Compression]],
  ['snappy', 'snappy', [snappyCompression]],
  ['raw-snappy', 'snappy', [rawSnappy]],
] as const)('a queue delivers a large %s batch', async (topic, compression, codecs) => {
  await using client = await connect({ bootstrap: cluster.bootstrap, codecs });
  await client.admin.createTopic({ name: topic, partitions: 1 });
  const value = Buffer.alloc(600_000, 'job');
  await client.producer({ compression }).send(topic, { value });
  await using queue = client.queue(topic, { group: topic });
  const jobs = await queue.receive({ waitMs: 10_000 });
  expect(jobs.map((job) => value.equals(job.value!))).toEqual([true]);
  expect(await jobs[0]!.ack()).toBe(true);
});
