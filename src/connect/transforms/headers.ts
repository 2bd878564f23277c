/** InsertHeader, DropHeaders and HeaderFrom. */

import { type Converter, type ConverterContext, defineTransform } from '../api/plugin.ts';
import type { Data, Header } from '../api/record.ts';
import { headerConverter } from '../converters/headers.ts';
import { defineForParts, KAFKA_PACKAGE, notEmpty, REPLACE_NULL } from './parts.ts';
import { fieldRenamer } from './replace-field.ts';
import { bySchema, own, read, requiredField, structOf } from './structs.ts';

export const insertHeader = defineTransform({
  name: 'insert-header',
  classes: [`${KAFKA_PACKAGE}.InsertHeader`],
  doc: 'Adds a header with a fixed value.',
  config: {
    header: { type: 'string', doc: 'The name of the header.' },
    'value.literal': { type: 'string', doc: 'Its value. It gets a type in the same way as a header that SimpleHeaderConverter reads.' },
  },
  create({ header: key, 'value.literal': literal }) {
    // This converter needs no context, and never waits.
    const converter = headerConverter.create({}, {} as ConverterContext) as Converter;
    const header = { key, ...(converter.read('', literal === 'null' ? null : new TextEncoder().encode(literal)) as Data) };
    return (record) => ({ ...record, headers: [...record.headers, header] });
  },
});

export const dropHeaders = defineTransform({
  name: 'drop-headers',
  classes: [`${KAFKA_PACKAGE}.DropHeaders`],
  doc: 'Removes headers.',
  config: { headers: { type: 'list', doc: 'The names of the headers.', check: notEmpty } },
  create({ headers }) {
    const names = new Set(headers);
    return (record) => ({ ...record, headers: record.headers.filter(({ key }) => !names.has(key)) });
  },
});

export const headerFrom = defineForParts({
  name: 'header-from',
  className: 'HeaderFrom',
  doc: (part) => `Copies or moves fields of the ${part} into headers.`,
  config: {
    fields: { type: 'list', doc: 'The fields.', check: notEmpty },
    headers: { type: 'list', doc: 'The name of the header for each field.', check: notEmpty },
    operation: { type: 'enum', values: ['move', 'copy'], doc: 'With `move`, the fields are removed.' },
    ...REPLACE_NULL,
  },
  check: ({ fields, headers }) =>
    fields.length === headers.length ? [] : [{ key: 'headers', message: `Give as many headers as fields, which is ${fields.length}.` }],
  create({ fields: names, headers: keys, operation, 'replace.null.with.default': withDefault }, { part }) {
    const fieldsOf = bySchema((schema) => names.map((name) => requiredField(schema, name, part, 'fields')));
    const without = fieldRenamer((name) => (names.includes(name) ? undefined : name), part, withDefault);
    return (data, record) => {
      const struct = structOf(data, part);
      const fields = data.schema && fieldsOf(data.schema);
      const added = keys.map((key, at): Header => {
        const field = fields?.[at];
        return { key, schema: field?.schema, value: field ? read(struct, field, withDefault) : own(struct, names[at] as string) };
      });
      return { ...(operation === 'move' ? without(data) : data), headers: [...record.headers, ...added] };
    };
  },
});
