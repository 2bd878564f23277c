/** The types that the readers of a source's batches share. */
import type { CompressionTable } from '../../../record/compression.ts';
import type { BatchHeader, Crc32c } from '../../../record/types.ts';

/** One validated batch from a link's source. */
export interface SourceBatch {
  readonly header: BatchHeader;
  /** The batch to append, or undefined if compaction has removed all its records. */
  readonly bytes: Uint8Array | undefined;
}

/** The codecs and the size limit with which a source's batches are validated. */
export interface BatchRules {
  readonly crc32c: Crc32c;
  readonly compression: CompressionTable;
  readonly largestBatchBytes: number;
  /** Messages in an older format are left out below this offset, so that no converted batch spans it. Default: 0. */
  readonly convertFrom?: number;
}
