/** What a client has done so far. Everything counts from its start on, handles that are closed included, but for what is told as of now. */
export interface ClientStatistics {
  readonly sent: {
    /** Records and batches that were acknowledged. */
    readonly records: number;
    readonly batches: number;
    /** Of these batches, compressed. */
    readonly bytes: number;
    /** Records that were not acknowledged. */
    readonly failed: number;
    /** Batches that were sent more than once, by how often. */
    readonly retries: number;
    /** Bytes that are not acknowledged now. */
    readonly bufferedBytes: number;
  };
  readonly received: {
    /** Records that were decoded. */
    readonly records: number;
    /** Bytes that came from brokers. */
    readonly bytes: number;
    /** Bytes that came and were not read, now. */
    readonly unreadBytes: number;
    /** Records that are committed and not read, now, of all consumers and subscriptions. */
    readonly lag: number;
  };
  /** Milliseconds in which at least one broker held this client back, because it was over a quota. */
  readonly throttledMs: number;
  readonly underWay: {
    /** Calls that wait for their answers now. */
    readonly calls: number;
    /** Streams to brokers that are open now. */
    readonly streams: number;
  };
}

/** What is told as of now. */
export interface Present extends Pick<ClientStatistics, 'underWay'> {
  readonly bufferedBytes: number;
  readonly unreadBytes: number;
  readonly lag: number;
}

/** Counts as the handles go. */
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

  /** Waits that overlap count once. */
  throttled(durationMs: number, nowMs: number): void {
    const fromMs = Math.max(nowMs, this.#throttledUntilMs);
    this.#throttledUntilMs = Math.max(fromMs, nowMs + durationMs);
    this.#throttledMs += this.#throttledUntilMs - fromMs;
  }

  snapshot({ bufferedBytes, unreadBytes, lag, underWay }: Present): ClientStatistics {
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
      underWay,
    };
  }
}
