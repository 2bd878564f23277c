/** Places in partitions as offsets. */
import type { CallOptions } from '../cluster/calls.ts';
import type { Isolation } from '../consumer/offsets.ts';
import type { Where } from '../options/place.ts';
import type { Admin } from './admin.ts';
import type { GroupPartition } from './groups.ts';

/** Where reading from a place begins in each partition, in their order. Infinity: at the end, as no record there is as young as the time. */
export async function offsetsAt(
  admin: Admin,
  partitions: readonly GroupPartition[],
  where: Where,
  call: CallOptions & { readonly isolation?: Isolation | undefined },
): Promise<readonly number[]> {
  if (typeof where === 'object' && 'offset' in where) return partitions.map(() => where.offset);
  const queries = partitions.map(({ topic, partition }) => ({ topic, partition, at: where }));
  const offsets = await admin.listOffsets(queries, call);
  return offsets.map((offset) => (offset === -1 ? Number.POSITIVE_INFINITY : offset));
}
