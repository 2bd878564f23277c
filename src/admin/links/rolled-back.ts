/** Finds the records that a link's failover has rolled back in this cluster, so that an export can save them. */
import { FlotillaError } from '../../base/errors.ts';
import type { MirrorTopic, RolledBackRange } from '../../contracts/links.ts';
import { type DivergedRange, type DivergedTopic, exportIdOf, type LinkAccess } from './diverged.ts';

/** Returns those of the promoted topics that have such records. @throws LEADER_NOT_AVAILABLE, and the errors of the SDK. */
export async function findRolledBack(
  { client }: LinkAccess,
  link: string,
  promoted: readonly MirrorTopic[],
  signal: AbortSignal,
): Promise<DivergedTopic[]> {
  const found: DivergedTopic[] = [];
  for (const topic of promoted) {
    const ranges: DivergedRange[] = [];
    for (const { partition, state, transactions, stableOffset = 0, switchOffset = 0 } of topic.partitions) {
      if (state !== 'promoted')
        throw new FlotillaError('LEADER_NOT_AVAILABLE', `Nothing was exported, because ${topic.name}/${partition} is ${state}. Try again.`);
      const rolledBack = transactions.length === 0 ? [] : await client.admin.links.rolledBack(topic.name, partition, { signal });
      if (rolledBack.length > 0) ranges.push({ partition, from: stableOffset, to: switchOffset, switchOffset, rolledBack });
    }
    if (ranges.length > 0) found.push({ link, topic, ranges, exportId: exportIdOf(topic, ranges) });
  }
  return found;
}

/** Returns the range that has the offset, if any. The ranges must be sorted. */
export function rangeAt(ranges: readonly RolledBackRange[], offset: number): RolledBackRange | undefined {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ranges[middle]?.endOffset ?? 0) <= offset) low = middle + 1;
    else high = middle;
  }
  const range = ranges[low];
  return range !== undefined && range.startOffset <= offset ? range : undefined;
}
