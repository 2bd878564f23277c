import { stampMaxTimestamp } from '../../../record/batch.ts';
import type { BatchHeader } from '../../../record/types.ts';
import { pendingCutOf } from '../cuts/limits.ts';
import { parseSourceBatches, type SourceBatch, UncopyableError } from './batches.ts';
import type { AdmissionIntake, MirrorContext } from './context.ts';
import type { Mirror } from './mirror.ts';
import { checkTombstones } from './tombstone-doubt.ts';

/** Batches are admitted and appended in runs of about this size, so that a large response does not block the event loop. */
const RUN_BYTES = 256 << 10;
const RUN_BATCHES = 64;
/**
 * The longest wait for a group of copied batches to commit. Their bytes count against the broker's limit on writes in progress until they
 * commit or this time has passed.
 */
const COMMIT_MS = 30_000;

/** What is needed to append batches that were fetched from another cluster. `intake` queues them in the broker's admission control. */
export interface CopyContext extends MirrorContext {
  readonly intake: AdmissionIntake;
  /** Whether a mirror deletes records when its source does. See LinkSettings. */
  readonly followsStart: boolean;
}

/**
 * Appends the batches that were fetched from the source. It appends them in small groups, each of which first waits for the broker's
 * admission control. It stops early if `isWanted` returns false after a wait.
 * @throws UncopyableError, CORRUPT_MESSAGE, and the errors of the disk and the log.
 */
export async function copyRecords(context: CopyContext, mirror: Mirror, records: Uint8Array, isWanted: () => boolean): Promise<void> {
  const { intake, environment, copiedBytes } = context;
  const { log, partition, wanted } = mirror;
  const hadRecords = log.endOffset > log.startOffset;
  const batches = parseSourceBatches(records, { ...context, convertFrom: log.endOffset });
  for (let left = records.length, isDone = false; !isDone;) {
    const ended = await intake.admit(Math.min(left, RUN_BYTES));
    if (ended === undefined) return;
    let hasAppended = false;
    try {
      if (!isWanted()) return;
      context.checkRoom();
      const run = appendRun(context, mirror, batches, hadRecords);
      copiedBytes.set(wanted.link, (copiedBytes.get(wanted.link) ?? 0) + run.bytes);
      left = Math.max(0, left - run.bytes);
      isDone = run.isLast;
      hasAppended = run.bytes > 0;
    } finally {
      const committed = () => ended(hasAppended);
      const failed = () => ended(false);
      const deadlineMs = environment.monotonicMs() + COMMIT_MS;
      if (mirror.leads) partition.state.untilApplied(partition.replica.lastIndex, deadlineMs).then(committed, failed);
      else failed();
    }
  }
}

/**
 * Advances the mirror's log start offset to follow that of the source. Call it after every fetch, even an empty one.
 * @throws UncopyableError, and the errors of the log.
 */
export function followStart(context: CopyContext, mirror: Mirror): void {
  const { log, sourceStart, lag } = mirror;
  // Skip to the source's start only if its log is empty. Otherwise the start may lie inside a batch, and the copy must continue at that
  // batch's base offset.
  if (sourceStart > log.endOffset && sourceStart >= lag.sourceEnd) skipTo(context, mirror, sourceStart);
  // A failover moves groups back to the cut, so the records that the source had then must stay.
  const startAtCut = pendingCutOf(context.metadata.image, mirror.partition)?.startOffset ?? sourceStart;
  const start = Math.min(sourceStart, startAtCut, log.endOffset);
  if (context.followsStart && start > log.startOffset && !mirror.isDeleting) void deleteBefore(context, mirror, start);
}

/**
 * Deletes the records before `start` in the background, so that no fetch waits for the groups' coordinators. The next fetch retries a
 * failure.
 */
async function deleteBefore({ beforeDeletion, environment, failureOf }: CopyContext, mirror: Mirror, start: number): Promise<void> {
  const { partition, log } = mirror;
  mirror.isDeleting = true;
  try {
    const deleted = await beforeDeletion(partition, start);
    if (!mirror.isPulling) return;
    log.startAt(start);
    await partition.state.untilApplied(partition.replica.lastIndex, environment.monotonicMs() + COMMIT_MS);
    await deleted?.(start);
  } catch (error) {
    mirror.problem = failureOf(error).message;
  } finally {
    mirror.isDeleting = false;
  }
}

function appendRun(context: CopyContext, mirror: Mirror, batches: Iterator<SourceBatch, undefined>, hadRecords: boolean) {
  let bytes = 0;
  for (let count = 0; count < RUN_BATCHES && bytes < RUN_BYTES; count++) {
    const { value: batch } = batches.next();
    if (batch === undefined) return { bytes, isLast: true };
    appendBatch(context, mirror, batch, hadRecords);
    bytes += batch.bytes?.length ?? 0;
  }
  return { bytes, isLast: false };
}

/**
 * Appends one batch at the offsets that it has at the source, after filling any gap before it. A batch that is already copied is skipped.
 * `hadRecords` says whether the log had records before this fetch.
 */
function appendBatch(context: CopyContext, mirror: Mirror, { header, bytes }: SourceBatch, hadRecords: boolean): void {
  const { log, sourceStart } = mirror;
  const { baseOffset, leaderEpoch } = header;
  const nextOffset = baseOffset + header.lastOffsetDelta + 1;
  if (nextOffset <= log.endOffset) return;
  if (baseOffset < log.endOffset && bytes !== undefined)
    throw new UncopyableError(`The source has a batch from offset ${baseOffset} to ${nextOffset}, and the copy ends in the middle of it.`);
  if (wasCompacted(header, log.endOffset)) mirror.gapAtMs = context.environment.monotonicMs();
  const isNew = log.endOffset === 0;
  const deletedTo = Math.min(baseOffset, sourceStart);
  if (deletedTo > log.endOffset) skipTo(context, mirror, deletedTo);
  if (hadRecords && log.endOffset > log.startOffset && wasCompacted(header, log.endOffset)) checkTombstones(mirror);
  const sourceEpoch = Math.max(leaderEpoch, -1);
  if (sourceEpoch !== log.state.sourceEpoch || log.state.beganMs === 0)
    log.update({ sourceEpoch, epochOffset: Math.max(baseOffset, log.endOffset), beganMs: log.state.beganMs || mirror.nowMs });
  log.fillTo(bytes === undefined ? nextOffset : baseOffset);
  if (bytes === undefined) return;
  protectUntimed(context, mirror, header, bytes);
  log.appendCopy(bytes, baseOffset);
  mirror.lastTimestamp = header.maxTimestamp;
  if (baseOffset >= sourceStart || !context.followsStart) return;
  if (!isNew) log.update({ skipped: log.state.skipped + Math.min(sourceStart, nextOffset) - baseOffset });
  log.startAt(sourceStart);
}

/**
 * Gives a batch without a timestamp the time of its copy, in its header only. Retention would otherwise delete it together with expired
 * records before it. Batches at the start of the log need no time, because retention keeps them until a later one expires. They get none,
 * so that searches by time pass over them as they do in Kafka.
 */
function protectUntimed({ crc32c }: CopyContext, mirror: Mirror, { maxTimestamp, isControl }: BatchHeader, bytes: Uint8Array): void {
  if (maxTimestamp >= 0) mirror.mayHaveTimestamps = true;
  else if (mirror.mayHaveTimestamps && !isControl) stampMaxTimestamp(bytes, mirror.nowMs, crc32c);
}

/** Continues the log at `offset`, because the source has deleted the records between the log's end and there before they were copied. */
function skipTo({ followsStart }: CopyContext, { log }: Mirror, offset: number): void {
  const isNew = log.endOffset === 0;
  const keepsRecords = !isNew && !followsStart;
  if (keepsRecords && log.hasOpenTransactions)
    throw new UncopyableError(`The source deleted offsets ${log.endOffset} to ${offset} before they were copied, in open transactions.`);
  log.update({ sourceEpoch: -1, skipped: log.state.skipped + (isNew ? 0 : offset - log.endOffset) });
  if (keepsRecords) log.fillTo(offset);
  else log.restartAt(offset);
}

function wasCompacted({ baseOffset, recordCount, lastOffsetDelta }: BatchHeader, endOffset: number): boolean {
  return baseOffset > endOffset || recordCount <= lastOffsetDelta;
}
