/**
 * Chooses the next records for a worker, synchronously. It first takes due records that the group has read but not finished (open records),
 * and then unread ones. It steps over records that are delayed, blocked by an earlier record with their key, expired or deleted. It stops
 * at a batch that is not in memory.
 */

import type { QueueSettings } from '../../broker/config/queue-settings.ts';
import { Cause, type ReadRecord } from '../../queue/changes.ts';
import type { QueueState } from '../../queue/queue-state.ts';
import { MAX_DEAD } from '../../queue/queue-state.ts';
import { MAX_DELIVERIES, type RecordRow } from '../../queue/record-table.ts';
import type { OpenedBatch } from '../../record/opened-batch.ts';
import type { QueueContext } from './context.ts';
import type { Gate } from './limits/gate.ts';
import type { HeldLock, Locks } from './locks.ts';
import type { RemoteReads } from './remote-reads.ts';
import type { BatchRecord, Selection } from './selection.ts';
import type { Suspects } from './suspects.ts';
import type { Uncommitted } from './uncommitted.ts';

/** The queue reads no more of the log while this many records are blocked by an earlier record with the same key. */
export const MAX_BLOCKED = 100_000;
/** The number of due records that are looked up together. */
const DUE_ROWS = 128;

/** The parts of a queue that a {@link SelectionPass} needs to choose records for a worker. */
export interface PassedQueue {
  readonly context: QueueContext;
  readonly groupId: string;
  readonly state: QueueState;
  readonly locks: Locks;
  readonly gate: Gate;
  readonly remote: RemoteReads;
  readonly suspects: Suspects;
  readonly uncommitted: Uncommitted;
}

/**
 * Returns how many more records may be locked. A dead record uses up a lock until it has been copied to the dead letter topic. Any locked
 * record may die, so each also needs room among the dead ones.
 */
export function freeLocks(queue: PassedQueue, settings: QueueSettings): number {
  const { locks, state } = queue;
  return Math.min(settings.maxLocks - state.uncopied.size, roomForDead(queue, settings)) - locks.size;
}

/** Returns how many more records may fail before the queue would forget one. A dead letter topic keeps any number. */
export function roomForDead({ state, uncommitted }: PassedQueue, { deadLetterTopic }: QueueSettings): number {
  return deadLetterTopic === '' ? MAX_DEAD - state.failed - uncommitted.dying : Number.POSITIVE_INFINITY;
}

/**
 * Returns true if the queue may read more records from the log. It may not while too many of the records that it has read are unfinished,
 * or are blocked by an earlier record with their key.
 */
export function readsOn({ state }: PassedQueue, { maxWaiting }: QueueSettings): boolean {
  return state.open.size < maxWaiting && state.lines.blocked < MAX_BLOCKED;
}

/**
 * Returns true if a record cannot be handed out, although the committed state shows it as due. It may be locked, have an uncommitted
 * change, be reserved for a cancellation or reschedule, be in stalled object storage, or have been deleted.
 */
export function isTaken({ context, locks, uncommitted, remote }: PassedQueue, offset: number): boolean {
  return (
    locks.get(offset) !== undefined ||
    uncommitted.has(offset) ||
    context.ids.isReserved(offset) ||
    remote.skips(offset) ||
    offset < context.partition.logStartOffset
  );
}

/** One synchronous pass over a queue for one request. It collects its decisions in lists, and writes them to the log when it ends. */
export class SelectionPass {
  readonly #queue: PassedQueue;
  readonly #selection: Selection;
  readonly #settings: QueueSettings;
  readonly #nowMs: number;
  readonly #deadlineMs: number;
  readonly #allowance: number;
  readonly #read: ReadRecord[] = [];
  readonly #locked: number[] = [];
  readonly #blocked: number[] = [];
  readonly #gone: number[] = [];
  readonly #expired: number[] = [];
  readonly #unreadable: number[] = [];
  readonly #joined: number[] = [];
  /** The offset of the last due record that this pass has handled, or -1. The pass does not look at due records up to there again. */
  #passedTo = -1;
  #steps: number;

  constructor(queue: PassedQueue, selection: Selection, settings: QueueSettings) {
    const { clock, environment, writer } = queue.context;
    this.#queue = queue;
    this.#selection = selection;
    this.#settings = settings;
    this.#nowMs = clock.earliestMs();
    this.#deadlineMs = environment.monotonicMs() + settings.lockMs;
    this.#steps = writer.room;
    this.#allowance = queue.gate.allowance;
  }

  /**
   * Selects records until it finishes or has to wait. Returns `done` if it has finished. Otherwise it returns what must happen before the
   * next pass: a number is an offset whose batch must be loaded, `commit` means that pending changes must commit, and `ids` means that more
   * job ids must be checked for duplicates.
   */
  run(): number | 'ids' | 'commit' | 'done' {
    const from = this.#queue.uncommitted.nextOffset;
    const stop = this.#passDue() ?? this.#passUnread();
    this.#write(from);
    if (this.#locked.length > 0 && Number.isFinite(this.#allowance)) this.#queue.gate.use(this.#locked.length);
    return stop;
  }

  #isFull(): boolean {
    return this.#locked.length >= this.#allowance || freeLocks(this.#queue, this.#settings) <= 0;
  }

  #stop(): 'commit' | 'done' | undefined {
    if (this.#selection.room === 0 || this.#isFull()) return 'done';
    return this.#steps-- <= 0 ? 'commit' : undefined;
  }

  /**
   * Offers the worker the due records that the group has read before but not finished. Returns why it stopped, as {@link run} does, or
   * undefined if no due record is left.
   */
  #passDue(): number | 'commit' | 'done' | undefined {
    const { state, context } = this.#queue;
    const skips = (offset: number) => offset <= this.#passedTo || isTaken(this.#queue, offset) || this.#isWithheld(offset);
    for (;;) {
      const limit = Math.max(1, Math.min(DUE_ROWS, this.#selection.room));
      const rows = state.open.due(this.#nowMs, limit, skips);
      for (const row of rows) {
        const stop = this.#stop();
        if (stop !== undefined) return stop;
        // Checks again whether the record must be withheld. A record that is suspected of crashing workers is delivered alone, so the
        // answer changes once this pass has taken another record.
        if (!this.#isWithheld(row.offset) && !this.#blocks(row)) {
          // read_uncommitted is safe here. When the group first read this record, it already checked that its transaction was not aborted.
          const stretch = context.batches.cached(row.offset, 'read_uncommitted');
          if (stretch === undefined) return row.offset;
          const record = stretch.batch?.find(row.offset);
          if (stretch.batch === undefined || record === undefined) (stretch.problem ? this.#unreadable : this.#gone).push(row.offset);
          else if (!this.#offer({ batch: stretch.batch, record }, row, false)) return 'done';
        }
        this.#passedTo = row.offset;
      }
      if (rows.length < limit) return undefined;
    }
  }

  #isWithheld(offset: number): boolean {
    const { hasRecords, request } = this.#selection;
    return this.#queue.suspects.withholds(offset, hasRecords, request.confirmsSolo ?? false);
  }

  #passUnread(): number | 'ids' | 'commit' | 'done' {
    const { uncommitted, context } = this.#queue;
    const { partition, batches, log, ids } = context;
    const { isolation } = this.#settings;
    // Skips the records that retention has deleted. The `trimmed` change counts them as lost.
    uncommitted.nextOffset = Math.max(uncommitted.nextOffset, partition.logStartOffset);
    while (uncommitted.nextOffset < partition.readableTo(isolation) && readsOn(this.#queue, this.#settings)) {
      const offset = uncommitted.nextOffset;
      const stop = this.#stop();
      if (stop !== undefined) return stop;
      const end = ids.readableTo(offset);
      if (offset >= end) return offset < ids.reachableTo(offset) ? 'ids' : 'done';
      const stretch = batches.cached(offset, isolation);
      if (stretch === undefined) return offset;
      if (stretch.problem !== undefined) {
        const { topic, partition: number } = partition;
        log.error('queue.batch-unreadable', {
          topic,
          partition: number,
          offset,
          group: this.#queue.groupId,
          reason: stretch.problem.message,
        });
        this.#read.push({ offset, dueMs: 0, key: 0 });
        this.#unreadable.push(offset);
      }
      if (stretch.batch !== undefined && !this.#passBatch(stretch.batch, end)) return this.#stop() ?? 'done';
      uncommitted.nextOffset = Math.min(stretch.nextOffset, end);
    }
    return 'done';
  }

  /** Reads and offers a batch's unread records below `end`. Returns false if it had to stop early. */
  #passBatch(batch: OpenedBatch, end: number): boolean {
    const { uncommitted } = this.#queue;
    const { ids } = this.#queue.context;
    for (let at = batch.search(uncommitted.nextOffset); at < batch.records.length; at++) {
      const record = batch.records[at] as BatchRecord['record'];
      const { offset } = record;
      if (offset >= end) break;
      if (ids.skips(offset)) continue;
      if (this.#steps-- <= 0 || this.#isFull()) return false;
      const key = this.#settings.isOrdered ? batch.keyHash(record) : 0;
      const deliverAtMs = ids.dueOf(record);
      const dueMs = deliverAtMs > this.#nowMs ? deliverAtMs : 0;
      const row = { offset, key, deliveries: 0, cause: 0 };
      if (dueMs === 0 && !this.#blocks(row) && !this.#offer({ batch, record }, row, true)) return false;
      this.#read.push({ offset, dueMs, key });
      uncommitted.nextOffset = offset + 1;
    }
    return true;
  }

  /** If an earlier record with the same key is unfinished, blocks this record behind it and returns true. */
  #blocks({ offset, key }: Pick<RecordRow, 'offset' | 'key'>): boolean {
    if (key === 0) return false;
    const first = this.#queue.state.lines.firstOf(key);
    if (first === offset || (first === undefined && !this.#queue.uncommitted.isJoining(key))) return false;
    this.#blocked.push(offset);
    this.#join(key);
    return true;
  }

  /** Locks the record for the worker, or marks it as expired. Returns false if the request has no room for it. */
  #offer(found: BatchRecord, { offset, key, deliveries, cause }: Omit<RecordRow, 'timeMs'>, isUnread: boolean): boolean {
    // Expires the record if its expiry time has passed. A nonzero `cause` marks a dead record that an operator has sent back to the queue,
    // which does not expire again.
    if (cause === 0 && (found.record.schedule?.expiresAtMs ?? Number.POSITIVE_INFINITY) <= this.#nowMs) {
      this.#expired.push(offset);
      return true;
    }
    if (!this.#selection.admits(found, deliveries, isUnread)) return false;
    const { holder, runsHandler } = this.#selection.request;
    const lock: HeldLock = {
      offset,
      holder,
      lockMs: this.#settings.lockMs,
      deliveries: Math.min(deliveries + 1, MAX_DELIVERIES),
      deadlineMs: this.#deadlineMs,
      isInherited: false,
      runsHandler,
    };
    if (this.#queue.suspects.needsSolo(offset)) this.#queue.suspects.deliverSolo(lock, this.#selection.request);
    this.#queue.locks.add(lock);
    this.#selection.add(found, lock);
    this.#locked.push(offset);
    if (key !== 0) this.#join(key);
    return true;
  }

  #join(key: number): void {
    this.#queue.uncommitted.join(key);
    this.#joined.push(key);
  }

  /**
   * Writes the pass's decisions. The order matters: a record must be read before any other change, and the first record of a key must be
   * locked before others are blocked behind it.
   */
  #write(from: number): void {
    const { context, groupId, uncommitted } = this.#queue;
    const { nextOffset } = uncommitted;
    const { holder } = this.#selection.request;
    if (nextOffset > from) void context.writer.write({ type: 'read', groupId, nextOffset, records: this.#read });
    if (this.#locked.length > 0)
      void context.writer.write({ type: 'locked', groupId, offsets: this.#locked, holder, lockMs: this.#settings.lockMs });
    uncommitted.write({ type: 'blocked', groupId, offsets: this.#blocked });
    uncommitted.write({ type: 'finished', groupId, offsets: this.#gone });
    uncommitted.bury(this.#expired, Cause.expired);
    uncommitted.bury(this.#unreadable, Cause.unreadable);
    uncommitted.joined(this.#joined);
  }
}
