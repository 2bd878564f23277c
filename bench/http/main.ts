/**
 * `node bench/http/main.ts` measures the throughput and memory use of the REST API and the schema registry, on three broker processes.
 *
 *   --only LIST     any of produce, lookups, memory (default: all)
 *   --seconds N     duration of each rate measurement (default 8)
 *   --rest N        seconds that the brokers idle before their memory is read (default 90)
 *   --json          print one object at the end
 */
import { createConnection, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { type Client, connect } from '../../src/client/index.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { loadConsole } from '../../test/http/load-console.ts';
import { chosen, Figures, median } from '../figures.ts';
import { makeTopic, measureProduce } from '../measures.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    seconds: { type: 'string', default: '8' },
    rest: { type: 'string', default: '90' },
    json: { type: 'boolean', default: false },
  },
});
const seconds = Number(values.seconds);
const figures = new Figures(values.json);
const BROKERS = [1, 2, 3];
const SCHEMAS = {
  AVRO: JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'total', type: 'int' }] }),
  JSON: JSON.stringify({ type: 'object', properties: { total: { type: 'integer' } } }),
  PROTOBUF: 'syntax = "proto3"; message Order { int32 total = 1; }',
};

/** Idle connections, by port. */
const idle = new Map<number, Socket[]>();

/** Uses a plain socket. Node's HTTP client would use more CPU than the broker needs for a lookup, and both share the same cores. */
function ask(port: number, path: string, body = ''): Promise<void> {
  const sockets = idle.get(port) ?? [];
  idle.set(port, sockets);
  const socket = sockets.pop() ?? createConnection({ host: '127.0.0.1', port, noDelay: true }).unref();
  const head = [`${body === '' ? 'GET' : 'POST'} ${path} HTTP/1.1`, 'Host: 127.0.0.1', 'Content-Type: application/json'];
  return new Promise((resolve, reject) => {
    let missing: number | undefined;
    const take = (chunk: Buffer) => {
      if (missing === undefined) {
        const start = chunk.indexOf('\r\n\r\n') + 4;
        const length = /^HTTP\/1.1 200 [\s\S]*?content-length: (\d+)/.exec(chunk.toString('latin1', 0, start))?.[1];
        if (length === undefined) return reject(new Error(`${path}: ${chunk}`));
        missing = start + Number(length);
      }
      missing -= chunk.length;
      if (missing > 0) return;
      sockets.push(socket.off('data', take).off('error', reject).unref());
      resolve();
    };
    socket.ref().on('data', take).on('error', reject);
    socket.write([...head, `Content-Length: ${Buffer.byteLength(body)}`, '', body].join('\r\n'));
  });
}

function hangUp(): void {
  for (const socket of [...idle.values()].flat()) socket.destroy();
  idle.clear();
}

/** Measures calls per second with `atOnce` concurrent calls, after a warm-up. */
async function rateOf(atOnce: number, call: (n: number) => Promise<unknown>): Promise<number> {
  const run = async (forSeconds: number) => {
    const started = performance.now();
    let calls = 0;
    const loop = async () => {
      while (performance.now() - started < forSeconds * 1000) await call(calls++);
    };
    await Promise.all(Array.from({ length: atOnce }, loop));
    return (calls * 1000) / (performance.now() - started);
  };
  await run(seconds / 2);
  return run(seconds);
}

async function produce({ port }: DevCluster, client: Client): Promise<void> {
  await makeTopic(client, 'rest');
  const value = 'v'.repeat(100);
  const body = JSON.stringify(Array.from({ length: 1000 }, () => ({ value })));
  const overRest = 1000 * (await rateOf(4, () => ask(port, '/api/topics/rest/records', body)));
  await using producer = client.producer();
  const bySdk = 1000 * (await rateOf(4, () => Promise.all(Array.from({ length: 1000 }, () => producer.send('rest', { value })))));
  figures.note('REST produce, records a second', Math.round(overRest), { atLeast: 100_000 });
  figures.note("  as a share of the SDK's rate", overRest / bySdk);
}

async function lookups({ port }: DevCluster, client: Client): Promise<void> {
  const subjects = 200;
  const bodyOf = (n: number) => JSON.stringify({ schema: SCHEMAS.AVRO.replace('Order', `Order${n % subjects}`) });
  for (let n = 0; n < subjects; n++) await ask(port, `/subjects/s${n}/versions`, bodyOf(n));
  const leader = (await client.admin.describeTopic('_schemas')).partitions[0]?.leader ?? 0;
  // Measure the slower case: a broker that must ask the leader for the end of the log.
  const follower = port + (leader % BROKERS.length);
  const note = async (name: string, call: (n: number) => Promise<unknown>) =>
    figures.note(`schema look-ups a second, ${name}`, Math.round(await rateOf(32, call)), { atLeast: 5_000 });
  await note('by id', (n) => ask(follower, `/schemas/ids/${(n % subjects) + 1}`));
  await note('latest version', (n) => ask(follower, `/subjects/s${n % subjects}/versions/latest`));
  await note('by text', (n) => ask(follower, `/subjects/s${n % subjects}`, bodyOf(n)));
}

/** Subscribes to the feeds of the console's first page. Resolves once both have sent data. */
async function openConsole(port: number): Promise<Disposable> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}/api/live`, 'flotilla');
  const answered = new Set<number>();
  await new Promise<void>((resolve, reject) => {
    socket.onerror = () => reject(new Error('The WebSocket to /api/live failed.'));
    socket.onopen = () => {
      for (const [id, feed] of ['health', 'overview'].entries()) socket.send(JSON.stringify({ type: 'subscribe', id, feed }));
    };
    socket.onmessage = ({ data }) => {
      const { type, id } = JSON.parse(data) as { type: string; id: number };
      if (type !== 'data') reject(new Error(data));
      else if (answered.add(id).size === 2) resolve();
    };
  });
  return { [Symbol.dispose]: () => socket.close() };
}

async function useEverything(port: number): Promise<void> {
  await loadConsole(`http://127.0.0.1:${port}`);
  using _console = await openConsole(port);
  for (const [schemaType, schema] of Object.entries(SCHEMAS)) {
    await ask(port, `/subjects/${schemaType}/versions`, JSON.stringify({ schemaType, schema }));
    await ask(
      port,
      '/api/topics/used/records',
      JSON.stringify({ valueSchema: { subject: schemaType }, records: [{ value: { total: 1 } }] }),
    );
  }
  await ask(port, '/api/topics/used/records');
}

/**
 * Compares two clusters that get the same load from the SDK. Each broker of the second also serves the whole console, the REST API and all
 * three schema formats.
 */
async function memory(): Promise<void> {
  await using plain = await DevCluster.start({ quiet: true });
  await using used = await DevCluster.start({ quiet: true });
  for (const { bootstrap } of [plain, used]) {
    await using client = await connect({ bootstrap });
    await makeTopic(client, 'used');
    await measureProduce(client, 'used', { bytes: 1e6 });
  }
  for (const broker of BROKERS) await useEverything(used.port + broker - 1);
  hangUp();
  await sleep(Number(values.rest) * 1000);
  const megabytes = (cluster: DevCluster) =>
    median(BROKERS.map((broker) => ((cluster.usage(broker)?.residentKiB ?? Number.NaN) * 1024) / 1e6));
  figures.note('memory of a broker that nobody asked, MB', megabytes(plain));
  figures.note('more after use, at rest, MB', megabytes(used) - megabytes(plain), { atMost: 15 });
}

const wanted = chosen(values.only, ['produce', 'lookups', 'memory'] as const);
for (const [name, measure] of [
  ['produce', produce],
  ['lookups', lookups],
] as const) {
  if (!wanted.has(name)) continue;
  await using cluster = await DevCluster.start({ quiet: true });
  await using client = await connect({ bootstrap: cluster.bootstrap });
  await measure(cluster, client);
  hangUp();
}
if (wanted.has('memory')) await memory();
figures.end();
