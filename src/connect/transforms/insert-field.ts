/** InsertField: adds fields with a record's topic, partition, offset or timestamp, or with a fixed text. */
import { put } from '../../values/types.ts';
import { DataError } from '../api/errors.ts';
import type { ConnectRecord, Schema, Value } from '../api/record.ts';
import { withSafeCause } from '../api/safe-cause.ts';
import { defineForParts, REPLACE_NULL } from './parts.ts';
import { bySchema, draftOf, withFields } from './structs.ts';
import { TIMESTAMP_SCHEMA } from './timestamp-converter.ts';

const KINDS = ['topic', 'partition', 'offset', 'timestamp', 'static'] as const;
const SCHEMAS: Readonly<Record<(typeof KINDS)[number], Schema>> = {
  topic: { type: 'string' },
  partition: { type: 'int32' },
  offset: { type: 'int64' },
  timestamp: TIMESTAMP_SCHEMA,
  static: { type: 'string' },
};

const fieldFor = (what: string) =>
  ({ type: 'string', default: null, importance: 'medium', doc: `The field for ${what}. A \`!\` at its end makes it required.` }) as const;

export const insertField = defineForParts({
  name: 'insert-field',
  className: 'InsertField',
  doc: (part) => `Adds fields to the ${part}, with the record's topic, partition, offset or timestamp, or with a fixed text.`,
  config: {
    'topic.field': fieldFor('the topic'),
    'partition.field': fieldFor('the partition'),
    'offset.field': fieldFor('the offset, in a sink'),
    'timestamp.field': fieldFor('the timestamp'),
    'static.field': fieldFor('`static.value`'),
    'static.value': { type: 'string', default: null, importance: 'medium', doc: 'The fixed text.' },
    ...REPLACE_NULL,
  },
  check(config) {
    if (!KINDS.some((kind) => config[`${kind}.field`]))
      return [{ key: 'static.field', message: `Set at least one of ${KINDS.map((kind) => `${kind}.field`).join(', ')}.` }];
    const isMissing = config['static.field'] && config['static.value'] === undefined;
    return isMissing ? [{ key: 'static.value', message: 'This key is required, because static.field is set.' }] : [];
  },
  create(config, { part }) {
    const added = KINDS.flatMap((kind) => {
      const spec = config[`${kind}.field`];
      return spec ? [{ kind, name: spec.replace(/[?!]$/, ''), schema: { ...SCHEMAS[kind], optional: !spec.endsWith('!') } }] : [];
    });
    const fields = added.map(({ name, schema }) => ({ name, schema }));
    const schemaOf = bySchema((schema) => withFields(schema, [...(schema.fields ?? []), ...fields]));
    const contentOf = (kind: (typeof KINDS)[number], record: ConnectRecord): Value | undefined => {
      if (kind !== 'offset' || record.offset !== undefined) return kind === 'static' ? config['static.value'] : record[kind];
      throw withSafeCause(new DataError("A source's record has no offset yet. Use `offset.field` only in a sink."));
    };
    return (data, record) => {
      if (data.value === null) return data;
      const value = draftOf(data, part, config['replace.null.with.default']);
      for (const { kind, name } of added) {
        const content = contentOf(kind, record);
        if (content !== undefined || data.schema !== undefined) put(value, name, content ?? null);
      }
      return { schema: data.schema && schemaOf(data.schema), value };
    };
  },
});
