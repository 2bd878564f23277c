/** Lists the jobs of one group and partition that are not due yet. */
import { NEVER } from '../../queue/queue-state.ts';
import type { Row } from '../../queue/record-table.ts';
import type { QueueContext } from './context.ts';
import { MAX_INSPECTED, MAX_LISTED_BYTES } from './description.ts';
import { MAX_SHOWN_BYTES } from './ids/jobs.ts';
import { type BatchRecord, slicesOf } from './selection.ts';
import { storedRecord } from './stored-record.ts';

export interface DelayedQuery {
  readonly groupId: string;
  readonly fromOffset: number;
  readonly limit: number;
}

export interface DelayedJobs {
  readonly jobs: { readonly offset: number; readonly dueMs: number; readonly deliveries: number }[];
  /** Record batches with their records. */
  readonly chunks: Uint8Array[];
}

/** A group without a position has read nothing. Errors: NOT_LEADER_OR_FOLLOWER, ABORTED, those of Partition.read. */
export async function delayedJobs(context: QueueContext, query: DelayedQuery, signal: AbortSignal): Promise<DelayedJobs> {
  await context.partition.replica.readIndex(signal);
  await context.ids.catchUp();
  const jobs: DelayedJobs['jobs'] = [];
  const shown: BatchRecord[] = [];
  let bytes = 0;
  for (const { offset, timeMs, deliveries } of await delayedRows(context, query)) {
    if (bytes >= MAX_LISTED_BYTES) break;
    jobs.push({ offset, dueMs: timeMs, deliveries });
    const stored = await storedRecord(context, offset);
    const size = stored === undefined ? 0 : stored.record.end - stored.record.start;
    if (stored !== undefined && size <= MAX_SHOWN_BYTES) shown.push(stored);
    bytes += size;
  }
  return { jobs, chunks: slicesOf(shown, context.crc32c) };
}

async function delayedRows({ partition, clock, batches, ids }: QueueContext, { groupId, fromOffset, limit }: DelayedQuery) {
  const nowMs = clock.earliestMs();
  const { queues } = partition.state;
  const state = queues?.groups.get(groupId);
  const rows: Omit<Row, 'key' | 'cause'>[] = state?.open.list(fromOffset, limit, ({ timeMs }) => timeMs > nowMs && timeMs !== NEVER) ?? [];
  // A delayed record has a hold.
  let offset = Math.max(fromOffset, state?.nextOffset ?? 0, partition.logStartOffset, queues?.heldFrom(nowMs) ?? NEVER);
  const end = Math.min(partition.readableTo('read_committed'), ids.position, offset + MAX_INSPECTED);
  while (offset < end && rows.length < limit) {
    const { batch, nextOffset } = batches.cached(offset, 'read_committed') ?? (await batches.load(offset, 'read_committed'));
    for (const record of batch?.records.slice(batch.search(offset), batch.search(end)) ?? []) {
      const timeMs = ids.dueOf(record);
      if (timeMs > nowMs && !ids.skips(record.offset)) rows.push({ offset: record.offset, timeMs, deliveries: 0 });
    }
    offset = Math.max(nextOffset, partition.logStartOffset);
  }
  return rows.slice(0, limit);
}
