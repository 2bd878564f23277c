/** Tests the service in loyalty.ts with vitest: `npx vitest run examples/testing`. */
import { simulate, TestCluster } from 'flotilla/testing';
import { expect, test } from 'vitest';
import { countPoints } from './loyalty.ts';

const order = (customer: string, euros: number) => ({ key: customer, value: JSON.stringify({ customer, euros }) });

test('a customer gets a point for each euro, even if a broker is killed', async () => {
  await using cluster = await TestCluster.start({ brokers: 3, topics: ['orders', 'points'] });
  const client = await cluster.client();
  const stop = new AbortController();
  const service = countPoints(client, stop.signal);

  const producer = client.producer();
  await producer.send('orders', order('ada', 20));
  cluster.kill(1);
  await producer.send('orders', order('ada', 5.9));

  const points = await cluster.records('points', { count: 2 });
  expect(points).toMatchObject([
    { key: 'ada', value: '20' },
    { key: 'ada', value: '25' },
  ]);
  stop.abort();
  await service;
});

test('points are eventually correct despite failures and restarts of the service', async () => {
  await simulate({ seeds: 2, topics: ['orders', 'points'] }, async (cluster, random) => {
    const client = await cluster.client();
    const expected = new Map<string, string>();
    const sell = async () => {
      const producer = client.producer();
      const totals = new Map<string, number>();
      for (let sold = 0; sold < 15; sold++) {
        const customer = random.pick(['ada', 'bob', 'cyd']);
        const euros = random.below(50);
        totals.set(customer, (totals.get(customer) ?? 0) + euros);
        await producer.send('orders', order(customer, euros));
        await new Promise((resolve) => setTimeout(resolve, random.below(500)));
      }
      for (const [customer, total] of totals) expected.set(customer, String(total));
    };
    const selling = sell();

    // Stop the service at random moments and restart it. The last instance keeps running.
    for (let life = 0; life < 3; life++) await countPoints(client, AbortSignal.timeout(random.below(3_000)));
    const stop = new AbortController();
    const service = countPoints(client, stop.signal);

    await selling;
    await cluster.until(async () => {
      const newest = new Map((await cluster.records('points')).map(({ key, value }) => [key, value]));
      expect(newest).toEqual(expected);
    });
    stop.abort();
    await service;
  });
});
