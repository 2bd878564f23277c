/** The loads that applications make, and what a client must offer to run them. */

export interface Load {
  readonly partitions: number;
  /** The size of a value. */
  readonly bytes: number;
  /** Whether each record has a random key. */
  readonly isKeyed: boolean;
  /** `batch.size` of Java's client. The SDK keeps its default. */
  readonly batchBytes: number;
  /** `buffer.memory` of Java's client. The SDK keeps its default. */
  readonly bufferBytes: number;
  /** Each has its own connections. With more than one, each waits for a record before it sends the next. */
  readonly producers: number;
  /** Records a second, which a consumer then reads and times. 0 means as fast as possible, timed by their acknowledgements. */
  readonly rate: number;
  /** Set to flush the producer after each so many records. */
  readonly flushRecords?: number;
  /** Set to time a load with a rate by its acknowledgements, without a consumer. */
  readonly isUnread?: boolean;
  /** The goal for Flotilla's rate, as a multiple of Kafka's. A load with a fixed rate is judged by its p99. */
  readonly goal: number;
}

const USUAL = { partitions: 24, bytes: 200, isKeyed: true, batchBytes: 16_384, bufferBytes: 32 << 20, producers: 1, rate: 0 };
const LARGE = { ...USUAL, partitions: 3, bytes: 1_024, isKeyed: false };

export const LOADS = {
  bulk: { ...LARGE, batchBytes: 262_144, goal: 1.25 },
  defaults: { ...LARGE, goal: 2 },
  'keyed-100': { ...USUAL, partitions: 100, goal: 1.5 },
  services: { ...USUAL, producers: 32, goal: 1.5 },
  'end-to-end': { ...USUAL, rate: 2_000, goal: 1 },
  'keyed-1000': { ...USUAL, partitions: 1_000, goal: 5 },
  'buffered-1000': { ...USUAL, partitions: 1_000, bufferBytes: 128 << 20, goal: 1 },
  'flushed-1000': { ...USUAL, partitions: 1_000, flushRecords: 2_048, goal: 1 },
} as const satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

/** The records that arrived in a span of time, and their latency. */
export interface Window {
  readonly records: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** A client that runs one load at a time. A failed send makes its next call reject. */
export interface LoadClient {
  /** The process that it runs in. */
  readonly pid: number;
  /** Resolves once every partition has taken a record, and the load runs. */
  startLoad(topic: string, load: Load): Promise<void>;
  /** Returns what has arrived since the last call. */
  takeWindow(): Promise<Window>;
  stopLoad(): Promise<void>;
}
