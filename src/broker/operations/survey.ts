/** The end offsets, sizes, rates and record timestamps of the logs that this broker leads. Lag in seconds is computed from these. */
import { FlotillaError } from '../../base/errors.ts';
import { isInternal } from '../../base/internal-topics.ts';
import { readBatchHeader, splitBatches } from '../../record/batch.ts';
import type { Partition } from '../partition/partition.ts';
import type { Call } from './call.ts';
import type { BrokerContext } from './context.ts';

export const MAX_TIMED_OFFSETS = 2_000;
/** Each timestamp costs the read of one batch. */
const TIMES_BUDGET_MS = 150;
const MAX_READS = 4;
const BYTES_AFTER_MARKER = 16 * 1024;
const ONLY_MARKERS = -1;
const NOT_KNOWN = -2;

interface PartitionOffset {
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

/** Returns the values of `RecordTimesResponse.times_ms`. Errors: INVALID_REQUEST, TOPIC_AUTHORIZATION_FAILED. */
export async function recordTimes(
  context: BrokerContext,
  positions: readonly PartitionOffset[],
  { caller, signal }: Call,
): Promise<number[]> {
  const { environment, metadata, partitions, authorizer } = context;
  if (positions.length > MAX_TIMED_OFFSETS) throw new FlotillaError('INVALID_REQUEST', `Ask for at most ${MAX_TIMED_OFFSETS} places.`);
  for (const topic of new Set(positions.map((position) => position.topic))) authorizer.require(caller, 'describe-topic', topic);
  const deadline = environment.monotonicMs() + TIMES_BUDGET_MS;
  const times: number[] = [];
  for (const { topic, partition, offset } of positions) {
    if (signal?.aborted || environment.monotonicMs() > deadline) break;
    const topicId = metadata.image.topicIds.get(topic);
    const found = topicId === undefined || !Number.isSafeInteger(offset) ? undefined : partitions.get(topicId, partition);
    times.push(found === undefined || isInternal(topic) ? NOT_KNOWN : await timeFrom(found, offset).catch(notKnown));
  }
  return times;
}

async function timeFrom(partition: Partition, offset: number): Promise<number> {
  const end = partition.highWatermark;
  let from = offset;
  for (let reads = 0; reads < MAX_READS; reads++) {
    from = Math.max(from, partition.logStartOffset);
    if (from >= end) return ONLY_MARKERS;
    const { chunks, bytes, nextOffset, release } = await partition.log.read(from, end, reads === 0 ? 1 : BYTES_AFTER_MARKER);
    const headers = chunks.flatMap(splitBatches).map((batch) => readBatchHeader(batch));
    release?.();
    const first = headers.find(({ isControl, recordCount }) => !isControl && recordCount > 0);
    if (first !== undefined) return first.maxTimestamp < 0 ? NOT_KNOWN : first.maxTimestamp;
    from = bytes === 0 ? end : nextOffset;
  }
  return NOT_KNOWN;
}

/** The log was closed or truncated meanwhile. */
function notKnown(error: unknown): number {
  if (error instanceof FlotillaError) return NOT_KNOWN;
  throw error;
}
