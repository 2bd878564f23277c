/**
 * What the manifests of a petabyte cost a real broker. It is restored from a backup whose manifests name that many objects. The objects do
 * not exist, so the restore must accept an incomplete backup, and audits are off.
 */
import type { ClusterId } from '../../src/base/ids.ts';
import { Bucket } from '../../src/bucket/bucket.ts';
import { backupKey, logObjectName, newBackupId, packKey, partitionFolder } from '../../src/bucket/keys.ts';
import { decodeManifest, encodeManifest, type ManifestRow } from '../../src/bucket/manifest.ts';
import { spillIntoPages } from '../../src/bucket/row-tree.ts';
import { encodeHistory, encodeRoot, type PartitionEntry } from '../../src/features/backups/backup/format.ts';
import { openBackup } from '../../src/features/backups/backup/stored-backup.ts';
import { crc32 } from '../../src/platform/crc32.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import { remotePlatform } from '../../src/platform/object-store/remote-platform.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { type Figures, sum } from '../figures.ts';
import { RECORD_BYTES } from '../measures.ts';
import { timed, untilReady } from '../partitions/idle-partitions.ts';
import { largestResident, pause } from '../processes.ts';
import { BACKUPS, SLOW_CALL, TieredCluster, urlOf } from './cluster.ts';
import { FULL, type Scale } from './scale.ts';

const TOPIC = 'years';
const OBJECT_BYTES = 8 << 20;
const OBJECTS_A_PARTITION = Math.ceil(1e15 / FULL.partitions / OBJECT_BYTES);
const SETTINGS = { 'flotilla.remote.audit.interval.ms': '0', 'log.retention.check.interval.ms': '5m' };
const { signal } = new AbortController();

export async function notePetabyte(figures: Figures, scale: Scale): Promise<void> {
  using folder = new TemporaryDirectory();
  const url = urlOf(folder);
  const empty = await backUpEmpty(figures, url, scale);
  await addHistory(url, empty.clusterId as ClusterId, empty.id);
  await using cluster = await TieredCluster.start(url, 1, SETTINGS);
  const { admin } = cluster.client;
  figures.note('petabyte: restore, s', await timed(() => admin.restoreCluster({ from: url }, { allowIncomplete: true })));
  await noteStart(figures, 'with it', cluster, scale);
  const { partitions } = await admin.describeTopic(TOPIC, SLOW_CALL);
  figures.note('petabyte: TB that the broker reports', sum(partitions.map(({ tiers }) => tiers?.remoteBytes ?? 0)) / 1e12);
}

async function backUpEmpty(figures: Figures, url: string, scale: Scale) {
  await using cluster = await TieredCluster.start(url, 1, SETTINGS);
  const { admin } = cluster.client;
  const configs = { 'remote.storage.enable': 'true', 'retention.ms': '-1' };
  await admin.createTopic({ name: TOPIC, partitions: scale.partitions, replicas: 1, configs }, SLOW_CALL);
  await noteStart(figures, `${scale.partitions} empty partitions`, cluster, scale);
  await admin.alterBrokerConfigs(undefined, { set: BACKUPS });
  return await admin.createBackup(SLOW_CALL);
}

async function noteStart(figures: Figures, what: string, { brokers, client }: TieredCluster, { seconds }: Scale): Promise<void> {
  // A restore brings the setting with it, and both starts must be alike.
  await client.admin.alterBrokerConfigs(undefined, { set: { 'flotilla.backup.interval.ms': '0' } }, SLOW_CALL);
  await brokers.end(1, 'SIGTERM');
  brokers.start(1);
  figures.note(`petabyte: start, ${what}, s`, await timed(() => untilReady(brokers)));
  await pause(seconds * 1000);
  figures.note(`petabyte: memory, ${what}, MB`, largestResident([brokers.pid(1)]));
}

/** Writes a newer backup, in which each partition has its share of the petabyte. */
async function addHistory(url: string, clusterId: ClusterId, emptyId: string): Promise<void> {
  const bucket = new Bucket(url, { platform: remotePlatform({}), environment: nodeEnvironment, crc32, timeoutMs: () => 60_000 });
  const backup = await openBackup(bucket, clusterId, emptyId, signal);
  const id = newBackupId(Date.now(), nodeEnvironment);
  const pack = bucket.writer(packKey(clusterId, id));
  const rows = await rowsOfPartition();
  const changes = Array.from(backup.entries.values(), (entry): PartitionEntry => {
    const folder = { origin: '', path: partitionFolder(clusterId, entry.topicId, entry.partition) };
    const remote = encodeManifest({ ...decodeManifest(undefined), isTiered: true, rows: rows.map((row) => ({ ...row, folder })) });
    const history = { pack: id, ...pack.add(encodeHistory({ terms: [{ term: entry.term, offset: 0 }], remote })) };
    return { ...entry, localFrom: remote.endOffset, nextOffset: remote.endOffset, history };
  });
  const root = bucket.writer(backupKey(clusterId, id));
  root.add(encodeRoot({ defaults: [], excluded: [], ...backup.root, packs: [...backup.root.packs, id], table: [], changes }));
  for (const object of [pack, root]) await bucket.put(object, signal);
  await bucket.close();
}

/** The rows that a leader's manifest has after that many uploads. */
function rowsOfPartition(): Promise<readonly ManifestRow[]> {
  const records = OBJECT_BYTES / RECORD_BYTES;
  const placeOf = (kind: 'segment' | 'page', nextOffset: number) => ({
    folder: { origin: '', path: '' },
    name: logObjectName({ kind, nextOffset, generation: 0, term: 1 }, nodeEnvironment),
    lastBlock: { position: kind === 'page' ? 0 : OBJECT_BYTES, length: 200, checksum: nodeEnvironment.uint32() },
  });
  const segments = Array.from({ length: OBJECTS_A_PARTITION }, (_, at): ManifestRow => {
    const baseOffset = at * records;
    const nextOffset = (at + 1) * records;
    return { ...placeOf('segment', nextOffset), level: 0, baseOffset, nextOffset, bytes: OBJECT_BYTES, maxTimestamp: Date.now() };
  });
  return spillIntoPages(segments, async (rows) => placeOf('page', rows.at(-1)?.nextOffset ?? 0));
}
