/** The codecs that need native packages. The SDK package exports each one separately, for users who have installed its library. */
import type { Compression } from '../../record/types.ts';
import { lz4Compression } from './lz4.ts';
import { snappyCompression } from './snappy.ts';

export const nativeCompressions: readonly Compression[] = [lz4Compression, snappyCompression];
