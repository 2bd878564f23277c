/** The end offsets, sizes, rates and record timestamps of the logs that this broker leads. Lag in seconds is computed from these. */
import { FlotillaError } from '../../../base/errors.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import { NOT_KNOWN, ONLY_MARKERS } from '../../../base/lag.ts';
import { readBatchHeader, splitBatches } from '../../../record/batch.ts';
import { markedTimeOf } from '../../partition/append-times.ts';
import type { Partition } from '../../partition/partition.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';

export const MAX_TIMED_OFFSETS = 2_000;
/** The time limit for one call's timestamp lookups, each of which reads a batch. */
const TIMES_BUDGET_MS = 150;
const MAX_READS = 4;
/**
 * The most reads that one timestamp lookup makes if it skips aborted batches. It is higher than MAX_READS, because aborted batches may fill
 * megabytes.
 */
const MAX_READS_OF_ABORTED = 256;
const BYTES_AFTER_MARKER = 16 * 1024;

/** How much of a backlog is read to count its markers and aborted records. */
const COUNTED_BYTES = 256 * 1024;

export interface PartitionOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** The led partitions of the named topics, or of all topics if none is named. Omits topics that the caller may not describe. */
export function ledPartitions(
  { partitions, metadata, authorizer }: BrokerContext,
  topics: readonly string[],
  { caller }: Call,
): Partition[] {
  const named = [...new Set(topics)].flatMap((name) => metadata.image.topicIds.get(name) ?? []);
  const all = topics.length === 0 ? [...partitions.all()] : named.flatMap((topicId) => [...partitions.ofTopic(topicId)]);
  return all.filter(({ isLeader, topic }) => isLeader && authorizer.allows(caller, 'describe-topic', topic));
}

/** The columns of `RecordTimesResponse`. */
export interface RecordTimes {
  readonly timesMs: number[];
  readonly waitedMs: number[];
  readonly appendedMs: number[];
  readonly skipped: number[];
}

/** Describes the records that follow each position. @throws INVALID_REQUEST, TOPIC_AUTHORIZATION_FAILED. */
export async function recordTimes(
  context: BrokerContext,
  positions: readonly PartitionOffset[],
  skipAborted: boolean,
  { caller, signal }: Pick<Call, 'caller' | 'signal'>,
): Promise<RecordTimes> {
  const { environment, metadata, partitions, authorizer } = context;
  if (positions.length > MAX_TIMED_OFFSETS) throw new FlotillaError('INVALID_REQUEST', `Ask for at most ${MAX_TIMED_OFFSETS} offsets.`);
  for (const topic of new Set(positions.map((position) => position.topic))) authorizer.require(caller, 'describe-topic', topic);
  const deadline = environment.monotonicMs() + TIMES_BUDGET_MS;
  const timesMs: number[] = [];
  const waitedMs: number[] = [];
  const appendedMs: number[] = [];
  const skipped: number[] = [];
  for (const { topic, partition, offset } of positions) {
    if (signal?.aborted || environment.monotonicMs() > deadline) break;
    const topicId = metadata.image.topicIds.get(topic);
    const found = topicId === undefined || !Number.isSafeInteger(offset) ? undefined : partitions.get(topicId, partition);
    const next = found === undefined || isInternal(topic) ? undefined : await nextBatch(found, offset, skipAborted);
    const batch = next === 'none' ? undefined : next;
    const timeMs = batch === undefined || batch.timeMs < 0 ? NOT_KNOWN : batch.timeMs;
    timesMs.push(next === 'none' ? ONLY_MARKERS : timeMs);
    waitedMs.push(batch !== undefined && found?.isLeader ? found.load.waitedMs(batch.offset) : -1);
    appendedMs.push(batch === undefined || found === undefined ? 0 : markedTimeOf(found.log.appendTimes, batch.offset));
    skipped.push(skipAborted && found !== undefined && batch !== undefined ? await countSkipped(found, offset, batch.offset) : 0);
  }
  return { timesMs, waitedMs, appendedMs, skipped };
}

/** Counts the offsets of markers and aborted records from `offset` on. `first` is the offset of the first record. */
async function countSkipped(partition: Partition, offset: number, first: number): Promise<number> {
  if (partition.state.producers?.transactions === undefined) return 0;
  let skipped = Math.max(0, first - Math.max(offset, partition.logStartOffset));
  if (partition.tiered.isRemote(first)) return skipped;
  const end = partition.highWatermark;
  let from = first;
  let bytesLeft = COUNTED_BYTES;
  // One read ends where a segment does, or where the entries in memory begin.
  while (from < end && bytesLeft > 0) {
    const run = await readHeaders(partition, from, end, bytesLeft);
    if (run === undefined || run.bytes === 0) break;
    for (const header of run.headers) if (header.isControl || isAborted(partition, header)) skipped += header.recordCount;
    from = run.nextOffset;
    bytesLeft -= run.bytes;
  }
  return skipped;
}

/** Reads the headers of about `maxBytes` of batches. Returns undefined if the log was closed or truncated meanwhile. */
async function readHeaders(partition: Partition, from: number, end: number, maxBytes: number) {
  const run = await partition.log.read(from, end, maxBytes).catch(ignoreOperatingError);
  if (run === undefined) return undefined;
  const headers = run.chunks.flatMap(splitBatches).map((batch) => readBatchHeader(batch));
  run.release?.();
  return { headers, bytes: run.bytes, nextOffset: run.nextOffset };
}

function isAborted(
  partition: Partition,
  { baseOffset, producerId }: { readonly baseOffset: number; readonly producerId: number },
): boolean {
  return partition.abortedBetween(baseOffset, baseOffset + 1).some((aborted) => aborted.producerId === producerId);
}

/**
 * Finds the first record at or after the offset, and its batch's newest timestamp. Returns `none` if only transaction markers follow, and
 * undefined if the answer could not be determined.
 */
export async function nextBatch(
  partition: Partition,
  offset: number,
  skipAborted: boolean,
): Promise<{ readonly offset: number; readonly timeMs: number } | 'none' | undefined> {
  const end = partition.highWatermark;
  let from = offset;
  for (let reads = 0; reads < (skipAborted ? MAX_READS_OF_ABORTED : MAX_READS); reads++) {
    from = Math.max(from, partition.logStartOffset);
    if (from >= end) return 'none';
    if (partition.tiered.isRemote(from)) return { offset: from, timeMs: partition.tiered.estimatedTime(from) };
    const run = await readHeaders(partition, from, end, reads === 0 ? 1 : BYTES_AFTER_MARKER);
    if (run === undefined) break;
    const first = run.headers.find((each) => !each.isControl && each.recordCount > 0 && !(skipAborted && isAborted(partition, each)));
    if (first !== undefined) return { offset: Math.max(from, first.baseOffset), timeMs: first.maxTimestamp };
    from = run.bytes === 0 ? end : run.nextOffset;
  }
  return undefined;
}

function ignoreOperatingError(error: unknown): undefined {
  if (!(error instanceof FlotillaError)) throw error;
}
