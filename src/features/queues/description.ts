/** What operators see of a queue on one partition. */

import type { Cause } from '../../queue/changes.ts';
import type { JobIds } from '../../queue/ids/job-ids.ts';
import { knownLosses, type Losses } from '../../queue/losses.ts';
import { NEVER } from '../../queue/queue-state.ts';
import type { RecordRow } from '../../queue/record-table.ts';
import { utf8Size } from '../../record/utf8.ts';
import type { QueueContext } from './context.ts';
import type { Queue } from './queue.ts';
import { type BatchRecord, slicesOf } from './selection.ts';
import { freeLocks, MAX_BLOCKED, roomForDead } from './selection-pass.ts';
import { readStoredRecord } from './stored-record.ts';

/** A description inspects at most this many unread records. The others count as waiting, even if they are delayed. */
export const MAX_INSPECTED = 20_000;
const MAX_INSPECTED_BATCHES = 2_000;
export const MAX_LISTED_BYTES = 1 << 20;

/** The state of one group's queue on one partition. Counts are numbers of records, and times are in milliseconds since the epoch. */
export interface QueueDescription {
  /** The offset below which all records are accepted or dead. */
  readonly startOffset: number;
  readonly endOffset: number;
  readonly leaderEpoch: number;
  /** The records that are due and that no worker has locked. */
  readonly waiting: number;
  /** The records that are not due yet, including those that await a retry. */
  readonly delayed: number;
  readonly inWork: number;
  readonly dead: number;
  /** The records that retention deleted before they were finished. */
  readonly lost: number;
  /** Since when the first waiting record has been due. Undefined if none waits. */
  readonly waitingSinceMs: number | undefined;
  readonly nextDueMs: number | undefined;
  /** A message that says why records are not moving through the queue, or an empty string if there is no problem. */
  readonly problem: string;
  /** The number of partitions that the topic had when the group began. See QueueState.partitionCount. */
  readonly partitionCount: number;
  /** Details for health checks. */
  readonly health: QueueHealth | undefined;
}

/** What health checks need to know about a queue on one partition. proto/flotilla/v1/queue.proto describes the fields. */
export interface QueueHealth extends Losses {
  readonly idleMs: number;
  readonly outcomes?: Queue['outcomes'];
  readonly blocked: number;
  readonly isHeld: boolean;
  readonly keptFrom?: number | undefined;
  readonly keptTo: number;
  readonly isLimited: boolean;
  readonly isMirror: boolean;
  readonly limitProblem: string;
  readonly deadLetterTopic: string;
  readonly uncopied: number;
  readonly firstUncopied: number;
  readonly jobIds?: JobIds['counts'] & { readonly known: number; readonly haveMoved: boolean };
}

export interface DeadRecord {
  readonly offset: number;
  readonly deliveries: number;
  readonly cause: Cause;
  /** When the record died, in milliseconds since the epoch. */
  readonly diedAtMs: number;
  /** The last error message, or empty if no worker gave one. */
  readonly reason: string;
  /** The last stack trace. Empty if no worker gave one, or if the queue had no room for it. */
  readonly stack: string;
}

export interface DeadRecords {
  readonly dead: readonly DeadRecord[];
  /** Record batches with the content of the dead records. Records that the log no longer has are left out. */
  readonly chunks: readonly Uint8Array[];
}

/**
 * A read-only view of a queue. Unlike a full Queue, it is also available on a mirror (a read-only copy of another cluster's topic), where
 * no worker can take records.
 */
export type QueueView = Pick<Queue, 'context' | 'groupId' | 'state'>;

export async function describeQueue(queue: Queue): Promise<QueueDescription> {
  const { clock, ids } = queue.context;
  if (ids.state !== undefined) await ids.catchUp();
  return { ...(await describeRecords(queue)), problem: problemOf(queue), health: healthOf(queue, clock.earliestMs()) };
}

/**
 * Describes a queue on a mirror, which is a read-only copy of another cluster's topic. The counts are those of the source cluster, as far
 * as they have been copied.
 */
export async function describeMirroredQueue(queue: QueueView): Promise<QueueDescription> {
  const records = await describeRecords(queue);
  const stored = storedHealthOf(queue, queue.context.clock.earliestMs());
  const health = { ...stored, isMirror: true, idleMs: 0, keptTo: records.startOffset, isLimited: false, limitProblem: '', uncopied: 0 };
  return { ...records, problem: '', health };
}

/** Whether any job waits or is delayed. @throws The errors of Partition.read. */
export async function hasJobs(queue: QueueView): Promise<boolean> {
  const { ids } = queue.context;
  if (ids.state !== undefined) await ids.catchUp();
  const { waiting, delayed } = await describeRecords(queue);
  return waiting + delayed > 0;
}

async function describeRecords(queue: QueueView): Promise<Omit<QueueDescription, 'problem' | 'health'>> {
  const { partition, clock, settingsOf, ids } = queue.context;
  const { state } = queue;
  const nowMs = clock.earliestMs();
  const { startOffset, nextOffset, lost, open, dead, locks } = state;
  const endOffset = Math.max(nextOffset, partition.readableTo(settingsOf(queue.groupId).isolation));
  const later = open.after(nowMs);
  const counts = { inWork: locks.size, dead: dead.size, lost };
  const waiting = open.size - locks.size - later.count + endOffset - nextOffset;
  const waits = ({ offset, timeMs }: RecordRow) => !locks.has(offset) && (timeMs <= nowMs || timeMs === NEVER);
  const [first] = waiting > endOffset - nextOffset ? open.list(0, 1, waits) : [];
  const skipped = ids.state?.skipped.count(nextOffset, endOffset) ?? 0;
  const unread = await inspectUnread(queue, nextOffset, endOffset, nowMs);
  const stored = first && (await readStoredRecord(queue.context, first.offset));
  const firstSinceMs = first && stored && Math.max(sinceOf(queue.context, stored.record), first.timeMs <= nowMs ? first.timeMs : 0);
  const nextDueMs = Math.min(later.earliestMs, unread.nextDueMs);
  return {
    startOffset,
    endOffset,
    leaderEpoch: partition.leaderEpoch,
    ...counts,
    waiting: waiting - unread.delayed - unread.skipped - skipped,
    delayed: later.count + unread.delayed,
    waitingSinceMs: firstSinceMs ?? unread.waitingSinceMs,
    nextDueMs: nextDueMs === Number.POSITIVE_INFINITY ? undefined : nextDueMs,
    partitionCount: state.partitionCount,
  };
}

function healthOf(queue: Queue, nowMs: number): QueueHealth {
  const { state, context, copier, gate, activeMs, outcomes } = queue;
  const { environment, partition } = context;
  return {
    ...storedHealthOf(queue, nowMs),
    isMirror: false,
    idleMs: Math.floor(environment.monotonicMs() - activeMs),
    outcomes: { ...outcomes },
    keptTo: partition.highWatermark,
    isLimited: gate.isLimited,
    limitProblem: gate.problem,
    uncopied: copier.problem === undefined ? 0 : state.uncopied.size,
  };
}

function storedHealthOf({ state, context, groupId }: QueueView, nowMs: number) {
  const { partition, settingsOf } = context;
  return {
    ...(state.losses ?? knownLosses(state, 0)),
    keptFrom: state.keptFrom,
    blocked: state.lines.blocked,
    isHeld: (partition.state.queues?.heldFrom(nowMs) ?? NEVER) <= state.keptFrom,
    deadLetterTopic: settingsOf(groupId).deadLetterTopic,
    ...jobIdsOf(context, nowMs),
    firstUncopied: state.uncopied.keys().next().value ?? 0,
  };
}

function jobIdsOf({ ids, partition }: QueueContext, nowMs: number): Pick<QueueHealth, 'jobIds'> {
  if (ids.state === undefined) return {};
  const { counts, table, grownAtMs } = ids.state;
  return { jobIds: { ...counts, known: table.size, haveMoved: grownAtMs > 0 && nowMs - grownAtMs < partition.idSettings.jobIdWindowMs } };
}

function sinceOf({ ids }: QueueContext, record: BatchRecord['record']): number {
  return Math.max(record.timestamp, ids.dueOf(record));
}

/**
 * Scans the records that the group has not read yet, to count the delayed ones and to find the oldest waiting one.
 *
 * Every delayed record is covered by a retention hold, which keeps retention from deleting it. If the partition has no such hold, no record
 * is delayed, and the scan stops at the first waiting record.
 */
async function inspectUnread({ context, groupId }: QueueView, from: number, endOffset: number, nowMs: number) {
  const { partition, batches, settingsOf } = context;
  const { isolation } = settingsOf(groupId);
  const mayBeDelayed = (partition.state.queues?.heldFrom(nowMs) ?? endOffset) < endOffset;
  const found = { delayed: 0, skipped: 0, nextDueMs: Number.POSITIVE_INFINITY, waitingSinceMs: undefined as number | undefined };
  let offset = Math.max(from, partition.logStartOffset);
  for (let reads = 0; offset < endOffset && offset - from < MAX_INSPECTED && reads < MAX_INSPECTED_BATCHES; reads++) {
    if (!mayBeDelayed && found.waitingSinceMs !== undefined) break;
    const { batch, nextOffset } = batches.cached(offset, isolation) ?? (await batches.load(offset, isolation));
    const records = batch?.records.slice(batch.search(offset)) ?? [];
    found.skipped += Math.min(nextOffset, endOffset) - offset - records.length;
    for (const record of records) {
      if (context.ids.skips(record.offset)) continue;
      const dueMs = context.ids.dueOf(record);
      if (dueMs <= nowMs) found.waitingSinceMs ??= sinceOf(context, record);
      else {
        found.delayed = found.delayed + 1;
        found.nextDueMs = Math.min(found.nextDueMs, dueMs);
      }
    }
    offset = nextOffset;
  }
  return found;
}

function problemOf(queue: Queue): string {
  const { state, copier, context, groupId } = queue;
  const settings = context.settingsOf(groupId);
  if (copier.problem !== undefined && state.uncopied.size > 0) return `Dead letters cannot be written to their topic. ${copier.problem}`;
  if (state.open.size >= settings.maxWaiting)
    return `${state.open.size} records are delayed or in work, so no more are read. Raise group.share.partition.max.waiting.records.`;
  if (state.lines.blocked >= MAX_BLOCKED) return `${state.lines.blocked} records wait for others with their key, so no more are read.`;
  if (roomForDead(queue, settings) <= 0)
    return `${state.failed} jobs are dead, and the queue has no room for more. Retry or discard them, or set errors.deadletterqueue.topic.name.`;
  return freeLocks(queue, settings) > 0 ? '' : `The workers hold ${settings.maxLocks} records. Raise share.partition.max.record.locks.`;
}

/** Lists up to `limit` dead records from the offset on. A byte limit may end the list early, but never before the first record. */
export async function deadRecords({ context, state }: QueueView, fromOffset: number, limit: number): Promise<DeadRecords> {
  const dead: DeadRecord[] = [];
  const found: BatchRecord[] = [];
  let bytes = 0;
  for (const { offset, deliveries, cause, timeMs } of state.dead.list(fromOffset, limit)) {
    if (bytes >= MAX_LISTED_BYTES) break;
    const reason = state.deadReasons.get(offset) ?? '';
    const stack = state.deadStacks.get(offset) ?? '';
    dead.push({ offset, deliveries, cause: cause as Cause, diedAtMs: timeMs, reason, stack });
    bytes += utf8Size(reason) + utf8Size(stack);
    const stored = await readStoredRecord(context, offset);
    if (stored === undefined) continue;
    found.push(stored);
    bytes += stored.record.end - stored.record.start;
  }
  return { dead, chunks: slicesOf(found, context.crc32c) };
}
