/** A storage sink with several tasks, while workers and brokers are killed, frozen and cut off, and while its store fails. */

import { TestConnect } from 'flotilla/connect/testing';
import { type SeededRandom, simulate, type TestCluster } from 'flotilla/testing';
import { expect, it } from 'vitest';
import { seeds } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { MockStore } from './mock-store.ts';

const SESSION_MS = 2_000;
const PARTITIONS = 3;
const sinkOf = (random: SeededRandom) => ({
  'connector.class': 'store-sink',
  topics: 'rows',
  'tasks.max': 1 + random.below(3),
  'value.converter.schemas.enable': false,
  'partitioner.class': 'FieldPartitioner',
  'partition.field.name': 'kind',
  'errors.retry.delay.max.ms': 500,
  // Files end in other places after each change.
  'flush.size': 5 + random.below(20),
  'rotate.schedule.interval.ms': 500 + random.below(3_000),
});
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function scenario(cluster: TestCluster, random: SeededRandom): Promise<void> {
  const store = new MockStore();
  await using connect = await TestConnect.start({ cluster, plugins: store.plugins, workers: 3, sessionTimeoutMs: SESSION_MS });
  const change = (work: () => Promise<unknown>) => cluster.until(work, '3m');
  const restart = (worker: number, ms: number) => sleep(ms).then(() => change(() => connect.startWorker(worker)));
  const during = async (flag: 'isDown' | 'losesAnswers', ms: number) => {
    store[flag] = true;
    await sleep(ms);
    store[flag] = false;
  };
  const faults: ((worker: number, ms: number) => Promise<unknown>)[] = [
    (worker, ms) => Promise.resolve(connect.kill(worker)).then(() => restart(worker, ms)),
    (worker, ms) => connect.stop(worker).then(() => restart(worker, ms)),
    async (worker, ms) => connect.freeze(worker, 2 * ms),
    // It still reaches the store, so two tasks write the same partition.
    async (worker, ms) => void setTimeout(connect.cutOff(worker), 2 * ms),
    () => change(() => connect.create('out', sinkOf(random))),
    (_, ms) => during('isDown', ms),
    (_, ms) => during('losesAnswers', ms),
  ];
  const producer = (await cluster.client()).producer();
  let id = 0;
  const feed = setInterval(() => {
    const rowOf = () => ({ partition: random.below(PARTITIONS), value: JSON.stringify({ id: id++, kind: Math.min(random.below(9), 2) }) });
    producer.sendBatch('rows', Array.from({ length: 1 + random.below(12) }, rowOf)).catch(() => {});
  }, 200);
  await change(() => connect.create('out', sinkOf(random)));
  const untried = [...faults];
  for (let round = 0; round < 12; round++) {
    // Each fault runs once before any repeats.
    const fault = untried.splice(random.below(untried.length), 1)[0] ?? random.pick(faults);
    await fault(1 + random.below(3), random.below(2 * SESSION_MS));
    await sleep(random.below(SESSION_MS));
  }
  clearInterval(feed);
  await producer.close({ deadlineMs: 180_000 });
  await cluster.until(async () => {
    const records = await cluster.records('rows');
    const wanted = Object.groupBy(
      records,
      ({ partition, value }): string => `topics/rows/kind=${JSON.parse(value ?? '').kind}/rows+${partition}`,
    );
    const found = Object.groupBy(Object.entries(store.texts), ([path]) => path.replace(/\+\d+\.json$/, ''));
    expect(records.length).toBeGreaterThan(50);
    expect(Object.keys(found).sort()).toEqual(Object.keys(wanted).sort());
    for (const [series, files = []] of Object.entries(found))
      expect(files.map(([, text]) => text).join('')).toBe(wanted[series]?.map(({ value }) => `${value}\n`).join(''));
  }, '3m');
}

it.each(seeds([1], Number(process.env['CONNECT_SEEDS'] ?? further(1))))(
  'each record is in one file, and in order (seed %i)',
  async (seed) => {
    const { faults } = await simulate({ seeds: [seed], topics: [{ name: 'rows', partitions: PARTITIONS }], within: '20m' }, scenario);
    expect(faults).toBeGreaterThan(0);
  },
);
