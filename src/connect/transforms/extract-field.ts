/** ExtractField and its opposite, HoistField. */
import type { Data, Field, Schema, Value } from '../api/record.ts';
import { defineForParts, REPLACE_NULL } from './parts.ts';
import { bySchema, fieldSubject, own, read, requiredField, structOf } from './structs.ts';

/** Matches one step of a path. A step in backticks ends at an unescaped backtick that is followed by a dot or the end. */
const STEP = /(?:`(.*?)(?<!\\)`|(?!`)([^.]*))(\.|$)/sy;

export const extractField = defineForParts({
  name: 'extract-field',
  className: 'ExtractField',
  doc: (part) => `Replaces the ${part} with one of its fields.`,
  config: {
    field: { type: 'string', doc: 'The field to extract.' },
    'field.syntax.version': {
      type: 'enum',
      values: ['V1', 'V2'],
      default: 'V1',
      doc: 'With V2, `field` is a path such as a.b, and a name that holds a dot goes in backticks.',
    },
    ...REPLACE_NULL,
  },
  check: (config) =>
    config['field.syntax.version'] === 'V2' && parseFieldPath(config.field) === undefined
      ? [{ key: 'field', message: 'Expected a path such as a.b or `a.b`.c, with each backtick closed.' }]
      : [],
  create(config, { part }) {
    const path = config['field.syntax.version'] === 'V2' ? (parseFieldPath(config.field) as string[]) : [config.field];
    const subjects = [part, ...path.map(fieldSubject)];
    const fieldsOf = bySchema((schema) => {
      const fields: Field[] = [];
      for (const [at, name] of path.entries())
        fields.push(requiredField(fields.at(-1)?.schema ?? schema, name, subjects[at] ?? part, 'field'));
      return fields;
    });
    return ({ schema, value: whole }) => {
      if (whole !== null) structOf({ schema, value: whole }, part);
      const fields = schema && fieldsOf(schema);
      let value: Value = whole;
      for (let at = 0; at < path.length && value !== null; at++) {
        const struct = structOf({ value }, subjects[at] ?? part);
        const field = fields?.[at];
        value = field ? read(struct, field, config['replace.null.with.default']) : own(struct, path[at] as string);
      }
      return { schema: fields?.at(-1)?.schema, value };
    };
  },
});

export const hoistField = defineForParts({
  name: 'hoist-field',
  className: 'HoistField',
  doc: (part) => `Wraps the ${part} in a struct with one field.`,
  config: { field: { type: 'string', doc: 'The name of the new field.' } },
  create({ field }) {
    const schemaOf = bySchema((schema): Schema => ({ type: 'struct', fields: [{ name: field, schema }] }));
    return ({ schema, value }): Data => ({ schema: schema && schemaOf(schema), value: { [field]: value } });
  },
});

/** Splits a V2 field path into its steps. Returns undefined if it is empty, or if a backtick is not closed. */
function parseFieldPath(text: string): string[] | undefined {
  if (text === '') return undefined;
  const steps: string[] = [];
  STEP.lastIndex = 0;
  for (let step = STEP.exec(text); step !== null; step = STEP.exec(text)) {
    steps.push(step[1]?.replaceAll('\\`.', '`.') ?? step[2] ?? '');
    if (step[3] === '') return steps;
  }
  return undefined;
}
