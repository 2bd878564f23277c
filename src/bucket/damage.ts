/** The objects of one log that this broker has found missing or damaged. */
import { forgetOldest } from '../base/cache.ts';
import type { RemoteFailure, RemoteStorageError } from '../base/object-store.ts';
import type { BlockReference } from './blocks.ts';
import { type ManifestRow, objectKeyOf } from './manifest.ts';

const MAX_KNOWN = 100;

export interface LostObject {
  readonly key: string;
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly reason: RemoteFailure;
  readonly message: string;
  /** The block whose bytes are wrong. Undefined if the whole object is affected: it is missing or has the wrong size. */
  readonly block: BlockReference | undefined;
}

/**
 * Remembers up to {@link MAX_KNOWN} lost objects of one log, for health reports. An object stays listed until it is seen intact or
 * forgotten.
 */
export class RemoteDamage {
  readonly #lost = new Map<string, LostObject>();

  /** Returns the lost objects that hold records at or after the offset. */
  from(offset: number): LostObject[] {
    return [...this.#lost.values()].filter(({ nextOffset }) => nextOffset > offset);
  }

  /** Records that the object named by a manifest row is missing or damaged. Returns true if that was not known before. */
  found(row: ManifestRow, { reason, message }: RemoteStorageError, block?: BlockReference): boolean {
    const key = objectKeyOf(row);
    const { baseOffset, nextOffset } = row;
    const isNew = !this.#lost.has(key);
    this.#lost.set(key, { key, baseOffset, nextOffset, reason, message, block: reason === 'damaged' ? block : undefined });
    forgetOldest(this.#lost, MAX_KNOWN);
    return isNew;
  }

  /**
   * Records evidence that an object is intact: `block` was read successfully or, if `block` is undefined, a listing shows the object with
   * the right size. The object is no longer reported as lost, unless its known damage is in a block other than `block`.
   */
  intact(row: ManifestRow, block?: BlockReference): void {
    const known = this.#lost.get(objectKeyOf(row));
    if (known !== undefined && (known.block ?? block)?.position === block?.position) this.forget(known);
  }

  /** Returns what is known to be wrong with the row's object. */
  of(row: ManifestRow): LostObject | undefined {
    return this.#lost.get(objectKeyOf(row));
  }

  forget({ key }: Pick<LostObject, 'key'>): void {
    this.#lost.delete(key);
  }
}
