/**
 * `node bench/sql/many.ts` measures the memory of a worker with many small persistent queries. They are the four of `queries.ts` in
 * turn, and all read one topic of four partitions. It reads /proc, so it needs Linux.
 *
 *   --queries N     (default 50)
 *   --rate N        orders a second, which every query reads (default 2)
 *   --seconds N     how long the orders come (default 60)
 *   --code FOLDER   the checkout that the worker runs (default: this one)
 *   --smoke         use small sizes to check that it works; the figures mean nothing
 *   --json          print one object at the end
 */
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { Figures } from '../figures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { pause, readyAfter } from '../processes.ts';
import { noteResident } from '../resident.ts';
import { LOADS, orderOf } from '../streams/loads.ts';
import { checkOutput, createTopic, fill } from '../streams/topics.ts';
import { DECLARE_USERS, declareOrders, QUERIES } from './queries.ts';
import { SqlWorker } from './worker.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { queries: text, rate: text, seconds: text, code: text, smoke: flag, json: flag } });
const count = numberFlag('queries', values.queries ?? (values.smoke ? '4' : '50'), 1);
const rate = numberFlag('rate', values.rate ?? '2', 1);
const seconds = numberFlag('seconds', values.seconds ?? (values.smoke ? '1' : '60'), 1);
const figures = new Figures(values.json);
const orders = Math.ceil(rate * seconds);
const queries = Array.from({ length: count }, (_, at) => ({ name: `small_${at}`, load: LOADS[at % LOADS.length]! }));

await using cluster = await startFlotilla();
await using client = await connect({ bootstrap: cluster.bootstrap });
using directory = new TemporaryDirectory();

await runBenchmark(async () => {
  await createTopic(client, 'orders');
  await fill(client, 'users', orders, (at) => ({ key: orderOf(at).user, value: { name: `Name ${at}`, country: 'Peru' } }));
  const options = { bootstrap: cluster.bootstrap, directory: directory.path, nodeFlags: [], checkout: values.code };
  await using worker = await SqlWorker.start(options);
  await worker.execute(declareOrders('orders') + DECLARE_USERS);
  for (const { name, load } of queries) {
    const [kind, query] = QUERIES[load];
    await worker.execute(`CREATE ${kind} ${name} WITH (KAFKA_TOPIC = '${name}-out') AS ${query};`);
  }
  await noteResident(figures, `${count} queries`, worker.pid, sendOrders);
  for (const query of queries) await readyAfter(() => checkOutput(client, query, orders).then(() => true));
  figures.end();
});

async function sendOrders(): Promise<void> {
  await using producer = client.producer();
  for (let at = 0; at < orders; at++)
    await Promise.all([producer.send('orders', { key: orderOf(at).user, value: JSON.stringify(orderOf(at)) }), pause(1000 / rate)]);
}
