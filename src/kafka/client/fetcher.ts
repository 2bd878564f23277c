/** Fetches record batches for a cluster link from one broker of its source cluster, on a dedicated connection. */
import { abortable } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { FetchedPartition, FetchLimits, FetchPosition, SourceFetcher } from '../../features/links/mirrors/source.ts';
import { fetch } from '../api/fetch.ts';
import type { SourceCluster } from './cluster.ts';
import type { Connection } from './connection.ts';
import { closedError } from './errors.ts';
import { FetchSession, failedPartition } from './fetch-session.ts';
import { CONSUMER, READ_UNCOMMITTED } from './topics.ts';
import { addressText } from './transport.ts';

/** The last version of Fetch that identifies topics by name. */
const LAST_WITH_NAMES = 12;
/** How far a response may exceed the requested size. A broker sends the first batch whole, even if it is larger than that. */
const MAX_BATCH_BYTES = 32 << 20;
/** An upper bound on the bytes that a response needs for one partition's fields and its topic's name. */
const PARTITION_BYTES = 512;
/** FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, INCONSISTENT_TOPIC_ID and FETCH_SESSION_TOPIC_ID_ERROR. */
const SESSION_ERRORS: ReadonlySet<number> = new Set([70, 71, 103, 106]);
/**
 * How long every fetch may be throttled before the fetcher fails. The limit is a time and not a count, because Kafka's delays shrink as the
 * rate nears the quota. By default Kafka measures the rate over 11 seconds.
 */
const MAX_THROTTLED_MS = 60_000;

class OversizedResponse extends FlotillaError {}

/**
 * Runs one fetch at a time against one broker. It connects on demand, and again after a failure or when the broker's address changes. After
 * {@link close}, every fetch fails with CLOSED.
 */
export class BrokerFetcher implements SourceFetcher {
  connections = 0;
  readonly #cluster: SourceCluster;
  readonly #broker: number;
  readonly #maxPartitionBytes: number;
  /**
   * The fetch session is kept across reconnects. The first request on a new connection then carries the old session's id, which lets the
   * broker free that session.
   */
  readonly #session = new FetchSession();
  #connection: Connection | undefined;
  #isClosed = false;

  /** `maxPartitionBytes` limits what a fetch asks of each partition. */
  constructor(cluster: SourceCluster, broker: number, maxPartitionBytes: number) {
    this.#maxPartitionBytes = maxPartitionBytes;
    this.#cluster = cluster;
    this.#broker = broker;
  }

  async fetch<P extends FetchPosition>(positions: readonly P[], limits: FetchLimits, signal: AbortSignal): Promise<FetchedPartition<P>[]> {
    try {
      const connection = this.#connect();
      await abortable(connection.ready, signal);
      const fetched = await this.#fetch(connection, positions, limits, signal);
      if (fetched.some(({ error }) => error?.retriable)) this.#cluster.markMetadataStale();
      return fetched;
    } catch (error) {
      // Closes the connection, because a response may still be on its way and would delay the next one.
      this.#connection?.close();
      if (error instanceof OversizedResponse) return this.#isolateOversizedBatch(positions, limits, signal);
      this.#cluster.markMetadataStale();
      throw error;
    }
  }

  /**
   * Finds the partition with an oversized batch by fetching halves of the positions, and returns the records of the others. The size of a
   * response does not say which partition is at fault.
   */
  async #isolateOversizedBatch<P extends FetchPosition>(positions: readonly P[], { maxBytes }: FetchLimits, signal: AbortSignal) {
    if (positions.length <= 1) return positions.map((position) => failedPartition(position, oversizedBatch(position)));
    const half = Math.ceil(positions.length / 2);
    const limits = { maxBytes: Math.ceil(maxBytes / 2), maxWaitMs: 0 };
    const first = await this.fetch(positions.slice(0, half), limits, signal);
    return [...first, ...(await this.fetch(positions.slice(half), limits, signal))];
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  #connect(): Connection {
    if (this.#isClosed) throw closedError();
    const address = this.#cluster.addressOf(this.#broker);
    if (this.#connection?.isOpen && addressText(this.#connection.address) === addressText(address)) return this.#connection;
    this.#connection?.close();
    this.#session.restart();
    this.#connection = this.#cluster.connect(address);
    this.connections++;
    return this.#connection;
  }

  async #fetch<P extends FetchPosition>(
    connection: Connection,
    positions: readonly P[],
    { maxBytes, maxWaitMs }: FetchLimits,
    signal: AbortSignal,
  ): Promise<FetchedPartition<P>[]> {
    const version = connection.versionOf(fetch, positions.every(({ topicId }) => topicId !== '') ? undefined : LAST_WITH_NAMES);
    if (version === undefined) throw connection.error('does not offer Fetch in a version that this broker knows.');
    const options = {
      version,
      timeoutMs: maxWaitMs + this.#cluster.options.requestTimeoutMs,
      maxBytes: maxBytes + MAX_BATCH_BYTES + (positions.length + 1) * PARTITION_BYTES,
      tooLarge: () => new OversizedResponse('LINK_SOURCE_FAILED', 'The source has a batch that a link cannot read.'),
    };
    const fixed = { replicaId: CONSUMER, maxWaitMs, minBytes: 1, maxBytes, isolationLevel: READ_UNCOMMITTED };
    const { environment } = this.#cluster.options;
    for (let deadlineMs: number | undefined; deadlineMs === undefined || environment.monotonicMs() < deadlineMs;) {
      const changes = this.#session.request(positions, Math.min(maxBytes, this.#maxPartitionBytes), version > LAST_WITH_NAMES);
      const response = await connection.send(fetch, { ...fixed, ...changes }, signal, options);
      if (SESSION_ERRORS.has(response.errorCode) && changes.sessionEpoch !== 0) {
        this.#session.restart();
        continue;
      }
      connection.check('to fetch', response);
      const fetched = this.#session.response(positions, response);
      // When a quota is exceeded, Kafka sends an empty response with a throttle time. Repeat the fetch in that case, because the session
      // would fill in the old high watermarks, which would hide the lag.
      if (response.throttleTimeMs <= 0 || response.responses.length > 0 || connection.isFlotilla) return fetched;
      deadlineMs ??= environment.monotonicMs() + MAX_THROTTLED_MS;
    }
    throw connection.error(`has throttled every fetch for ${MAX_THROTTLED_MS / 1000} s. Raise the quota of the link's user there.`);
  }
}

function oversizedBatch({ offset }: FetchPosition): FlotillaError {
  return new FlotillaError('MESSAGE_TOO_LARGE', `The source's batch at offset ${offset} has more than ${MAX_BATCH_BYTES} bytes.`);
}
