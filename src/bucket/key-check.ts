/** Checks that the segments of a log can be decrypted, without a request for each. */
import { RemoteStorageError } from '../base/object-store.ts';
import { undecryptableObjectError } from './blocks.ts';
import type { Bucket } from './bucket.ts';
import { parseLogObject } from './keys.ts';
import { type ManifestRow, objectKeyOf } from './manifest.ts';

/**
 * Reads one segment of each leader's term, and applies the result to the other segments of that term. That is enough, because a term has
 * one leading process, and a process keeps its encryption key until it restarts. Use a new instance for each check of a log.
 */
export class SegmentKeyCheck {
  /** Whether the segments can be decrypted, by folder, generation and term. */
  readonly #results = new Map<string, boolean>();

  /** @throws The errors of Bucket. */
  async check(bucket: Bucket, row: ManifestRow, signal: AbortSignal): Promise<void> {
    const key = objectKeyOf(row);
    const object = parseLogObject(key);
    const writer = [row.folder.origin, row.folder.path, object?.generation, object?.term].join(' ');
    const canDecrypt = this.#results.get(writer);
    if (canDecrypt === false) throw undecryptableObjectError(key);
    if (canDecrypt === true) return;
    try {
      await bucket.read(key, row.lastBlock, signal);
      this.#results.set(writer, true);
    } catch (error) {
      if (error instanceof RemoteStorageError && error.reason === 'undecryptable') this.#results.set(writer, false);
      throw error;
    }
  }
}
