/** Looks up, cancels and reschedules a job by its id, for all groups of a partition. @throws The errors of {@link findJobs}. */

import { isSameBytes } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { checkSchedule } from '../../../broker/partition/delayed-records.ts';
import { idTimeOf } from '../../../broker/partition/id-arrivals.ts';
import { hashOf, type IdRow, RowKind } from '../../../queue/ids/id-row.ts';
import { NEVER, type QueueState } from '../../../queue/queue-state.ts';
import type { QueueContext } from '../context.ts';
import { type BatchRecord, slicesOf } from '../selection.ts';
import { readStoredRecord } from '../stored-record.ts';

/** The most jobs that a search returns for one id. If there are more, it returns the newest. */
const MAX_FOUND = 1_000;
const MAX_UNCHECKED = 20_000;

/** The size of the largest record whose content is included when a job is described. */
export const MAX_SHOWN_BYTES = 2 << 20;

/** A job's states, numbered as in proto/flotilla/v1/jobs.proto. A job's overall state is the lowest one that it has in any group. */
const State = { running: 1, waiting: 2, retrying: 3, delayed: 4, dead: 5, done: 6, cancelled: 7 } as const;

/** How far a job has come in one group. */
interface JobProgress {
  readonly state: (typeof State)[keyof typeof State];
  readonly deliveries: number;
  /** When the job is due, in milliseconds since the epoch. 0 unless it is delayed or awaits a retry. */
  readonly dueMs: number;
  /** True if the state is `done` only because the job was dead and has been discarded. */
  readonly isDiscarded?: boolean;
}

/** The state of one job, overall and in each group. `chunks` holds the job's record as a batch, and is empty if the record is too large. */
export interface DescribedJob extends Omit<JobProgress, 'deliveries'> {
  readonly offset: number;
  readonly timestamp: number;
  readonly groups: (JobProgress & { readonly groupId: string; readonly reason: string; readonly stack: string })[];
  readonly chunks: Uint8Array[];
}

/** The result of cancelling or rescheduling a job. */
export interface ChangedJob {
  /** The timestamp of the newest record with the id. Not set if there is no such job. */
  readonly timestamp?: number;
  readonly isChanged: boolean;
}

export async function describeJob(context: QueueContext, id: Uint8Array, signal: AbortSignal): Promise<DescribedJob | undefined> {
  const newest = await readNewestJob(context, await findJobs(context, id, signal));
  if (newest === undefined) return undefined;
  const { offset, timestamp, start, end } = newest.record;
  const chunks = end - start > MAX_SHOWN_BYTES ? [] : slicesOf([newest], context.crc32c);
  return { offset, timestamp, chunks, ...progressOf(context, offset, context.ids.dueOf(newest.record)) };
}

/**
 * Cancels the newest job with the id, unless it is running or done. Earlier jobs with the same id are cancelled on the same condition,
 * because calls by id address only the newest job.
 */
export async function cancelJob(context: QueueContext, id: Uint8Array, signal: AbortSignal): Promise<ChangedJob> {
  const { writer, clock, counts, ids } = context;
  const mayBeCancelled = ({ offset }: IdRow) => {
    const { state } = progressOf(context, offset);
    return state !== State.running && state < State.done;
  };
  const jobs = await findJobs(context, id, signal);
  const newest = await readNewestJob(context, jobs);
  if (newest === undefined) return { isChanged: false };
  return ids.reserve(jobs, async () => {
    const timeMs = idTimeOf(clock);
    const rows = jobs.filter(mayBeCancelled).map((row) => ({ ...row, kind: RowKind.cancelled, timeMs }));
    if (rows.length > 0) await writer.write({ type: 'jobsCancelled', rows });
    counts.cancelled += rows.length;
    return { timestamp: newest.record.timestamp, isChanged: ids.skips(newest.record.offset) };
  });
}

/**
 * Gives the newest job with the id a new due time, unless it is running or has ended. @throws INVALID_RECORD if the time is not allowed.
 */
export async function rescheduleJob(context: QueueContext, id: Uint8Array, dueMs: number, signal: AbortSignal): Promise<ChangedJob> {
  const { writer, clock, partition, ids } = context;
  const newest = await readNewestJob(context, await findJobs(context, id, signal));
  if (newest === undefined) return { isChanged: false };
  return ids.reserve([newest.row], async () => {
    const { offset, timestamp, schedule } = newest.record;
    const { state } = progressOf(context, offset);
    if (state === State.running || state >= State.dead) return { timestamp, isChanged: false };
    const nowMs = idTimeOf(clock);
    checkSchedule({ schedule: { deliverAtMs: dueMs, invalid: undefined } }, nowMs, partition.retention.retentionMs, partition.topic);
    if (schedule !== undefined && schedule.expiresAtMs <= dueMs) {
      const expiry = new Date(schedule.expiresAtMs).toISOString();
      throw new FlotillaError('INVALID_RECORD', `The job expires at ${expiry}. Choose an earlier time, or cancel it and send it again.`);
    }
    await writer.write({ type: 'jobsRescheduled', rows: [{ ...newest.row, timeMs: nowMs }], dueMs });
    return { timestamp, isChanged: true };
  });
}

async function readNewestJob(context: QueueContext, [row]: readonly IdRow[]): Promise<(BatchRecord & { readonly row: IdRow }) | undefined> {
  const stored = row && (await readStoredRecord(context, row.offset));
  // Rejects if the leadership ended during the read, so that a deposed leader gives no answer.
  await context.writer.committed();
  return row && stored && { ...stored, row };
}

/** Returns a job's state overall and in each group. `firstDueMs` is its due time in groups that have not read it yet. */
function progressOf(
  { partition, ids, clock }: QueueContext,
  offset: number,
  firstDueMs = 0,
): Pick<DescribedJob, 'state' | 'dueMs' | 'isDiscarded' | 'groups'> {
  const nowMs = clock.earliestMs();
  const waiting = (dueMs: number, deliveries: number): JobProgress =>
    dueMs <= nowMs || dueMs === NEVER
      ? { state: State.waiting, deliveries, dueMs: 0 }
      : { state: deliveries > 0 ? State.retrying : State.delayed, deliveries, dueMs };
  const inGroup = (group: QueueState | undefined): JobProgress => {
    if (ids.skips(offset)) return { state: State.cancelled, deliveries: 0, dueMs: 0 };
    if (group === undefined || offset >= group.nextOffset) return waiting(firstDueMs, 0);
    if (group.discarded.has(offset)) return { state: State.done, deliveries: 0, dueMs: 0, isDiscarded: true };
    const open = group.open.get(offset);
    const dead = group.dead.get(offset);
    if (open === undefined) return { state: dead ? State.dead : State.done, deliveries: dead?.deliveries ?? 0, dueMs: 0 };
    return group.locks.has(offset)
      ? { state: State.running, deliveries: open.deliveries, dueMs: 0 }
      : waiting(open.timeMs, open.deliveries);
  };
  const groups = Array.from(partition.state.queues?.groups ?? [], ([groupId, group]) => ({
    groupId,
    ...inGroup(group),
    reason: group.deadReasons.get(offset) ?? group.openReasons.get(offset) ?? '',
    stack: group.deadStacks.get(offset) ?? group.openStacks.get(offset) ?? '',
  }));
  const { state, dueMs } = groups.toSorted((a, b) => a.state - b.state || a.dueMs - b.dueMs)[0] ?? inGroup(undefined);
  const isDiscarded = state === State.done && groups.some((each) => each.isDiscarded);
  return { state, dueMs, isDiscarded, groups: groups.sort((a, b) => (a.groupId < b.groupId ? -1 : 1)) };
}

/**
 * Returns the jobs that were sent before this call, newest first.
 * @throws NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, INVALID_REQUEST, ABORTED, and the errors of Partition.read.
 */
async function findJobs(context: QueueContext, id: Uint8Array, signal: AbortSignal): Promise<IdRow[]> {
  const { partition, ids, writer, cryptography } = context;
  if (partition.idSettings.jobIdWindowMs === 0)
    throw new FlotillaError('INVALID_REQUEST', `Topic ${partition.topic} ignores job ids. Raise its flotilla.job.id.window.ms.`);
  await partition.state.untilApplied(await partition.replica.readIndex(signal), Number.POSITIVE_INFINITY);
  const end = partition.highWatermark;
  await ids.catchUp();
  if (await mayBeUnchecked(context, id, end)) {
    const waiting = `The ids of ${partition.topic}-${partition.partition} wait for an open transaction.`;
    throw new FlotillaError('OFFSET_NOT_AVAILABLE', `${waiting} Try again when it has ended.`);
  }
  await writer.committed();
  const hash = hashOf(id, cryptography);
  const rows: IdRow[] = [];
  for (;;) {
    const row = ids.state?.table.before(hash, rows.at(-1)?.offset ?? end);
    if (row === undefined || row.offset < partition.logStartOffset || rows.length === MAX_FOUND) return rows;
    rows.push(row);
  }
}

/**
 * Returns true if a record with this id may be among the records before `end` that the duplicate check has not reached. The check is
 * waiting for an open transaction there, whose outcome decides whether such a record is a job or a duplicate.
 */
async function mayBeUnchecked({ ids, partition, batches }: QueueContext, id: Uint8Array, end: number): Promise<boolean> {
  if (end - ids.position > MAX_UNCHECKED) return true;
  for (let offset = ids.position; offset < end;) {
    const { batch, nextOffset } = batches.cached(offset, 'read_uncommitted') ?? (await batches.load(offset, 'read_uncommitted'));
    if (batch?.records.some((record) => isSameBytes(batch.jobId(record), id))) return true;
    offset = Math.max(nextOffset, partition.logStartOffset);
  }
  return false;
}
