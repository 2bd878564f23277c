/**
 * `node bench/http/console.ts` measures the console in Chromium, on three brokers with many topics and groups.
 *
 *   --topics N, --groups N   numbers of topics and groups (default 10,000 and 2,000); each group lags in its own topic
 *   --replicas N             replicas per topic (default 1)
 *   --pairs N                rounds of producing with and without ten open consoles (default 10)
 *   --seconds N              how long to produce in each measurement (default 20)
 *   --json                   print one object at the end
 */
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { concurrently } from '../../src/base/concurrently.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { launchChromium, visit } from '../../test/console/chromium.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { Figures, median, sum } from '../figures.ts';
import { makeTopic, measureProduce } from '../measures.ts';

const text = (fallback: string) => ({ type: 'string', default: fallback }) as const;
const options = { topics: text('10000'), groups: text('2000'), replicas: text('1'), pairs: text('10'), seconds: text('20') };
const { values } = parseArgs({ options: { ...options, json: { type: 'boolean', default: false } } });
const numbered = (prefix: string, count: string) => Array.from({ length: Number(count) }, (_, at) => `${prefix}-${at}`);

/** Each page, with a selector that matches once its data is shown. */
const pages = {
  '#/': 'main:not(:has(.spinner)) tbody',
  '#/flows': '.node',
  '#/topics': 'tbody',
  '#/topics/topic-0': 'main:not(:has(.spinner)) h1',
  '#/groups': 'tbody',
  '#/groups/group-0': 'tbody',
  '#/cluster': 'tbody',
  '#/cluster/brokers/1': 'main:not(:has(.spinner)) tbody',
  '#/raft': 'tbody',
  '#/raft/topic-0/0': '.replica',
  '#/access': '.table',
};
/** The feeds that ten open consoles subscribe to. */
const consoles: readonly (readonly [feed: string, input?: object][])[] = [
  ...Array.from({ length: 5 }, (): [string][] => [['health'], ['overview']]),
  [['groups']],
  [['topics']],
  [['group', { group: 'group-0' }]],
  [['topic', { topic: 'load' }]],
  [['raft', { group: 'load/0' }]],
];

async function fill(client: Client): Promise<void> {
  const topics = numbered('topic', values.topics);
  const call = { timeoutMs: 240_000 };
  const producer = client.producer();
  await concurrently(topics, 100, async (name) => {
    await client.admin.createTopic({ name, partitions: 1, replicas: Number(values.replicas) }, call);
  });
  await concurrently([...numbered('group', values.groups).entries()], 50, async ([at, group]) => {
    const topic = topics[at % topics.length]!;
    await producer.send(topic, { value: 'waiting' });
    await client.admin.groups.resetOffsets(group, [{ topic, partition: 0, offset: 0 }], call);
  });
}

/** Loads each page with an empty browser cache and no sample cached in the broker, then reloads it. */
async function notePages(figures: Figures, url: string): Promise<void> {
  await using browser = await launchChromium();
  for (const [hash, selector] of Object.entries(pages)) {
    const times: number[] = [];
    const reloads: number[] = [];
    for (let round = 0; round < 3; round++) {
      // A new client id counts as a new viewer, so no cached sample is shared.
      await using tab = await visit(browser, url, { extraHTTPHeaders: { 'flotilla-client-id': `bench ${hash} ${round}` } });
      await tab.open(hash);
      const shownMs = async () =>
        Number(
          await (await tab.page.waitForFunction((wanted) => document.querySelector(wanted) && performance.now(), selector)).jsonValue(),
        );
      times.push(await shownMs());
      const sizes = await tab.page.evaluate(() =>
        performance.getEntries().map((each) => (each as PerformanceResourceTiming).transferSize ?? 0),
      );
      if (hash === '#/' && round === 0) figures.note('first page, kB on the wire', sum(sizes) / 1000, { atMost: 150 });
      await tab.page.reload();
      reloads.push(await shownMs());
    }
    figures.note(`${hash} with an empty cache, ms`, median(times), { atMost: 1000 });
    figures.note(`${hash} reloaded, ms`, median(reloads), { atMost: 1000 });
  }
}

async function openConsoles(cluster: DevCluster): Promise<Disposable> {
  const opening = consoles.map(async (feeds, at) => {
    const socket = new WebSocket(`ws://127.0.0.1:${cluster.port + (at % cluster.brokers)}/api/live`);
    await once(socket, 'open');
    for (const [id, [feed, input]] of feeds.entries()) socket.send(JSON.stringify({ type: 'subscribe', id, feed, input }));
    await once(socket, 'message');
    return socket;
  });
  const sockets = await Promise.all(opening);
  return { [Symbol.dispose]: () => sockets.forEach((socket) => void socket.close()) };
}

async function noteCost(figures: Figures, cluster: DevCluster, client: Client): Promise<void> {
  await makeTopic(client, 'load');
  const cpu = () => sum(Array.from({ length: cluster.brokers }, (_, at) => cluster.usage(at + 1)?.cpuSeconds ?? Number.NaN));
  const cpuPerRecord = async () => {
    const before = cpu();
    const { records } = await measureProduce(client, 'load', { seconds: Number(values.seconds) });
    return (cpu() - before) / records;
  };
  await client.admin.alterTopicConfigs('load', { set: { 'retention.bytes': '256MiB', 'segment.bytes': '64MiB' } });
  await cpuPerRecord();
  const ratios: number[] = [];
  for (let pair = 0; pair < Number(values.pairs); pair++) {
    const without = await cpuPerRecord();
    using _open = await openConsoles(cluster);
    ratios.push((await cpuPerRecord()) / without);
  }
  figures.note('CPU per GB with ten consoles, times that without', median(ratios), { atMost: 1.1 });
}

const figures = new Figures(values.json);
await using cluster = await DevCluster.start({ quiet: true });
await using client = await connect({ bootstrap: cluster.bootstrap });
await fill(client);
await notePages(figures, `http://127.0.0.1:${cluster.port}`);
if (Number(values.pairs) > 0) await noteCost(figures, cluster, client);
figures.end();
