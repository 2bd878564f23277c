/** The converters that every worker has. */
import { parseText } from '../../values/json/format.ts';
import { utf8Of } from '../../values/primitives.ts';
import { type ConverterDefinition, defineConverter } from '../api/plugin.ts';
import type { Value } from '../api/record.ts';

export const converters: readonly ConverterDefinition[] = [
  defineConverter({
    name: 'json',
    classes: ['org.apache.kafka.connect.json.JsonConverter'],
    doc: 'Plain JSON.',
    config: { 'schemas.enable': { type: 'boolean', default: null, doc: 'Whether the JSON has an envelope.' } },
    create: () => ({
      read: (_, bytes) => ({ value: bytes === null ? null : (parseText(utf8Of(bytes)) as Value) }),
      write: (_, __, value) => (value === null ? null : JSON.stringify(value)),
    }),
  }),
  defineConverter({
    name: 'string',
    classes: ['org.apache.kafka.connect.storage.StringConverter', 'org.apache.kafka.connect.storage.SimpleHeaderConverter'],
    doc: 'Text.',
    config: {},
    create: () => ({
      read: (_, bytes) => ({ value: bytes === null ? null : utf8Of(bytes) }),
      write: (_, __, value) => (value === null ? null : String(value)),
    }),
  }),
];
