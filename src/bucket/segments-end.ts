/** Finds where a partition's segments in the bucket end, without its manifest. */
import type { Bucket } from './bucket.ts';
import { keyBefore, parseLogObject } from './keys.ts';

/**
 * Resolves with the offset after the last record in the folder, or with 0 if it has none. A folder may hold millions of objects, and a
 * store lists only forwards, so this searches by offset instead of listing them all.
 * @throws The errors of Bucket.
 */
export async function findSegmentsEndOffset(bucket: Pick<Bucket, 'objects'>, folder: string, signal: AbortSignal): Promise<number> {
  const firstEndAbove = async (offset: number) => {
    for await (const { key } of bucket.objects(folder, signal, keyBefore(folder, offset))) {
      const object = parseLogObject(key);
      if (object !== undefined) return object.nextOffset;
    }
    return undefined;
  };
  // An object ends at `low`, and none ends above `high`. The probes double until they find nothing, and then bisect.
  let low = 0;
  let high = Number.MAX_SAFE_INTEGER;
  while (low < high) {
    const probe = Math.min(2 * low, low + Math.floor((high - low) / 2));
    const found = await firstEndAbove(probe);
    if (found === undefined) high = probe;
    else low = found;
  }
  return low;
}
