/** Decoded records, and Kafka's RecordBatch v2 header. batch.ts decodes batches, and builder.ts builds them. */
export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface Record {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly offset: number;
}

/** The number of each codec in a batch's attributes, as in Kafka. */
export const CompressionCodec = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;
export type CompressionName = keyof typeof CompressionCodec;

export interface BatchHeader {
  readonly baseOffset: number;
  /** Bytes after the length field: the whole batch is batchLength + 12. */
  readonly batchLength: number;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly attributes: number;
  readonly compression: CompressionName | undefined;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly isTransactional: boolean;
  readonly isControl: boolean;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  /** The id of an idempotent or transactional producer, or -1 if there is none. */
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

/**
 * A codec. Both methods are synchronous, so that they behave the same in simulation. `decompress` throws if the output exceeds `maxBytes`,
 * to stop decompression bombs.
 */
export interface Compression {
  readonly name: CompressionName;
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, maxBytes: number): Uint8Array;
}

/** CRC32C, continuing from `seed`. */
export type Crc32c = (bytes: Uint8Array, seed?: number) => number;
