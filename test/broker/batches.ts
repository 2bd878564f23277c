import { loadConfig } from '../../src/broker/config/config.ts';
import type { TopicConfig } from '../../src/broker/config/topic-config.ts';
import { Partition } from '../../src/broker/partition/partition.ts';
import { nodeCompressions } from '../../src/platform/compression/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { type FakeReplica, topicId } from './fake-replica.ts';
import type { ManualEnvironment } from './manual-environment.ts';

export const defaults: TopicConfig = loadConfig({ set: ['node.id=1'] }).topicDefaults;

/** A batch of `count` records, as a producer builds it. */
export function batch(
  count: number,
  options: { producer?: [id: number, epoch: number, sequence: number]; timestamp?: number; value?: string; isTransactional?: boolean } = {},
): Uint8Array {
  const builder = new BatchBuilder({ crc32c, isTransactional: options.isTransactional });
  for (let i = 0; i < count; i++) builder.append(null, new TextEncoder().encode(options.value ?? 'v'), [], options.timestamp ?? 1_000_000);
  if (options.producer !== undefined) builder.setProducer(...options.producer);
  return builder.build();
}

export async function openPartition(
  fake: FakeReplica,
  environment: ManualEnvironment,
  config: Partial<TopicConfig> = {},
): Promise<Partition> {
  const partition = new Partition(fake.replica, {
    topicId,
    topic: 'orders',
    partition: 0,
    config: { ...defaults, ...config },
    environment,
    crc32c,
    compression: new CompressionTable(nodeCompressions),
  });
  fake.owner = partition.state;
  await partition.state.restore();
  return partition;
}

/** Returns the state of a promise after all due work has run. */
export async function outcome(promise: Promise<unknown>): Promise<unknown> {
  const pending = Symbol('pending');
  promise.catch(() => undefined);
  await new Promise((resolve) => setImmediate(resolve));
  return Promise.race([promise, Promise.resolve(pending)]).then(
    (value) => (value === pending ? 'pending' : value),
    (error: { code?: string }) => error.code ?? error,
  );
}
