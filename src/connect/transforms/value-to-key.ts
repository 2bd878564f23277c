/** ValueToKey: makes a key from fields of the value. */
import { defineTransform } from '../api/plugin.ts';
import type { Schema } from '../api/record.ts';
import { KAFKA_PACKAGE, notEmpty, REPLACE_NULL } from './parts.ts';
import { bySchema, copyFields, keySchemaOf, own, requiredField, structOf } from './structs.ts';

export const valueToKey = defineTransform({
  name: 'value-to-key',
  classes: [`${KAFKA_PACKAGE}.ValueToKey`],
  doc: 'Replaces the key with a struct of fields from the value.',
  config: { fields: { type: 'list', doc: 'The fields of the new key.', check: notEmpty }, ...REPLACE_NULL },
  create(config) {
    const names = [...new Set(config.fields)];
    const schemaOf = bySchema((schema): Schema => {
      const fields = names.map((name) => ({ name, schema: keySchemaOf(requiredField(schema, name, 'value', 'fields').schema) }));
      return { type: 'struct', fields };
    });
    return (record) => {
      const struct = structOf({ schema: record.valueSchema, value: record.value }, 'value');
      const keySchema = record.valueSchema && schemaOf(record.valueSchema);
      const key = keySchema
        ? copyFields(struct, keySchema.fields, config['replace.null.with.default'])
        : Object.fromEntries(names.map((name) => [name, own(struct, name)]));
      return { ...record, keySchema, key };
    };
  },
});
