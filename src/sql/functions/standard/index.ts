/** PostgreSQL's functions, except those that ksqlDB has with the same results. */
import type { SqlFunction } from '../definition.ts';
import { LISTS } from './aggregates/lists.ts';
import { PERCENTILES } from './aggregates/percentiles.ts';
import { STATISTICS } from './aggregates/statistics.ts';
import { SUMS } from './aggregates/sums.ts';
import { ARRAY_FUNCTIONS } from './arrays.ts';
import { CHOICE_FUNCTIONS } from './choices.ts';
import { CONCATENATIONS } from './concatenation.ts';
import { ENCODING_FUNCTIONS } from './encodings.ts';
import { JSON_READERS } from './json.ts';
import { JSON_BUILDERS } from './json-building.ts';
import { NUMBER_FUNCTIONS } from './numbers.ts';
import { PATTERN_FUNCTIONS } from './patterns/index.ts';
import { POWER_FUNCTIONS } from './powers.ts';
import { GENERATE_SERIES } from './series.ts';
import { TEMPLATE_FUNCTIONS } from './templates.ts';
import { TEXT_FUNCTIONS } from './text.ts';
import { TIME_FUNCTIONS } from './times/index.ts';

export const STANDARD_FUNCTIONS: readonly SqlFunction[] = [
  ...NUMBER_FUNCTIONS,
  ...POWER_FUNCTIONS,
  ...TEXT_FUNCTIONS,
  ...CONCATENATIONS,
  ...PATTERN_FUNCTIONS,
  ...ENCODING_FUNCTIONS,
  ...TIME_FUNCTIONS,
  ...TEMPLATE_FUNCTIONS,
  ...CHOICE_FUNCTIONS,
  ...ARRAY_FUNCTIONS,
  GENERATE_SERIES,
  ...JSON_READERS,
  ...JSON_BUILDERS,
  ...SUMS,
  ...STATISTICS,
  ...PERCENTILES,
  ...LISTS,
].map((each) => ({ ...each, isStandard: true }));
