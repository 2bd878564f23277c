/** The functions that every query may call. */

import { AGGREGATES } from './aggregates/index.ts';
import type { Functions, SqlFunction } from './definition.ts';
import { TABLE_FUNCTIONS } from './tables.ts';
import { TIME_FUNCTIONS } from './times/index.ts';

const LISTS: readonly (readonly SqlFunction[])[] = [TIME_FUNCTIONS, AGGREGATES, TABLE_FUNCTIONS];

export const BUILT_IN: Functions = new Map(LISTS.flat().map((each) => [each.name, each]));
