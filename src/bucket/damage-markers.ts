/**
 * Stores which objects have wrong bytes, as empty objects in the folder of the cluster that found them. The knowledge then outlasts that
 * cluster, and a restore into a new one has it too.
 *
 * A marker only makes checks download its object. So a marker that a locked bucket keeps after a repair does no harm.
 */
import type { Environment } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { type ClusterId, isUuid } from '../base/ids.ts';
import { PeriodicTask } from '../base/periodic-task.ts';
import type { Bucket, Buckets } from './bucket.ts';
import { clusterOf, damageMarkerKey, damageMarkersFolder, parseDamageMarker } from './keys.ts';

const SAVE_MS = 1_000;

/** Resolves with the keys of the objects in which the cluster has found damage. @throws The errors of Bucket. */
export async function listDamagedKeys(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): Promise<string[]> {
  const keys: string[] = [];
  for await (const marker of bucket.objects(damageMarkersFolder(clusterId), signal)) {
    const key = parseDamageMarker(marker.key);
    if (key !== undefined) keys.push(key);
  }
  return keys;
}

/**
 * Learns what all clusters in these stores have found, such as one whose restore has failed on a damaged object.
 * @throws The errors of Bucket.
 */
export async function loadDamageOfAllClusters(buckets: Buckets, stores: Iterable<Bucket>, signal: AbortSignal): Promise<void> {
  for (const bucket of new Set(stores)) {
    for await (const folder of bucket.folders('', signal)) {
      const clusterId = clusterOf(folder);
      if (isUuid(clusterId)) buckets.damaged.addAll(await listDamagedKeys(bucket, clusterId, signal));
    }
  }
}

/** Writes the markers of the damage that this process has found, and deletes those of repaired objects. @throws The errors of Bucket. */
export async function saveDamage({ own, damaged }: Buckets, clusterId: ClusterId, signal: AbortSignal): Promise<void> {
  for (const [key, isDamaged] of [...damaged.unsaved]) {
    const marker = damageMarkerKey(clusterId, key);
    if (isDamaged) await own.put(own.writer(marker), signal);
    else await own.deleteUnlessRetained([marker], signal);
    if (damaged.unsaved.get(key) === isDamaged) damaged.unsaved.delete(key);
  }
}

/** Creates the task that runs {@link saveDamage}, and tries again while the store fails. */
export function createDamageSaver(buckets: Buckets, clusterId: ClusterId, environment: Environment): PeriodicTask {
  const save = () =>
    saveDamage(buckets, clusterId, task.signal).catch((error: unknown) => {
      if (!(error instanceof FlotillaError)) throw error;
    });
  const task: PeriodicTask = new PeriodicTask(environment, () => SAVE_MS, save);
  return task;
}

/** Deletes the markers of the cluster's own objects that no longer exist. @throws The errors of Bucket. */
export async function expireDamageMarkers(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): Promise<void> {
  for (const key of await listDamagedKeys(bucket, clusterId, signal)) {
    if (clusterOf(key) !== clusterId || (await bucket.has(key, signal))) continue;
    await bucket.deleteUnlessRetained([damageMarkerKey(clusterId, key)], signal);
  }
}
