/** `flotilla backup create`, `list` and `verify`. */

import { concurrently } from '../../base/concurrently.ts';
import type { ClusterId } from '../../base/ids.ts';
import { RemoteStorageError } from '../../base/object-store.ts';
import { type BrokerConfig, loadConfig } from '../../broker/config/config.ts';
import { readSettings } from '../../broker/config/sources.ts';
import { type BackupWithMarkers, listBackupsWithMarkers } from '../../bucket/backup-listing.ts';
import { type Bucket, Buckets } from '../../bucket/bucket.ts';
import { saveDamage } from '../../bucket/damage-markers.ts';
import { timeOfId } from '../../bucket/keys.ts';
import { BACKUP_ENABLE } from '../../contracts/restore.ts';
import { formatLostRecords } from '../../contracts/tiers.ts';
import { type StaleSummary, summarizeBackup } from '../../features/backups/backup/status.ts';
import { listBackups, listClusters, openBackup, readRoot, type StoredBackup } from '../../features/backups/backup/stored-backup.ts';
import { toLostRecords, verifyBackup } from '../../features/backups/backup/verify.ts';
import { crc32 } from '../../platform/crc32.ts';
import { crc32c } from '../../platform/crc32c.ts';
import { NodeDisk } from '../../platform/disk/disk.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { remotePlatform } from '../../platform/object-store/remote-platform.ts';
import { readDirectory } from '../../storage/directory/identity.ts';
import { Failure, UsageError, withStoreAdvice } from '../failures.ts';
import { type ConfigOptions, readSources } from '../files/config.ts';
import { wholeBackupText } from '../output/backup-text.ts';
import { byteSize, count } from '../output/format.ts';
import { Progress } from '../output/progress.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

const CREATE_TIMEOUT_MS = 3_600_000;
const CONCURRENT_READS = 8;

/** The flags that say where to find backups: the object store's URL (`from`), and the id of the cluster. */
interface StoreOptions extends ConfigOptions {
  readonly from?: string;
  readonly cluster?: string;
}

interface ListOptions extends StoreOptions {
  readonly max?: number;
  /** The earliest and the latest time of a listed backup, in milliseconds since the epoch. */
  readonly since?: number;
  readonly until?: number;
  readonly kept?: boolean;
}

/** The flags of `flotilla backup verify`. With `quick`, it checks only that the objects with records are listed with their sizes. */
interface VerifyOptions extends StoreOptions {
  readonly backup?: string;
  readonly quick?: boolean;
}

export async function create(session: Session, { full, pin }: { readonly full?: boolean; readonly pin?: boolean }): Promise<void> {
  await using client = await session.connect();
  const made = await withStoreAdvice(client.admin.createBackup({ full, pin, signal: session.signal, timeoutMs: CREATE_TIMEOUT_MS }));
  const verified = made.lostCount === 0 ? ` ${wholeBackupText(full === true)}` : '';
  if (session.json) await session.out.json(made);
  else
    await session.out.line(
      `Made ${pin ? 'and pinned ' : ''}backup ${made.id} of cluster ${made.clusterId}, as of ${timeText(made.timeMs)}.${verified}`,
    );
  if (!session.json) for (const lost of made.lost) await session.out.line(formatLostRecords(lost));
  await printExcluded(session, made.excluded, made.excludedCount);
  await printStale(session, made.stale);
  if (made.lostCount > 0)
    throw new Failure('The backup is not whole. Put the objects back, or give their records up with `flotilla backup accept-loss`.');
  if (made.staleCount > 0) throw staleFailure(made.staleCount);
}

export function list(session: Session, options: ListOptions): Promise<void> {
  const { since = Number.NEGATIVE_INFINITY, until = Number.POSITIVE_INFINITY, kept = false } = options;
  if (since > until) throw new UsageError('--since must not be later than --until.');
  const matches = ({ id, isPinned, isKept }: BackupWithMarkers) =>
    timeOfId(id) >= since && timeOfId(id) <= until && (!kept || isPinned || isKept);
  const noun = kept || options.since !== undefined || options.until !== undefined ? 'matching backup' : 'backup';
  return withBuckets(session, options, async ({ own }) => {
    const backups: BackupRow[] = [];
    for (const clusterId of await findClusters(session, own, options)) {
      const all = (await listBackupsWithMarkers(own, clusterId, session.signal)).filter(matches);
      const shown = all.slice(-(options.max ?? all.length));
      if (shown.length < all.length) session.warn(`Cluster ${clusterId} has ${count(all.length, noun)}. Raise --max to see more.`);
      await concurrently(shown, CONCURRENT_READS, async (each) => void backups.push(await readBackupRow(session, own, clusterId, each)));
    }
    backups.sort((a, b) => (a.clusterId + a.id < b.clusterId + b.id ? -1 : 1));
    const errors = backups.flatMap(({ error }) => error ?? []);
    if (session.json) return session.out.json(backups);
    if (backups.length === 0) return session.out.line(`The store ${own.url} has no ${noun}.`);
    await session.out.line(backupTable(backups, session));
    if (errors.length === 0) return;
    session.warn(`${errors.length} of ${count(backups.length, 'listed backup')} cannot be read, which the table shows with "?":`);
    for (const error of errors) session.warn(error);
  });
}

type BackupRow = Awaited<ReturnType<typeof readBackupRow>>;

/** Reads one backup's summary. An unreadable backup, such as another cluster's with another key, is listed with its error. */
async function readBackupRow({ signal }: Session, bucket: Bucket, clusterId: ClusterId, { id, isPinned, isKept }: BackupWithMarkers) {
  try {
    const { timeMs, topics, partitions, stale, excluded = [] } = await readRoot(bucket, clusterId, id, signal);
    const counts = { topics, partitions, staleCount: stale.length, excludedCount: excluded.length };
    return { clusterId, id, timeMs, ...counts, isPinned, isKept, error: null };
  } catch (error) {
    if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
    const unknown = { topics: null, partitions: null, staleCount: null, excludedCount: null };
    return { clusterId, id, timeMs: timeOfId(id), ...unknown, isPinned, isKept, error: error.message };
  }
}

/** Formats the listing. It has the column KEPT only if one of the backups is pinned or kept. */
function backupTable(backups: readonly BackupRow[], { colour }: Session): string {
  const hasKept = backups.some(({ isPinned, isKept }) => isPinned || isKept);
  const hasExcluded = backups.some(({ excludedCount }) => excludedCount);
  const headers = ['CLUSTER', 'BACKUP', 'TIME', 'TOPICS', 'PARTITIONS', 'STALE'];
  if (hasExcluded) headers.push('EXCLUDED TOPICS');
  if (hasKept) headers.push('KEPT');
  const rows = backups.map(({ clusterId, id, timeMs, topics, partitions, staleCount, excludedCount, isPinned, isKept }) => {
    const cells = [clusterId, id, timeText(timeMs), topics, partitions, staleCount];
    const keptText = isKept ? 'yes' : '-';
    if (hasExcluded) cells.push(excludedCount);
    if (hasKept) cells.push(isPinned ? 'pinned' : keptText);
    return cells.map((cell) => cell ?? '?');
  });
  return table(headers, rows, colour);
}

export function verify(session: Session, options: VerifyOptions): Promise<void> {
  return withBuckets(session, options, async (buckets, config) => {
    const backup = await chosenBackup(session, buckets.own, options, config);
    const progress = new Progress(session.streams, 'blocks read', () => buckets.traffic.requests.get);
    const checking = verifyBackup(backup, { buckets, crc32c, isQuick: options.quick === true, signal: session.signal });
    const { problems, problemCount, otherStores } = await checking.finally(() => progress.end());
    const needs = [...otherStores].sort();
    const { clusterId } = backup;
    await recordDamage(session, buckets, clusterId);
    const { id, timeMs, stale, excluded } = summarizeBackup(backup);
    const bytesRead = buckets.traffic.downloadedBytes;
    if (session.json)
      await session.out.json({ clusterId, id, timeMs, bytesRead, problemCount, problems, stale, excluded, otherStores: needs });
    else {
      const found = `${count(backup.root.topics, 'topic')}, ${byteSize(bytesRead)} read, ${count(problemCount, 'problem')}`;
      await session.out.line(`Backup ${id} of cluster ${clusterId}, as of ${timeText(timeMs)}: ${found}.`);
      if (options.quick && problemCount === 0) await session.out.line(wholeBackupText(false));
      for (const store of needs) await session.out.line(`It also needs the objects below ${store}.`);
      for (const problem of problems) await session.out.line(formatLostRecords(toLostRecords(problem)));
    }
    await printExcluded(session, excluded, excluded.length);
    await printStale(session, stale);
    if (problemCount > 0)
      throw new Failure(
        'The backup is not whole. Put the named objects back. If the cluster runs, `flotilla backup create --full` makes a new backup: it reads all objects back, and uploads again what the disks have.',
      );
    if (stale.length > 0) throw staleFailure(stale.length);
  });
}

/** Tells later checks and restores of the damage that was found. A login that may only read the store cannot do that. */
async function recordDamage(session: Session, buckets: Buckets, clusterId: ClusterId): Promise<void> {
  try {
    await saveDamage(buckets, clusterId, session.signal);
  } catch (error) {
    if (!(error instanceof RemoteStorageError)) throw error;
    session.warn(`The result could not be recorded in the store, so a restore will not know of it. ${error.message}`);
  }
}

async function chosenBackup(session: Session, bucket: Bucket, options: VerifyOptions, config: BrokerConfig): Promise<StoredBackup> {
  const found = await findClusters(session, bucket, options);
  const ownId = found.length > 1 && options.config !== undefined ? await readClusterId(config) : undefined;
  const clusters = ownId !== undefined && found.includes(ownId) ? [ownId] : found;
  const [clusterId] = clusters;
  if (clusterId === undefined) throw new Failure(`The store ${bucket.url} has no backup. Check the URL and flotilla.backup.interval.ms.`);
  if (clusters.length > 1)
    throw new UsageError(`The store has backups of several clusters. Give one with --cluster: ${clusters.join(', ')}.`);
  const id = (await listBackups(bucket, clusterId, session.signal)).findLast((each) => each === (options.backup ?? each));
  if (id === undefined) throw new Failure(`Cluster ${clusterId} has no such backup. \`flotilla backup list\` shows the ids.`);
  return openBackup(bucket, clusterId, id, session.signal);
}

/** Returns the id of a broker's cluster, from its configuration or its data directory. Undefined if neither tells. */
async function readClusterId({ clusterId, dataDirectory }: BrokerConfig): Promise<ClusterId | undefined> {
  if (clusterId !== undefined) return clusterId;
  // The directory may be damaged, or belong to another user. The command then asks for --cluster.
  const identity = await readDirectory({ disk: new NodeDisk(), path: dataDirectory, crc32 }).catch(() => undefined);
  return identity?.clusterId;
}

async function findClusters({ signal }: Session, bucket: Bucket, { cluster }: StoreOptions): Promise<ClusterId[]> {
  const clusters = (await listClusters(bucket, signal)).filter((each) => each === (cluster ?? each));
  if (cluster === undefined || clusters.length > 0) return clusters;
  throw new Failure(`The store ${bucket.url} has no backup of cluster ${cluster}. \`flotilla backup list\` shows the ids.`);
}

async function withBuckets(
  session: Session,
  options: StoreOptions,
  work: (buckets: Buckets, config: BrokerConfig) => Promise<void>,
): Promise<void> {
  const sources = await readSources(options, session.streams.env);
  const hasId = readSettings(sources).settings.some(({ key, value }) => key === 'node.id' && value !== undefined);
  const from = options.from === undefined ? [] : [`flotilla.remote.storage.url=${options.from}`];
  const config = loadConfig({ ...sources, set: [...(sources.set ?? []), ...(hasId ? [] : ['node.id=1']), ...from] });
  const { remote, store } = config;
  if (remote.url === undefined) throw new UsageError('Name the store with --from URL, or give a broker’s file with --config.');
  const platform = remotePlatform(store);
  const buckets = new Buckets(remote.url, { platform, environment: nodeEnvironment, crc32, timeoutMs: () => remote.timeoutMs });
  try {
    await work(buckets, config);
  } catch (error) {
    // Rethrow a store's error as a plain Failure, because the usual advice for its code is about a broker's disk.
    throw error instanceof RemoteStorageError ? new Failure(error.message) : error;
  } finally {
    await buckets.close();
  }
}

/** `names` has fewer than `total` topics if the user may not describe them all. */
async function printExcluded(session: Session, names: readonly string[], total: number): Promise<void> {
  if (session.json || total === 0) return;
  const hidden = total > names.length ? [`${total - names.length} that you may not describe`] : [];
  await session.out.line(`It has no records of ${count(total, 'topic')} with ${BACKUP_ENABLE}=false: ${[...names, ...hidden].join(', ')}.`);
}

async function printStale(session: Session, stale: readonly StaleSummary[]): Promise<void> {
  if (session.json) return;
  for (const { topic, partition, sinceMs, isAbsent, reason } of stale)
    await session.out.line(`${topic}/${partition} is ${isAbsent ? 'absent' : `as of ${timeText(sinceMs)}`}. ${reason}`);
}

function staleFailure(partitions: number): Failure {
  return new Failure(`The backup has ${count(partitions, 'stale partition')}. Make another when the cause is gone.`);
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
