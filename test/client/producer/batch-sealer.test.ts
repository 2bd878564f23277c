/** Tests when the buffers of a partition's batches are reused, and when they must not be. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { MAX_SPARE_BUILDERS, MAX_SPARE_BYTES } from '../../../src/client/producer/batch-sealer.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { validateBatch } from '../../../src/record/batch.ts';
import type { BatchBuilder } from '../../../src/record/builder.ts';
import { append, done, FakeOwner, refused, send } from './queue-owner.ts';

const LARGE = 10_000;

let owner: FakeOwner;
beforeEach(() => {
  owner = new FakeOwner();
});

it('reuses the buffer of a large batch only after the batch is acknowledged', async () => {
  const queue = await owner.queueOf();
  append(queue, 2, LARGE);
  const [first, second] = send(queue);
  expect(second!.bytes!.buffer).not.toBe(first!.bytes!.buffer);
  queue.receive(first!, done(0));
  append(queue, 1, LARGE);
  expect(send(queue)[0]!.bytes!.buffer).toBe(first!.bytes!.buffer);
});

it('does not reuse the buffer of a batch that was sent twice', async () => {
  const builders: BatchBuilder[] = [];
  const queue = await owner.queueOf({ builders });
  append(queue, 1, LARGE);
  queue.receive(send(queue)[0]!, refused('NOT_LEADER_OR_FOLLOWER', 2));
  await owner.brokers.time.run(0);
  queue.receive(send(queue)[0]!, done(0));
  expect([owner.ended.length, builders]).toEqual([1, []]);
});

it('copies a small batch, so that it does not hold a large buffer', async () => {
  const queue = await owner.queueOf();
  append(queue, 1, 500);
  const { bytes } = send(queue)[0]!;
  expect(bytes!.buffer.byteLength).toBe(bytes!.length);
});

it('takes little memory for an open batch of a few records', async () => {
  const queue = await owner.queueOf();
  append(queue, 3, 150);
  expect(queue.unsettled()[0]!.builder!.capacityBytes).toBeLessThanOrEqual(1_024);
});

it('keeps a limited size of buffers after a burst', async () => {
  const builders: BatchBuilder[] = [];
  const queue = await owner.queueOf({ builders, maxInFlight: 1 });
  append(queue, Math.ceil((2 * MAX_SPARE_BYTES) / LARGE), LARGE);
  for (let [batch] = send(queue); batch; [batch] = send(queue)) queue.receive(batch, done(0));
  const { capacityBytes } = builders[0]!;
  expect(builders).toHaveLength(Math.ceil(MAX_SPARE_BYTES / capacityBytes));
});

it.each([true, false])("computes each batch's checksum once, idempotent: %s", async (idempotent) => {
  const counted = vi.fn(crc32c);
  const queue = await owner.queueOf({ idempotent, crc32c: counted });
  append(queue, 3, LARGE);
  const batches = send(queue);
  for (const { bytes } of batches) validateBatch(bytes!, { crc32c, maxBytes: 2 * LARGE });
  expect([batches.length, counted.mock.calls.length]).toEqual([3, 3]);
});

describe('after a burst that gave each of many partitions a full batch', () => {
  const FULL = 400_000;
  const PARTITIONS = 3 * MAX_SPARE_BUILDERS;
  const large = (builders: readonly (BatchBuilder | undefined)[]) => builders.filter((builder) => builder!.capacityBytes > FULL / 2).length;

  async function afterBurst() {
    const builders: BatchBuilder[] = [];
    const queues = await Promise.all(Array.from({ length: PARTITIONS }, () => owner.queueOf({ builders, maxBatchBytes: FULL })));
    for (const queue of queues) {
      append(queue, 1, FULL);
      queue.receive(send(queue)[0]!, done(0));
    }
    return { builders, queues };
  }

  it('takes no large buffer for a small record', async () => {
    const { queues } = await afterBurst();
    for (const queue of queues) append(queue, 1, 100);
    expect(large(queues.map((queue) => queue.unsettled().at(-1)!.builder))).toBe(1);
  });

  it('grows a buffer in one step, and keeps only a few that stayed mostly empty', async () => {
    const { builders, queues } = await afterBurst();
    for (const queue of queues) append(queue, 2, LARGE);
    expect(large(queues.map((queue) => queue.unsettled().at(-1)!.builder))).toBe(PARTITIONS);
    for (const queue of queues) send(queue);
    expect(large(builders)).toBe(MAX_SPARE_BUILDERS);
  });

  it('keeps a small buffer for each partition, and those stay small', async () => {
    const { builders, queues } = await afterBurst();
    for (const queue of queues) append(queue, 1, 100);
    for (const queue of queues) send(queue);
    expect(builders).toHaveLength(PARTITIONS);
    for (const queue of queues) append(queue, 2, LARGE);
    expect(large(queues.map((queue) => queue.unsettled().at(-1)!.builder))).toBe(1);
  });
});
