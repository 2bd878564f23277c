/** `client.process` writes each input once and in the order of its key, whatever fails. It takes too long for `npm test`. `SEEDS=100` runs more seeds. */
import { expect, test } from 'vitest';
import { sleep } from '../../src/client/wait.ts';
import { type SeededRandom, simulate, type TestCluster } from '../../src/testing/index.ts';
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

test.each(seeds([], Number(SEEDS)))('with killed, paused and stopped processes, and failing brokers: seed %i', async (seed) => {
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
