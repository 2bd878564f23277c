/**
 * The rules by which a partition's leader decides whether an abandoned queue may expire. The group's coordinator asks for the expiry after
 * it has seen no workers for a long time (ADR 33).
 */
import type { Partition } from '../../broker/partition/partition.ts';
import { describeQueue } from './description.ts';
import type { Queue } from './queue.ts';

/** A partition remembers the positions of this many expired groups. */
export const MAX_EXPIRED_POSITIONS = 1_000;

/** The conditions under which a partition's leader lets an abandoned queue expire. */
export interface ExpiryRules {
  /** A queue expires only if this leader has had no request from its workers for this many milliseconds. */
  readonly idleMs: number;
  /** True if a queue may expire although it has unfinished jobs. This is the setting group.share.expire.unfinished. */
  readonly expiresUnfinished: boolean;
}

/**
 * Whether the queue has no locks and has had no request for `idleMs`. It uses the leader's monotonic clock, which protects the queue from a
 * coordinator whose wall clock is wrong.
 */
export function isUnused({ context, locks, requestedMs }: Queue, { idleMs }: ExpiryRules): boolean {
  return locks.size === 0 && context.environment.monotonicMs() - requestedMs >= idleMs;
}

/** Whether the queue has jobs that must keep it from expiring. @throws The errors of Partition.read. */
export async function isKeptByJobs(queue: Queue, { expiresUnfinished }: ExpiryRules): Promise<boolean> {
  if (expiresUnfinished) return false;
  const { state } = queue;
  const { partition } = queue.context;
  if (state.open.size + state.dead.size + state.uncopied.size > 0) return true;
  const { waiting, delayed, endOffset } = await describeQueue(queue);
  // The last condition covers records beyond `endOffset`, which the counts leave out: those of open transactions, and those that are not
  // committed yet.
  return waiting + delayed > 0 || endOffset < partition.logEndOffset;
}

/**
 * A partition saves the positions of a limited number of expired groups. Returns the ids of the groups whose saved positions must be
 * dropped to make room for one more, lowest offset first.
 *
 * Returns undefined if no room can be made. Unless `expiresUnfinished` is set, a position cannot be dropped while the log still has jobs
 * before it, because its group would run those jobs again if it returned.
 */
export function positionsToForget(
  partition: Partition,
  { expiresUnfinished }: ExpiryRules,
  isResuming: (groupId: string) => boolean,
): string[] | undefined {
  const positions = [...(partition.state.queues?.expired ?? [])].filter(([groupId]) => !isResuming(groupId));
  const excess = positions.length + 1 - MAX_EXPIRED_POSITIONS;
  if (excess <= 0) return [];
  const lowest = positions.sort(([, a], [, b]) => a.offset - b.offset).slice(0, excess);
  const isNeeded = lowest.some(([, { offset }]) => offset > partition.logStartOffset);
  return isNeeded && !expiresUnfinished ? undefined : lowest.map(([groupId]) => groupId);
}
