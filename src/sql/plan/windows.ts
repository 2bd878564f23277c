/** Gives a WINDOW clause its defaults. */
import { DAY_MS } from '../../java/calendar.ts';
import { SqlError } from '../errors.ts';
import type { WindowClause } from '../syntax/tree.ts';
import type { PlannedWindow } from './steps.ts';

/** Each record updates this many hopping windows at most. */
const MAX_OVERLAP = 10_000;

/** `isKept` is true if pull queries may ask for closed windows. */
export function planWindow(clause: WindowClause, isFinal: boolean, isKept: boolean): PlannedWindow {
  const { kind, sizeMs, advanceMs = sizeMs, graceMs = isFinal ? 0 : Math.max(0, DAY_MS - sizeMs) } = clause;
  const { retentionMs = Math.max(DAY_MS, sizeMs + graceMs) } = clause;
  if (sizeMs < 1 || advanceMs < 1) throw new SqlError("A window's size, advance and gap must be at least 1 millisecond.", clause);
  if (advanceMs > sizeMs) throw new SqlError('ADVANCE BY must not be longer than SIZE, or the windows would leave gaps.', clause);
  if (sizeMs / advanceMs > MAX_OVERLAP)
    throw new SqlError(`Each row would be in more than ${MAX_OVERLAP} windows. Make ADVANCE BY longer.`, clause);
  if (retentionMs < sizeMs + graceMs) {
    const grace = clause.graceMs === undefined && !isFinal ? ' Without GRACE PERIOD, the two make 24 hours.' : '';
    throw new SqlError(`RETENTION must be at least the window's size and its grace period together.${grace}`, clause);
  }
  return { kind, sizeMs, advanceMs, graceMs, isFinal, keepMs: isKept ? retentionMs - sizeMs - graceMs : 0 };
}
