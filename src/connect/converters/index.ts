/** The converters that every worker has. */
import type { ConverterDefinition } from '../api/plugin.ts';
import { headerConverter } from './headers.ts';
import { jsonConverter } from './json/converter.ts';
import { scalarConverters } from './scalars.ts';

export const converters: readonly ConverterDefinition[] = [jsonConverter, ...scalarConverters, headerConverter];
