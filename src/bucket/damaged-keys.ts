/** The objects in which wrong bytes were found. A listing cannot show those, so checks and audits download these objects. */
import { forgetOldest } from '../base/cache.ts';

const MAX_KEYS = 10_000;

/**
 * Remembers the keys of the latest {@link MAX_KEYS} damaged objects. Backups and restored copies share objects, so the reader that meets
 * the damage is often not the one that can repair it. Brokers therefore send these keys to the controller, and the controller sends them to
 * the partitions' leaders. ./damage-markers.ts stores them.
 */
export class DamagedKeys implements Iterable<string> {
  /** Called when a read of this process has met damage in an object that was not known to have any. */
  onFound: (() => void) | undefined;
  /** What this process has learned and not stored yet: true if the object is damaged, and false if it is intact again. */
  readonly unsaved = new Map<string, boolean>();
  readonly #keys = new Set<string>();

  /** Records that a read of this process has met damage. */
  found(key: string): void {
    if (this.#keys.has(key)) return;
    this.addAll([key]);
    this.#toSave(key, true);
    this.onFound?.();
  }

  /** Records what another broker has found, or what the store's markers say. */
  addAll(keys: Iterable<string>): void {
    for (const key of keys) {
      this.#keys.add(key);
      forgetOldest(this.#keys, MAX_KEYS);
    }
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Call it after the whole object was read intact. */
  forget(key: string): void {
    if (this.#keys.delete(key)) this.#toSave(key, false);
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#keys.values();
  }

  #toSave(key: string, isDamaged: boolean): void {
    this.unsaved.set(key, isDamaged);
    forgetOldest(this.unsaved, MAX_KEYS);
  }
}
