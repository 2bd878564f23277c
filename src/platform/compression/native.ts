/** The codecs that use native packages where those load. The SDK package exports each one separately. */
import type { Compression } from '../../record/types.ts';
import { lz4Compression } from './lz4.ts';
import { snappyCompression } from './snappy.ts';

export const nativeCompressions: readonly Compression[] = [lz4Compression, snappyCompression];
