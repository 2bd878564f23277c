import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, test } from 'vitest';

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

test('the page preloads exactly the modules that main.ts imports, directly or not', () => {
  const imported = new Set(['src/console/main.ts']);
  for (const path of imported)
    for (const [, target = ''] of read(path).matchAll(/^(?:import|export) (?!type )[^;]*? from '(\.[^']+)';/gm))
      imported.add(posix.join(posix.dirname(path), target));
  const links = read('src/console/index.html').matchAll(/rel="modulepreload" href="(src\/[^"]+)\.js"/g);
  expect([...links].map(([, path]) => `${path}.ts`).sort()).toEqual([...imported].slice(1).sort());
});
