import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { LINK_FINDING_KINDS } from '../../src/contracts/link-health.ts';
import { mirrorPartitionStates } from '../../src/contracts/links.ts';

const textOf = (folder: string, isWanted: (name: string) => boolean) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter(isWanted)
    .map((name) => readFileSync(join(root, folder, name), 'utf8'))
    .join('');

it('the manual names every state of a mirror, and every kind of finding about links', () => {
  const code = textOf('src/features/links', (name) => name.endsWith('.ts'));
  const kinds = Array.from(code.matchAll(/'(?:error|warning|info)',\s*'([a-z-]+)',(?!\s*'info'\])/g), ([, kind]) => kind);
  const manual = textOf('docs/reference', (name) => name.startsWith('link-'));
  expect(kinds).toContain('two-replicas');
  expect([...kinds, ...LINK_FINDING_KINDS, ...mirrorPartitionStates].filter((word) => !manual.includes(`\`${word}\``))).toEqual([]);
});
