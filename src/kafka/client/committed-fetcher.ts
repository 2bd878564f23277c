/** Fetches only committed records, as a consumer does. The Kafka connector uses it. Links copy whole logs with fetcher.ts instead. */
import type { FetchPosition, ItemOutcome } from '../../features/links/mirrors/source.ts';
import { fetch } from '../api/fetch.ts';
import { NO_ERROR } from '../errors.ts';
import type { SourceCluster } from './cluster.ts';
import { itemError } from './errors.ts';
import { CONSUMER, partitionName, READ_COMMITTED } from './topics.ts';

/** The last version of Fetch in which a broker cannot redirect a consumer to a follower. */
const LAST_LEADER_ONLY_VERSION = 10;
const MAX_WAIT_MS = 500;
const MAX_BYTES = 2 << 20;
const MAX_PARTITION_BYTES = 1 << 20;
/**
 * The largest response that is accepted. It is far above `MAX_BYTES`, because a broker sends the first batch even if that exceeds the
 * requested size.
 */
const MAX_RESPONSE_BYTES = 1 << 30;

export interface CommittedRecords {
  /** Record batches. They include those of aborted transactions, which the reader must drop. */
  readonly bytes: Uint8Array;
  readonly aborted: readonly { readonly producerId: bigint; readonly firstOffset: bigint }[];
  /** The partition's last stable offset, which is the end of the committed records. */
  readonly stableOffset: number;
}

/**
 * Fetches without a session. Returns a result for each position, or undefined if the response leaves it out. It uses a connection of its
 * own, because a broker answers in order, and a fetch that waits for records must not delay other requests.
 * @throws The errors of `SourceCluster.broker`.
 */
export async function fetchCommitted(
  cluster: SourceCluster,
  broker: number,
  positions: readonly Omit<FetchPosition, 'topicId'>[],
  signal: AbortSignal,
): Promise<(ItemOutcome<CommittedRecords> | undefined)[]> {
  const connection = await cluster.broker(broker, signal, 'fetch');
  const topics = Array.from(
    Map.groupBy(positions, ({ topic }) => topic),
    ([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition, leaderEpoch, offset }) => ({
        partition,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset: offset,
        partitionMaxBytes: MAX_PARTITION_BYTES,
      })),
    }),
  );
  const request = { replicaId: CONSUMER, maxWaitMs: MAX_WAIT_MS, minBytes: 1, maxBytes: MAX_BYTES, isolationLevel: READ_COMMITTED, topics };
  const version = connection.versionOf(fetch, LAST_LEADER_ONLY_VERSION);
  const response = await connection.send(fetch, request, signal, { version, maxBytes: MAX_RESPONSE_BYTES });
  connection.check('to fetch', response);
  const results = new Map(
    response.responses.flatMap(({ topic, partitions }) =>
      partitions.map((each) => [partitionName(topic, each.partitionIndex), each] as const),
    ),
  );
  return positions.map(({ topic, partition }) => {
    const name = partitionName(topic, partition);
    const result = results.get(name);
    if (result === undefined) return undefined;
    if (result.errorCode !== NO_ERROR) return itemError(`to fetch ${name}`, result);
    const aborted = (result.abortedTransactions ?? []).map(({ producerId, firstOffset }) => ({
      producerId: BigInt(producerId),
      firstOffset: BigInt(firstOffset),
    }));
    return { bytes: result.records?.[0] ?? new Uint8Array(), aborted, stableOffset: result.lastStableOffset };
  });
}
