import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { fromBase64, fromLenientBase64 } from '../../src/base/base64.ts';

it('decodes what was encoded', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(fromBase64(bytes.toBase64())).toEqual(bytes);
    }),
  );
});

it.each(['A', 'AA=A', 'A===', 'AA-_', 'AAA\n', 'AA', 'AAA', '====', 'AA==AAAA', 'AAA\u0141'])('refuses %j', (text) =>
  expect(fromBase64(text)).toBeUndefined(),
);

it('leniently decodes base64url and broken lines, with or without padding', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.constantFrom('base64', 'base64url'), fc.nat(8), (bytes, alphabet, at) => {
      const text = Buffer.from(bytes).toString(alphabet as BufferEncoding);
      expect(fromLenientBase64(text)).toEqual(bytes);
      expect(fromLenientBase64(` ${text.slice(0, at)} \r\n\t ${text.slice(at)}\n`)).toEqual(bytes);
    }),
  );
});

it.each(['A', 'A =', 'AAAAA', 'AA=A', 'AA===', 'no!', 'AAA\u0141', 'red wine', 'AA\tAA'])('refuses %j even leniently', (text) => {
  expect(fromLenientBase64(text)).toBeUndefined();
});
