/** Finds the backup from which a partition that has lost all its replicas is restored. */
import { commandLine } from '../../../../base/command-line.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import type { TopicId } from '../../../../base/ids.ts';
import { isObjectUnreadable } from '../../../../base/object-store.ts';
import { timeOfId } from '../../../../bucket/keys.ts';
import type { PartitionImage, TopicImage } from '../../../../metadata/image.ts';
import type { PartitionBackup } from '../../../../metadata/restarts.ts';
import type { BackupName } from '../../../../metadata/restores.ts';
import { backupPartitionKey } from '../../backup/format.ts';
import { listBackups } from '../../backup/stored-backup.ts';
import type { BackupCache } from '../backup-cache.ts';

/** The lost partition, and the backup that the operator asks for. `what` is the partition's name for messages. */
export interface BackupSearch {
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
  readonly what: string;
  /** Empty for the newest backup that has the partition. */
  readonly backupId: string;
}

/** A backup's copy of the partition. */
interface FoundCopy {
  readonly backup: PartitionBackup;
  /** The generation of the partition's Raft group when the copy was made. */
  readonly generation: number;
  /** True if the backup could not capture the partition, and took the copy over from an earlier backup. */
  readonly isStale: boolean;
}

/** @throws RESOURCE_NOT_FOUND, INVALID_REQUEST (the backup's offsets have since named other records), and the errors of Bucket. */
export async function findPartitionBackup(sources: BackupCache, search: BackupSearch, signal: AbortSignal): Promise<PartitionBackup> {
  const { topic, partition, what, backupId } = search;
  const { buckets, clusterId } = sources.remote;
  const ids = await listBackups(buckets.own, clusterId, signal);
  const openOwn = (id: string) => openCopy(sources, { origin: '', clusterId, backupId: id }, topic.topicId, partition.partition, signal);
  const chosenId = backupId === '' ? ids.at(-1) : ids.find((id) => id === backupId);
  const own = chosenId === undefined ? undefined : await openOwn(chosenId);
  const found = own ?? (await openSourceCopy(sources, search, signal));
  if (found === undefined) {
    const advice =
      backupId === '' ? 'To restart it without its records, use --empty instead.' : 'flotilla backup list shows the other backups.';
    throw new FlotillaError('RESOURCE_NOT_FOUND', `No backup ${backupId && `with the id ${backupId} `}has ${what}. ${advice}`);
  }
  checkOffsetsNotReused(search, found);
  if (own === undefined || !own.isStale) return found.backup;

  // Prefer the backup that made the copy, because only its transaction coordinators tell how the copy's open transactions had ended.
  // A backup's id has the time of its capture, or a slightly later one if the controller's clock was behind.
  const before = ids.findLastIndex((id) => timeOfId(id) <= own.backup.capturedAtMs);
  for (const id of ids.slice(Math.max(0, before), before + 2)) {
    const original = await openOwn(id).catch(unlessUnreadable);
    if (original?.isStale === false && original.backup.capturedAtMs === own.backup.capturedAtMs) return original.backup;
  }
  return own.backup;
}

/** Falls back on the backup from which the whole topic was restored, for a partition that was lost before the next backup. */
async function openSourceCopy(sources: BackupCache, { topic, partition, backupId }: BackupSearch, signal: AbortSignal) {
  const { source } = topic;
  if (source === undefined || !['', source.backupId].includes(backupId)) return undefined;
  const copy = await openCopy(sources, source, source.topicId, partition.partition, signal).catch(unlessUnreadable);
  // A restored topic begins at generation 0, whatever the generation in its backup.
  return copy && { ...copy, generation: 0 };
}

async function openCopy(
  sources: BackupCache,
  { origin, clusterId, backupId }: BackupName,
  topicId: TopicId,
  partition: number,
  signal: AbortSignal,
): Promise<FoundCopy | undefined> {
  const { backup } = await sources.open({ origin, clusterId, backupId }, signal);
  const key = backupPartitionKey({ topicId, partition });
  const entry = backup.entries.get(key);
  if (entry === undefined) return undefined;
  const stale = backup.stale.get(key);
  const { logStartOffset, nextOffset: endOffset, term: lastTerm, generation } = entry;
  const capturedAtMs = stale?.sinceMs ?? backup.root.timeMs;
  return {
    backup: { origin, clusterId, backupId, topicId, capturedAtMs, logStartOffset, endOffset, lastTerm },
    generation,
    isStale: stale !== undefined,
  };
}

/**
 * Refuses a copy that is older than a recovery from a replica which lacked some of the copy's records. That recovery gave their offsets
 * to other records, which readers may have seen.
 */
function checkOffsetsNotReused({ topic, partition, what }: BackupSearch, { backup, generation }: FoundCopy): void {
  const reusing = partition.recoveries.find(
    ({ groupGeneration, restart, endOffset }) => groupGeneration > generation && restart === undefined && endOffset < backup.endOffset,
  );
  if (reusing === undefined) return;
  const reason = `a later recovery gave the offsets from ${reusing.endOffset} on to other records`;
  const copying = commandLine`flotilla topic restore ${topic.name} --backup=${backup.backupId} --as OTHER-NAME`;
  throw new FlotillaError(
    'INVALID_REQUEST',
    `${what} cannot be restored from backup ${backup.backupId}, because ${reason}. Get the records with ${copying}, and then use --empty.`,
  );
}

function unlessUnreadable(error: unknown): undefined {
  if (!isObjectUnreadable(error)) throw error;
}
