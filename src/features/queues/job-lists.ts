/** Lists the waiting, running or delayed jobs of one group and partition. description.ts lists the dead ones. */
import { NEVER } from '../../queue/queue-state.ts';
import type { RecordRow } from '../../queue/record-table.ts';
import { utf8Size } from '../../record/utf8.ts';
import type { QueueContext } from './context.ts';
import { MAX_INSPECTED, MAX_LISTED_BYTES } from './description.ts';
import { MAX_SHOWN_BYTES } from './ids/jobs.ts';
import { type BatchRecord, slicesOf } from './selection.ts';
import { readStoredRecord } from './stored-record.ts';

/**
 * The states by which jobs can be listed. `delayed` includes jobs that wait for a retry. `waiting` includes jobs that are blocked by an
 * earlier job with the same key.
 */
export type ListedState = 'waiting' | 'running' | 'delayed';

export interface JobQuery {
  readonly groupId: string;
  readonly fromOffset: number;
  readonly limit: number;
}

interface ListedJob {
  readonly offset: number;
  /** When the job is due, in milliseconds since the epoch. 0 unless it is delayed. */
  readonly dueMs: number;
  readonly deliveries: number;
  /** The last error and its stack. Each is empty if there is none. */
  readonly reason: string;
  readonly stack: string;
}

export interface JobList {
  readonly jobs: ListedJob[];
  /** Record batches with the content of the listed jobs. */
  readonly chunks: Uint8Array[];
}

/** A job that was found for a list: its offset, its due time and its delivery count. */
type ListedRow = Pick<RecordRow, 'offset' | 'timeMs' | 'deliveries'>;

/**
 * Lists a group's jobs in the wanted state. For a group without a position, all records count as unread.
 * @throws NOT_LEADER_OR_FOLLOWER, ABORTED, and the errors of Partition.read.
 */
export async function listJobs(context: QueueContext, wanted: ListedState, query: JobQuery, signal: AbortSignal): Promise<JobList> {
  await context.partition.replica.readIndex(signal);
  await context.ids.catchUp();
  const state = context.partition.state.queues?.groups.get(query.groupId);
  const nowMs = context.clock.earliestMs();
  const open = openRows(context, wanted, query, nowMs);
  const unread = wanted === 'running' ? [] : await unreadRows(context, wanted, { ...query, limit: query.limit - open.length }, nowMs);
  const jobs: ListedJob[] = [];
  const shown: BatchRecord[] = [];
  let bytes = 0;
  for (const { offset, timeMs, deliveries } of [...open, ...unread]) {
    if (bytes >= MAX_LISTED_BYTES) break;
    const reason = state?.openReasons.get(offset) ?? '';
    const stack = state?.openStacks.get(offset) ?? '';
    jobs.push({ offset, dueMs: wanted === 'delayed' ? timeMs : 0, deliveries, reason, stack });
    const stored = await readStoredRecord(context, offset);
    const size = stored === undefined ? 0 : stored.record.end - stored.record.start;
    if (stored !== undefined && size <= MAX_SHOWN_BYTES) shown.push(stored);
    bytes += size + utf8Size(reason) + utf8Size(stack);
  }
  return { jobs, chunks: slicesOf(shown, context.crc32c) };
}

/** Finds the jobs among the records that the group has read. */
function openRows({ partition }: QueueContext, wanted: ListedState, { groupId, fromOffset, limit }: JobQuery, nowMs: number): ListedRow[] {
  const state = partition.state.queues?.groups.get(groupId);
  if (state === undefined) return [];
  if (wanted === 'running') {
    const offsets = [...state.locks.keys()].filter((offset) => offset >= fromOffset).sort((a, b) => a - b);
    return offsets.slice(0, limit).flatMap((offset) => state.open.get(offset) ?? []);
  }
  return state.open.list(fromOffset, limit, ({ offset, timeMs }) => stateAt(timeMs, nowMs) === wanted && !state.locks.has(offset));
}

/** Finds the jobs among the first {@link MAX_INSPECTED} records that the group has not read. */
async function unreadRows(context: QueueContext, wanted: ListedState, query: JobQuery, nowMs: number): Promise<ListedRow[]> {
  const { partition, batches, ids, settingsOf } = context;
  const { groupId, fromOffset, limit } = query;
  const { queues } = partition.state;
  const isolation = wanted === 'delayed' ? 'read_committed' : settingsOf(groupId).isolation;
  const unreadFrom = queues?.groups.get(groupId)?.nextOffset ?? queues?.expired.get(groupId)?.offset ?? 0;
  // Starts a search for delayed jobs at the first offset that is protected from retention because of a delay. Every delayed record has that
  // protection, so none can be earlier.
  const firstPossible = wanted === 'delayed' ? (queues?.heldFrom(nowMs) ?? NEVER) : 0;
  let offset = Math.max(fromOffset, unreadFrom, partition.logStartOffset, firstPossible);
  const end = Math.min(partition.readableTo(isolation), ids.position, offset + MAX_INSPECTED);
  const rows: ListedRow[] = [];
  while (offset < end && rows.length < limit) {
    const { batch, nextOffset } = batches.cached(offset, isolation) ?? (await batches.load(offset, isolation));
    for (const record of batch?.records.slice(batch.search(offset), batch.search(end)) ?? []) {
      const timeMs = ids.dueOf(record);
      if (stateAt(timeMs, nowMs) === wanted && !ids.skips(record.offset)) rows.push({ offset: record.offset, timeMs, deliveries: 0 });
    }
    offset = Math.max(nextOffset, partition.logStartOffset);
  }
  return rows.slice(0, limit);
}

/** The state of a job that no worker holds, by its due time. */
function stateAt(timeMs: number, nowMs: number): ListedState {
  return timeMs > nowMs && timeMs !== NEVER ? 'delayed' : 'waiting';
}
