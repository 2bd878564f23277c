/**
 * `node bench/sql/main.ts` measures SQL on one worker and three brokers. It reads /proc, so it needs Linux. bench/README.md describes
 * the method.
 *
 *   --only rates       the rates of four persistent queries, as shares of the same topologies written with `flotilla/streams`
 *   --only scan        a query that filters and counts JSON records of 200 bytes, declared and undeclared
 *   --only memory      how far a worker grows before it refuses a query that is past its memory limit
 *   --only pull        the rate and the latency of pull queries by key
 *   --only start       time from CREATE TABLE … AS SELECT to its first committed result
 *   --only nexmark     how many of Nexmark's 23 queries, as views, have PostgreSQL's rows; it needs PostgreSQL
 *   --only view-growth the cost of one change in a view of ten million rows, to that in a view of a million
 *   --only view-rate   the rate of a count by key as a view, as a share of the same persistent query
 *   --queries LIST     of `nexmark`, such as q5,q7 (default: all)
 *   --events N         of `nexmark` (default 50,000)
 *   --rows N           of the larger view of `view-growth` (default 10,000,000)
 *   --changes N        in each round of `view-growth` (default 200,000)
 *   --loads LIST       of `rates`: filter-map, count, window, join (default: all)
 *   --steps LIST       of `memory`, such as sort,join (default: all of memory.ts)
 *   --limit MIB        of `memory` (default 128)
 *   --beside FOLDER    `scan` also measures the workers of this checkout, and `view-rate` takes their view as its peer
 *   --records N        records of each load, of the scan and of `view-rate` (default 2,000,000)
 *   --rounds N         rounds of each measurement, of which the median counts (default 3)
 *   --connections N    of `pull`, each with one query under way (default 16)
 *   --profile FOLDER   each worker and each instance writes its CPU profiles to a folder in there
 *   --smoke            use small sizes to check that it works; the figures mean nothing
 *   --json             print one object at the end
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { DEFAULT_LIMITS } from '../../src/sql/cluster/options.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { numberFlag, PeerError, runBenchmark } from '../command.ts';
import { chosen, Figures, median, percentile, sum } from '../figures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { cpuSecondsOf, pause, readyAfter } from '../processes.ts';
import type { InstanceOptions } from '../streams/instance.ts';
import { LOADS, orderOf, USERS } from '../streams/loads.ts';
import { COMMITTED, checkOutput, createTopic, fill, fillShop } from '../streams/topics.ts';
import { noteGrowth, STEPS } from './memory.ts';
import { QUERY_NAMES } from './nexmark/queries.ts';
import { noteNexmark } from './nexmark/views.ts';
import { pull } from './pulls.ts';
import { DECLARE_USERS, declareOrders, QUERIES } from './queries.ts';
import { listApplications } from './results.ts';
import { noteScans } from './scan.ts';
import { noteViewGrowth } from './view-growth.ts';
import { noteViewRate } from './view-rate.ts';
import { SqlWorker, type WorkerOptions } from './worker.ts';

type Load = (typeof LOADS)[number];

interface Rates {
  readonly perSecond: number;
  readonly perCpuSecond: number;
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: {
    only: text,
    queries: text,
    events: text,
    rows: text,
    changes: text,
    loads: text,
    steps: text,
    limit: text,
    beside: text,
    records: text,
    rounds: text,
    connections: text,
    profile: text,
    smoke: flag,
    json: flag,
  },
});
const records = numberFlag('records', values.records ?? (values.smoke ? '20000' : '2000000'), 2);
const rounds = numberFlag('rounds', values.rounds ?? (values.smoke ? '1' : '3'), 1);
const connections = numberFlag('connections', values.connections ?? '16', 1);
const scenarios = chosen(values.only, ['rates', 'scan', 'pull', 'start', 'memory', 'nexmark', 'view-growth', 'view-rate']);
const queries = chosen(values.queries ?? (values.smoke ? 'q17,q12' : undefined), QUERY_NAMES);
const events = numberFlag('events', values.events ?? (values.smoke ? '1000' : '50000'), 100);
const rows = numberFlag('rows', values.rows ?? (values.smoke ? '2000' : '10000000'), 10);
const changes = numberFlag('changes', values.changes ?? (values.smoke ? '1000' : '200000'), 1);
const limitMib = numberFlag('limit', values.limit ?? (values.smoke ? '8' : String(DEFAULT_LIMITS.queryMemoryBytes >> 20)), 8);
const steps = chosen(values.steps ?? (values.smoke ? 'table' : undefined), Object.keys(STEPS) as (keyof typeof STEPS)[]);
const loads = chosen(values.loads, LOADS);
const figures = new Figures(values.json);
const STALLED_AFTER_MS = 120_000;

await using cluster = await startFlotilla();
await using client = await connect({ bootstrap: cluster.bootstrap });
using directory = new TemporaryDirectory();
let applications = 0;

await runBenchmark(async () => {
  if (scenarios.has('rates')) await noteRates();
  if (scenarios.has('scan'))
    await noteScans({
      client,
      figures,
      records,
      rounds,
      beside: values.beside,
      startWorker: (checkout) => startWorker('scan', { checkout }),
    });
  if (scenarios.has('pull')) await notePull();
  if (scenarios.has('start')) await noteStart();
  if (scenarios.has('memory'))
    await noteGrowth({ client, figures, limitMib, steps, startWorker: (settings) => startWorker('memory', { settings }) });
  const warmsUp = !values.smoke;
  if (scenarios.has('nexmark')) await noteNexmark({ client, figures, events, queries, startWorker: () => startWorker('nexmark') });
  if (scenarios.has('view-growth'))
    await noteViewGrowth({
      client,
      figures,
      rows,
      changes,
      rounds,
      warmsUp,
      startWorker: (nodeFlags) => startWorker('view-growth', { nodeFlags }),
    });
  if (scenarios.has('view-rate')) {
    await using opened = new AsyncDisposableStack();
    const beside = values.beside === undefined ? undefined : await openClusterFor(values.beside, opened);
    await noteViewRate({ client, figures, records, rounds, warmsUp, beside, startWorker: () => startWorker('view-rate') });
  }
  figures.end();
});

/** Starts the brokers of another checkout, for its worker. */
async function openClusterFor(checkout: string, opened: AsyncDisposableStack) {
  const { bootstrap } = opened.use(await startFlotilla({ root: resolve(checkout) }));
  const options = { bootstrap, checkout, directory: directory.join('beside'), nodeFlags: [] };
  return { client: opened.use(await connect({ bootstrap })), startWorker: () => SqlWorker.start(options) };
}

function profiling(name: string): string[] {
  return values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(values.profile, name)}`];
}

function startWorker(name: string, options?: Partial<Pick<WorkerOptions, 'checkout' | 'settings' | 'nodeFlags'>>): Promise<SqlWorker> {
  const nodeFlags = [...profiling(name), ...(options?.nodeFlags ?? [])];
  return SqlWorker.start({ bootstrap: cluster.bootstrap, directory: directory.join('worker'), ...options, nodeFlags });
}

function noteMedians(name: string, all: readonly Rates[]): Rates {
  const perSecond = median(all.map((each) => each.perSecond));
  const perCpuSecond = median(all.map((each) => each.perCpuSecond));
  figures.note(`${name}, records a second`, Math.round(perSecond));
  figures.note(`${name}, records a CPU second`, Math.round(perCpuSecond));
  return { perSecond, perCpuSecond };
}

/**
 * Waits until the application whose group is not among `older` has committed all orders. The rates count from its last commit in the
 * first half, when the compiler is warm.
 */
async function ratesOf(pid: number, older: readonly string[]): Promise<Rates> {
  const sample = (done: number) => ({ done, ms: performance.now(), cpu: cpuSecondsOf([pid]) });
  let half = sample(0);
  let last = sample(0);
  let group: string | undefined;
  while (last.done < records) {
    await pause(25);
    group ??= (await listApplications(client)).find((each) => !older.includes(each));
    const offsets = group === undefined ? [] : (await client.admin.groups.describe(group)).offsets;
    const done = sum(offsets.filter(({ topic }) => topic === 'orders').map(({ offset }) => offset));
    if (done > last.done) last = sample(done);
    if (done <= records / 2) half = last;
    if (performance.now() - last.ms > STALLED_AFTER_MS) throw new PeerError(`The group ${group} stays at ${done} of ${records} records.`);
  }
  return { perSecond: (1000 * (records - half.done)) / (last.ms - half.ms), perCpuSecond: (records - half.done) / (last.cpu - half.cpu) };
}

async function runByHand(load: Load, name: string): Promise<Rates> {
  const pathOf = (folder: string) => join(import.meta.dirname, `../../src/${folder}/index.ts`);
  const options: InstanceOptions = {
    modules: [pathOf('client'), pathOf('streams')],
    bootstrap: cluster.bootstrap,
    directory: directory.join('instance'),
    load,
    name,
    input: 'orders',
    records: -1,
    memory: `${DEFAULT_LIMITS.persistentMemoryBytes >> 20}MiB`,
  };
  const older = await listApplications(client);
  const child = fork(join(import.meta.dirname, '../streams/instance.ts'), [JSON.stringify(options)], {
    execArgv: profiling(`${load}-by-hand`),
  });
  const exited = once(child, 'exit');
  try {
    return await ratesOf(child.pid!, older);
  } finally {
    if (child.connected) child.disconnect();
    await exited;
  }
}

async function runInSql(load: Load, name: string): Promise<Rates> {
  const [kind, query] = QUERIES[load];
  await using worker = await startWorker(`${load}-sql`);
  await worker.execute(declareOrders('orders') + DECLARE_USERS);
  const older = await listApplications(client);
  await worker.execute(`CREATE ${kind} result WITH (KAFKA_TOPIC = '${name}-out') AS ${query};`);
  const rates = await ratesOf(worker.pid, older);
  await worker.execute(`DROP ${kind} result;`);
  return rates;
}

async function checked(load: Load, run: typeof runInSql): Promise<Rates> {
  const name = `${load}-${++applications}`;
  await createTopic(client, `${name}-out`);
  const rates = await run(load, name);
  await checkOutput(client, { load, name }, records);
  return rates;
}

async function noteRates(): Promise<void> {
  await fillShop(client, records);
  for (const load of loads) {
    const byHand: Rates[] = [];
    const inSql: Rates[] = [];
    for (let round = 0; round < rounds; round++) {
      byHand.push(await checked(load, runByHand));
      inSql.push(await checked(load, runInSql));
    }
    const theirs = noteMedians(`by hand, ${load}`, byHand);
    const ours = noteMedians(`SQL, ${load}`, inSql);
    figures.note(`${load}, share of the rate`, ours.perSecond / theirs.perSecond, { atLeast: 0.8 });
    figures.note(`${load}, share for a CPU second`, ours.perCpuSecond / theirs.perCpuSecond, { atLeast: 0.8 });
  }
}

async function notePull(): Promise<void> {
  const [keys, seconds] = values.smoke ? [1_000, 0.5] : [USERS, 10];
  await fill(client, 'pulled', keys, (at) => ({ key: `user-${at}`, value: orderOf(at) }));
  await using worker = await startWorker('pull');
  await worker.execute(`${declareOrders('pulled')} CREATE TABLE spent AS SELECT buyer, SUM(amount) AS total FROM pulled GROUP BY buyer;`);
  await readyAfter(async () => JSON.stringify(await worker.query('SELECT COUNT(*) FROM spent;')) === `[[${keys}]]`);
  const queryOf = (at: number) => {
    const user = (at * 7919) % keys;
    return [`SELECT * FROM spent WHERE buyer = 'user-${user}';`, `["user-${user}",${orderOf(user).amount}]`] as const;
  };
  await pull({ url: worker.url, connections, seconds: seconds / 2, queryOf });
  const cpu = cpuSecondsOf([worker.pid]);
  const ownCpu = cpuSecondsOf([process.pid]);
  const times = await pull({ url: worker.url, connections, seconds, queryOf });
  figures.note('pull, queries a CPU second', Math.round(times.length / (cpuSecondsOf([worker.pid]) - cpu)));
  figures.note('pull, cores that the load generator uses', (cpuSecondsOf([process.pid]) - ownCpu) / seconds);
  figures.note('pull, queries a second', Math.round(times.length / seconds), { atLeast: 10_000 });
  figures.note('pull, p50, ms', median(times));
  figures.note('pull, p99, ms', percentile(times, 0.99), { atMost: 10 });
  await worker.execute('DROP TABLE spent;');
}

/** Each time includes creating the result's topic, and the query's own topics. */
async function noteStart(): Promise<void> {
  await fill(client, 'few', 100, (at) => ({ key: orderOf(at).user, value: orderOf(at) }));
  await using worker = await startWorker('start');
  await worker.execute(declareOrders('few'));
  const times: number[] = [];
  for (let round = 0; round < (values.smoke ? 2 : 6); round++) {
    const startMs = performance.now();
    await worker.execute(`CREATE TABLE first_${round} AS SELECT product, COUNT(*) AS orders FROM few GROUP BY product;`);
    await using consumer = client.consumer({ topics: [`FIRST_${round}`], ...COMMITTED });
    await consumer[Symbol.asyncIterator]().next();
    times.push((performance.now() - startMs) / 1000);
    await worker.execute(`DROP TABLE first_${round};`);
  }
  figures.note("first result of a worker's first query, s", times[0]!, { atMost: 1 });
  figures.note('first result of a later query, s', median(times.slice(1)), { atMost: 1 });
}
