import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { LIBRARIES } from '../../src/http/console-files.ts';

it('the console’s libraries are direct dependencies, because a strict installer hides all others', () => {
  const { dependencies } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const packages = LIBRARIES.map((path) => /^(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? path);
  expect(packages.filter((name) => !(name in dependencies))).toEqual([]);
});
