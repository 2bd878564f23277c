/** Deletes the objects below a log's start from the bucket, once their delay has passed and no backup needs them. */
import { RemoteStorageError } from '../../base/object-store.ts';
import type { HeldObjects } from '../../bucket/held-objects.ts';
import { retainedRetryMs } from '../../bucket/horizon.ts';
import { parseLogObject } from '../../bucket/keys.ts';
import { includesFolder, type ObjectFolder } from '../../bucket/manifest.ts';
import type { ManifestWriter } from './manifest-writer.ts';

/** One step deletes at most this many objects of a folder, so that uploads need not wait long. */
const MAX_DELETIONS = 500;
/** For the same reason, one step passes over at most this many objects of a folder that backups hold. */
const MAX_SKIPPED = 5_000;

/**
 * How a step in one folder has ended. `done`: nothing more is due. `more`: another step may find more to delete. `retained`: the store's
 * retention policy still protects some objects that are due.
 */
type FolderOutcome = 'done' | 'more' | 'retained';

/** How far the deletion has got while the kept backups have stayed the same. */
interface Sweep {
  readonly held: HeldObjects;
  /** For each folder that has held objects, the key of the last one. The next listing starts after it. */
  readonly lastHeldKeys: Map<string, string>;
  /** Only held objects are left at or below this offset. Undefined until all folders have been listed once. */
  finishedOffset?: number;
}

/**
 * Carries out a partition's pending deletions during one term of leadership.
 *
 * If a kept backup holds some of the objects, the last due deletion stays in the manifest. It covers all lower offsets, so any later leader
 * deletes those objects once the backup has gone. Held objects are listed again only when the kept backups or the leader have changed.
 * The deletion also stays if the store's retention policy protects some of the objects, and is then tried again after a pause.
 */
export class Deleter {
  readonly #writer: ManifestWriter;
  #sweep: Sweep | undefined;
  /** The monotonic time of the next attempt, after the store's retention policy has refused a deletion. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(writer: ManifestWriter) {
    this.#writer = writer;
  }

  /** Deletes some of the objects that are due. Resolves with true if there may be more. @throws The errors of ManifestWriter.commit. */
  async step(): Promise<boolean> {
    const writer = this.#writer;
    const { environment, config } = writer.context;
    if (environment.monotonicMs() < this.#pausedUntilMs) return false;
    const { expiries, folders, unusedFolders } = writer.manifest;
    const due = await this.#findLastDue();
    if (due === undefined) return false;
    if (this.#sweep?.held !== due.held) this.#sweep = { held: due.held, lastHeldKeys: new Map() };
    const sweep = this.#sweep;
    if (due.index === 0 && sweep.finishedOffset === due.offset) return false;
    const forgotten: ObjectFolder[] = [];
    let hasRetainedObjects = false;
    for (const folder of folders.filter((each) => writer.kindOf(each) !== 'borrowed' && writer.context.horizon.owns(each.path))) {
      try {
        const outcome = await this.#deleteBelow(folder, due.offset, sweep);
        if (outcome === 'more') return true;
        hasRetainedObjects ||= outcome === 'retained';
      } catch (error) {
        // An old store that no record needs must not stop the deletions in the others. If it refuses requests, it has been given up.
        if (!(error instanceof RemoteStorageError) || folder.origin === '' || !includesFolder(unusedFolders, folder)) throw error;
        if (error.reason !== 'unavailable') forgotten.push(folder);
      }
    }
    const hasHeldObjects = sweep.lastHeldKeys.size > 0;
    const left = expiries.slice(hasHeldObjects || hasRetainedObjects ? due.index : due.index + 1);
    if (left.length < expiries.length || forgotten.length > 0)
      await writer.commit({ expiries: left, folders: folders.filter((folder) => !forgotten.includes(folder)) });
    if (hasRetainedObjects) this.#pausedUntilMs = environment.monotonicMs() + retainedRetryMs(config());
    else if (hasHeldObjects) sweep.finishedOffset = due.offset;
    return false;
  }

  /** Finds the newest of the manifest's pending deletions whose time has come, with its index among them. */
  async #findLastDue() {
    const { horizon, signal } = this.#writer.context;
    let due: { readonly index: number; readonly offset: number; readonly held: HeldObjects } | undefined;
    for (const [index, { offset, atMs }] of this.#writer.manifest.expiries.entries()) {
      const held = await horizon.permitDeletion(atMs, signal);
      if (held === undefined) break;
      due = { index, offset, held };
    }
    return due;
  }

  /**
   * Deletes objects that end at or below the offset, including those that no manifest ever named. It skips objects of a later generation
   * (written after a forced recovery), which may hold other records at the same offsets.
   */
  async #deleteBelow({ origin, path }: ObjectFolder, offset: number, { held, lastHeldKeys }: Sweep): Promise<FolderOutcome> {
    const { context, folder, generation } = this.#writer;
    const bucket = context.buckets.at(origin);
    const folderKey = `${origin} ${path}`;
    const deletable: string[] = [];
    const skipped: string[] = [];
    const isStepFull = () => deletable.length === MAX_DELETIONS || skipped.length === MAX_SKIPPED;
    for await (const listed of bucket.objects(path, context.signal, lastHeldKeys.get(folderKey))) {
      const object = parseLogObject(listed.key);
      if (object === undefined || (path === folder.path && object.generation > generation)) continue;
      if (object.nextOffset > offset) break;
      if (held.includes(listed)) skipped.push(listed.key);
      else deletable.push(listed.key);
      if (isStepFull()) break;
    }
    const retained = await bucket.deleteUnlessRetained(deletable, context.signal);
    // The next listing must find the retained objects again, so it may not start after the held ones.
    if (retained.size > 0) return isStepFull() && retained.size < deletable.length ? 'more' : 'retained';
    const lastHeldKey = skipped.at(-1);
    if (lastHeldKey !== undefined) lastHeldKeys.set(folderKey, lastHeldKey);
    return isStepFull() ? 'more' : 'done';
  }
}
