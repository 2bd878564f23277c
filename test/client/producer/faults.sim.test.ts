/** Runs a producer through seeded schedules of lost, failed and repeated requests, leader changes and resets. */
import { expect, it } from 'vitest';
import { FakeCluster, type ProduceFault } from '../fake-cluster.ts';

const faults: ProduceFault[] = ['error-before', 'error-after', 'lost', 'cut-before', 'cut-after', 'twice'];
it.each(Array.from({ length: 40 }, (_, seed) => seed))('loses, repeats and reorders nothing: schedule %i', async (seed) => {
  const cluster = new FakeCluster({ seed });
  const { random } = cluster;
  const partitions = cluster.createTopic('t', 3);
  // With every second seed, most batches are too large and are split.
  if (seed % 2 === 1) for (const partition of partitions) partition.maxBytes = 100;
  cluster.hints = random.chance(0.7);
  cluster.commitMs = random.between(0, 20);
  const client = await cluster.client();
  const producer = client.producer({ requestTimeoutMs: 1000, maxBatchBytes: 600, maxInFlight: 1 + random.below(5) });
  let calm = false;
  const rate = random.between(0, 0.4);
  for (const broker of cluster.brokers) broker.fault = () => (!calm && random.chance(rate) ? random.pick(faults) : 'none');
  const expected: string[][] = [[], [], []];
  const acked: { partition: number; offset: number; value: string }[] = [];
  const failed: unknown[] = [];
  for (let round = 0; round < 60; round++) {
    for (let i = random.below(12); i > 0; i--) {
      const partition = random.below(3);
      const value = `${partition}:${expected[partition]!.length}`;
      expected[partition]!.push(value);
      producer.send('t', { value, partition }).then(
        ({ offset }) => acked.push({ partition, offset, value }),
        (error) => failed.push(error),
      );
    }
    await cluster.time.run(random.between(0, 15));
    if (random.chance(0.15)) random.pick(partitions).moveTo(1 + random.below(3), random.below(3));
    if (random.chance(0.03)) cluster.network.reset('client', `broker${1 + random.below(3)}`);
  }
  calm = true;
  await cluster.settle(producer.flush());
  expect(failed).toEqual([]);
  for (const [partition, { entries }] of partitions.entries()) {
    expect(partitions[partition]!.values()).toEqual(expected[partition]);
    expect(entries.length).toBeGreaterThan(0);
  }
  for (const { partition, offset, value } of acked) expect(partitions[partition]!.values()[offset]).toBe(value);
  await cluster.settle(client.close());
});
