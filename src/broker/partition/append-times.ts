/**
 * Records when records with old timestamps were appended, because a record's age counts from the later of the two times. A record whose
 * timestamp is current needs no mark, so most logs have none. Docs: architecture/storage.md#the-age-of-a-record.
 */
import { crc32 } from '../../base/crc32.ts';
import { EntryKind } from '../../entry/entry.ts';
import type { Replica } from '../../raft/types.ts';
import { type AppendMark, encodeAppendTimes } from '../../storage/log/append-times.ts';
import { CLOCK_JUMP_MS } from '../time/trusted-clock.ts';

/** A timestamp that is at most this old stands for the time of the append. It is also the shortest time that one mark covers. */
export const CURRENT_MS = 1_000;
/** The longest time that one mark covers. Its records are kept up to this much longer than necessary. */
const MAX_STEP_MS = 300_000;
/** The most marks that a log keeps. Merging two marks keeps the records of the first for longer. */
export const MAX_MARKS = 64;

/** Returns the first offset that the marks show to be appended at or after the time, or Infinity. */
export function firstAppendedSince(marks: readonly AppendMark[], timeMs: number): number {
  return marks.find((mark) => mark.timeMs >= timeMs)?.offset ?? Number.POSITIVE_INFINITY;
}

/** Returns the time from which the marks count the age of the record at the offset, or 0 if none applies. */
export function markedTimeOf(marks: readonly AppendMark[], offset: number): number {
  return marks.findLast((mark) => mark.offset <= offset)?.timeMs ?? 0;
}

/** Proposes the appendTimes entries of one replica while it leads. */
export class AppendTimes {
  readonly #replica: Replica;
  /** The time of the last mark that was proposed, and its term. Later batches can rely on it, because it commits if they do. */
  #proposed = { term: 0, timeMs: 0 };

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /**
   * Proposes a mark for the next batch, unless its oldest timestamp is current or an earlier mark covers it. Call it just before the batch
   * is proposed. `retentionMs` is negative if there is no limit.
   * @throws The errors of Replica.propose.
   */
  note(oldestMs: number, nowMs: number, retentionMs: number): void {
    const { log, leadership } = this.#replica;
    const { appendTimes } = log;
    const newestMs = this.#proposed.term === leadership.term ? this.#proposed.timeMs : (appendTimes.at(-1)?.timeMs ?? 0);
    const isUncovered = nowMs - oldestMs > CURRENT_MS && newestMs < nowMs;
    // A clock that was ahead has left a mark that would stop retention until then. Take it back only if a producer confirms the present
    // time, because this clock may be the wrong one.
    const isAhead = newestMs > nowMs + CLOCK_JUMP_MS && Math.abs(nowMs - oldestMs) < CLOCK_JUMP_MS;
    if (!isUncovered && !isAhead) return;
    // Each entry holds the whole list, and replaces a list that is not committed yet. The new mark therefore starts at the committed end of
    // the log, so that it also covers the batches of a mark that it replaces. Marks of deleted records are left out.
    const kept = appendTimes.filter((_, at) => (appendTimes[at + 1]?.offset ?? Number.POSITIVE_INFINITY) > log.logStartOffset);
    const timeMs = Math.ceil(nowMs + stepMs(kept, nowMs, retentionMs));
    const payload = encodeAppendTimes(withMark(kept, { offset: log.nextOffset, timeMs }));
    this.#replica.propose({ kind: EntryKind.appendTimes, payload, recordCount: 0, payloadChecksum: crc32(payload) });
    this.#proposed = { term: leadership.term, timeMs };
  }
}

/** Returns for how long a new mark covers further batches: as long as the marks are apart once they have been merged. */
function stepMs([oldest]: readonly AppendMark[], nowMs: number, retentionMs: number): number {
  const spanMs = Math.min(nowMs - (oldest?.timeMs ?? nowMs), retentionMs < 0 ? Number.POSITIVE_INFINITY : retentionMs);
  return Math.min(Math.max(spanMs / MAX_MARKS, CURRENT_MS), MAX_STEP_MS);
}

/** Adds a mark. It takes over the records of the marks that are not earlier in both offset and time. */
function withMark(marks: readonly AppendMark[], { offset, timeMs }: AppendMark): readonly AppendMark[] {
  const earlier = marks.filter((mark) => mark.offset < offset && mark.timeMs < timeMs);
  const all = [...earlier, { offset: Math.min(offset, marks[earlier.length]?.offset ?? offset), timeMs }];
  return all.length > MAX_MARKS ? withClosestMerged(all) : all;
}

/** Merges two adjacent marks into one with the earlier offset and the later time, where that keeps records for the least extra time. */
function withClosestMerged(marks: readonly AppendMark[]): readonly AppendMark[] {
  const pairs = marks.slice(1).map((later, at) => ({
    merged: { offset: marks[at]?.offset ?? later.offset, timeMs: later.timeMs },
    // A mark may be a merged one, whose first record was appended just after the mark before it. For the first mark that time is unknown.
    extraMs: later.timeMs - (marks[at - 1]?.timeMs ?? Number.NEGATIVE_INFINITY),
    at,
  }));
  const { at, merged } = pairs.reduce((best, pair) => (pair.extraMs < best.extraMs ? pair : best));
  return marks.toSpliced(at, 2, merged);
}
