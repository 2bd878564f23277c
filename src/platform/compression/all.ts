import type { Compression } from '../../record/types.ts';
import { nodeCompressions } from './codecs.ts';
import { lz4Compression } from './lz4.ts';
import { snappyCompression } from './snappy.ts';

/** Every codec of Kafka's record batches. The packages for lz4 and snappy load when their codec is first used. */
export const allCompressions: readonly Compression[] = [...nodeCompressions, lz4Compression, snappyCompression];
