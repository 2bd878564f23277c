/** The end of a world with backups: a new cluster is restored from a copy of the bucket, and compared with what the old one had. */
import { must } from '../../../src/base/assert.ts';
import type { Logger } from '../../../src/base/environment.ts';
import { isInternal } from '../../../src/base/internal-topics.ts';
import { Client } from '../../../src/client/client.ts';
import type { RestoreReport } from '../../../src/contracts/restore.ts';
import { SimCluster } from '../../../src/testing/world/cluster.ts';
import { compareLogs, converged } from '../convergence.ts';
import { Violation } from '../invariants.ts';
import { stopAll } from '../resource-leaks.ts';
import { saslOf } from '../security.ts';
import type { TransactionLoad } from '../transactions/load.ts';
import { idOf, type Workload } from '../workload.ts';
import type { World } from '../world.ts';
import type { BucketObserver, Remains } from './observer.ts';
import { checkPrefix, type RestoredLog } from './restored-records.ts';
import { checkTransactions, type RestoredCluster } from './restored-transactions.ts';
import { STORE_URL } from './shape.ts';

const WITHIN_MS = 120_000;
const DELETE_DELAY_MS = 2_000;
/** This group of the workload commits a counter, and reads no records. */
const COUNTING_GROUP = 'load';

export interface RestoreOptions {
  readonly world: World;
  /** Its brokers have stopped. */
  readonly old: SimCluster;
  readonly bucket: BucketObserver;
  readonly workload: Workload;
  readonly transactions: TransactionLoad | undefined;
  readonly log: Logger | undefined;
}

/** @throws Violation */
export async function checkRestore(options: RestoreOptions, remains: Remains): Promise<void> {
  const { bucket, old } = options;
  const { store } = bucket;
  store.objects.clear();
  store.fill(remains.objects);
  store.changes.length = 0;
  store.onEffect = () => {};
  const cluster = newCluster(options);
  const { time } = cluster;
  const settle = <T>(work: Promise<T>) => time.settle(work, WITHIN_MS).finally(() => checkRunning(cluster));
  await cluster.startAll();
  const client = await settle(Client.open(cluster.client('operator'), { bootstrap: cluster.bootstrap, sasl: saslOf(cluster, 'operator') }));
  await settle(Promise.all(cluster.machines.map(({ broker }) => broker?.ready(new AbortController().signal))));
  const [report] = await settle(Promise.all([client.admin.restoreCluster({ from: STORE_URL }), disturb(cluster)]));
  const restored = await settle(read(client, report, remains));
  compare(restored, remains, options);
  await settle(write(client, report, restored));
  if (!(await time.runUntil(() => converged(cluster), WITHIN_MS))) throw new Violation('the restored replicas do not converge');
  await settle(compareLogs(cluster));
  await settle(deleteAll(client, report));
  await time.run(4 * DELETE_DELAY_MS);
  await settle(client.close());
  await stopAll(cluster);
  const change = store.changes.find(({ key }) => key.startsWith(report.clusterId));
  if (change !== undefined) throw new Violation(`the restored ${change.by.name} did a ${change.request} of ${change.key}`);
  bucket.count(restored.isConsistent ? 'restores of a whole cut' : 'restores with stale partitions');
  for (const { records } of restored.logs.values()) bucket.count('records restored', records.size);
  old.time.note(time.hash);
}

function newCluster({ world, old, log }: RestoreOptions): SimCluster {
  const { random, stores } = old;
  const settings = {
    ...world.settings,
    'flotilla.remote.storage.url': random.pick([STORE_URL, `${STORE_URL}-new`]),
    'flotilla.remote.delete.delay.ms': DELETE_DELAY_MS,
    'flotilla.backup.interval.ms': 1_000,
    // Retention must take nothing before it is read.
    'log.retention.check.interval.ms': '1h',
  };
  const brokers = random.pick([1, 3, world.brokers]);
  return new SimCluster({ seed: random.uint32(), brokers, stores, settings, clientListener: world.clientListener, ...(log && { log }) });
}

function checkRunning({ failures: [failure] }: SimCluster): void {
  if (failure !== undefined) throw new Violation(`a restored broker ended itself: ${failure.stack}`, { cause: failure });
}

/** While the restore runs, the bucket fails some requests, and a broker loses its power. */
async function disturb(cluster: SimCluster): Promise<void> {
  const { random, time, stores, machines } = cluster;
  const lift = stores.at(STORE_URL).inject({ kind: 'down', share: random.pick([0, 0.2]) });
  await new Promise<void>((resolve) => time.schedule(random.between(0, random.pick([200, 1_000])), resolve));
  const { id } = random.pick(machines);
  cluster.powerCut(id);
  await cluster.start(id);
  lift();
}

function placesOf({ topics }: RestoreReport) {
  const ofUsers = topics.filter(({ name }) => !isInternal(name));
  return ofUsers.flatMap(({ name: topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition })));
}

function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`;
}

async function read(client: Client, report: RestoreReport, { ends, committing }: Remains): Promise<RestoredCluster> {
  const { admin } = client;
  const stale = new Set(report.stale.map(nameOf));
  const reads = placesOf(report).map(async (place): Promise<RestoredLog> => {
    const name = nameOf(place);
    const [startOffset = 0] = await admin.listOffsets([{ ...place, at: 'beginning' }]);
    const [endOffset = 0] = await admin.listOffsets([{ ...place, at: 'end' }]);
    const records = await recordsFrom(client, place, startOffset);
    return { name, startOffset, endOffset, records, dueOffset: stale.has(name) ? 0 : (ends.get(name) ?? 0) };
  });
  const logs = new Map((await Promise.all(reads)).map((log) => [log.name, log]));
  const groups = await Promise.all((await admin.groups.list()).map(({ group }) => admin.groups.describe(group)));
  const offsets = new Map(groups.map(({ group, offsets }) => [group, new Map(offsets.map((offset) => [nameOf(offset), offset]))]));
  return { logs, offsets, committing, isConsistent: stale.size === 0 };
}

async function recordsFrom(client: Client, { topic, partition }: { topic: string; partition: number }, offset: number) {
  const topics = [{ topic, partitions: [partition] }];
  await using consumer = client.consumer({ topics, from: { offset }, until: 'end', isolation: 'read_committed' });
  const ids = new Map<number, string>();
  for await (const { records } of consumer.batches()) for (const record of records) ids.set(record.offset, idOf(record));
  return ids;
}

function compare(restored: RestoredCluster, { starts, ends }: Remains, { workload, transactions }: RestoreOptions): void {
  const { logs, offsets } = restored;
  for (const [name, end] of ends) {
    const log = logs.get(name);
    if (log === undefined && end === 0) continue;
    if (log === undefined) throw new Violation(`${name} is not restored`);
    if (log.endOffset < log.dueOffset) throw new Violation(`${name} is restored up to ${log.endOffset}, but had reached ${end}`);
    if (log.startOffset > (starts.get(name) ?? 0)) throw new Violation(`${name} is restored only from ${log.startOffset} on`);
  }
  for (const place of workload.places()) {
    const log = logs.get(nameOf(place));
    if (log !== undefined) checkPrefix(log, place.number, workload.history, workload.compacted?.records);
  }
  for (const [group, committed] of offsets) {
    if (group === COUNTING_GROUP || transactions?.ids.includes(group)) continue;
    for (const [name, { offset }] of committed)
      if (offset > (logs.get(name)?.endOffset ?? 0)) throw new Violation(`group ${group} is restored at ${name}@${offset}, past the end`);
  }
  if (transactions !== undefined) checkTransactions(restored, transactions.scene.logs, transactions.scene.attempts, transactions.ids);
}

/** A transaction that the restore had left open would hide the new record. */
async function write(client: Client, report: RestoreReport, { logs }: RestoredCluster): Promise<void> {
  await using producer = client.producer();
  const writes = placesOf(report).map(async (place) => {
    const { name, endOffset } = must(logs.get(nameOf(place)), 'each partition was read');
    await producer.send(place.topic, { partition: place.partition, key: 'new', value: 'new' });
    const found = await recordsFrom(client, place, endOffset);
    if (found.get(endOffset) !== 'new') throw new Violation(`a new record is not read at ${name}@${endOffset}`);
  });
  await Promise.all(writes);
}

/** Gives the new cluster each reason to delete the old one's objects. */
async function deleteAll({ admin }: Client, report: RestoreReport): Promise<void> {
  await admin.alterBrokerConfigs(undefined, { set: { 'log.retention.check.interval.ms': '500' } });
  for (const [at, { name, partitions }] of report.topics.filter(({ name }) => !isInternal(name)).entries()) {
    const { configs } = await admin.describeTopic(name);
    if (at % 2 === 1 || configs['cleanup.policy'] === 'compact') await admin.deleteTopic(name);
    else await admin.deleteRecords(partitions.map(({ partition }) => ({ topic: name, partition, before: 'end' })));
  }
}
