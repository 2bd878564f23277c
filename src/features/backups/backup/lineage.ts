import type { Random } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { newBackupId } from '../../../bucket/keys.ts';
import type { MetadataImage } from '../../../metadata/image.ts';

/**
 * Checks that a backup that is stored under this cluster's id was really made by this cluster: its metadata must share a disk or a topic
 * with ours.
 *
 * Brokers that start with empty disks and the old `cluster.id` form a new cluster. That cluster must neither add to the old cluster's
 * backups nor expire them.
 * @throws INVALID_CONFIG.
 */
export function checkOwnBackup(own: MetadataImage, stored: MetadataImage): void {
  const disks = new Set([...own.removedDirectories, ...Array.from(own.brokers.values(), ({ directoryId }) => directoryId)]);
  if ([...stored.brokers.values()].some(({ directoryId }) => disks.has(directoryId))) return;
  if ([...stored.topics.keys()].some((topicId) => own.topics.has(topicId) || own.tombstones?.has(topicId))) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `The store has the backups of an earlier cluster with the id ${own.clusterId}, so this one makes none. To restore them, start brokers with empty data directories and without cluster.id. Otherwise delete them.`,
  );
}

/** The number of hex digits at the start of a backup id's nonce that come from the id of one of the cluster's disks. */
const MARK_DIGITS = 8;

/** Returns a new id for a backup, which shows without any key that this cluster has made it. */
export function markedBackupId({ brokers }: MetadataImage, orderMs: number, random: Random): string {
  const [time, nonce = ''] = newBackupId(orderMs, random).split('-');
  const [broker] = brokers.values();
  const mark = broker?.directoryId.slice(0, MARK_DIGITS) ?? '';
  return `${time}-${mark}${nonce.slice(mark.length)}`;
}

/**
 * Checks that this cluster has made a backup that it cannot decrypt, judging by the id. The ids of earlier releases do not tell.
 * @throws INVALID_CONFIG.
 */
export function checkOwnBackupId({ brokers, removedDirectories }: MetadataImage, backupId: string): void {
  const disks = [...removedDirectories, ...Array.from(brokers.values(), ({ directoryId }) => directoryId)];
  if (disks.some((disk) => backupId.includes(`-${disk.slice(0, MARK_DIGITS)}`))) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `Backup ${backupId} is encrypted with a key that is not in flotilla.remote.storage.encryption.keys. Add that key. If it is lost, run flotilla backup create --full to start again without it, and the old backups then expire.`,
  );
}
