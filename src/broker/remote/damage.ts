/** The objects of one log that this broker has found missing or damaged. */
import { forgetOldest } from '../../base/cache.ts';
import type { RemoteStorageError } from '../../base/object-store.ts';
import { keyOf, type Row } from './manifest.ts';

const MAX_KNOWN = 100;

export interface LostObject {
  readonly key: string;
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly message: string;
  /** The block with wrong bytes. Undefined if the whole object is affected, which a listing shows. */
  readonly position: number | undefined;
}

export class RemoteDamage {
  readonly #lost = new Map<string, LostObject>();

  /** The lost objects that hold records from this offset on. */
  from(offset: number): LostObject[] {
    return [...this.#lost.values()].filter(({ nextOffset }) => nextOffset > offset);
  }

  /** Returns whether this is news. */
  found(row: Row, { reason, message }: RemoteStorageError, position?: number): boolean {
    const [key, { baseOffset, nextOffset }] = [keyOf(row), row];
    const isNew = !this.#lost.has(key);
    this.#lost.set(key, { key, baseOffset, nextOffset, message, position: reason === 'damaged' ? position : undefined });
    forgetOldest(this.#lost, MAX_KNOWN);
    return isNew;
  }

  /** Records that a block was read, or without `position` that the object is listed with its size. */
  intact(row: Row, position?: number): void {
    const known = this.#lost.get(keyOf(row));
    if (known !== undefined && (known.position ?? position) === position) this.#lost.delete(known.key);
  }

  /** Forgets the objects from this offset on, because the manifest has given them up. */
  rewind(offset: number): void {
    for (const { key } of this.from(offset)) this.#lost.delete(key);
  }
}
