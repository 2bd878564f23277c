/** The segments and pages that must not be deleted, because a backup that is kept beyond the delete delay needs them. */
import type { StoredObject } from '../base/object-store.ts';
import { parseLogObject } from './keys.ts';

/** Selects the objects of a partition that end above the offset `after`, and at or below the offset `upTo`. */
interface EndRange {
  readonly after: number;
  readonly upTo: number;
}

/**
 * Collects what some backups need, as ranges of offsets in each partition's folder. The key of an object says where it ends, so a listing
 * is enough to tell whether it is held. That includes objects which the partition has since replaced with others for the same offsets.
 */
export class HeldObjects {
  readonly #backupIds: readonly string[];
  /** The ranges by the path of a partition's folder. Those of one folder do not overlap. */
  readonly #ranges = new Map<string, EndRange[]>();
  /** All objects that were written up to this time, by the store's clock, are held. */
  #writtenUpToMs = Number.NEGATIVE_INFINITY;

  constructor(backupIds: readonly string[]) {
    this.#backupIds = backupIds;
  }

  /** Holds the objects in a partition's folder that end within the range. */
  holdRange(path: string, added: EndRange): void {
    if (added.after >= added.upTo) return;
    const known = this.#ranges.get(path) ?? [];
    const isApart = (range: EndRange) => range.upTo < added.after || range.after > added.upTo;
    const joined = [added, ...known.filter((range) => !isApart(range))];
    const merged = { after: Math.min(...joined.map(({ after }) => after)), upTo: Math.max(...joined.map(({ upTo }) => upTo)) };
    this.#ranges.set(path, [...known.filter(isApart), merged]);
  }

  /** Holds every object that was written up to this time. It stands in for the ranges of a backup that cannot be read. */
  holdWrittenUpTo(modifiedMs: number): void {
    this.#writtenUpToMs = Math.max(this.#writtenUpToMs, modifiedMs);
  }

  /** Returns true if the listed object is a segment or page that must stay. */
  includes({ key, modifiedMs }: StoredObject): boolean {
    const end = parseLogObject(key)?.nextOffset;
    if (end === undefined) return false;
    if (modifiedMs <= this.#writtenUpToMs) return true;
    const ranges = this.#ranges.get(key.slice(0, key.lastIndexOf('/') + 1)) ?? [];
    return ranges.some(({ after, upTo }) => after < end && end <= upTo);
  }

  /** Returns true if this was built from just these backups, and each of them could be read. */
  isExactFor(backups: readonly { readonly id: string }[]): boolean {
    const isSame = backups.length === this.#backupIds.length && backups.every(({ id }, at) => id === this.#backupIds[at]);
    return isSame && this.#writtenUpToMs === Number.NEGATIVE_INFINITY;
  }
}
