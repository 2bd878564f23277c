/**
 * `node test/upgrade/roll.ts` upgrades a cluster from the previous release to this one, one broker at a time and under load. It rolls
 * back, upgrades again, and finalizes the feature level. Clients of both releases produce and consume throughout. At the end, all records
 * are read back and checked. Exits with 1 on any anomaly, if a step fails, or if the previous release is unavailable.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../src/client/index.ts';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import { Gaps } from '../jepsen-lite/gaps.ts';
import { report } from '../jepsen-lite/report.ts';
import { LogWorkload } from '../jepsen-lite/workloads/log.ts';
import { flotillaLog } from '../jepsen-lite/workloads/log-client.ts';
import { freePorts, RestartCommand, run, until } from '../processes.ts';
import { IDS, PORTS, ReleaseCluster } from './cluster.ts';
import { install } from './install.ts';
import { checkJobsKept, finishJobs, leaveJobs } from './jobs.ts';
import { operate } from './operations.ts';
import { CURRENT_SOURCES, importFrom, PREVIOUS_RELEASE } from './releases.ts';

const SETTINGS = {
  // Small segments close often, so each release reads files that the other wrote.
  'log.segment.bytes': '100KiB',
  'flotilla.backup.interval.ms': '1h',
};
const REST_MS = 80;
/** How long a broker that must refuse to start may take to do so. */
const REFUSAL_MS = 30_000;

const begun = performance.now();
const say = (text: string) => console.log(`${((performance.now() - begun) / 1000).toFixed(1).padStart(6)} s  ${text}`);

const { level } = PREVIOUS_RELEASE;
const previous = await install(PREVIOUS_RELEASE);
const directory = mkdtempSync(join(tmpdir(), 'flotilla-upgrade-'));
mkdirSync(join(directory, 'store'));
const cluster = new ReleaseCluster({ directory, level, host: '127.0.0.1', firstPort: await freePorts(PORTS), settings: SETTINGS });
const { bootstrap } = cluster;
const isValid = await rollUnderLoad().finally(() => cluster[Symbol.asyncDispose]());
if (isValid) rmSync(directory, { recursive: true });
else console.log(`the brokers' data is kept in ${directory}`);
console.log(`ran: an upgrade from level ${level} and back, in ${((performance.now() - begun) / 1000).toFixed(0)} s`);
console.log(isValid ? 'valid' : 'INVALID');
process.exitCode = isValid ? 0 : 1;

/** Prints what the clients saw, and returns whether all was right. */
async function rollUnderLoad(): Promise<boolean> {
  await cluster.startBrokers(previous);
  say(`three brokers of the previous release serve in ${directory}`);
  const previousSdk = await importFrom(previous, 'src/client/index.ts');
  const loads = await Promise.all([startLoad('current-client', connect), startLoad('previous-client', previousSdk.connect)]);
  const phase = async (done: string, work: () => Promise<void>) => {
    const over = loads.map(({ gaps }) => gaps.begin(done));
    await work();
    for (const end of over) end();
    say(done);
  };
  const failures: string[] = [];
  await upgrade(phase, previousSdk.connect).catch((error: Error) => failures.push(String(error.stack)));
  for (const [id, broker] of cluster.brokers) {
    if (!broker.isRunning) failures.push(`broker ${id} exited unexpectedly: ${broker.log.slice(-2_000)}`);
  }
  let isRight = failures.length === 0;
  for (const { topic, gaps, workload } of loads) {
    const findings = await workload.finish();
    console.log(`\n${topic}`);
    isRight = report(findings, gaps) && isRight;
  }
  for (const failure of failures) console.log(`  ${failure}`);
  return isRight;
}

async function startLoad(topic: string, connectClient: typeof connect) {
  const gaps = new Gaps();
  const open = (addresses: string) => flotillaLog(addresses, { connect: connectClient });
  return { topic, gaps, workload: await LogWorkload.start({ bootstrap, gaps }, { topic, burst: 4, restMs: REST_MS, open }) };
}

async function upgrade(phase: (done: string, work: () => Promise<void>) => Promise<void>, connectPrevious: typeof connect): Promise<void> {
  await using client = await connect({ bootstrap });
  await using previousClient = await connectPrevious({ bootstrap });
  const { admin } = client;
  const controllerId = async () => (await admin.describeCluster()).controllerId;
  const refusesLevel = () => assert.rejects(admin.raiseFeatureLevel(FEATURE_LEVEL), { code: /FEATURE_UPDATE_FAILED|UNSUPPORTED_VERSION/ });
  const jobs = await leaveJobs(previousClient);
  const controller = await controllerId();
  const [first, second] = IDS.filter((id) => id !== controller);

  await phase(`broker ${first} runs this release, beside two of the previous one`, async () => {
    await roll(CURRENT_SOURCES, [first]);
    await operate(client, 'one-upgraded');
    await refusesLevel();
  });
  await phase(`broker ${second} runs it too, and one of the two is the controller`, async () => {
    await roll(CURRENT_SOURCES, [second]);
    // The restart makes another broker the controller.
    await roll(previous, [controller]);
    await until(async () => (await controllerId()) !== undefined);
    assert.notEqual(await controllerId(), controller);
    await operate(client, 'two-upgraded');
    await refusesLevel();
  });
  await phase(`all brokers run this release, at feature level ${level}`, async () => {
    await roll(CURRENT_SOURCES, [controller]);
    assert.partialDeepStrictEqual(await admin.describeFeatures(), { finalized: level, available: FEATURE_LEVEL });
    await operate(previousClient, 'all-upgraded');
    await checkJobsKept(client, jobs, IDS);
  });
  await phase('all brokers went back to the previous release', async () => {
    await roll(previous, IDS);
    await operate(client, 'rolled-back');
    await checkJobsKept(client, jobs, IDS);
  });
  await phase(`all brokers run this release again, and feature level ${FEATURE_LEVEL} is finalized`, async () => {
    await roll(CURRENT_SOURCES, IDS);
    await flotilla('feature', 'upgrade');
    assert.equal((await admin.describeFeatures()).finalized, FEATURE_LEVEL);
    await operate(previousClient, 'finalized');
  });
  await phase('a broker of the previous release refuses to start', () => checkNoWayBack(second));
  await checkJobsKept(client, jobs, IDS);
  await finishJobs(client, jobs);
  say("a queue's delayed, retrying and dead jobs have survived");
}

/** A broker of the previous release exits with a clear error, and leaves its data intact. */
async function checkNoWayBack(id: number): Promise<void> {
  await stop(id);
  const broker = cluster.launch(id, previous);
  await Promise.race([broker.ended, sleep(REFUSAL_MS, undefined, { ref: false })]);
  assert.ok(!broker.isRunning, `a broker of the previous release keeps running: ${broker.log.slice(-2_000)}`);
  assert.match(broker.log, /feature level|Upgrade (?:the|this) broker/);
  await cluster.startBrokers(CURRENT_SOURCES, [id]);
  await flotilla('cluster', 'health', '--wait', '--timeout', '120');
}

/** Runs `flotilla cluster roll` with a command that restarts each of these brokers from the given sources. */
async function roll(sources: string, ids: readonly number[]): Promise<void> {
  await using restarts = await RestartCommand.open(async (id) => {
    await stop(id);
    await cluster.startBrokers(sources, [id]);
  });
  await flotilla('cluster', 'roll', '--command', restarts.command, '--brokers', ids.join(','), '--timeout', '120');
}

async function stop(id: number): Promise<void> {
  const { code, err } = await cluster.brokers.get(id).end('SIGTERM');
  assert.equal(code, 0, `broker ${id} ended with exit ${code}: ${err.slice(-2_000)}`);
}

/** Runs a command of this release, which must succeed. */
async function flotilla(...argv: string[]): Promise<void> {
  const { code, out, err } = await run(argv, { bootstrap });
  assert.equal(code, 0, `flotilla ${argv.slice(0, 2).join(' ')}: ${out}${err}`);
}
