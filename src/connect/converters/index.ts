/** The converters that every worker has. Those that need a large format load it in `create`. */
import type { ConverterDefinition } from '../api/plugin.ts';
import { documentConverters } from './documents/definitions.ts';
import { headerConverter } from './headers.ts';
import { jsonConverter } from './json/converter.ts';
import { registryConverters } from './registry/definitions.ts';
import { scalarConverters } from './scalars.ts';

export const converters: readonly ConverterDefinition[] = [
  jsonConverter,
  ...scalarConverters,
  headerConverter,
  ...registryConverters,
  ...documentConverters,
];
