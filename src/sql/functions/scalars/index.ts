/** The scalar functions, except those of dates and times. */
import type { SqlFunction } from '../definition.ts';
import { ARRAY_FUNCTIONS } from './arrays.ts';
import { CHOICE_FUNCTIONS } from './choices.ts';
import { ENCODING_FUNCTIONS } from './encodings.ts';
import { JSON_FUNCTIONS } from './json.ts';
import { LAMBDA_FUNCTIONS } from './lambdas.ts';
import { MAP_FUNCTIONS } from './maps.ts';
import { MASK_FUNCTIONS } from './masks.ts';
import { NUMBER_FUNCTIONS } from './numbers.ts';
import { PATTERN_FUNCTIONS } from './patterns.ts';
import { ROUNDING_FUNCTIONS } from './rounding.ts';
import { TEXT_FUNCTIONS } from './text.ts';
import { URL_FUNCTIONS } from './urls.ts';

export const SCALAR_FUNCTIONS: readonly SqlFunction[] = [
  ...NUMBER_FUNCTIONS,
  ...ROUNDING_FUNCTIONS,
  ...TEXT_FUNCTIONS,
  ...MASK_FUNCTIONS,
  ...PATTERN_FUNCTIONS,
  ...ENCODING_FUNCTIONS,
  ...ARRAY_FUNCTIONS,
  ...MAP_FUNCTIONS,
  ...LAMBDA_FUNCTIONS,
  ...JSON_FUNCTIONS,
  ...URL_FUNCTIONS,
  ...CHOICE_FUNCTIONS,
];
