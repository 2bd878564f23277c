/** SetSchemaMetadata: names a schema, or gives it a version. */
import { DataError } from '../api/errors.ts';
import type { Schema } from '../api/record.ts';
import { withSafeCause } from '../api/safe-cause.ts';
import { defineForParts, REPLACE_NULL } from './parts.ts';
import { bySchema, draftOf } from './structs.ts';

export const setSchemaMetadata = defineForParts({
  name: 'set-schema-metadata',
  className: 'SetSchemaMetadata',
  doc: (part) => `Sets the name or the version of the ${part}'s schema.`,
  config: {
    'schema.name': { type: 'string', default: null, importance: 'high', doc: 'The new name.' },
    'schema.version': { type: 'int', default: null, importance: 'high', doc: 'The new version.' },
    ...REPLACE_NULL,
  },
  check: (config) =>
    config['schema.name'] || config['schema.version'] !== undefined
      ? []
      : [{ key: 'schema.name', message: 'Set schema.name, schema.version or both.' }],
  create({ 'schema.name': name, 'schema.version': version, 'replace.null.with.default': withDefault }, { part }) {
    const schemaOf = bySchema((schema): Schema => ({ ...schema, name: name || schema.name, version: version ?? schema.version }));
    return (data) => {
      const { schema, value } = data;
      if (schema !== undefined)
        return { schema: schemaOf(schema), value: schema.type === 'struct' && value !== null ? draftOf(data, part, withDefault) : value };
      if (value === null) return data;
      throw withSafeCause(
        new DataError(`The ${part} has no schema. Use a converter or a source that gives it one, or remove this transform.`),
      );
    };
  },
});
