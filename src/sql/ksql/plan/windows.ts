/** Gives a WINDOW clause its defaults. */

import { DAY_MS } from '../../../java/calendar.ts';
import { problemOf } from '../../../streams/operators/window-bounds.ts';
import { SqlError } from '../../errors.ts';
import type { Dialect } from '../../expressions/checked.ts';
import type { Join, WindowClause } from '../../syntax/tree.ts';
import { type JoinWindow, type PlannedWindow, type Step, stepsOf } from './steps.ts';

/** The most hopping windows that one record may update. */
const MAX_OVERLAP = 10_000;
const USUAL_TOPIC_RETENTION_MS = 7 * DAY_MS;
/** The grace of a window or a join that states none. */
const DEFAULT_GRACE_MS = DAY_MS;
/** A stated RETENTION may shorten the default grace to this. */
const MIN_DEFAULT_GRACE_MS = DAY_MS / 2;
/** How long closed windows are kept without a RETENTION. It stands for ever, for which JSON has no number. */
const FOR_EVER_MS = 36_500 * DAY_MS;
/** How long after its window an unmatched row waits without a GRACE PERIOD. It covers the usual delays of producers. */
const DEFAULT_WAIT_MS = 10_000;

/** What a query does with its windows. */
interface WindowUse {
  /** True for EMIT FINAL. */
  readonly isFinal: boolean;
  /** True if closed windows must be retained for pull queries. */
  readonly isKept: boolean;
}

/** The grace of a window, and how long after its start it can be queried. */
interface WindowSpans {
  readonly graceMs: number;
  readonly retentionMs: number;
}

/** Whether joins and windows have ksqlDB's defaults, which drop or misreport rows that come out of order. */
export function hasKsqldbTimes({ name, keepsKsqldbTimes = false }: Dialect): boolean {
  return name === 'ksqldb' || keepsKsqldbTimes;
}

/** Fills in the defaults of a join's WITHIN. Returns undefined if it has none. */
export function planJoinWindow({ within, type }: Join, dialect: Dialect): JoinWindow | undefined {
  if (within === undefined) return undefined;
  const { beforeMs, afterMs, graceMs } = within;
  if (hasKsqldbTimes(dialect))
    return { beforeMs, afterMs, graceMs: graceMs ?? Math.max(0, DAY_MS - 2 * beforeMs), isEager: graceMs === undefined };
  if (graceMs !== undefined) return { beforeMs, afterMs, graceMs, isEager: false, waitMs: graceMs };
  const waitMs = type === 'inner' ? DEFAULT_GRACE_MS : DEFAULT_WAIT_MS;
  return { beforeMs, afterMs, graceMs: DEFAULT_GRACE_MS, isEager: false, waitMs, isGraceImplied: true };
}

function spansOf(clause: WindowClause, isFinal: boolean): WindowSpans {
  if (isFinal && clause.graceMs === undefined)
    throw new SqlError(
      'EMIT FINAL writes a window only once, so it must know how long to wait for rows that come out of order. Add a grace to WINDOW, such as GRACE PERIOD 10 SECONDS.',
      clause,
    );
  const leftMs = (clause.retentionMs ?? Number.POSITIVE_INFINITY) - clause.sizeMs;
  const { graceMs = Math.min(DEFAULT_GRACE_MS, Math.max(MIN_DEFAULT_GRACE_MS, leftMs)) } = clause;
  return { graceMs, retentionMs: clause.retentionMs ?? clause.sizeMs + graceMs + FOR_EVER_MS };
}

function ksqldbSpansOf(clause: WindowClause, isFinal: boolean): WindowSpans {
  const { sizeMs, calendar } = clause;
  // Calendar windows get longer defaults. With ksqlDB's, a daily window would have no grace, and yesterday's result would be dropped at
  // midnight.
  const { graceMs = isFinal ? 0 : calendar ? DAY_MS : Math.max(0, DAY_MS - sizeMs) } = clause;
  const { retentionMs = calendar ? 2 * sizeMs + graceMs : Math.max(DAY_MS, sizeMs + graceMs) } = clause;
  return { graceMs, retentionMs };
}

/** Fills in the defaults of a WINDOW clause, and checks it. */
export function planWindow(clause: WindowClause, dialect: Dialect, { isFinal, isKept }: WindowUse): PlannedWindow {
  const { kind, sizeMs, advanceMs = sizeMs, calendar } = clause;
  const isOfKsqldb = hasKsqldbTimes(dialect);
  const { graceMs, retentionMs } = isOfKsqldb ? ksqldbSpansOf(clause, isFinal) : spansOf(clause, isFinal);
  const problem = calendar && problemOf(calendar);
  if (problem !== undefined) throw new SqlError(problem, clause);
  if (sizeMs < 1 || advanceMs < 1) throw new SqlError("A window's size, advance and gap must be at least 1 millisecond.", clause);
  if (advanceMs > sizeMs) throw new SqlError('ADVANCE BY must not be longer than SIZE, or the windows would leave gaps.', clause);
  if (sizeMs / advanceMs > MAX_OVERLAP)
    throw new SqlError(`Each row would be in more than ${MAX_OVERLAP} windows. Make ADVANCE BY longer.`, clause);
  if (retentionMs < sizeMs + graceMs) {
    const fallback = !isOfKsqldb ? 'the grace is at least 12 hours' : calendar ? 'the grace is 24 hours' : 'the two make 24 hours';
    const grace = clause.graceMs === undefined && !isFinal ? ` Without GRACE PERIOD, ${fallback}.` : '';
    throw new SqlError(`RETENTION must be at least the window's size and its grace period together.${grace}`, clause);
  }
  const keepMs = isKept ? retentionMs - sizeMs - graceMs : 0;
  const isGraceImplied = (!isOfKsqldb && clause.graceMs === undefined) || undefined;
  return { kind, sizeMs, advanceMs, graceMs, isFinal, keepMs, calendar, isGraceImplied };
}

/**
 * Returns the retention that the result topic of windows needs, or undefined if the usual 7 days are enough. A result record has
 * the time of its last row, so the usual retention could delete the result of a month that is still open.
 */
export function topicRetentionOf(root: Step): number | undefined {
  const windows = stepsOf(root).flatMap((step) => (step.kind === 'aggregate' ? (step.window ?? []) : []));
  const lasting = windows.filter(({ calendar, keepMs }) => calendar !== undefined || keepMs === FOR_EVER_MS);
  const retentionMs = Math.max(...lasting.map(({ sizeMs, graceMs, keepMs }) => sizeMs + graceMs + keepMs));
  return retentionMs > USUAL_TOPIC_RETENTION_MS ? retentionMs : undefined;
}
