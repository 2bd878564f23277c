import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import type { Bucket } from '../../../bucket/bucket.ts';
import type { HeldObjects } from '../../../bucket/held-objects.ts';
import { DELAY_PRECISION, retainedRetryMs } from '../../../bucket/horizon.ts';
import { parseLogObject } from '../../../bucket/keys.ts';
import type { QuorumController } from '../../../controller/controller.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import type { Tombstone } from '../../../metadata/restores.ts';

const MIN_INTERVAL_MS = 1_000;
const MAX_INTERVAL_MS = 300_000;
const KEYS_AT_ONCE = 500;

export interface SweepOptions extends RemoteStorage {
  readonly metadata: Pick<MetadataView, 'image'>;
  /** Returns undefined unless this broker is the active controller. */
  readonly controller: () => Pick<QuorumController, 'commit'> | undefined;
  readonly environment: Environment;
  readonly log: Logger;
  /** Called after each pass with its last failure, or with undefined if it had none. */
  readonly report: (problem: string | undefined) => void;
}

/** The deleted topics of which only held objects are left. Their folders need no listing until the kept backups change. */
type SweptTopics = WeakMap<HeldObjects, Set<TopicId>>;

interface PurgeContext extends SweepOptions {
  readonly swept: SweptTopics;
}

export function createTombstoneSweep(options: SweepOptions): PeriodicTask {
  const { metadata, environment, config, log } = options;
  const intervalMs = () => Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, config().deleteDelayMs * DELAY_PRECISION));
  // The deleted topics whose objects the store's retention policy has protected, with the monotonic time of the next attempt.
  const pausedUntilMs = new Map<TopicId, number>();
  const swept: SweptTopics = new WeakMap();
  const task = new PeriodicTask(environment, intervalMs, async () => {
    let problem: string | undefined;
    for (const [topicId, untilMs] of pausedUntilMs) if (untilMs <= environment.monotonicMs()) pausedUntilMs.delete(topicId);
    for (const tombstone of metadata.image.tombstones?.values() ?? []) {
      const controller = options.controller();
      if (controller === undefined || task.signal.aborted) break;
      if (pausedUntilMs.has(tombstone.topicId)) continue;
      try {
        const outcome = await purge({ ...options, swept }, controller, tombstone, task.signal);
        if (outcome === 'retained') pausedUntilMs.set(tombstone.topicId, environment.monotonicMs() + retainedRetryMs(config()));
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        if (!task.signal.aborted) log.warn('topic.purge-failed', { topic: tombstone.name, error: error.message });
        if (error instanceof RemoteStorageError) problem = `The objects of a deleted topic stay. ${error.message}`;
      }
    }
    options.report(problem);
  });
  return task;
}

/**
 * Deletes a deleted topic's objects and then its tombstone, if the delete delay has passed. The tombstone stays if some objects do: the
 * result is `held` if a kept backup needs them, and `retained` if the store's retention policy protects them.
 */
async function purge(
  options: PurgeContext,
  controller: Pick<QuorumController, 'commit'>,
  tombstone: Tombstone,
  signal: AbortSignal,
): Promise<'purged' | 'not-due' | 'held' | 'retained'> {
  const { horizon, log, swept } = options;
  const { topicId, name, atMs, isPurging, folders } = tombstone;
  const held = await horizon.permitDeletion(atMs, signal);
  if (held === undefined) return 'not-due';
  if (swept.get(held)?.has(topicId)) return 'held';
  if (!isPurging) {
    const mark = { type: 'setTombstone', tombstone: { ...tombstone, isPurging: true } } as const;
    // Mark the tombstone as being purged only if it still exists. The topic may have been restored meanwhile, and then needs its objects.
    const written = await controller.commit(({ tombstones }) => (tombstones?.has(topicId) ? [mark] : []), signal);
    if (written.length === 0) return 'not-due';
  }
  const foldersLeft = folders.filter(({ path }) => !horizon.owns(path)).map(({ path }) => path);
  const left: RemainingObjects = { hasHeld: false, hasRetained: false };
  for (const folder of folders.filter(({ path }) => horizon.owns(path))) {
    const bucket = options.buckets.at(folder.origin);
    try {
      for await (const ofPartition of bucket.folders(folder.path, signal)) {
        const { hasHeld, hasRetained } = await deleteObjects(bucket, ofPartition, held, signal);
        left.hasHeld ||= hasHeld;
        left.hasRetained ||= hasRetained;
      }
    } catch (error) {
      // An old store that refuses requests has been given up, so there is nothing to wait for.
      if (folder.origin === '' || !(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
      foldersLeft.push(folder.path);
    }
  }
  if (left.hasRetained) return 'retained';
  if (left.hasHeld) {
    swept.set(held, (swept.get(held) ?? new Set<TopicId>()).add(topicId));
    return 'held';
  }
  await controller.commit(() => [{ type: 'removeTombstone', deletedTopicId: topicId }], signal);
  log.info('topic.purged', { topic: name, topicId, foldersLeft });
  return 'purged';
}

/** Why some objects are left: a kept backup holds them, or the store's retention policy protects them. */
interface RemainingObjects {
  hasHeld: boolean;
  hasRetained: boolean;
}

/** Deletes the objects in one partition's folder, except for the held ones. */
async function deleteObjects(bucket: Bucket, folder: string, held: HeldObjects, signal: AbortSignal): Promise<RemainingObjects> {
  const keys: string[] = [];
  const left = { hasHeld: false, hasRetained: false };
  for await (const object of bucket.objects(folder, signal)) {
    if (held.includes(object)) left.hasHeld = true;
    else if (parseLogObject(object.key) !== undefined) keys.push(object.key);
    if (keys.length < KEYS_AT_ONCE) continue;
    const retained = await bucket.deleteUnlessRetained(keys.splice(0), signal);
    left.hasRetained ||= retained.size > 0;
    // The listing is in the order of offsets, so the later objects are younger still.
    if (retained.size === KEYS_AT_ONCE) return left;
  }
  const retained = await bucket.deleteUnlessRetained(keys, signal);
  left.hasRetained ||= retained.size > 0;
  return left;
}
