/**
 * The leak check ("balancing the books"). Every resource must be released, however the work that needed it ended. Once all faults are
 * healed and the load has stopped, brokers and clients must report that they hold nothing. Once they are closed, they must leave nothing on
 * the simulated machines.
 */
import type { Metric } from '../../src/broker/metrics/metrics.ts';
import type { Client } from '../../src/client/client.ts';
import { metrics } from '../../src/features/catalog.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import { Violation } from './invariants.ts';

/** Metrics that must reach 0 at some point while a broker is idle. */
const AT_REST = [
  'flotilla_requests_in_flight',
  'flotilla_produce_pending_bytes',
  'flotilla_fetch_pending_bytes',
  'flotilla_replication_pending_bytes',
  'flotilla_replication_transfers',
  'flotilla_wal_pending_bytes',
];
/** Metrics that must reach 0 once no client reads from the broker. */
const UNREAD = [...AT_REST, 'flotilla_fetch_partitions'];
/** Metrics that must be 0 once the broker has stopped. Until then, a few entries without records may wait for a later write. */
const STOPPED = [...UNREAD, 'flotilla_disk_pending_bytes'];

/**
 * How long a metric may take to reach 0. This exceeds a broker's periodic work, and the 30 s for which it keeps a snapshot for a replica
 * that is gone.
 */
const REST_MS = 40_000;
const POLL_INTERVAL_MS = 10;
const CLOSE_MS = 60_000;
const STOP_MS = 10_000;
/** The time for messages that are in flight when the last process closes. */
const DELIVERED_MS = 5;

/** The interface to a simulation's live clients. */
export interface Readers {
  readonly opened: readonly { readonly client: Client; readonly environment: { readonly name: string } }[];
  stopReading(): Promise<void>;
}

/** Shuts the world down. @throws Violation that lists each leak, its size and its owner */
export async function checkLeaks(cluster: SimCluster, readers: Readers): Promise<void> {
  const { time } = cluster;
  calm(cluster);
  const clients = () => readers.opened.flatMap(({ client, environment }) => inHandOf(environment.name, client));
  await untilNothing(cluster, async () => [...(await inHand(cluster, AT_REST)), ...clients()]);
  await time.settle(readers.stopReading(), CLOSE_MS);
  const streams = () =>
    readers.opened.flatMap(({ client, environment }) => sumOf(environment.name, 'inFlight.streams', client.statistics.inFlight.streams));
  await untilNothing(cluster, async () => [...(await inHand(cluster, UNREAD)), ...clients(), ...streams()]);
  await time.settle(Promise.all(readers.opened.map(({ client }) => client.close())), CLOSE_MS);
  await time.run(DELIVERED_MS);
  const names = new Set(readers.opened.map(({ environment }) => environment.name));
  fail([...leftOver(cluster)].filter(({ whose }) => names.has(whose)));
  await stopAll(cluster);
}

/** Stops the running brokers. @throws Violation that lists their leaks */
export async function stopAll(cluster: SimCluster): Promise<void> {
  const { time, machines } = cluster;
  calm(cluster);
  const running = machines.filter(({ isUp }) => isUp);
  for (const { environment } of running) if (environment !== undefined) environment.stopping = true;
  await time.settle(Promise.all(running.map(({ broker }) => broker?.stop(STOP_MS))), CLOSE_MS);
  await time.run(DELIVERED_MS);
  const left = [...leftOver(cluster)].filter(({ whose }) => isBroker(cluster, whose));
  fail([...left, ...(await time.settle(inHand(cluster, STOPPED), CLOSE_MS))]);
}

function isBroker({ machines }: SimCluster, whose: string): boolean {
  return machines.some(({ host }) => whose.endsWith(host));
}

interface Left {
  readonly whose: string;
  readonly what: string;
}

function fail(left: readonly Left[]): void {
  if (left.length === 0) return;
  throw new Violation(`the books do not balance:\n${left.map(({ whose, what }) => `  ${whose}: ${what}`).join('\n')}`);
}

/** Removes all delays, so that a late release is not mistaken for a leak. */
function calm({ network, machines }: SimCluster): void {
  network.shape = { minDelayMs: 0, maxDelayMs: 0, loss: 0 };
  for (const { disk } of machines) disk.latencyMs = () => 0;
}

/** Each item only needs to be gone at some point, because brokers keep talking to each other. */
async function untilNothing(cluster: SimCluster, look: () => Promise<readonly Left[]>): Promise<void> {
  const { time } = cluster;
  const end = time.nowMs + REST_MS;
  const nameOf = ({ whose, what }: Left) => `${whose}: ${what.replace(/ is .*/, '')}`;
  let left = await time.settle(look(), CLOSE_MS);
  while (left.length > 0) {
    if (time.nowMs >= end) fail(left);
    await time.run(POLL_INTERVAL_MS);
    const now = new Map((await time.settle(look(), CLOSE_MS)).map((each) => [nameOf(each), each]));
    left = left.flatMap((each) => now.get(nameOf(each)) ?? []);
  }
}

async function inHand({ machines }: SimCluster, names: readonly string[]): Promise<Left[]> {
  const read = metrics.filter(({ name }) => names.includes(name));
  const left: Left[] = [];
  for (const { host, broker, isUp } of machines) {
    if (!isUp || broker === undefined) continue;
    const now = await broker.observe();
    for (const { name, read: samplesOf } of read as Metric[])
      for (const { labels, value } of samplesOf(now)) left.push(...sumOf(host, [name, ...Object.values(labels)].join(' '), Number(value)));
  }
  return left;
}

function inHandOf(whose: string, { statistics: { sent, received, inFlight } }: Client): Left[] {
  return [
    ...sumOf(whose, 'sent.bufferedBytes', sent.bufferedBytes),
    ...sumOf(whose, 'received.unreadBytes', received.unreadBytes),
    ...sumOf(whose, 'inFlight.calls', inFlight.calls),
  ];
}

function sumOf(whose: string, name: string, value: number): Left[] {
  return value === 0 ? [] : [{ whose, what: `${name} is ${value}` }];
}

/** Lists the timers, connections and open files of running processes. */
export function* leftOver({ time, network, machines }: SimCluster): Iterable<Left> {
  for (const { owner, atMs, task } of time.timers()) {
    const code = String(task).replaceAll(/\s+/g, ' ').slice(0, 200);
    yield { whose: owner.name, what: `a timer, due in ${Math.round(atMs - time.nowMs)} ms: ${code}` };
  }
  for (const { clientHost, serverHost, method } of network.connections)
    yield { whose: clientHost, what: `a stream or call to ${serverHost}, ${method}` };
  for (const { host, disk } of machines) for (const { path } of disk.openFiles) yield { whose: host, what: `the file ${path} is open` };
}
