/**
 * `npm run bench` starts three broker processes, and measures them and their client on one machine.
 *
 *   --only produce,consume   any of latency, produce, consume, gaps, catch-up, old-read; `dev to ready` is always measured
 *   --only timeline          the time of each step of one record, and the number of messages that brokers exchange for it
 *   --only failover,idle     many groups, in separate clusters: kill -9 of the leader of 1,000 groups, and 10,000 idle groups
 *   --groups N               the number of groups for failover and idle
 *   --only compaction        produce latency during compaction of --megabytes N per replica (default 128), in a separate cluster;
 *                            producers run for at most --beside N seconds (default 180), and compaction then finishes alone
 *   --only planned           --restarts N planned restarts under load (default 100)
 *   --only partitions        creates --partitions N partitions (default 10,000) with three replicas in one request, changes
 *                            them, and restarts a broker
 *   --only throttle,replace  a throttled replica move, and the replacement of a dead broker's replicas, both under load
 *   --only restart,recovery  restart time with --partitions N (default 1,000), and recovery time with --wal GiB of write-ahead
 *                            log (default 1) and --segments GiB of closed segments (default 2)
 *   --only checker           time and memory that test/jepsen-lite needs to check --records N records (default 10,000,000)
 *   --only acls              one authorization among 10,000 ACLs in four distributions, and adding the ACLs one by one
 *   --only groups            a consumer group of 100 members on 300 partitions: a member joins, leaves or is killed, and then
 *                            the coordinator's broker is killed
 *   --only sdk               records that the SDK sends and receives per CPU second, an awaited send compared with a bare call,
 *                            and handlers that keep the order of each key
 *   --only testing,package   time from starting a test cluster to its first record, and the size of the client package
 *   --only logins            produce latency with 50 failing logins per second, relative to none: five rounds of --records N
 *                            (default 5,000)
 *   --only tls               produce rate with TLS to clients and between brokers, relative to plaintext: three rounds of
 *                            --seconds N (default 20)
 *   --only quota             produce and consume rates under a quota of 10 MB per second
 *   --seconds N              how long to produce (default 60); continues until the write-ahead log has been overwritten three times
 *   --smoke                  run each part for a few seconds to check that it works; the figures mean nothing
 *   --json                   print one object at the end
 *   --plot FILE              write an SVG of throughput over time and latency by percentile
 *
 * Results depend on the machine and its current load. `node bench/steady/main.ts` measures other systems in the same run.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Client, connect } from '../src/client/index.ts';
import { DevCluster, type Usage, usageOf, writtenByDisk } from '../test/dev-cluster.ts';
import { noteCompaction } from './broker/compaction.ts';
import { noteTimeline } from './broker/timeline.ts';
import { noteChecker } from './faults/checker.ts';
import { MOVE, noteReplacement, noteThrottledMove, REPLACEMENT, SMALL_MOVE, SMALL_REPLACEMENT } from './faults/moves.ts';
import { notePlannedRestarts } from './faults/planned-restarts.ts';
import { measureBlackholeGap } from './faults/proxied.ts';
import { noteRecovery, noteRestart } from './faults/restart.ts';
import { measureStalledDisk } from './faults/stalled-disk.ts';
import { chosen, Figures, sum } from './figures.ts';
import {
  LATENCY_WARM_UP,
  makeTopic,
  measureCatchUp,
  measureConsume,
  measureGap,
  measureLatency,
  measureProduce,
  type Point,
  RECORD_BYTES,
} from './measures.ts';
import { noteFailover, noteIdle } from './partitions/groups.ts';
import { noteManyPartitions } from './partitions/many-partitions.ts';
import { plot } from './plot.ts';
import { GROUP, noteMembers, SMALL_GROUP } from './sdk/members.ts';
import { noteSdk, SDK, SMALL_SDK } from './sdk/rates.ts';
import { notePackage, noteTesting } from './sdk/testing.ts';
import { noteAcls } from './security/acls.ts';
import { noteFailingLogins } from './security/failing-logins.ts';
import { noteQuota } from './security/quota.ts';
import { noteTls } from './security/tls.ts';

const BROKERS = [1, 2, 3];
/** How often the write-ahead log is overwritten, so that the steady state is measured, with segment syncs and file recycling. */
const WAL_TURNS = 3;
/** On a slow machine, stop at this multiple of --seconds even if the turns are not complete. */
const MOST_TIMES_AS_LONG = 3;
/** How long to produce if the consume part runs without the produce part. */
const CONSUME_SECONDS = 15;
/** The pause after a fault. */
const RECOVER_MS = 3000;
const GIB = 2 ** 30;

const { values } = parseArgs({
  options: {
    groups: { type: 'string' },
    partitions: { type: 'string' },
    restarts: { type: 'string' },
    wal: { type: 'string' },
    segments: { type: 'string' },
    megabytes: { type: 'string' },
    records: { type: 'string' },
    seconds: { type: 'string' },
    beside: { type: 'string' },
    only: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    plot: { type: 'string' },
  },
});
const ofSdk = ['groups', 'sdk', 'testing', 'package'] as const;
const apart = [
  'timeline',
  'failover',
  'idle',
  'restart',
  'recovery',
  'compaction',
  'planned',
  'partitions',
  'throttle',
  'replace',
  'checker',
  'quota',
  'acls',
  'tls',
  'logins',
  ...ofSdk,
] as const;
const parts = chosen(values.only, ['latency', 'produce', 'consume', 'catch-up', 'old-read', 'gaps', ...apart]);
const seconds = Number(values.seconds ?? (values.smoke ? 2 : 60));
const latencyRecords = values.smoke ? 300 : 5000;
const figures = new Figures(values.json);
const curves: { throughput: readonly Point[]; latency: readonly Point[] } = { throughput: [], latency: [] };

if (values.only !== undefined && [...apart].some((part) => parts.has(part))) {
  if (parts.has('timeline')) await noteTimeline(figures, Number(values.records ?? latencyRecords));
  if (parts.has('failover')) await noteFailover(figures, Number(values.groups ?? 1000));
  if (parts.has('idle')) await noteIdle(figures, Number(values.groups ?? 10_000));
  if (parts.has('restart')) await noteRestart(figures, Number(values.partitions ?? 1000));
  if (parts.has('recovery')) await noteRecovery(figures, Number(values.wal ?? 1) * GIB, Number(values.segments ?? 2) * GIB);
  if (parts.has('compaction')) {
    const bytes = Number(values.megabytes ?? (values.smoke ? 24 : 128)) * 1e6;
    await noteCompaction(figures, { bytes, seconds: Math.min(30, seconds), atMostSeconds: Number(values.beside ?? 180) });
  }
  if (parts.has('planned')) await notePlannedRestarts(figures, Number(values.restarts ?? (values.smoke ? 3 : 100)));
  if (parts.has('partitions')) await noteManyPartitions(figures, Number(values.partitions ?? (values.smoke ? 200 : 10_000)));
  if (parts.has('throttle')) await noteThrottledMove(figures, values.smoke ? SMALL_MOVE : MOVE);
  if (parts.has('replace')) await noteReplacement(figures, values.smoke ? SMALL_REPLACEMENT : REPLACEMENT);
  if (parts.has('checker')) await noteChecker(figures, Number(values.records ?? (values.smoke ? 100_000 : 10_000_000)));
  if (parts.has('acls')) noteAcls(figures, values.smoke ? 500 : 10_000);
  if (parts.has('logins')) await noteFailingLogins(figures, values.smoke ? 1 : 5, Number(values.records ?? latencyRecords));
  if (parts.has('tls')) await noteTls(figures, values.smoke ? 1 : 3, Number(values.seconds ?? (values.smoke ? 1 : 20)));
  if (parts.has('testing')) await noteTesting(figures, values.smoke ? 1 : 5);
  if (parts.has('sdk')) await noteSdk(figures, values.smoke ? SMALL_SDK : SDK);
  if (parts.has('groups')) await noteMembers(figures, values.smoke ? SMALL_GROUP : GROUP);
  if (parts.has('quota')) await noteQuota(figures, Math.min(20, seconds));
  if (parts.has('package')) notePackage(figures);
  figures.end();
  process.exit();
}

await using cluster = await DevCluster.start();
figures.note('dev to ready, ms', cluster.readyMs);
await using client = await connect({ bootstrap: cluster.bootstrap });
if (parts.has('latency')) await latency(client);
const produced = parts.has('produce') ? await produce(client) : undefined;
if (parts.has('consume')) await consume(client, produced);
if (parts.has('catch-up')) await catchUp(client);
if (parts.has('old-read')) await oldRead(client);
// This part runs last, because it kills a broker.
if (parts.has('gaps')) await gaps(client);
if (values.plot !== undefined) writeFileSync(values.plot, plot(curves.throughput, curves.latency));
figures.end();

async function latency(client: Client): Promise<void> {
  await makeTopic(client, 'latency');
  const { p50Ms, p99Ms, curve } = await measureLatency(client, 'latency', latencyRecords);
  figures.note('one in flight, p50 ms', p50Ms);
  figures.note('one in flight, p99 ms', p99Ms);
  curves.latency = curve;
  // A second run, so that compiling the code is not counted as the cost of a record.
  const cpuMs = () => 1000 * sum(usages().map((usage) => usage?.cpuSeconds ?? Number.NaN));
  const before = cpuMs();
  await measureLatency(client, 'latency', latencyRecords);
  figures.note('one in flight, CPU ms of brokers and client', (cpuMs() - before) / (LATENCY_WARM_UP + latencyRecords), { atMost: 1.5 });
}

/** Returns the number of records produced to the topic `load`. */
async function produce(client: Client): Promise<number> {
  await makeTopic(client, 'warm');
  await makeTopic(client, 'load');
  // Warm up until the write-ahead log has created all its files and begins to overwrite them.
  await measureProduce(client, 'warm', { seconds: Math.min(5, seconds) });
  const walBytes = walBytesOf(1);
  const before = usages();
  const writtenBefore = writtenByDisk(cluster.directory);
  const turns = values.smoke ? 0 : WAL_TURNS;
  const produced = await measureProduce(client, 'load', { seconds, bytes: turns * walBytes, atMostSeconds: MOST_TIMES_AS_LONG * seconds });
  const after = usages();
  const writtenAfter = writtenByDisk(cluster.directory);

  const bytes = produced.records * RECORD_BYTES;
  figures.note('produce, MB/s', produced.megabytesPerSecond);
  figures.note('produce, records/s', produced.records / produced.seconds);
  figures.note('produce, seconds', produced.seconds);
  figures.note('produce, turns of the write-ahead log', bytes / walBytes);
  noteCpu('produce', before, after, bytes);
  noteResident('resident after produce, MB a broker (largest)', after);
  // This includes other processes' writes to the same disk.
  if (writtenBefore !== undefined && writtenAfter !== undefined)
    figures.note('bytes written per byte produced and replica', (writtenAfter - writtenBefore) / BROKERS.length / bytes);
  curves.throughput = produced.samples;
  return produced.records;
}

async function consume(client: Client, produced: number | undefined): Promise<void> {
  let records = produced;
  if (records === undefined) {
    await makeTopic(client, 'load');
    records = (await measureProduce(client, 'load', { seconds: Math.min(CONSUME_SECONDS, seconds) })).records;
  }
  const before = usages();
  const consumed = await measureConsume(client, 'load', records);
  const after = usages();
  figures.note('consume, MB/s', consumed.megabytesPerSecond);
  noteCpu('consume', before, after, records * RECORD_BYTES);
  noteResident('resident after consume, MB a broker (largest)', after);
}

async function gaps(client: Client): Promise<void> {
  await makeTopic(client, 'failover');
  const paused = await measureGap(client, 'failover', (leader) => cluster.signal(leader, 'SIGSTOP'));
  figures.note('longest gap after SIGSTOP of a leader, ms', paused.gapMs);
  cluster.signal(paused.broker, 'SIGCONT');
  await new Promise((resolve) => setTimeout(resolve, RECOVER_MS));
  const killed = await measureGap(client, 'failover', (leader) => cluster.signal(leader, 'SIGKILL'));
  figures.note('longest gap after kill -9 of a leader, ms', killed.gapMs);
  figures.note('longest gap after a link that swallows everything, ms', await measureBlackholeGap());
  const stalled = await measureStalledDisk();
  if (stalled === undefined) console.log('Stalled disk: not measured, because it needs Linux and a C compiler.');
  else {
    figures.note('leader elsewhere after its disk stalled, ms', stalled.movedMs);
    figures.note('longest gap meanwhile, ms', stalled.gapMs);
  }
}

/** Pauses a broker until it is 1 GiB behind, then resumes it. */
async function catchUp(client: Client): Promise<void> {
  await makeTopic(client, 'catch-up');
  const broker = 3;
  const away = { broker, leave: () => cluster.signal(broker, 'SIGSTOP'), come: () => cluster.signal(broker, 'SIGCONT') };
  const amount = values.smoke
    ? { seconds: 2, lagBytes: 32 << 20, atMostSeconds: 20 }
    : { seconds: Math.min(12, seconds), lagBytes: 1 << 30, atMostSeconds: Math.min(60, seconds) };
  const {
    beforeMegabytesPerSecond,
    duringMegabytesPerSecond,
    seconds: took,
    done,
  } = await measureCatchUp(client, 'catch-up', away, amount);
  figures.note('produce before a broker was away, MB/s', beforeMegabytesPerSecond);
  figures.note('produce while it catches up, MB/s', duringMegabytesPerSecond);
  figures.note('produce while it catches up, share of before', duringMegabytesPerSecond / beforeMegabytesPerSecond);
  figures.note(done ? 'caught up, s' : 'not caught up within, s', took);
}

/** Measures producers while a consumer reads old records as fast as it can. */
async function oldRead(client: Client): Promise<void> {
  const amount = values.smoke ? { seconds: 2, bytes: 16 << 20 } : { seconds: Math.min(12, seconds), bytes: 2 * GIB };
  await makeTopic(client, 'old');
  await makeTopic(client, 'new');
  await measureProduce(client, 'old', { bytes: amount.bytes });
  const produceNew = async () => (await measureProduce(client, 'new', { seconds: amount.seconds })).megabytesPerSecond;
  const before = await produceNew();
  const readsAlone = await readWhile(() => new Promise((resolve) => setTimeout(resolve, (amount.seconds / 2) * 1000)));
  let during = 0;
  const readsBeside = await readWhile(async () => {
    during = await produceNew();
  });
  const after = await produceNew();
  figures.note('produce without a reader, MB/s (mean of before and after)', (before + after) / 2);
  figures.note('produce while one reads old data, MB/s', during);
  figures.note('produce while one reads old data, share', during / ((before + after) / 2));
  figures.note('old data read meanwhile, MB/s', readsBeside);
  figures.note('old data read without producers, MB/s', readsAlone);
}

/** Returns the MB/s at which a consumer in a separate process reads the topic `old` while `done` runs. */
async function readWhile(done: () => Promise<void>): Promise<number> {
  const reader = fork(join(import.meta.dirname, 'broker/old-reader.ts'), [cluster.bootstrap, 'old']);
  await once(reader, 'message');
  await done();
  reader.kill('SIGTERM');
  const [megabytesPerSecond] = (await once(reader, 'message')) as [number];
  return megabytesPerSecond;
}

/** The usage of each broker, followed by that of the client (this process). */
function usages(): (Usage | undefined)[] {
  return [...BROKERS.map((broker) => cluster.pid(broker)), process.pid].map(usageOf);
}

function noteCpu(what: string, before: readonly (Usage | undefined)[], after: readonly (Usage | undefined)[], bytes: number): void {
  const perGB = after.map((usage, i) => ((usage?.cpuSeconds ?? 0) - (before[i]?.cpuSeconds ?? 0)) / (bytes / 1e9));
  figures.note(`${what}, brokers' CPU seconds per GB`, sum(perGB.slice(0, -1)));
  figures.note(`${what}, client's CPU seconds per GB`, perGB.at(-1) ?? 0);
}

function noteResident(name: string, usage: readonly (Usage | undefined)[]): void {
  figures.note(name, Math.max(...usage.slice(0, -1).map((broker) => (broker?.residentKiB ?? 0) / 1024)));
}

/** The current size of a broker's write-ahead log files. */
function walBytesOf(broker: number): number {
  const directory = join(cluster.directory, `broker-${broker}`);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.wal'));
  return sum(files.map((name) => statSync(join(directory, name)).size));
}
