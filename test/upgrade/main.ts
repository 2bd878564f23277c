/**
 * `npx node test/upgrade/main.ts [--level LEVEL] [--base REVISION]` upgrades a cluster from an older release to this one, one broker at a
 * time and under load. One broker is downgraded along the way, and then the feature level is finalized. Clients of both releases produce
 * and consume throughout. At the end, all records are read back and checked. Exits with 1 on any anomaly, if a step fails, or if the older
 * release is unavailable.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { connect, FlotillaError } from '../../src/client/index.ts';
import { BALANCER_LEVEL, FEATURE_LEVEL, QUEUES_LEVEL, SHARED_FILES_LEVEL, TIERS_LEVEL } from '../../src/metadata/feature-levels.ts';
import { frame } from '../../src/schema/framing.ts';
import { Gaps } from '../jepsen-lite/gaps.ts';
import { report } from '../jepsen-lite/report.ts';
import { LogWorkload } from '../jepsen-lite/workloads/log.ts';
import { flotillaLog } from '../jepsen-lite/workloads/log-client.ts';
import { RUNS_VARIANTS } from '../variants.ts';
import { BASES, PREVIOUS_LEVEL } from './base.ts';
import { IDS, MixedCluster } from './cluster.ts';
import { checkFeatures, checkNewerBrokers, leaveBehind } from './features.ts';
import { checkJobFeatures, checkJobsKept, finishJobs, type LeftJobs, leaveJobs } from './jobs.ts';

/** The metadata record types that every base can read. */
const OLDER_RECORDS: readonly string[] = [
  'featureLevel',
  'clusterFormed',
  'registerBroker',
  'fenceBroker',
  'unfenceBroker',
  'createTopic',
  'deleteTopic',
  'partitionLeader',
  'topicConfig',
  'allocateReplicaIds',
  'allocateProducerIds',
  'setTarget',
  'clearTarget',
  'replicasCommitted',
  'replicaFailed',
  'brokerConfig',
  'brokerState',
  'removeBroker',
  'addPartitions',
  'setTargets',
  'setControllers',
  'controllerMembers',
  'processRoles',
  'quorumRecovered',
  'recoverPartition',
  'clusterSeparated',
  'brokerMachine',
  'schemaIds',
  'laggingReplicas',
  'groupConfigs',
];
/** CI's load is lighter, because the requests take more CPU than the upgrade. */
const REST_MS = RUNS_VARIANTS ? 16 : 80;
const PASS_MS = 30_000;
/** Each group has an offset in every topic that was created since the group was. */
const groups = new Set<string>();

const { values } = parseArgs({ options: { level: { type: 'string', default: String(PREVIOUS_LEVEL) }, base: { type: 'string' } } });
const baseLevel = Number(values.level);
const base = values.base ?? BASES.get(baseLevel);
if (base === undefined) throw new Error(`There is no base for level ${values.level}. The levels are ${[...BASES.keys()].join(', ')}.`);
const begun = performance.now();
const say = (text: string) => console.log(`${((performance.now() - begun) / 1000).toFixed(1).padStart(6)} s  ${text}`);

await using cluster = await MixedCluster.start(base, baseLevel);
say(`three brokers of ${base.slice(0, 12)} serve in ${cluster.directory}`);
const { connect: olderConnect } = (await import(pathToFileURL(join(cluster.olderSources, 'src/client/index.ts')).href)) as {
  connect: typeof connect;
};
const loads = await Promise.all(
  [
    { topic: 'newer-client', open: flotillaLog },
    { topic: 'older-client', open: (bootstrap: string) => flotillaLog(bootstrap, { connect: olderConnect }) },
  ].map(async ({ topic, ...load }) => {
    const gaps = new Gaps();
    return {
      topic,
      gaps,
      workload: await LogWorkload.start({ bootstrap: cluster.bootstrap, gaps }, { topic, burst: 4, restMs: REST_MS, ...load }),
    };
  }),
);
await using client = await connect({ bootstrap: cluster.bootstrap });
const jobProducer = client.producer();
const failures: string[] = [];
try {
  await upgrade();
} catch (error) {
  failures.push(error instanceof Error ? (error.stack ?? error.message) : String(error));
}
failures.push(...cluster.crashes);
let valid = true;
for (const { topic, gaps, workload } of loads) {
  const findings = await workload.finish();
  console.log(`\n${topic}`);
  valid = report(findings, gaps) && valid;
}
for (const failure of failures) console.log(`  ${failure}`);
valid &&= failures.length === 0;
if (!valid) {
  cluster.keep = true;
  console.log(`the brokers' data is kept in ${cluster.directory}`);
}
console.log(
  `ran: an upgrade from level ${baseLevel} (${base.slice(0, 12)}) and back, in ${((performance.now() - begun) / 1000).toFixed(0)} s`,
);
console.log(valid ? 'valid' : 'INVALID');
process.exitCode = valid ? 0 : 1;

async function upgrade(): Promise<void> {
  assert.equal((await features()).finalized, baseLevel, `${base} is not at feature level ${baseLevel}. Give its level with --level.`);
  await leaveBehind(client);
  const jobs = await leaveOlderJobs();
  await checkFeatures(client, baseLevel, 'older');
  await checkJobFeatures(client, jobProducer, baseLevel);
  const controller = await controllerId();
  const [first = 0, second = 0] = IDS.filter((id) => id !== controller);

  await phase(`broker ${first} runs the new release beside two older ones`, async () => {
    await cluster.roll('newer', [first]);
    await operate('one-newer');
    if (jobs) await checkJobsKept(client, jobs, [first]);
    await refused(
      'a level that not all brokers support',
      client.admin.raiseFeatureLevel(FEATURE_LEVEL),
      'FEATURE_UPDATE_FAILED',
      'UNSUPPORTED_VERSION',
    );
  });
  await phase(`broker ${second} runs it too, and one of the two is the controller, with an older follower`, () =>
    mixedQuorum(second, controller),
  );
  await phase(`broker ${first} went back to the older release`, () => back(first));
  if (jobs) await checkJobsKept(client, jobs, [first]);
  await phase('all brokers run the new release, at the older feature level', async () => {
    await cluster.roll('newer', [first, controller]);
    assert.deepEqual(await features(), { finalized: baseLevel, available: FEATURE_LEVEL });
    await operate('all-newer');
    await checkFeatures(client, baseLevel, 'newer');
    await checkJobFeatures(client, jobProducer, baseLevel);
    await checkNewerBrokers(client, cluster, baseLevel);
  });
  await phase(`feature level ${FEATURE_LEVEL} is finalized, and used`, () => finalize(first));
  await phase(`a broker of the older release refuses to start at level ${FEATURE_LEVEL}`, () => noWayBack(second));
  await cluster.whole();
  if (jobs === undefined) return;
  await checkJobsKept(client, jobs, IDS);
  await finishJobs(client, jobs);
  say("a queue's delayed, retrying and dead jobs have survived");
}

async function leaveOlderJobs(): Promise<LeftJobs | undefined> {
  if (baseLevel < QUEUES_LEVEL) return undefined;
  await using older = await olderConnect({ bootstrap: cluster.bootstrap });
  return await leaveJobs(older);
}

async function mixedQuorum(second: number, controller: number): Promise<void> {
  await cluster.roll('newer', [second]);
  // Restart the older controller, so that another broker leads the quorum.
  await cluster.roll('older', [controller]);
  assert.notEqual(await controllerId(), controller);
  await operate('newer-controller');
  await refused('a level that not all brokers support', client.admin.raiseFeatureLevel(FEATURE_LEVEL), 'FEATURE_UPDATE_FAILED');
}

async function finalize(id: number): Promise<void> {
  const { code, err } = await cluster.flotilla('feature', 'upgrade');
  assert.equal(code, 0, err);
  assert.deepEqual(await features(), { finalized: FEATURE_LEVEL, available: FEATURE_LEVEL });
  await operate('finalized');
  await checkNewerBrokers(client, cluster, FEATURE_LEVEL);
  await checkFeatures(client, FEATURE_LEVEL, 'finalized');
  await checkJobFeatures(client, jobProducer, FEATURE_LEVEL);
  await transact('gone-back');
  await checkRecords('gone-back');
  await cluster.whole();
  await nameMachine(id);
}

/** Sets broker.machine on a broker from before the upgrade, and checks that an older client can still describe the cluster. */
async function nameMachine(id: number): Promise<void> {
  await cluster.stop(id);
  await cluster.launch(id, 'newer', ['--set', 'broker.machine=big-1']).ready();
  await cluster.whole();
  const { brokers } = await client.admin.describeCluster();
  assert.equal(brokers.find(({ brokerId }) => brokerId === id)?.machine, 'big-1');
  await using older = await olderConnect({ bootstrap: cluster.bootstrap });
  assert.equal((await older.admin.describeCluster()).brokers.length, IDS.length);
}

/** Adds a schema to a topic from before the upgrade, and checks that it rejects an older client's record without the schema. */
async function checkRecords(topic: string): Promise<void> {
  const { id } = await client.admin.schemas.register(`${topic}-value`, { schema: '"string"' });
  await client.admin.alterTopicConfigs(topic, { set: { 'flotilla.schema.validation': 'payload' } });
  await cluster.whole();
  await using older = await olderConnect({ bootstrap: cluster.bootstrap });
  await older.producer().send(topic, { value: frame(id, Uint8Array.of(0)), partition: 0 });
  await assert.rejects(older.producer().send(topic, { value: 'plain', partition: 0 }), { code: 'INVALID_RECORD' });
}

/** Runs transactions on a topic from before the upgrade, and reads them with clients of both releases. */
async function transact(topic: string): Promise<void> {
  await using producer = client.producer({ transactionalId: 'after-the-upgrade' });
  const aborted = producer.transaction(async (tx) => {
    await tx.send(topic, { value: 'aborted', partition: 0 });
    throw new Error('changed my mind');
  });
  await assert.rejects(aborted, /changed my mind/);
  await producer.transaction((tx) => tx.send(topic, { value: 'committed', partition: 0 }));
  for (const open of [connect, olderConnect]) {
    await using reader = await open({ bootstrap: cluster.bootstrap });
    for await (const { value } of reader.consumer({ topics: [topic], from: 'beginning', isolation: 'read_committed' })) {
      assert.equal(new TextDecoder().decode(value ?? undefined), 'committed');
      break;
    }
  }
}

async function phase(done: string, work: () => Promise<void>): Promise<void> {
  const over = loads.map(({ gaps }) => gaps.begin(done));
  await work();
  for (const end of over) end();
  say(done);
}

/** The older release can use the data that the new one wrote, as long as the level is not finalized. */
async function back(id: number): Promise<void> {
  await cluster.stop(id);
  const { code, out, err } = await cluster.flotilla('log', 'dump', cluster.dataOf(id), '--partition', 'metadata', '--records', '--json');
  assert.equal(code, 0, err);
  const types = new Set(
    out
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { type: string }).type),
  );
  const known = [...OLDER_RECORDS];
  if (baseLevel >= TIERS_LEVEL) known.push('setTombstone');
  if (baseLevel >= BALANCER_LEVEL) known.push('pinPartitions');
  assert.deepEqual(
    [...types].filter((type) => !known.includes(type)),
    [],
    'records that the older release does not read',
  );
  assert.ok(types.has('registerBroker') && types.has('createTopic'), 'the metadata log was read');
  await cluster.start(id, 'older');
  await cluster.whole();
  await operate('gone-back');
  await checkFeatures(client, baseLevel, 'gone-back');
  await checkJobFeatures(client, jobProducer, baseLevel);
}

/** A broker of the older release exits with a clear error, and leaves its data intact. */
async function noWayBack(id: number): Promise<void> {
  await cluster.stop(id);
  // Shared tails raise the directory's version, which a broker reads before the metadata. It depends on the load whether there are any.
  const { identity } = JSON.parse(readFileSync(join(cluster.dataOf(id), 'directory.json'), 'utf8')) as { identity: { version: number } };
  const isDirectoryNewer = baseLevel < SHARED_FILES_LEVEL && identity.version > 1;
  // It may also meet a queue's entry in its write-ahead log first.
  const reason = isDirectoryNewer ? /written by a newer release/ : /feature level|Upgrade (?:the|this) broker/;
  const broker = cluster.launch(id, 'older');
  const ended = await Promise.race([broker.ended, new Promise<undefined>((resolve) => setTimeout(resolve, PASS_MS, undefined).unref())]);
  if (ended === undefined) await broker.end('SIGKILL');
  assert.ok(
    ended !== undefined && ended.code !== 0,
    `a broker of the older release keeps running at feature level ${FEATURE_LEVEL}: ${broker.log.slice(-2_000)}`,
  );
  assert.match(ended.err, reason);
  await cluster.start(id, 'newer');
}

/** Runs typical administrative operations against the current mix of releases. */
async function operate(topic: string): Promise<void> {
  const { admin } = client;
  await admin.createTopic({ name: topic, partitions: 2, replicas: 3, configs: { 'retention.ms': '3600000' } });
  await admin.alterTopicConfigs(topic, { set: { 'retention.ms': '7200000' }, remove: [] });
  const { partitions } = await admin.describeTopic(topic);
  const leader = partitions[0]?.leader ?? 0;
  const next = partitions[0]?.replicas.find((id) => id !== partitions[0]?.leader) ?? 0;
  assert.notEqual(leader, next);
  await admin.transferLeader(topic, 0, next);
  // Shrink to two replicas, then grow back to three.
  for (const brokers of [
    [1, 2],
    [1, 2, 3],
  ]) {
    await move(topic, 1, brokers);
  }
  const producer = client.producer();
  await producer.send(topic, { value: 'before', partition: 1 });
  await producer.close();
  await admin.deleteRecords([{ topic, partition: 1, before: 'end' }]);
  // Coordinators of either release must continue from the logs that the other wrote.
  groups.add(topic);
  for (const group of groups) {
    await admin.groups.resetOffsets(group, [{ topic, partition: 1, offset: 1 }]);
    const { offsets } = await admin.groups.describe(group);
    assert.equal(offsets.length, groups.size - [...groups].indexOf(group));
  }
  await admin.createTopic({ name: `${topic}-deleted`, partitions: 1, replicas: 3 });
  await admin.deleteTopic(`${topic}-deleted`);
}

/**
 * Resolves when the replicas are in place. A broker of the older release may answer with state from before this client's last request, so
 * the previous move may still appear to be in progress.
 */
async function move(topic: string, partition: number, brokers: readonly number[]): Promise<void> {
  const deadline = performance.now() + PASS_MS;
  const again = async (why: string) => {
    assert.ok(performance.now() < deadline, why);
    await new Promise((resolve) => setTimeout(resolve, 100));
  };
  for (let decided = false; !decided;) {
    try {
      await client.admin.reassignPartitions([{ topic, partition, brokers }]);
      decided = true;
    } catch (error) {
      if (!(error instanceof FlotillaError && error.code === 'REASSIGNMENT_IN_PROGRESS')) throw error;
      await again(error.message);
    }
  }
  const arrived = async () => {
    const replicas = (await client.admin.describeTopic(topic)).partitions[partition]?.replicas ?? [];
    return [...replicas].sort().join() === brokers.join();
  };
  while (!(await arrived())) await again(`replicas of ${topic}/${partition} did not arrive on brokers ${brokers}`);
}

async function refused(what: string, promise: Promise<unknown>, ...codes: string[]): Promise<void> {
  const error = await promise.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  assert.ok(
    error instanceof FlotillaError && codes.includes(error.code),
    `${what}: expected ${codes.join(' or ')}, got ${error ?? 'no error'}`,
  );
}

async function controllerId(): Promise<number> {
  const deadline = performance.now() + PASS_MS;
  for (;;) {
    const { controllerId: id } = await client.admin.describeCluster();
    if (id !== undefined) return id;
    assert.ok(performance.now() < deadline, 'there is no controller');
  }
}

async function features(): Promise<{ finalized: number; available: number }> {
  const { out, err } = await cluster.flotilla('feature', 'list', '--json');
  assert.notEqual(out, '', err);
  const { finalized, available } = JSON.parse(out) as { finalized: number; available: number };
  return { finalized, available };
}
