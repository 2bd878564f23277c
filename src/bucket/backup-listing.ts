/** Lists a cluster's backups together with their markers, the empty objects that say how long a backup stays (keys.ts). */
import type { ClusterId } from '../base/ids.ts';
import type { Bucket } from './bucket.ts';
import { type BackupMarker, backupsFolder, markerKey, parseBackupObject } from './keys.ts';

/** What a listing of the bucket shows of one backup. */
export interface BackupWithMarkers {
  readonly id: string;
  /** When the root object was written, by the store's clock. If the root is lost, the time of the first marker, which is later. */
  readonly modifiedMs: number;
  /** False if the root object is lost, and only a marker is left. */
  readonly hasRoot: boolean;
  /** True if an operator has pinned the backup. */
  readonly isPinned: boolean;
  /** True if the controller has marked the backup as staying beyond the delete delay. It then protects only the objects that it needs. */
  readonly isKept: boolean;
}

/** Yields the backups, oldest first. @throws The errors of Bucket. */
export async function* scanBackups(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): AsyncGenerator<BackupWithMarkers> {
  let current: BackupWithMarkers | undefined;
  // The objects of one backup are adjacent in the listing, and its root comes first.
  for await (const { key, modifiedMs } of bucket.objects(backupsFolder(clusterId), signal)) {
    const object = parseBackupObject(key);
    if (object === undefined) continue;
    if (current?.id !== object.id) {
      if (current !== undefined) yield current;
      current = { id: object.id, modifiedMs, hasRoot: object.kind === 'backup', isPinned: false, isKept: false };
    }
    if (!current.hasRoot) current = { ...current, modifiedMs: Math.min(current.modifiedMs, modifiedMs) };
    if (object.kind === 'pin') current = { ...current, isPinned: true };
    if (object.kind === 'kept') current = { ...current, isKept: true };
  }
  if (current !== undefined) yield current;
}

/** Lists all backups, oldest first. @throws The errors of Bucket. */
export async function listBackupsWithMarkers(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): Promise<BackupWithMarkers[]> {
  const backups: BackupWithMarkers[] = [];
  for await (const backup of scanBackups(bucket, clusterId, signal)) backups.push(backup);
  return backups;
}

/** Writes a marker. It has no content, so no encryption key is needed to understand it. @throws The errors of Bucket. */
export async function putMarker(
  bucket: Bucket,
  clusterId: ClusterId,
  id: string,
  marker: BackupMarker,
  signal: AbortSignal,
): Promise<void> {
  await bucket.put(bucket.writer(markerKey(clusterId, id, marker)), signal);
}
