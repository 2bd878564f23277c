import { expect, it } from 'vitest';
import { encoders } from '../../../src/http/api/records/encoding.ts';

it.each([' ', '\t', '\u00a0', '\u202f', '\u205f'])(
  'a space around a line of base64 changes no byte, and one inside a line is refused: %j',
  (space) => {
    expect([...encoders.base64.encode(`aGVs${space}\n${space}bG8=`)]).toEqual([...Buffer.from('hello')]);
    expect(() => encoders.base64.encode(`aGVs${space}bG8=`)).toThrow('is not base64');
  },
);
