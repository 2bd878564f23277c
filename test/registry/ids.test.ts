import { expect, test } from 'vitest';
import { Caller, order } from './caller.ts';
import { MemoryLog } from './memory-log.ts';

test('after a purge that left no other trace, new ids lie above those that the deleted records can have had', async () => {
  const log = new MemoryLog();
  const before = new Caller(log);
  for (const name of ['a', 'b', 'c']) await before.register(name, order(name));
  log.purge();
  expect(await new Caller(log).register('d', order('d'))).toBe(4);
  log.purge();
  expect(await before.register('e', order('e'))).toBe(5);
  expect(await before.ok('GET /subjects')).toEqual(['e']);
});
