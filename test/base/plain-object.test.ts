import { runInNewContext, runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isPlainObject } from '../../src/base/realms.ts';

test.each([
  ['this realm', runInThisContext],
  ['another realm', runInNewContext],
])('only objects without a class are plain in %s', (_, run) => {
  expect(run('[{}, Object.create(null)]').every(isPlainObject)).toBe(true);
  expect(run('[null, 1, [], new Date(), new Map(), new (class {})()]').some(isPlainObject)).toBe(false);
});
