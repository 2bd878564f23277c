import { afterEach, expect, test, vi } from 'vitest';
import { freePorts } from './processes.ts';

afterEach(() => vi.restoreAllMocks());

test('ports that were handed out are not handed out again, although nothing listens on them yet', async () => {
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  const first = await freePorts(20);
  const second = await freePorts(3);
  expect(second >= first + 20 || second + 3 <= first, `${first} and ${second}`).toBe(true);
});
