/** An example of a key or value, made from its schema. */
import { FlotillaError } from '../../../base/errors.ts';
import { exampleOf } from '../../../values/example.ts';
import { PLAIN } from '../../../values/json/format.ts';
import { toJson } from '../../../values/json/write.ts';
import { JSON_TYPE } from '../../../values/types.ts';
import { choiceOf, schemaEncoder } from './encoding.ts';
import type { Gateway } from './gateway.ts';
import type { ExampleInput, ExampleResponse } from './shapes.ts';

/** Throws INVALID_SCHEMA, or the errors of `schemaEncoder`. */
export async function example(gateway: Gateway, input: ExampleInput): Promise<ExampleResponse> {
  const { topic, part = 'value', subject, message } = input;
  const { type = JSON_TYPE, schema } = await schemaEncoder(gateway, topic, part, { ...choiceOf(input.schema), subject, message });
  const value = exampleOf(type);
  if (value === undefined) throw new FlotillaError('INVALID_SCHEMA', 'Every value of this schema is too large for an example.');
  // JSON Schema wants a decimal as a number.
  return { example: toJson(type, value, schema?.parsed.type === 'JSON' ? PLAIN : { form: 'readable' }), schemaId: schema?.id ?? 0 };
}
