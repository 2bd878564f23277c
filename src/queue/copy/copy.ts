/**
 * While a partition is a mirror, its queues are an exact copy of its source's, so that the source's changes fit. They may be older or newer
 * than its records. {@link endCopy} makes them its own.
 */
import { assert } from '../../base/assert.ts';
import { concat, lengthOf } from '../../base/bytes.ts';
import { NONE } from '../../base/lists.ts';
import type { MirrorState } from '../mirror.ts';
import type { PartitionQueues } from '../partition-queues.ts';
import { splitSnapshot } from '../snapshot.ts';
import type { CopyChange, CopyPosition } from './changes.ts';

export type CopiedRecords = Pick<MirrorState, 'offset' | 'stableOffset' | 'sourceEpoch' | 'epochOffset' | 'caughtUpMs'>;

/** The caller has applied the changes within a `copyAdvanced`. */
export function applyCopyChange(queues: PartitionQueues, change: CopyChange): void {
  if (change.type === 'copyPart') {
    assert(change.at === 0 || change.at === lengthOf(queues.parts), 'a part follows the one before it', change.at);
    queues.parts = change.at === 0 ? [change.bytes] : [...queues.parts, change.bytes];
  } else if (change.type === 'copyReplaced') replace(queues, change.position);
  else if (change.type === 'copyAdvanced') {
    queues.copy = change.position;
    queues.parts = NONE;
  } else if (queues.tail !== undefined) {
    const hold = { offset: change.heldOffset, untilMs: change.heldUntilMs };
    if (hold.untilMs > 0) queues.holds = [...queues.holds, hold].sort((a, b) => a.offset - b.offset);
    if (change.hasIds) queues.openIds();
    queues.tail = undefined;
  }
}

function replace(queues: PartitionQueues, position: CopyPosition): void {
  const copied = splitSnapshot(concat(queues.parts)).queues;
  queues.groups.clear();
  for (const [groupId, state] of copied?.groups ?? []) {
    // The source's fences name versions of its own metadata.
    state.fence = queues.fence;
    queues.groups.set(groupId, state);
  }
  queues.expired.clear();
  for (const [groupId, expired] of copied?.expired ?? []) queues.expired.set(groupId, expired);
  queues.holds = copied?.holds ?? NONE;
  queues.ids = copied?.ids;
  queues.schedules = copied?.schedules;
  queues.tail = copied?.tail;
  queues.copy = copied && position;
  queues.parts = NONE;
}

/** Fits the queues to the records, ends the locks of the source's workers, and pauses the schedules. A promotion includes it. */
export function endCopy(queues: PartitionQueues, records: CopiedRecords): void {
  const { copy, groups, ids, schedules } = queues;
  queues.copy = undefined;
  queues.parts = NONE;
  if (copy === undefined) return;
  const offset = lastSharedOffset(copy, records);
  queues.holds = queues.holds.filter((hold) => hold.offset <= offset);
  for (const [groupId, state] of groups) {
    state.cut(offset);
    state.apply({ type: 'released', groupId, offsets: [...state.locks.keys()], dueMs: 0, isCounted: true });
  }
  for (const [groupId, expired] of queues.expired) if (expired.offset > offset) queues.expired.set(groupId, { ...expired, offset });
  // The producers are forgotten, so no partition could say whether a planned batch has arrived.
  schedules?.plans.clear();
  schedules?.pauseAll();
  const atMs = Math.max(copy.atMs, records.caughtUpMs);
  const fromOffset = Math.min(offset, queues.tail?.fromOffset ?? offset);
  queues.tail = fromOffset < records.offset ? { fromOffset, toOffset: records.offset, atMs } : undefined;
  ids?.cut(offset);
  if (offset < records.offset) ids?.arrivals.push({ offset, atMs });
  // Its workers would not wait for the inspection.
  if (queues.tail !== undefined && groups.size > 0) queues.openIds();
}

/**
 * Up to this offset, the queues and the log speak of the same records. The source may have committed a transaction that ends as aborted
 * here, and a later leader of the source may have given the offsets of lost records to others.
 */
function lastSharedOffset({ offset, term }: CopyPosition, { stableOffset, sourceEpoch, epochOffset }: CopiedRecords): number {
  return Math.min(offset, stableOffset, term > 0 && sourceEpoch > term ? epochOffset : offset);
}
