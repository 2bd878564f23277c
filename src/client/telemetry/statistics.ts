/**
 * A client's statistics. Counters are totals since the client connected, including closed producers and consumers. Fields described as
 * current are gauges.
 */
export interface ClientStatistics {
  readonly sent: {
    /** Records and batches that were acknowledged. */
    readonly records: number;
    readonly batches: number;
    /** The size of these batches after compression. */
    readonly bytes: number;
    /** Records that failed without an acknowledgement. */
    readonly failed: number;
    /** The number of times that batches were sent again. */
    readonly retries: number;
    /** The bytes that are currently not acknowledged. */
    readonly bufferedBytes: number;
  };
  readonly received: {
    /** Records that were decoded. */
    readonly records: number;
    /** Bytes received from brokers. */
    readonly bytes: number;
    /** The bytes that are currently buffered and not yet read. */
    readonly unreadBytes: number;
    /** The committed records that are currently unread, across all consumers and subscriptions. */
    readonly lag: number;
  };
  /** The milliseconds during which at least one broker throttled this client for exceeding a quota. */
  readonly throttledMs: number;
  readonly inFlight: {
    /** The calls that are currently in flight. */
    readonly calls: number;
    /** The streams to brokers that are currently open. */
    readonly streams: number;
  };
}

/** The gauges among the statistics. */
export interface Gauges extends Pick<ClientStatistics, 'inFlight'> {
  readonly bufferedBytes: number;
  readonly unreadBytes: number;
  readonly lag: number;
}

/** The counters that producers and consumers update. */
export class Counts {
  sentRecords = 0;
  sentBatches = 0;
  sentBytes = 0;
  failedRecords = 0;
  retries = 0;
  receivedRecords = 0;
  receivedBytes = 0;
  #throttledMs = 0;
  #throttledUntilMs = 0;

  /** Adds a throttle to the total time. Overlapping throttles count once. */
  throttled(durationMs: number, nowMs: number): void {
    const fromMs = Math.max(nowMs, this.#throttledUntilMs);
    this.#throttledUntilMs = Math.max(fromMs, nowMs + durationMs);
    this.#throttledMs += this.#throttledUntilMs - fromMs;
  }

  snapshot({ bufferedBytes, unreadBytes, lag, inFlight }: Gauges): ClientStatistics {
    return {
      sent: {
        records: this.sentRecords,
        batches: this.sentBatches,
        bytes: this.sentBytes,
        failed: this.failedRecords,
        retries: this.retries,
        bufferedBytes,
      },
      received: { records: this.receivedRecords, bytes: this.receivedBytes, unreadBytes, lag },
      throttledMs: Math.round(this.#throttledMs),
      inFlight,
    };
  }
}
