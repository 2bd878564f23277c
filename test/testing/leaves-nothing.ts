/**
 * A process for test-cluster.sim.test.ts. It starts and closes clusters, and after each prints what would keep it alive, which should be
 * nothing.
 */
import { setImmediate } from 'node:timers/promises';
import { TestCluster } from 'flotilla/testing';

const left: string[][] = [];
for (const time of ['real', 'virtual'] as const) {
  const cluster = await TestCluster.start({ time, brokers: 3, topics: ['orders'] });
  const client = await cluster.client();
  const consumer = client.consumer({ topics: ['orders'] });
  const ended = consumer[Symbol.asyncIterator]().next();
  await client.producer().send('orders', { value: 'x' });
  await cluster.close();
  // Let the work of this turn of the event loop finish.
  await setImmediate();
  await setImmediate();
  left.push(process.getActiveResourcesInfo());
  await ended;
}
console.log(JSON.stringify(left));
