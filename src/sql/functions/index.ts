/** The functions that every query may call. */
import type { Functions, SqlFunction } from './definition.ts';

const LISTS: readonly (readonly SqlFunction[])[] = [];

export const BUILT_IN: Functions = new Map(LISTS.flat().map((each) => [each.name, each]));
