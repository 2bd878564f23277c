/**
 * `node bench/connect/sinks.ts` measures each sink in a real worker, beside a plain loop with the same client and batch size. The loop
 * has its records in memory, and the sink reads them from three brokers on the same machine. Each server's program must be on the PATH.
 *
 *   --only LIST    redis, mongodb, rabbitmq, mqtt, mysql, s3, hdfs, open-files (default: all). The last is the memory of an S3 sink
 *                  with 200 partitions.
 *   --seconds N    how long the loop writes, after a warm-up of twice that (default 8). The sink then gets as many records. The first
 *                  third of each is not counted.
 *   --beside DIR   a worker of that checkout takes turns with ours, and each turn has a new worker
 *   --rounds N     the figures are medians of this many turns (default 1)
 *   --profile DIR  the worker writes a CPU profile of each thread there when it ends
 *   --json         print one object at the end
 */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Client, connect } from '../../src/client/index.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median, sum } from '../figures.ts';
import { largestResident } from '../processes.ts';
import { openFlotillaSide, profilingInto, type Side } from './sides.ts';
import { entriesFrom, PLAIN_JSON, SINK_SYSTEMS, type SinkSystem } from './sink-systems.ts';
import { Worker } from './worker.ts';

interface Sample {
  readonly atMs: number;
  readonly records: number;
}

interface Run {
  /** The connector's. */
  readonly name: string;
  readonly topic: string;
  /** The topic's records. */
  readonly total: number;
}

const OPTIONS = {
  only: { type: 'string' },
  seconds: { type: 'string', default: '8' },
  beside: { type: 'string' },
  rounds: { type: 'string', default: '1' },
  profile: { type: 'string' },
  json: { type: 'boolean', default: false },
} as const;
const AS_TEXT = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' };
const CHECKOUT = join(import.meta.dirname, '../..');
const FILL_BATCH = 5_000;
const OPEN_FILES = 200;

const { values } = parseArgs({ options: OPTIONS });
await runBenchmark(main);

async function main(): Promise<void> {
  const names = chosen(values.only, ['open-files', ...(Object.keys(SINK_SYSTEMS) as (keyof typeof SINK_SYSTEMS)[])]);
  const seconds = numberFlag('seconds', values.seconds, 0);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const side = await openFlotillaSide(
    {
      code: CHECKOUT,
      nodeOptions: profilingInto(values.profile),
      settings: [],
      compression: 'none',
    },
    opened,
  );
  const client = opened.use(await connect({ bootstrap: side.bootstrap }));
  if (names.has('open-files'))
    figures.note('S3 with 200 open files, MB', await openFilesMB(client, side, 100 * Math.ceil(25 * seconds)), { atMost: 300 });
  for (const name of names) if (name !== 'open-files') await noteSink(client, side, name, seconds, figures);
  figures.end();
}

async function noteSink(client: Client, side: Side, name: keyof typeof SINK_SYSTEMS, seconds: number, figures: Figures): Promise<void> {
  await using server = new AsyncDisposableStack();
  const system = await SINK_SYSTEMS[name](server);
  const sides = values.beside === undefined ? [side] : [side, withCheckout(side, values.beside)];
  const loops = [] as number[];
  const sinks = sides.map((): number[] => []);
  // A new server is slow at first.
  await plainLoop(system, 2 * seconds);
  let total = 0;
  for (let round = 0; round < numberFlag('rounds', values.rounds, 1); round++) {
    await system.clear();
    const loop = await plainLoop(system, seconds);
    loops.push(rateOf(loop));
    if (round === 0) {
      total = loop.at(-1)?.records ?? 0;
      await fill(client, name, total);
    }
    for (const [at, each] of round % 2 === 0 ? sides.entries() : [...sides.entries()].reverse()) {
      await system.clear();
      await using worker = await Worker.start(each);
      sinks[at]?.push(rateOf(await throughSink(client, worker, { name: `${name}-${round}-${at}`, topic: name, total }, system)));
    }
  }
  const loop = median(loops);
  const [ours = 0, other] = sinks.map(median);
  figures.note(`${name}, plain loop, records a second`, Math.round(loop));
  figures.note(`${name}, sink, records a second`, Math.round(ours));
  figures.note(`${name}, share`, ours / loop, { atLeast: 0.75 });
  if (other !== undefined) figures.note(`${name}, share of the other checkout`, other / loop);
}

function withCheckout(side: Side, checkout: string): Side {
  const command = (folder: string) => resolve(folder, 'bin/flotilla.js');
  return {
    ...side,
    workerCommand: (url) => side.workerCommand(url).map((word) => (word === command(CHECKOUT) ? command(checkout) : word)),
  };
}

/** Returns the peak memory of a new worker whose S3 sink fills a file of JSON for each partition, all at once. */
async function openFilesMB(client: Client, side: Side, recordsInFile: number): Promise<number> {
  await using opened = new AsyncDisposableStack();
  const { config } = await SINK_SYSTEMS.s3(opened);
  const worker = opened.use(await Worker.start(side));
  await client.admin.createTopic({ name: 'wide', partitions: OPEN_FILES, replicas: 3 });
  const producer = opened.use(client.producer());
  await worker.create('wide', {
    ...config,
    ...AS_TEXT,
    ...PLAIN_JSON,
    'format.class': 'JsonFormat',
    'flush.size': `${recordsInFile}`,
    topics: 'wide',
  });
  let peak = 0;
  using _sampling = setInterval(() => (peak = Math.max(peak, largestResident([worker.pid]))), 50);
  for (let first = 0; first < OPEN_FILES * recordsInFile; first += 100 * OPEN_FILES) {
    const entries = entriesFrom(first, 100 * OPEN_FILES);
    await producer.sendBatch(
      'wide',
      entries.map((entry, at) => ({ ...entry, partition: at % OPEN_FILES })),
    );
  }
  const isStored = async () =>
    sum((await client.admin.groups.describe('connect-wide')).offsets.map(({ offset }) => offset)) === OPEN_FILES * recordsInFile;
  await worker.until('the files of all partitions', isStored, 200);
  await worker.delete('wide');
  return Math.round(peak);
}

async function plainLoop(system: SinkSystem, seconds: number): Promise<Sample[]> {
  const samples = [{ atMs: performance.now(), records: 0 }];
  for (let records = 0, endMs = performance.now() + 1_000 * seconds; performance.now() < endMs;) {
    await system.write(entriesFrom(records, system.batchSize));
    records += system.batchSize;
    samples.push({ atMs: performance.now(), records });
  }
  return samples;
}

async function fill(client: Client, topic: string, total: number): Promise<void> {
  await client.admin.createTopic({ name: topic, partitions: 1, replicas: 3 });
  await using producer = client.producer();
  for (let first = 0; first < total; first += FILL_BATCH)
    await producer.sendBatch(topic, entriesFrom(first, Math.min(FILL_BATCH, total - first)));
}

/** Samples the group's offset whenever a commit has moved it. */
async function throughSink(client: Client, worker: Worker, { name, topic, total }: Run, system: SinkSystem): Promise<Sample[]> {
  const samples = [{ atMs: performance.now(), records: 0 }];
  await worker.create(name, { ...AS_TEXT, ...system.config, ...system.placeOf?.(name), topics: topic });
  const hasAll = async () => {
    const group = await client.admin.groups.describe(`connect-${name}`).catch(() => undefined);
    const records = group?.offsets[0]?.offset ?? 0;
    if (records > (samples.at(-1)?.records ?? 0)) samples.push({ atMs: performance.now(), records });
    return records === total;
  };
  await worker.until(`the sink ${name}`, hasAll, 50);
  await worker.delete(name);
  // The last commit comes up to a second after the last write.
  return samples.length > 3 ? samples.slice(0, -1) : samples;
}

function rateOf(samples: readonly Sample[]): number {
  const first = samples[Math.floor(samples.length / 3)] as Sample;
  const last = samples.at(-1) as Sample;
  return (1_000 * (last.records - first.records)) / (last.atMs - first.atMs);
}
