/** At the source: finds the cheapest way to bring a mirror's copy of a partition's queues up to date. */
import { concat, lengthOf } from '../../../../base/bytes.ts';
import { isReadOnly } from '../../../../broker/partition/mirror-rules.ts';
import type { Partition } from '../../../../broker/partition/partition.ts';
import { changeCodec } from '../../../../queue/changes.ts';
import type { CopyPosition } from '../../../../queue/copy/changes.ts';
import type { PartitionQueues } from '../../../../queue/partition-queues.ts';
import { encodeRecords } from '../../../../rsm/codec.ts';
import { unlessReplaced } from '../../../../storage/log/reader.ts';
import { hasQueues, portableChanges, portableState, type QueueView } from './portable.ts';

/** The size of the parts in which a large state is sent. An update with changes also ends once it has reached this size. */
export const PART_BYTES = 512 << 10;
/**
 * These decide whether a mirror is sent changes or the whole queue state. It is sent changes only if the state is larger than
 * SMALL_STATE_BYTES plus ENTRY_BYTES for each log entry that would have to be read.
 */
const SMALL_STATE_BYTES = 1 << 10;
const ENTRY_BYTES = 32;

/** The position in the source's log up to which a mirror's copy of the queue state is current. */
export type QueueStatePosition = Omit<CopyPosition, 'atMs'>;

/** What a mirror is sent: that there are no queues, their whole state, or the changes since its position. */
export type QueueStateUpdate =
  | { readonly kind: 'none'; readonly position: QueueStatePosition }
  | { readonly kind: 'state'; readonly position: QueueStatePosition; readonly data: Uint8Array }
  | { readonly kind: 'changes'; readonly position: QueueStatePosition; readonly data: Uint8Array; readonly hasMore: boolean };

/**
 * Builds the update for a mirror whose copy of the queue state is at position `from`. `checksum` identifies the filters in `view`. A copy
 * that was made with other filters is sent the whole state.
 * @throws NOT_LEADER_OR_FOLLOWER, and the errors of the log.
 */
export async function buildQueueUpdate(
  partition: Partition,
  from: QueueStatePosition | undefined,
  view: QueueView,
  checksum: number,
): Promise<QueueStateUpdate> {
  const { state, log, topic } = partition;
  if (!state.isCurrent) throw state.notLeader(`${topic}-${partition.partition} has no leader here`);
  const { queues } = state;
  const position = positionOf(partition, checksum);
  if (!hasQueues(queues, view)) return { kind: 'none', position };
  if (from !== undefined && from.view === checksum && from.index <= log.lastIndex && termAt(partition, from.index) === from.term) {
    const changedAt = log.lastQueueIndex || (log.snapshot?.index ?? 0);
    if (changedAt <= from.index)
      return { kind: 'changes', position: position.offset === from.offset ? from : position, data: new Uint8Array(), hasMore: false };
    if (estimateStateBytes(queues) > SMALL_STATE_BYTES + ENTRY_BYTES * (position.index - from.index))
      return (await readChangesSince(partition, from, position, view)) ?? buildQueueUpdate(partition, undefined, view, checksum);
  }
  return { kind: 'state', position, data: portableState(queues, view) };
}

/**
 * Returns the position that the partition's queue state has now. If the partition is itself a mirror, the state may be behind its records.
 */
function positionOf(partition: Partition, view: number): QueueStatePosition {
  const { lastIndex: index, nextOffset } = partition.log;
  const { copy, mirror } = partition.state.queues ?? {};
  const offset = copy !== undefined && isReadOnly(undefined, mirror) ? Math.min(copy.offset, nextOffset) : nextOffset;
  return { index, term: termAt(partition, index) ?? 0, view, offset };
}

/**
 * Reads the queue changes after `from` from the log. Resolves with undefined if the log no longer has them, or if the whole state is
 * needed.
 */
async function readChangesSince(
  partition: Partition,
  from: QueueStatePosition,
  to: QueueStatePosition,
  view: QueueView,
): Promise<QueueStateUpdate | undefined> {
  const { log } = partition;
  const parts: Uint8Array[] = [];
  let index = from.index;
  while (index < to.index && lengthOf(parts) < PART_BYTES) {
    if (index + 1 < log.firstReplicableIndex) return undefined;
    const read = await unlessReplaced(() => log.readQueueEntries(index + 1));
    if (read === 'replaced' || partition.log !== log || partition.replica.closed) return undefined;
    for (const payload of read.payloads) {
      const changes = portableChanges(payload, view);
      if (changes === undefined) return undefined;
      parts.push(encodeRecords(changeCodec, changes));
    }
    index = read.nextIndex - 1;
  }
  const hasMore = index < to.index;
  const position = { index, term: termAt(partition, index) ?? 0, view: to.view, offset: hasMore ? from.offset : to.offset };
  return { kind: 'changes', position, data: concat(parts), hasMore };
}

function termAt({ log }: Partition, index: number): number | undefined {
  return log.terms.findLast((term) => term.index <= index)?.term;
}

/** Estimates the size of the queues' encoded state, in bytes. */
function estimateStateBytes({ groups, expired, holds, ids, schedules }: PartitionQueues): number {
  let bytes = 12 * holds.length + 32 * expired.size + 24 * (ids?.table.size ?? 0) + 1024 * (ids?.skipped.blocks ?? 0);
  for (const { open, dead, locks, openReasons, deadReasons, openStacks, deadStacks, uncopiedStacks } of groups.values()) {
    bytes += 64 + 12 * (open.size + dead.size) + 32 * (locks.size + openReasons.size + deadReasons.size);
    bytes += openStacks.bytes + deadStacks.bytes + uncopiedStacks.bytes;
  }
  return bytes + (schedules === undefined ? 0 : schedules.bytes + 64 * schedules.byName.size);
}
