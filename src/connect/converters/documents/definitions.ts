/** The converters for which a record is one row of CSV or one XML document. */
import type { FileFormats } from '../../api/formats.ts';
import { type ConverterDefinition, defineConverter } from '../../api/plugin.ts';
import { CSV_KEYS, XML_KEYS } from './keys.ts';

export const documentConverters: readonly ConverterDefinition[] = [
  defineConverter({
    name: 'csv',
    doc: 'One row of CSV for each record, without a header.',
    config: CSV_KEYS,
    check({ columns, 'schema.content': content }) {
      if (content === '') return [];
      if (columns.length > 0) return [{ key: 'columns', message: 'Set either this or `schema.content`.' }];
      return JSON.parse(content).type === 'struct' ? [] : [{ key: 'schema.content', message: 'The schema of a row is a struct.' }];
    },
    create: async (config, { part }) => (await import('./csv.ts')).csvConverter(config, part),
  }),
  defineConverter({
    name: 'xml',
    doc: 'One XML document for each record.',
    config: XML_KEYS,
    create: async (config) => (await import('./xml.ts')).xmlConverter(config),
  }),
];

/** Loads the formats of whole files, which most connectors do not need. */
export async function fileFormats(): Promise<FileFormats> {
  return (await import('./files.ts')).FILE_FORMATS;
}
