import { expect, it } from 'vitest';
import { recordOf } from '../../../connectors/rabbitmq/records.ts';

const headerOf = (id: unknown, config = {}) =>
  recordOf(config as never, { content: Buffer.of(), fields: {}, properties: { headers: { id } } } as never).headers?.at(-1)?.value;

it('a header that the library may have rounded fails, unless the user accepts that', () => {
  for (const id of [2 ** 53, -(2 ** 63), [{ inner: 2 ** 60 }], { '!': 'timestamp', value: 2 ** 60 }])
    expect(() => headerOf(id)).toThrow('The header id of a message has an integer beyond 2^53');
  for (const id of [2 ** 53 - 1, 1e300, '9007199254740993']) expect(headerOf(id)).toBe(id);
  expect(headerOf(2 ** 60, { 'rabbitmq.round.headers': true })).toBe(2 ** 60);
});
