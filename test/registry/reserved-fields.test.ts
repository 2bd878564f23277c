import { expect, test } from 'vitest';
import { Caller, order } from './caller.ts';

const reserving = (names: string) => ({ metadata: { properties: { 'confluent:reserved': names } } });

test.each([
  ['AVRO', (field: string) => order(field).schema],
  ['JSON', (field: string) => JSON.stringify({ type: 'object', properties: { [field]: { type: 'integer' } } })],
  ['PROTOBUF', (field: string) => `syntax = "proto3"; message M { int32 ${field} = 1; message Inner { int32 ssn = 1; } }`],
])('with validateFields, a schema of the type %s keeps its reserved fields unused', async (schemaType, text) => {
  const api = new Caller();
  const schema = (field: string, more = {}) => ({ schemaType, schema: text(field), ...more });
  const refusal = async (body: object) => (await api.refused('POST /subjects/a/versions', body)).message;
  await api.ok('PUT /config/a', { compatibility: 'NONE', validateFields: true });
  await api.register('a', schema('id', reserving('ssn, pin')));
  expect(await refusal(schema('ssn'))).toMatch(/has the field 'ssn'/);
  expect(await refusal(schema('total', reserving('ssn')))).toMatch(/'pin' must stay/);
  await api.register('a', schema('total'));
  await api.register('unchecked', schema('ssn', reserving('ssn')));
});
