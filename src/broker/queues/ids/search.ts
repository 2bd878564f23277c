/** Finds the jobs with an id, also behind an open transaction, where the ids are not checked yet. */
import { FlotillaError } from '../../../base/errors.ts';
import { type IdHash, type IdRow, isSameHash } from '../../../queue/ids/id-row.ts';
import type { OpenedBatch, OpenedRecord } from '../../../record/opened-batch.ts';
import type { Partition } from '../../partition/partition.ts';
import type { QueueContext } from '../context.ts';
import { hashOf } from './checker.ts';

/** Only this many of an id's jobs are found, the newest ones. */
const MAX_FOUND = 1_000;
const MAX_UNCHECKED = 20_000;

export interface FoundJob {
  readonly row: IdRow;
  /** The unchecked records that will be its duplicates. */
  readonly duplicates: number[];
}

/**
 * Calls `work` with the jobs that were sent before this call, in order. For a change, they are reserved. Errors: NOT_LEADER_OR_FOLLOWER,
 * OFFSET_NOT_AVAILABLE, INVALID_REQUEST, ABORTED, those of Partition.read.
 */
export async function withJobs<T>(
  context: QueueContext,
  { id, signal, isChange }: { readonly id: Uint8Array; readonly signal: AbortSignal; readonly isChange: boolean },
  work: (jobs: readonly FoundJob[]) => Promise<T>,
): Promise<T> {
  const { partition, ids, writer } = context;
  if (partition.idSettings.jobIdWindowMs === 0)
    throw new FlotillaError('INVALID_REQUEST', `Topic ${partition.topic} ignores job ids. Raise its flotilla.job.id.window.ms.`);
  await partition.state.untilApplied(await partition.replica.readIndex(signal), Number.POSITIVE_INFINITY);
  const [hash, end] = [hashOf(id), partition.highWatermark];
  await ids.catchUp();
  const unchecked = await uncheckedRecords(context, hash, end);
  await writer.committed();
  const offsets = new Set([...rowsOf(context, hash, end), ...unchecked].map(({ offset }) => offset));
  // Callers who keep asking for a job must not keep it from its workers.
  return ids.reserve(isChange ? [...offsets] : unchecked.map(({ offset }) => offset), () => {
    // The check may have moved on before the records were reserved.
    const rows = rowsOf(context, hash, end).filter(({ offset }) => offsets.has(offset));
    const jobs = rows.map((row): FoundJob => ({ row, duplicates: [] }));
    for (const record of unchecked) {
      const at = jobs.findLastIndex(({ row }) => row.offset <= record.offset);
      if (record.offset < ids.position || jobs[at]?.row.offset === record.offset) continue;
      const row = ids.decide(hash, record, jobs[at]?.row);
      if (row === undefined) jobs[at]?.duplicates.push(record.offset);
      else jobs.splice(at + 1, 0, { row, duplicates: [] });
    }
    return work(jobs);
  });
}

function rowsOf({ ids, partition }: QueueContext, hash: IdHash, end: number): IdRow[] {
  const rows: IdRow[] = [];
  for (;;) {
    const row = ids.state?.table.before(hash, rows.at(-1)?.offset ?? end);
    if (row === undefined || row.offset < partition.logStartOffset || rows.length === MAX_FOUND) return rows.reverse();
    rows.push(row);
  }
}

async function uncheckedRecords({ ids, partition, batches }: QueueContext, hash: IdHash, end: number): Promise<OpenedRecord[]> {
  let offset = ids.position;
  if (end - offset > MAX_UNCHECKED) {
    const waiting = `${end - offset} records of ${partition.topic}-${partition.partition} wait for an open transaction.`;
    throw new FlotillaError('OFFSET_NOT_AVAILABLE', `${waiting} Try again when it has ended.`);
  }
  const found: OpenedRecord[] = [];
  while (offset < end) {
    const { batch, nextOffset } = batches.cached(offset, 'read_uncommitted') ?? (await batches.load(offset, 'read_uncommitted'));
    if (batch !== undefined && isCommitted(partition, batch)) {
      for (const record of batch.records) {
        const id = batch.jobId(record);
        if (id !== undefined && isSameHash(hashOf(id), hash)) found.push(record);
      }
    }
    offset = Math.max(nextOffset, partition.logStartOffset);
  }
  return found;
}

function isCommitted(partition: Partition, { header }: OpenedBatch): boolean {
  const { isTransactional, producerId, baseOffset } = header;
  if (!isTransactional) return true;
  const others = [...partition.openTransactions(), ...partition.abortedBetween(baseOffset, baseOffset + 1)];
  return !others.some((each) => each.producerId === producerId && each.firstOffset <= baseOffset);
}
