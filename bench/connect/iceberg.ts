/**
 * `node bench/connect/iceberg.ts` measures the Iceberg sink, with Apache's REST catalog and SeaweedFS. It needs Java, Maven, Python and
 * `weed`. bench/README.md describes the method.
 *
 *   --only appends   rows for each CPU second of the worker, beside Apache's sink in Kafka Connect
 *   --only upserts   a worker's peak memory for upserts on many keys
 *   --only commits   the time of a commit after many commits, to that of the first ones
 *   --systems LIST   for `appends`: flotilla, kafka or both (default: both)
 *   --records N      the records of a round of `appends` (default 500,000)
 *   --rounds N       default 3
 *   --warm-up N      the longest warm-up of each worker, in seconds (default 150)
 *   --keys N         default 10,000,000
 *   --commits N      default 10,000
 *   --profile DIR    Flotilla's workers write a CPU profile of each thread there when they end
 *   --smoke          use small sizes to check that it works; the figures mean nothing
 *   --json           print one object at the end
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { openReaders } from '../../test/connectors/iceberg/readers.ts';
import { startIceberg } from '../../test/connectors/iceberg/server.ts';
import { jarsOf } from '../../test/interop/java/jvm.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures, median, sum } from '../figures.ts';
import { peakResident } from '../processes.ts';
import { warmUp } from '../warm-up.ts';
import { CommitWatch, Copy, type Lake } from './iceberg-copy.ts';
import { FLOTILLA_WINDOW_SECONDS } from './scenarios.ts';
import { openFlotillaSide, profilingInto, type Side, withKafkaWorkers } from './sides.ts';
import { type Round, Worker } from './worker.ts';

const FULL = { records: 500_000, rounds: 3, 'warm-up': 150, keys: 10_000_000, commits: 10_000 };
const SMOKE = { records: 20_000, rounds: 1, 'warm-up': 0, keys: 50_000, commits: 60 };
const INTERVAL = 'iceberg.control.commit.interval-ms';
/** Every tenth key is updated, so each data file gets deletes. */
const UPDATE_STRIDE = 10;
/** The first and the last twentieth of the commits are compared. */
const COMMIT_WINDOWS = 20;

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    systems: { type: 'string' },
    records: { type: 'string' },
    rounds: { type: 'string' },
    'warm-up': { type: 'string' },
    keys: { type: 'string' },
    commits: { type: 'string' },
    profile: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
// AWS's clients in the workers would look for credentials at a cloud's metadata server.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
await runBenchmark(main);

async function main(): Promise<void> {
  const parts = chosen(values.only, ['appends', 'upserts', 'commits']);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const server = await startIceberg(opened);
  const options = {
    code: join(import.meta.dirname, '../..'),
    nodeOptions: profilingInto(values.profile),
    settings: [],
    compression: 'none',
  };
  const side = await openFlotillaSide(options, opened);
  const lake = { server, client: opened.use(await connect({ bootstrap: side.bootstrap })), duckdb: openReaders(opened, server).duckdb };
  if (parts.has('appends')) await compareAppends(lake, side, figures);
  if (parts.has('upserts')) await noteUpserts(lake, side, figures);
  if (parts.has('commits')) await noteCommits(lake, side, figures);
  figures.end();
}

function size(name: keyof typeof FULL, min = 1): number {
  return Math.ceil(numberFlag(name, values[name] ?? String((values.smoke ? SMOKE : FULL)[name]), min));
}

async function compareAppends(lake: Lake, own: Side, figures: Figures): Promise<void> {
  const systems = chosen(values.systems, ['flotilla', 'kafka']);
  const ours = systems.has('flotilla') ? await noteAppends(lake, own, figures) : undefined;
  if (!systems.has('kafka')) return;
  const jars = await jarsOf(join(import.meta.dirname, '../peers/iceberg-sink/pom.xml'));
  await lake.client.admin.createTopic({ name: 'control-iceberg', partitions: 1, replicas: 3 });
  const theirs = await noteAppends(lake, await withKafkaWorkers(own, [jars], ['consumer.isolation.level=read_committed']), figures);
  if (ours !== undefined) figures.note("appends per CPU second, ratio to Apache's sink", ours / theirs, { atLeast: 1 });
}

/** Returns the rows for each CPU second. */
async function noteAppends(lake: Lake, side: Side, figures: Figures): Promise<number> {
  const records = size('records');
  await using worker = await Worker.start(side);
  const copy = await Copy.create(lake);
  // Apache's sink connects to the control topic with these.
  const control = side.name === 'Kafka' && { 'iceberg.kafka.bootstrap.servers': side.bootstrap };
  await copy.start(worker, { [INTERVAL]: '3000', ...control });
  const run = async () => {
    await copy.appendAtOnce(records);
    return worker.measure(records, () => copy.untilAppended(worker));
  };
  await warmUp(side.name, async () => [(await run()).perWorkerCpuSecond], {
    maxSeconds: size('warm-up', 0),
    windowSeconds: side.name === 'Flotilla' ? FLOTILLA_WINDOW_SECONDS : undefined,
    print: (line) => figures.report(line),
  });
  const rounds: Round[] = [];
  while (rounds.length < size('rounds')) rounds.push(await run());
  const rate = Math.round(median(rounds.map(({ perWorkerCpuSecond }) => perWorkerCpuSecond)));
  figures.note(`${side.name}, appends per CPU second of the worker`, rate);
  await copy.finish(worker);
  return rate;
}

/** One worker inserts a backlog of all keys. Another then takes over the table, and updates some of them. */
async function noteUpserts(lake: Lake, side: Side, figures: Figures): Promise<void> {
  const keys = size('keys');
  const copy = await Copy.create(lake);
  const note = async (name: string, worker: Worker, records: number) => {
    const { perWorkerCpuSecond } = await worker.measure(records, () => copy.untilCommitted(worker));
    figures.note(`upserts, ${name}, per CPU second`, Math.round(perWorkerCpuSecond));
    figures.note(`upserts, ${name}, peak MB`, Math.round(peakResident(worker.pid)), { atMost: 400 });
  };
  await copy.append(keys);
  {
    await using first = await Worker.start(side);
    await copy.start(first, { 'iceberg.tables.upsert-mode-enabled': 'true', [INTERVAL]: values.smoke ? '1000' : '10000' });
    await note('new keys', first, keys);
  }
  const updates = await copy.updateEvery(UPDATE_STRIDE);
  await using second = await Worker.start(side);
  await note('updates after a restart', second, updates);
  await copy.finish(second);
}

async function noteCommits(lake: Lake, side: Side, figures: Figures): Promise<void> {
  const count = size('commits', COMMIT_WINDOWS);
  const window = Math.ceil(count / COMMIT_WINDOWS);
  await using worker = await Worker.start(side);
  await using watch = await CommitWatch.start(lake.server.port);
  const timesOf = async (commits: number) => {
    const copy = await Copy.create(lake);
    await copy.start(worker, { 'iceberg.catalog.uri': watch.url, [INTERVAL]: '0' });
    const times: number[] = [];
    while (times.length <= commits) times.push(await watch.timeOf(() => copy.append(1)));
    await copy.finish(worker);
    // The very first also creates the table.
    return times.slice(1);
  };
  // Otherwise a cold worker and a cold catalog would make the first commits look slow.
  await timesOf(window);
  const times = await timesOf(count);
  const first = sum(times.slice(0, window)) / window;
  const last = sum(times.slice(-window)) / window;
  figures.note(`mean of the first ${window} commits, ms`, first);
  figures.note(`mean of the last ${window} of ${count} commits, ms`, last);
  figures.note('the last commits, ratio to the first', last / first, { atMost: 2 });
}
