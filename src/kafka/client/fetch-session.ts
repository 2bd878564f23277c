/** The client's side of a fetch session (KIP-227), in which requests and responses list only the partitions that have changed. */
import { FlotillaError } from '../../base/errors.ts';
import type { FetchedPartition, FetchPosition } from '../../features/links/mirrors/source.ts';
import type { fetch } from '../api/fetch.ts';
import { NO_ERROR } from '../errors.ts';
import { NO_SESSION } from '../fetch-session.ts';
import type { Read, Written } from '../wire/codec.ts';
import { isOffset, itemError, missingError, offsetError } from './errors.ts';
import { partitionName } from './topics.ts';

type FetchRequest = Written<typeof fetch.request>;
type FetchResponse = Read<typeof fetch.response>;
type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

const MAX_EPOCH = 2 ** 31 - 1;
const NO_RECORDS = new Uint8Array();

/** A partition in the session, at the position that the broker was last told. */
interface SessionPartition extends FetchPosition {
  readonly maxBytes: number;
  /** The log's start and high watermark as the broker last reported them. Undefined before its first report, and after an error. */
  bounds: { readonly logStartOffset: number; readonly highWatermark: number } | undefined;
}

/**
 * Mirrors what the broker remembers of a session, so that it can build incremental requests and fill in what responses leave out.
 *
 * At epoch 0 the next request is a full one, which replaces the session. At any other epoch it lists only the changes. Each call of {@link
 * request} must be followed by {@link response} or {@link restart}, or the two sides would disagree about the session.
 */
export class FetchSession {
  #id = NO_SESSION;
  /** The epoch of the next request. */
  #epoch = 0;
  /** Whether the session identifies topics by id instead of by name. */
  #byId = false;
  /**
   * The partitions in the order in which they are served. One that has returned records moves to the end, so that none starves. The broker
   * does the same within a session, and a full request passes this order on to a new session.
   */
  readonly #members = new Map<string, SessionPartition>();

  /** Makes the next request a full one. Call it after a request that got no valid response. */
  restart(): void {
    this.#epoch = 0;
  }

  /** Returns the session's fields of the next request, and records the positions as sent. `limit` applies to each partition. */
  request(
    positions: readonly FetchPosition[],
    limit: number,
    byId: boolean,
  ): Pick<FetchRequest, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'> {
    if (byId !== this.#byId) this.restart();
    this.#byId = byId;
    const wanted = new Map(positions.map((position) => [this.#keyOf(position, position.partition), position]));
    const forgotten: SessionPartition[] = [];
    for (const [key, member] of this.#members) {
      if (wanted.get(key)?.topicId === member.topicId) continue;
      forgotten.push(member);
      this.#members.delete(key);
    }
    // Restarts the session if a topic was deleted and created again, because a session must not have one name with two ids.
    const names = new Set(forgotten.map(({ topic, partition }) => partitionName(topic, partition)));
    if (names.size > 0 && positions.some(({ topic, partition }) => names.has(partitionName(topic, partition)))) this.restart();
    const isFull = this.#epoch === 0;
    const changed: SessionPartition[] = [];
    for (const [key, { topic, topicId, partition, offset, leaderEpoch, maxBytes: own = limit }] of wanted) {
      const maxBytes = Math.min(own, limit);
      const before = isFull ? undefined : this.#members.get(key);
      if (before?.offset === offset && before.leaderEpoch === leaderEpoch && before.maxBytes === maxBytes) continue;
      const member = { topic, topicId, partition, offset, leaderEpoch, maxBytes, bounds: before?.bounds };
      this.#members.set(key, member);
      changed.push(member);
    }
    const topics = byTopic(isFull ? this.#members.values() : changed, ({ partition, leaderEpoch, offset, maxBytes }) => ({
      partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: offset,
      partitionMaxBytes: maxBytes,
    }));
    const forgottenTopicsData = isFull ? [] : byTopic(forgotten, ({ partition }) => partition);
    return { sessionId: this.#id, sessionEpoch: this.#epoch, topics, forgottenTopicsData };
  }

  /** Applies the response to the last request, which had these positions. Returns a result for each of them, even if it has not changed. */
  response<P extends FetchPosition>(positions: readonly P[], { sessionId, responses }: FetchResponse): FetchedPartition<P>[] {
    this.#id = sessionId;
    this.#epoch = sessionId === NO_SESSION ? 0 : (this.#epoch % MAX_EPOCH) + 1;
    const results = new Map<string, PartitionResponse>();
    for (const topic of responses) for (const result of topic.partitions) results.set(this.#keyOf(topic, result.partitionIndex), result);
    return positions.map((position) => {
      const key = this.#keyOf(position, position.partition);
      return this.#takeResult(position, key, results.get(key));
    });
  }

  #takeResult<P extends FetchPosition>(position: P, key: string, result: PartitionResponse | undefined): FetchedPartition<P> {
    const member = this.#members.get(key) as SessionPartition;
    const error = result && findPartitionError(position, result);
    if (result !== undefined)
      member.bounds = error ? undefined : { logStartOffset: result.logStartOffset, highWatermark: result.highWatermark };
    if (member.bounds === undefined) {
      if (error === undefined) this.restart();
      return failedPartition(position, error ?? missingError(partitionName(position.topic, position.partition)));
    }
    const records = result?.records?.[0] ?? NO_RECORDS;
    if (records.length > 0) {
      this.#members.delete(key);
      this.#members.set(key, member);
    }
    return { position, error: undefined, ...member.bounds, records };
  }

  #keyOf({ topic, topicId }: Pick<FetchPosition, 'topic' | 'topicId'>, partition: number): string {
    return partitionName(this.#byId ? topicId : topic, partition);
  }
}

export function failedPartition<P>(position: P, error: FlotillaError): FetchedPartition<P> {
  return { position, error, logStartOffset: -1, highWatermark: -1, records: NO_RECORDS };
}

function findPartitionError({ topic, partition, offset }: FetchPosition, result: PartitionResponse): FlotillaError | undefined {
  const { errorCode, logStartOffset, highWatermark, preferredReadReplica } = result;
  const name = partitionName(topic, partition);
  if (errorCode !== NO_ERROR) return itemError(`to fetch ${name} at offset ${offset}`, result);
  if (!isOffset(logStartOffset) || !isOffset(highWatermark) || highWatermark < Math.max(0, logStartOffset)) return offsetError(name);
  if (preferredReadReplica < 0 || result.records?.[0]?.length) return undefined;
  const advice = 'A link reads only from leaders. Let its replica.selector.class keep clients without a rack there.';
  return new FlotillaError('LINK_SOURCE_FAILED', `The source sends the readers of ${name} to another replica. ${advice}`);
}

/** Groups consecutive partitions by topic. The order of the partitions is kept, so a topic may appear more than once. */
function byTopic<T>(members: Iterable<SessionPartition>, entryOf: (member: SessionPartition) => T) {
  const topics: { readonly topic: string; readonly topicId: string; readonly partitions: T[] }[] = [];
  for (const member of members) {
    const last = topics.at(-1);
    if (last?.topic === member.topic && last.topicId === member.topicId) last.partitions.push(entryOf(member));
    else topics.push({ topic: member.topic, topicId: member.topicId, partitions: [entryOf(member)] });
  }
  return topics;
}
