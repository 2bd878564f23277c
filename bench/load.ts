/**
 * `npx node bench/load.ts` produces 1 KiB records to three brokers as fast as possible. Each figure is the median of the rounds.
 *
 *   --only cost          CPU time, memory and event loop delay with 3 partitions, and the disk's own limit
 *   --only partitions    throughput with many partitions, alternating with a cluster that has 3
 *   --partitions LIST    partition counts (default 1000,10000)
 *   --rounds N           number of rounds (default 3)
 *   --seconds N          duration of a round (default 10)
 *   --json               print one object at the end
 */
import { constants } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { pageAligned } from '../src/base/bytes.ts';
import { type Client, connect, FlotillaError } from '../src/client/index.ts';
import { DevCluster } from '../test/dev-cluster.ts';
import { chosen, Figures, median } from './figures.ts';
import { type Amount, makeTopic, measureProduce, RECORD_BYTES } from './measures.ts';
import { cpuSecondsOf, largestResident } from './peers/system.ts';
import { untilHealthy } from './planned-restarts.ts';

const TOPIC = 'load';
/** Enough for the write-ahead log to create all its files, and for V8 to optimize the produce path. */
const WARM_UP: Amount = { bytes: 300e6, atMostSeconds: 20 };
const WHOLE_WITHIN_MS = 240_000;
const SAMPLE_MS = 100;
/** Three replicas write each byte to their write-ahead log and to a segment. */
const WRITES_PER_BYTE = 6;
const SHARE_GOALS = new Map([
  [1000, 0.8],
  [10_000, 0.5],
]);

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    partitions: { type: 'string', default: '1000,10000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '10' },
    json: { type: 'boolean', default: false },
  },
});
const parts = chosen(values.only, ['cost', 'partitions']);
const seconds = Number(values.seconds);
const figures = new Figures(values.json);

/** A warmed-up cluster with one topic. */
class Loaded implements AsyncDisposable {
  readonly cluster: DevCluster;
  readonly #client: Client;

  private constructor(cluster: DevCluster, client: Client) {
    this.cluster = cluster;
    this.#client = client;
  }

  static async start(partitions: number): Promise<Loaded> {
    await using started = new AsyncDisposableStack();
    const cluster = started.use(await DevCluster.start({ quiet: true }));
    const client = started.use(await connect({ bootstrap: cluster.bootstrap }));
    await makeTopic(client, TOPIC, partitions);
    await untilHealthy(client, WHOLE_WITHIN_MS);
    await measureProduce(client, TOPIC, WARM_UP);
    started.move();
    return new Loaded(cluster, client);
  }

  async produce(keyed = false) {
    const pids = [1, 2, 3].map((broker) => this.cluster.pid(broker));
    const resident: number[] = [];
    const sampling = setInterval(() => resident.push(largestResident(pids)), SAMPLE_MS);
    const before = cpuSecondsOf(pids);
    const produced = await measureProduce(this.#client, TOPIC, { seconds, keyed }).finally(() => clearInterval(sampling));
    const cpuPerGB = ((cpuSecondsOf(pids) - before) * 1e9) / (produced.records * RECORD_BYTES);
    return { rate: produced.megabytesPerSecond, cpuPerGB, resident: median(resident), peak: Math.max(...resident) };
  }

  /** The highest p99 event loop delay of any broker since the last call, in milliseconds. */
  async loopDelayMs(): Promise<number> {
    const pages = await Promise.all(this.cluster.bootstrap.split(',').map(async (at) => (await fetch(`http://${at}/metrics`)).text()));
    return 1000 * Math.max(...pages.map((page) => Number(/^nodejs_eventloop_lag_p99_seconds (\S+)/m.exec(page)?.[1])));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
    await this.cluster[Symbol.asyncDispose]();
  }
}

async function inRounds<T>(measure: () => Promise<T>): Promise<(figure: (round: T) => number) => number> {
  const rounds: T[] = [];
  while (rounds.length < Number(values.rounds)) rounds.push(await measure());
  return (figure) => median(rounds.map(figure));
}

/** Measures the disk's MB per second with three writers of new files. Bypasses the page cache if the system allows it. */
async function diskRate(directory: string): Promise<number> {
  const piece = pageAligned(2 << 20).fill(1);
  const { O_WRONLY, O_CREAT, O_DIRECT = 0 } = constants;
  const paths = [1, 2, 3].map((writer) => join(directory, `disk-${writer}`));
  const started = performance.now();
  let bytes = 0;
  const write = async (path: string): Promise<void> => {
    await using file = await open(path, O_WRONLY | O_CREAT | O_DIRECT).catch(() => open(path, 'w'));
    while (performance.now() - started < seconds * 500) {
      const { bytesWritten } = await file.write(piece);
      bytes += bytesWritten;
    }
    await file.datasync();
  };
  await Promise.all(paths.map(write));
  const rate = bytes / 1000 / (performance.now() - started);
  for (const path of paths) await rm(path);
  return rate;
}

async function noteCost(few: Loaded): Promise<void> {
  const of = await inRounds(() => few.produce());
  const [rate, cpuPerGB, resident, peak] = (['rate', 'cpuPerGB', 'resident', 'peak'] as const).map((name) => of((round) => round[name]));
  figures.note('produce, MB/s', Number(rate));
  figures.note("the disk's limit, MB/s of records", (await diskRate(few.cluster.directory)) / WRITES_PER_BYTE);
  figures.note('CPU seconds of the brokers a GB', Number(cpuPerGB), { atMost: 11 });
  figures.note('resident, MB, the largest broker', Number(resident), { atMost: 150 });
  figures.note('the same at its peak', Number(peak));
  // Use separate rounds, because the first scrape loads code.
  const delay = await inRounds(async () => {
    await few.loopDelayMs();
    await few.produce();
    return few.loopDelayMs();
  });
  figures.note('event loop delay, p99 ms, the worst broker', delay(Number), { atMost: 20 });
}

async function notePartitions(few: Loaded, partitions: number): Promise<void> {
  await using many = await Loaded.start(partitions);
  for (const keyed of [false, true]) {
    const name = `${partitions} partitions, ${keyed ? 'keys' : 'no keys'}`;
    try {
      const of = await inRounds(async () => ({ few: await few.produce(keyed), many: await many.produce(keyed) }));
      const atLeast = SHARE_GOALS.get(partitions);
      const rate = of((round) => round.many.rate);
      const share = of((round) => round.many.rate / round.few.rate);
      const resident = of((round) => round.many.resident);
      figures.note(`${name}: MB/s`, rate);
      figures.note(`${name}: share of the rate with 3`, share, atLeast === undefined ? undefined : { atLeast });
      figures.note(`${name}: resident, MB`, resident);
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      figures.note(`${name}: FAILED`, error.message);
      process.exitCode = 1;
    }
  }
}

{
  await using few = await Loaded.start(3);
  if (parts.has('cost')) await noteCost(few);
  if (parts.has('partitions')) for (const partitions of values.partitions.split(',')) await notePartitions(few, Number(partitions));
}
figures.end();
