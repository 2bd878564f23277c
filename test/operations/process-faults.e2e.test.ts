/**
 * Checks that `client.process` writes each input exactly once and in order per key, whatever fails. Set
 * `SEEDS=100` to run more seeds.
 */
import { expect, test } from 'vitest';
import { MAX_WAITING_BYTES } from '../../src/client/processing/outbox.ts';
import type { SendInterceptor } from '../../src/client/producer/interceptors.ts';
import { sleep } from '../../src/client/wait.ts';
import { type SeededRandom, simulate, TestCluster } from '../../src/testing/index.ts';
import { openWorker } from '../client/processing/worker.ts';
import { seeds } from '../seeds.ts';

const ROUNDS = 6;
const KEYS = 5;
const { SEEDS = 1 } = process.env;
const topics = ['in', 'out'].map((name) => ({ name, partitions: 3 }));
const settings = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };

async function startWorker(cluster: TestCluster, name: string, random: SeededRandom) {
  const worker = await openWorker(cluster, name);
  const { client, environment } = worker;
  const options = { from: 'in', to: 'out', group: 'g', sessionTimeoutMs: 1_500, transactionTimeoutMs: 2_000, commitIntervalMs: 10 };
  const done = client.process({ ...options, retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 5 } }, async ({ key, value }) => {
    await sleep(environment, random.below(40));
    if (random.below(10) === 0) throw new Error('try again');
    return { key, value };
  });
  return { ...worker, stop: () => Promise.all([client.close(), done]) };
}

test.each(seeds([], Number(SEEDS)))('each input is written once despite worker and broker faults: seed %i', async (seed) => {
  await simulate({ seeds: [seed], topics, settings }, async (cluster, random) => {
    const client = await cluster.client();
    const producer = client.producer();
    const workers = await Promise.all(['a', 'b'].map((name) => startWorker(cluster, name, random.fork())));
    const sent: { key: string; value: string }[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const records = Array.from({ length: 20 }, (_, at) => ({ key: `k${random.below(KEYS)}`, value: `${round}.${at}` }));
      await Promise.all(records.map((record) => producer.send('in', record)));
      sent.push(...records);
      await cluster.clock.advance(random.below(150));
      const at = random.below(workers.length);
      const fault = random.below(3);
      if (fault === 0) workers[at]?.pause(1_000 + random.below(2_000));
      else {
        await (fault === 1 ? workers[at]?.kill() : workers[at]?.stop());
        workers[at] = await startWorker(cluster, `worker-${round}`, random.fork());
      }
      await cluster.clock.advance(random.below(2_000));
    }
    await cluster.records('out', { count: sent.length, within: '2m' });
    const committed = async () => (await client.admin.groups.describe('g')).offsets.reduce((sum, { offset }) => sum + offset, 0);
    await cluster.until(async () => (await committed()) === sent.length, '2m');
    await Promise.all(workers.map((worker) => worker.stop()));
    const byKey = (records: readonly { key: string | null; value: string | null }[]) =>
      Array.from({ length: KEYS }, (_, key) => records.filter((record) => record.key === `k${key}`).map(({ value }) => value));
    expect(byKey(await cluster.records('out'))).toEqual(byKey(sent));
  });
});

test('client.process survives an outage longer than all its timeouts, and closes in time while the cluster is down', async () => {
  await using cluster = await TestCluster.start({ time: 'virtual', topics, settings });
  const client = await cluster.client();
  const options = { from: 'in', to: 'out', group: 'g' };
  let kills = 1;
  const done = client.process(options, ({ value }) => {
    if (kills-- > 0) cluster.kill(1);
    return { value };
  });
  void client.producer().send('in', { value: 'once' });
  await cluster.until(() => kills === 0);
  const late = client.process({ ...options, deadLetter: 'in' }, ({ value }) => ({ value }));
  await cluster.clock.advance('70s');
  await cluster.restart(1);
  await cluster.records('out', { count: 1 });
  await cluster.clock.advance('3s');
  expect(await cluster.records('out')).toMatchObject([{ value: 'once' }]);
  cluster.kill(1);
  await Promise.all([client.close({ deadlineMs: 500 }), done, late]);
});

test('handlers pause when the outbox is full, and the transaction starts early', async () => {
  await using cluster = await TestCluster.start({ time: 'virtual', topics, settings });
  const client = await cluster.client();
  await client.producer().sendBatch(
    'in',
    Array.from({ length: 30 }, () => ({ value: '', partition: 0 })),
  );
  const value = new Uint8Array(1_000_000);
  const sent = new Set<number>();
  let handled = 0;
  const options = { from: 'in', to: 'out', group: 'g', concurrency: 1, commitIntervalMs: 3_600_000, compression: 'gzip' } as const;
  const counted: SendInterceptor = (_topic, record, next) => {
    sent.add(handled);
    return next(record);
  };
  const done = client.process({ ...options, interceptors: [counted] }, () => {
    handled++;
    return { value };
  });
  await cluster.until(() => handled === 30);
  await Promise.all([client.close(), done]);
  expect([...sent]).toEqual([Math.ceil(MAX_WAITING_BYTES / value.length), 30]);
});
