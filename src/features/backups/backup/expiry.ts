/**
 * Deletes expired backups. A backup is a root object that refers to packs, the objects with its data, which backups share. This deletes the
 * expired roots first, and then the packs that no remaining root refers to. It marks the backups that stay beyond the delete delay, so that
 * they protect only the segments that they need (../horizon.ts).
 *
 * A deposed controller can safely finish doing so while the new controller makes backups. A new root refers only to packs of the newest
 * root and to packs with a later time in their names, and neither kind is deleted.
 */

import { concurrently } from '../../../base/concurrently.ts';
import { isObjectLost, isObjectUnreadable } from '../../../base/object-store.ts';
import { awaitedBackupIds } from '../../../broker/partition/seeding.ts';
import { type BackupWithMarkers, listBackupsWithMarkers, putMarker } from '../../../bucket/backup-listing.ts';
import { expireDamageMarkers } from '../../../bucket/damage-markers.ts';
import { backupKey, markerKey, packsFolder, parsePackName, timeOfId } from '../../../bucket/keys.ts';
import type { BackupContext } from './context.ts';
import { findLentBackups } from './lent-backups.ts';
import { checkOwnBackup } from './lineage.ts';
import { chooseScheduled } from './schedule.ts';
import { oldestStaleMs } from './status.ts';
import { openBackup, readRoot } from './stored-backup.ts';

const CONCURRENT_REQUESTS = 8;

type ExpiryContext = Pick<BackupContext, 'clusterId' | 'buckets' | 'config' | 'metadata' | 'signal'>;

/** What happens to the backups that are older than the delete delay. */
interface ExpiryPlan {
  readonly expired: ReadonlySet<BackupWithMarkers>;
  /** The backups that stay, and still need the marker that says so. */
  readonly toMark: readonly BackupWithMarkers[];
}

/**
 * Deletes the expired backups and their unused data objects (packs), and resolves with the numbers deleted. `nowMs` must come from a
 * trusted wall clock. `confirmController` must reject if this broker is no longer the controller.
 * @throws INVALID_CONFIG, and the errors of Bucket and of `confirmController`.
 */
export async function expireBackups(
  context: ExpiryContext,
  nowMs: number,
  confirmController: () => Promise<void>,
): Promise<{ readonly backups: number; readonly packs: number }> {
  const { clusterId, buckets, config, signal } = context;
  const { backupIntervalMs, deleteDelayMs } = config();
  const backups = await listBackupsWithMarkers(buckets.own, clusterId, signal);
  const newest = backups.findLast(({ hasRoot }) => hasRoot);
  const isOn = backupIntervalMs > 0;
  // While backups are on, a backup's age is measured up to the time of the newest backup, by the store's clock, instead of up to now. That
  // way, the last backups are not deleted because of a long outage or a clock that is ahead.
  const agedToMs = isOn ? Math.min(nowMs, newest?.modifiedMs ?? nowMs) : nowMs;
  const beforeMs = agedToMs - deleteDelayMs;
  const { expired, toMark } = await planExpiry(context, backups, agedToMs, beforeMs);
  if (newest !== undefined && expired.size + toMark.length > 0) {
    // A missing key fails the pass here. Until this cluster has made a backup with its own key, the roots may be another cluster's.
    const stored = await openBackup(buckets.own, clusterId, newest.id, signal).catch((error: unknown) => {
      if (!isObjectLost(error)) throw error;
    });
    if (stored !== undefined) checkOwnBackup(context.metadata.image, stored.image);
    // The plan may have taken long, and a new controller may have pinned one of these backups meanwhile.
    await confirmController();
  }
  const deleted = await deleteBackups(context, [...expired]);
  await concurrently(toMark, CONCURRENT_REQUESTS, ({ id }) => putMarker(buckets.own, clusterId, id, 'kept', signal));
  // If even the newest backup has expired, leave the data objects (packs) to the next run. Backups may have been turned on meanwhile, and a
  // new backup may be reusing those packs.
  if (newest !== undefined && deleted.has(newest)) return { backups: deleted.size, packs: 0 };
  const unfinishedFromMs = isOn ? (newest === undefined ? 0 : timeOfId(newest.id)) : Number.POSITIVE_INFINITY;
  const unused = new Map<string, string>();
  for await (const { key, modifiedMs } of buckets.own.objects(packsFolder(clusterId), signal)) {
    const name = parsePackName(key);
    if (name !== undefined && modifiedMs < beforeMs && timeOfId(name) < unfinishedFromMs) unused.set(name, key);
  }
  // A backup that the store's retention policy protects is still listed and can be restored, so it must keep its packs.
  const staying = backups.filter((backup) => !deleted.has(backup));
  await concurrently(staying, CONCURRENT_REQUESTS, async (backup) => {
    if (unused.size === 0) return;
    // If the newest backup's root object is unreadable, fail instead of skipping it. The controller may have that root in memory, and still
    // reuse the packs that it refers to.
    const root = backup === newest ? await readRoot(buckets.own, clusterId, backup.id, signal) : await readUnlessLost(context, backup);
    // A long-kept backup whose root is unreadable may need any pack that is not newer than itself.
    const mayNeedAny = root === undefined && (backup.isPinned || backup.isKept || backup.modifiedMs < beforeMs);
    const needed = mayNeedAny ? [...unused.keys()].filter((pack) => timeOfId(pack) <= timeOfId(backup.id)) : (root?.packs ?? []);
    for (const pack of needed) unused.delete(pack);
  });
  const retainedPacks = await buckets.own.deleteUnlessRetained([...unused.values()], signal);
  if (deleted.size + unused.size > 0) await expireDamageMarkers(buckets.own, clusterId, signal);
  return { backups: deleted.size, packs: unused.size - retainedPacks.size };
}

/** Decides about each backup from before `beforeMs`. The schedule counts ages up to `agedToMs`. */
async function planExpiry(
  context: ExpiryContext,
  backups: readonly BackupWithMarkers[],
  agedToMs: number,
  beforeMs: number,
): Promise<ExpiryPlan> {
  const { image } = context.metadata;
  const old = backups.filter(({ modifiedMs }) => modifiedMs < beforeMs);
  if (old.length === 0) return { expired: new Set(), toMark: [] };
  // A backup that is marked as kept is not part of the recent series, even if the delay has since been raised above its age.
  const oldestRecent = backups.find(({ hasRoot, isKept, modifiedMs }) => hasRoot && !isKept && modifiedMs >= beforeMs);
  const isWhole = async (backup: BackupWithMarkers) => (await readUnlessLost(context, backup))?.stale.length === 0;
  const scheduled = await chooseScheduled(old, context.config().keepRules, agedToMs, isWhole);
  // Keep the backups that topics are still being restored from, because those topics have no other copy yet.
  const inUse = awaitedBackupIds(image);
  const staleSources = await findStaleSources(context, old, oldestRecent);
  const wanted = new Set(
    old.filter((each) => each.isPinned || scheduled.has(each.id) || inUse.has(each.id) || staleSources.includes(each)),
  );
  const candidates = old.filter((backup) => !wanted.has(backup));
  const older = backups.filter((backup) => wanted.has(backup) || (backup.isKept && backup.modifiedMs >= beforeMs));
  const staying = { oldestRecent: oldestRecent?.id, older: older.map(({ id }) => id) };
  const lent = candidates.length === 0 ? new Set() : await findLentBackups(context, candidates, staying);
  const expired = new Set(candidates.filter(({ id }) => !lent.has(id)));
  const unmarked = old.filter((backup) => !expired.has(backup) && !backup.isKept && !staleSources.includes(backup));
  return { expired, toMark: unmarked };
}

/**
 * Finds the old backups that must stay because the oldest recent backup has stale partitions, whose data it took over from them.
 *
 * Tiered storage keeps all deleted segments only back to the oldest backup that is not marked as kept, so one such backup from before the
 * partitions became stale must stay, without a marker. If backups were off for a while, the data may also come from a marked backup.
 */
async function findStaleSources(
  context: ExpiryContext,
  old: readonly BackupWithMarkers[],
  oldestRecent: BackupWithMarkers | undefined,
): Promise<BackupWithMarkers[]> {
  const root = oldestRecent && (await readUnlessLost(context, oldestRecent));
  const sinceMs = oldestStaleMs(root?.stale ?? []);
  if (sinceMs === undefined) return [];
  const isEarlier = ({ id }: BackupWithMarkers) => timeOfId(id) <= sinceMs;
  const unmarked = old.filter(({ isKept }) => !isKept);
  return [unmarked.findLast(isEarlier) ?? unmarked[0], old.findLast(isEarlier)].filter((backup) => backup !== undefined);
}

/**
 * Deletes the backups that the store's retention policy no longer protects, and resolves with them. A marker is deleted before its root,
 * because a marker without its root would look like a lost backup, and hold objects.
 */
async function deleteBackups(
  { buckets, clusterId, signal }: ExpiryContext,
  backups: readonly BackupWithMarkers[],
): Promise<Set<BackupWithMarkers>> {
  const markerOf = ({ id }: BackupWithMarkers) => markerKey(clusterId, id, 'kept');
  const rootOf = ({ id }: BackupWithMarkers) => backupKey(clusterId, id);
  const markers = backups.filter(({ isKept }) => isKept).map(markerOf);
  const retainedMarkers = await buckets.own.deleteUnlessRetained(markers, signal);
  const unmarked = backups.filter((backup) => !retainedMarkers.has(markerOf(backup)));
  const retainedRoots = await buckets.own.deleteUnlessRetained(unmarked.map(rootOf), signal);
  return new Set(unmarked.filter((backup) => !retainedRoots.has(rootOf(backup))));
}

function readUnlessLost({ buckets, clusterId, signal }: ExpiryContext, { id }: BackupWithMarkers) {
  return readRoot(buckets.own, clusterId, id, signal).catch(unlessLost);
}

function unlessLost(error: unknown): undefined {
  if (!isObjectUnreadable(error)) throw error;
}
