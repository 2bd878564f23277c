/** Finds the jobs with an id. */
import { isSameBytes } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { hashOf, type IdRow } from '../../../queue/ids/id-row.ts';
import type { QueueContext } from '../context.ts';

/** The most jobs that a search returns for one id. If there are more, it returns the newest. */
const MAX_FOUND = 1_000;
const MAX_UNCHECKED = 20_000;

/**
 * Returns the jobs that were sent before this call, newest first.
 * @throws NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, INVALID_REQUEST, ABORTED, and the errors of Partition.read.
 */
export async function findJobs(context: QueueContext, id: Uint8Array, signal: AbortSignal): Promise<IdRow[]> {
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
