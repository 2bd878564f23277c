/** Chooses the backup to restore. @throws RESOURCE_NOT_FOUND, INVALID_REQUEST, INVALID_CONFIG (the URL), and the errors of Bucket. */

import { must } from '../../../base/assert.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { many, quoted } from '../../../base/format-value.ts';
import type { ClusterId } from '../../../base/ids.ts';
import { isObjectUnreadable, RemoteStorageError } from '../../../base/object-store.ts';
import { parseStoreUrl } from '../../../base/store-url.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import type { Bucket } from '../../../bucket/bucket.ts';
import { clusterOf, timeOfId } from '../../../bucket/keys.ts';
import type { BackupName, Tombstone } from '../../../metadata/restores.ts';
import { listBackups, listClusters, openBackup, readRoot } from '../backup/stored-backup.ts';
import type { BackupCache, OpenedBackup } from './backup-cache.ts';

/**
 * How many backups are searched for a deleted topic. One is not enough: a backup that began just before the deletion may have missed the
 * topic, and controllers' clocks differ.
 */
const MAX_TRIED_BACKUPS = 3;
/** How many earlier backups are tried, to suggest one in place of a backup that cannot be opened. */
const MAX_TRIED_ALTERNATIVES = 5;
/** How far an operator's clock may be ahead of the controller's. */
const CLOCK_MARGIN_MS = 60_000;
/** The latest time that a Date can hold. */
const MAX_TIME_MS = 8.64e15;

/**
 * The operator's choice of a backup. An empty `clusterId` means the only other cluster in the bucket, and an empty `backupId` its newest.
 */
export interface BackupSelector {
  readonly url: string;
  readonly clusterId: string;
  readonly backupId: string;
  /** Chooses the last backup from before this time, in milliseconds since the epoch. */
  readonly atMs?: number | undefined;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

export function parseOrigin({ buckets }: RemoteStorage, url: string): string {
  const origin = parseStoreUrl(url).url;
  return origin === buckets.own.url ? '' : origin;
}

export async function chooseBackup(remote: RemoteStorage, wanted: BackupSelector, signal: AbortSignal): Promise<BackupName> {
  const origin = parseOrigin(remote, wanted.url);
  const bucket = remote.buckets.at(origin);
  const clusterId = await chooseCluster(bucket, remote.clusterId, wanted.clusterId, signal);
  const ids = await listBackups(bucket, clusterId, signal);
  const backupId = pickBackup(ids, wanted);
  if (backupId === undefined) throw noSuchBackupError(clusterId, ids, wanted);
  return { origin, clusterId, backupId };
}

/**
 * Chooses one of this cluster's own backups, by its id or by a time. If it has none, it tries the cluster that it was restored from, up to
 * the backup of that restore.
 */
export async function chooseOwnBackup(
  { buckets, clusterId }: RemoteStorage,
  restoredFrom: BackupName | undefined,
  wanted: Pick<BackupSelector, 'backupId' | 'atMs'>,
  signal: AbortSignal,
): Promise<BackupName> {
  const ids = await listBackups(buckets.own, clusterId, signal);
  const backupId = pickBackup(ids, wanted);
  if (backupId !== undefined) return { origin: '', clusterId, backupId };
  if (restoredFrom === undefined) throw noSuchBackupError(clusterId, ids, wanted);
  const all = await listBackups(buckets.at(restoredFrom.origin), restoredFrom.clusterId, signal).catch((error: unknown) => {
    if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
    return [];
  });
  const older = all.filter((id) => id <= restoredFrom.backupId);
  const olderId = pickBackup(older, wanted);
  if (olderId === undefined) throw noSuchBackupError(clusterId, [...older, ...ids], wanted);
  return { origin: restoredFrom.origin, clusterId: restoredFrom.clusterId, backupId: olderId };
}

/** Opens the backup that a new restore has chosen. If it is unreadable, the error names an earlier one that is not, if there is any. */
export async function openChosenBackup(sources: BackupCache, name: BackupName, signal: AbortSignal): Promise<OpenedBackup> {
  try {
    return await sources.open(name, signal);
  } catch (error) {
    if (!isObjectUnreadable(error)) throw error;
    const earlier = await findEarlierReadable(sources.remote.buckets.at(name.origin), name, signal);
    if (earlier === undefined) throw error;
    const advice = `Or choose the earlier backup ${earlier}, from ${timeText(timeOfId(earlier))}.`;
    throw new RemoteStorageError(error.reason, `${error.message} ${advice}`, { cause: error });
  }
}

async function findEarlierReadable(bucket: Bucket, { clusterId, backupId }: BackupName, signal: AbortSignal): Promise<string | undefined> {
  const earlier = (await listBackups(bucket, clusterId, signal)).filter((id) => id < backupId);
  for (const id of earlier.slice(-MAX_TRIED_ALTERNATIVES).toReversed()) {
    try {
      await openBackup(bucket, clusterId, id, signal);
      return id;
    } catch (error) {
      if (!isObjectUnreadable(error)) throw error;
    }
  }
  return undefined;
}

/** @throws INVALID_REQUEST if the selector has both an id and a time, or a time that is still to come. */
export function checkSelector({ backupId, atMs }: Pick<BackupSelector, 'backupId' | 'atMs'>, nowMs: number): void {
  if (atMs === undefined) return;
  if (backupId !== '') throw new FlotillaError('INVALID_REQUEST', 'Choose the backup either by its id or by a time.');
  if (!(atMs >= 0 && atMs <= MAX_TIME_MS)) throw new FlotillaError('INVALID_REQUEST', `${atMs} is not a time in milliseconds since 1970.`);
  // The newest backup is no safe guess here. It would contain the very mistake that the operator wants to go back before.
  if (atMs > nowMs + CLOCK_MARGIN_MS)
    throw new FlotillaError('INVALID_REQUEST', `${timeText(atMs)} is in the future: it is now ${timeText(nowMs)}. Check the time zone.`);
}

function pickBackup(ids: readonly string[], { backupId, atMs }: Pick<BackupSelector, 'backupId' | 'atMs'>): string | undefined {
  if (atMs !== undefined) return ids.findLast((id) => timeOfId(id) <= atMs);
  return backupId === '' ? ids.at(-1) : ids.find((id) => id === backupId);
}

function noSuchBackupError(clusterId: ClusterId, ids: readonly string[], { backupId, atMs }: Pick<BackupSelector, 'backupId' | 'atMs'>) {
  const [oldest] = ids;
  const which = atMs === undefined ? quoted(backupId) : `from before ${timeText(atMs)}`;
  let known = 'It has none at all. Set flotilla.backup.interval.ms to make them.';
  if (oldest !== undefined)
    known = atMs === undefined ? `Its newest is ${ids.at(-1)}.` : `Its oldest is from ${timeText(timeOfId(oldest))}.`;
  return new FlotillaError('RESOURCE_NOT_FOUND', `Cluster ${clusterId} has no backup ${which}. ${known}`);
}

/**
 * Returns the cluster whose backup to restore. If several qualify, it fails instead of guessing: the newest backup may be of an empty
 * cluster.
 */
async function chooseCluster(bucket: Bucket, ownId: ClusterId, wanted: string, signal: AbortSignal): Promise<ClusterId> {
  const all = await listClusters(bucket, signal);
  const others = all.filter((id) => id !== ownId);
  const [chosen, ...more] = others.filter((id) => wanted === '' || id === wanted);
  if (chosen !== undefined && more.length === 0) return chosen;
  const needsNewId = 'A restore fills a cluster with a new id, so its brokers must not have the old one in cluster.id.';
  if (wanted === ownId) throw new FlotillaError('INVALID_REQUEST', `${ownId} is this cluster. ${needsNewId}`);
  if (others.length === 0) {
    const advice = `Give the old cluster's flotilla.remote.storage.url.${all.length > 0 ? ` ${needsNewId}` : ''}`;
    throw new FlotillaError('RESOURCE_NOT_FOUND', `${bucket.url} has no backup of another cluster. ${advice}`);
  }
  const lines = await Promise.all(others.map(async (id) => `\n  ${id}  ${await describeNewestBackup(bucket, id, signal)}`));
  const problem = wanted === '' ? `has backups of ${others.length} other clusters` : `has no backup of cluster ${quoted(wanted)}`;
  throw new FlotillaError('INVALID_REQUEST', `${bucket.url} ${problem}. Name one of these with --cluster:${lines.join('')}`);
}

async function describeNewestBackup(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): Promise<string> {
  try {
    const { timeMs, topics } = await readRoot(bucket, clusterId, (await listBackups(bucket, clusterId, signal)).at(-1) ?? '', signal);
    return `${timeText(timeMs)}  ${many(topics, 'topic')}`;
  } catch (error) {
    if (error instanceof RemoteStorageError && error.reason !== 'unavailable') return error.message;
    throw error;
  }
}

/**
 * Finds the newest backup that has a deleted topic, and the topic's id in it. It searches the backups of the cluster that deleted the
 * topic, which may be one that this cluster was restored from. It falls back to the backup that the topic itself was restored from.
 */
export async function findBackupOfDeletedTopic(
  sources: BackupCache,
  { topicId, name, atMs, folders, source }: Tombstone,
  signal: AbortSignal,
): Promise<BackupName & Pick<Tombstone, 'topicId'>> {
  const { buckets, config } = sources.remote;
  const { origin, path } = must(folders[0], 'a tombstone names its own folder first');
  const clusterId = clusterOf(path) as ClusterId;
  const ids = await listBackups(buckets.at(origin), clusterId, signal);
  for (const backupId of backupsNearDeletion(ids, atMs)) {
    const found = { origin, clusterId, backupId, topicId };
    if ((await openChosenBackup(sources, found, signal)).backup.image.topics.has(topicId)) return found;
  }
  if (source !== undefined && (await listBackups(buckets.at(source.origin), source.clusterId, signal)).includes(source.backupId))
    return { origin: source.origin, clusterId: source.clusterId, backupId: source.backupId, topicId: source.topicId };
  const reason =
    config().backupIntervalMs === 0
      ? 'Backups are off. Set flotilla.backup.interval.ms to be able to restore topics.'
      : 'None was taken while it existed, or flotilla.remote.delete.delay.ms has passed.';
  throw new FlotillaError('RESOURCE_NOT_FOUND', `Topic ${name} was deleted at ${timeText(atMs)}, and no backup has it. ${reason}`);
}

/** Returns the backups to search for a topic that was deleted at `atMs`, newest first. `ids` are a cluster's backups, oldest first. */
export function backupsNearDeletion(ids: readonly string[], atMs: number): string[] {
  const earlier = ids.filter((id) => timeOfId(id) <= atMs).length;
  // Search backwards from the first backup that is dated after the deletion. That backup may really be from before the deletion, if its
  // controller's clock was ahead.
  return ids.slice(Math.max(0, earlier + 1 - MAX_TRIED_BACKUPS), earlier + 1).toReversed();
}
