/** Measures a count by key as a materialized view, beside the same query as a persistent query, or as a view of another checkout. */
import type { Client } from '../../src/client/index.ts';
import { PeerError } from '../command.ts';
import { type Figures, median } from '../figures.ts';
import { cpuSecondsOf } from '../processes.ts';
import { orderOf, USERS } from '../streams/loads.ts';
import { fillOrders } from '../streams/topics.ts';
import { declareOrders, QUERIES } from './queries.ts';
import { findNewApplication, listApplications, readRows, untilComplete } from './results.ts';
import type { SqlWorker } from './worker.ts';

/** Brokers, and how to start their worker. */
interface Cluster {
  readonly client: Client;
  startWorker(): Promise<SqlWorker>;
}

export interface ViewRateOptions extends Cluster {
  readonly figures: Figures;
  readonly records: number;
  readonly rounds: number;
  /** Whether each side first runs a round that does not count. */
  readonly warmsUp: boolean;
  /** If given, the peer is the same view on this cluster. */
  readonly beside: Cluster | undefined;
}

const INPUT = 'counted';
const QUERY = QUERIES.count[1].replace('FROM orders', `FROM ${INPUT}`);
const UNITS = ['second', 'CPU second'] as const;

type Rates = Record<(typeof UNITS)[number], number>;

/** A kind of count on one worker. */
interface Side {
  readonly name: string;
  readonly kind: 'TABLE' | 'MATERIALIZED VIEW';
  readonly client: Client;
  readonly worker: SqlWorker;
  readonly runs: Rates[];
}

export async function noteViewRate(options: ViewRateOptions): Promise<void> {
  const { figures, records, rounds, warmsUp, beside } = options;
  await using opened = new AsyncDisposableStack();
  const open = async ({ client, startWorker }: Cluster) => {
    await fillOrders(client, INPUT, records);
    const worker = opened.use(await startWorker());
    await worker.execute(declareOrders(INPUT));
    return { client, worker };
  };
  const own = await open(options);
  const view: Side = { ...own, name: 'view', kind: 'MATERIALIZED VIEW', runs: [] };
  const peer: Side =
    beside === undefined
      ? { ...own, name: 'persistent query', kind: 'TABLE', runs: [] }
      : { ...(await open(beside)), name: 'view of the other checkout', kind: 'MATERIALIZED VIEW', runs: [] };
  for (let round = warmsUp ? 0 : 1; round <= rounds; round++) {
    for (const side of [peer, view]) {
      const rates = await measureCount(side, round, records);
      if (round > 0) side.runs.push(rates);
    }
  }
  for (const unit of UNITS) {
    const ofPeer = peer.runs.map((rates) => rates[unit]);
    const ofView = view.runs.map((rates) => rates[unit]);
    figures.noteRounds(`count as a ${peer.name}, records a ${unit}`, ofPeer);
    figures.noteRounds(`count as a view, records a ${unit}`, ofView);
    figures.note(`count as a view, share for a ${unit}`, median(ofView) / median(ofPeer), { atLeast: 0.9 });
  }
}

/**
 * Measures from sending CREATE until the result is complete. A view reads its input well ahead of its later steps, so the input's offsets
 * do not say how much of the work is done.
 */
async function measureCount({ name, kind, client, worker }: Side, round: number, records: number): Promise<Rates> {
  const topic = `counts-${name.replaceAll(' ', '-')}-${round}`;
  const older = await listApplications(client);
  const startMs = performance.now();
  const startCpuSeconds = cpuSecondsOf([worker.pid]);
  const measure = async () => {
    await untilComplete(client, await findNewApplication(client, older));
    const seconds = (performance.now() - startMs) / 1000;
    return { second: records / seconds, 'CPU second': records / (cpuSecondsOf([worker.pid]) - startCpuSeconds) };
  };
  // CREATE waits for a view but not for a persistent query, so the clock does not depend on its answer.
  const creating = worker.execute(`CREATE ${kind} counts WITH (KAFKA_TOPIC = '${topic}') AS ${QUERY};`);
  const [rates] = await Promise.all([measure(), creating]);
  await checkCounts(client, topic, records);
  await worker.execute(`DROP ${kind} counts DELETE TOPIC;`);
  return rates;
}

/** Checks the count of every buyer. The buyers of the orders repeat in a cycle. */
async function checkCounts(client: Client, topic: string, records: number): Promise<void> {
  const rows = await readRows(client, topic);
  const buyers = Math.min(USERS, records);
  if (rows.size !== buyers) throw new PeerError(`${topic} has ${rows.size} rows instead of ${buyers}.`);
  for (let at = 0; at < buyers; at++) {
    const { user } = orderOf(at);
    const wanted = Math.ceil((records - at) / USERS);
    const count = (rows.get(user) ?? rows.get(JSON.stringify({ BUYER: user })))?.['count'];
    if (count !== wanted) throw new PeerError(`${topic} has the count ${count} for ${user} instead of ${wanted}.`);
  }
}
