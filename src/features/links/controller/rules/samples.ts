/** Fetches a few bytes from partitions of the source, to learn what its metadata does not tell. */
import { BATCH_HEADER_BYTES, BatchField, readBatchHeader } from '../../../../record/batch.ts';
import type { BatchHeader } from '../../../../record/types.ts';
import type { FetchedPartition, FetchPosition, SourceTopic } from '../../mirrors/source.ts';
import type { SourceEnds } from '../source-ends.ts';
import type { SyncRound } from '../sync.ts';

const CURRENT_MAGIC = 2;
/** The bytes of a batch that its length does not count. */
const LENGTH_PREFIX_BYTES = 12;

/** An offset in a partition of the source. */
export interface SamplePosition {
  readonly original: SourceTopic;
  readonly partition: number;
  readonly offset: number;
}

/** Returns the names of the topics whose records the source refuses to the link's user. @throws The errors of LinkSource. */
export async function findRefusedReads(
  round: SyncRound,
  topics: readonly { readonly name: string; readonly original: SourceTopic }[],
  ends: SourceEnds,
): Promise<ReadonlySet<string>> {
  // The right applies to a whole topic, so one partition tells. A fetch at its end transfers no records.
  const positions = topics.map(({ name, original }) => ({ name, ...locate({ original, partition: 0, offset: ends.get(name)?.[0] ?? 0 }) }));
  const refused = new Set<string>();
  for (const [leader, led] of Map.groupBy(positions, ({ leader }) => leader)) {
    for (const { position, error } of await fetchOnce(round, leader, led, 1))
      if (error?.code === 'TOPIC_AUTHORIZATION_FAILED') refused.add(position.name);
  }
  return refused;
}

/**
 * Returns the headers of the batches in about `maxBytes` from the position on. The result is empty if the source refuses the partition, or
 * has an older format there.
 * @throws The errors of LinkSource.
 */
export async function sampleBatches(round: SyncRound, sample: SamplePosition, maxBytes: number): Promise<BatchHeader[]> {
  const position = locate(sample);
  const [fetched] = await fetchOnce(round, position.leader, [position], maxBytes);
  if (fetched === undefined || fetched.error !== undefined) return [];
  const { records } = fetched;
  const headers: BatchHeader[] = [];
  for (let at = 0; at + BATCH_HEADER_BYTES <= records.length && records[at + BatchField.magic] === CURRENT_MAGIC;) {
    const header = readBatchHeader(records, at);
    headers.push(header);
    at += Math.max(BATCH_HEADER_BYTES, bytesOf(header));
  }
  return headers;
}

export function bytesOf({ batchLength }: BatchHeader): number {
  return batchLength + LENGTH_PREFIX_BYTES;
}

function locate({ original, partition, offset }: SamplePosition): FetchPosition & { readonly leader: number } {
  const { leader = -1, leaderEpoch = -1 } = original.partitions[partition] ?? {};
  return { topic: original.name, topicId: original.topicId, partition, offset, leader, leaderEpoch };
}

async function fetchOnce<P extends FetchPosition>(
  { source, signal }: SyncRound,
  leader: number,
  positions: readonly P[],
  maxBytes: number,
): Promise<FetchedPartition<P>[]> {
  if (leader < 0) return [];
  const fetcher = source.openFetcher(leader);
  return fetcher.fetch(positions, { maxBytes, maxWaitMs: 0 }, signal).finally(() => fetcher.close());
}
