import { expect, it } from 'vitest';
import { encoders } from '../../../src/http/api/records/encoding.ts';

it.each([' ', '\r\n', '\u00a0', '\u202f', '\u205f'])('a space within base64 is skipped and changes no byte: %j', (space) => {
  expect([...encoders.base64.encode(`aGVs${space}bG8=`)]).toEqual([...Buffer.from('hello')]);
});
