/** The aggregate functions. */
import type { SqlFunction } from '../definition.ts';
import { ARRIVALS } from './arrivals.ts';
import { COLLECTIONS } from './collections.ts';
import { COUNT_DISTINCT } from './distinct.ts';
import { EXTREMES } from './extremes.ts';
import { STATISTICS } from './statistics.ts';
import { SUMS } from './sums.ts';

export const AGGREGATES: readonly SqlFunction[] = [...SUMS, COUNT_DISTINCT, ...STATISTICS, ...EXTREMES, ...ARRIVALS, ...COLLECTIONS];
