/** The functions that every query may call. */

import { AGGREGATES } from './aggregates/index.ts';
import type { Functions, SqlFunction } from './definition.ts';
import { SCALAR_FUNCTIONS } from './scalars/index.ts';
import { TABLE_FUNCTIONS } from './tables.ts';
import { TIME_FUNCTIONS } from './times/index.ts';

const LISTS: readonly (readonly SqlFunction[])[] = [SCALAR_FUNCTIONS, TIME_FUNCTIONS, AGGREGATES, TABLE_FUNCTIONS];

export const BUILT_IN: Functions = new Map(LISTS.flat().map((each) => [each.name, each]));
