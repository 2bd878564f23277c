import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { sidebarOf, siteFiles } from '../scripts/site/pages.ts';
import { TemporaryDirectory } from './processes.ts';

function siteOf(sources: Record<string, string>) {
  using directory = new TemporaryDirectory();
  for (const [path, text] of Object.entries(sources)) {
    mkdirSync(dirname(directory.join(path)), { recursive: true });
    writeFileSync(directory.join(path), text);
  }
  const tracked = Object.keys(sources).filter((path) => !path.includes('untracked'));
  return siteFiles(directory.path, tracked);
}

test('the site has what the links reach, and leaves code and other sites alone', () => {
  const kept = '[web](https://example.com) [here](#top) `f[0](x)`\n```\nf[0](x)\n```';
  const files = siteOf({ 'README.md': `[a](code#b) <img src="a.png"> ${kept}`, 'a.png': '', 'code/a.ts': 'f[0](x)', 'unlinked.md': '' });
  expect([...files.keys()]).toEqual(['index.md', 'code/index.md', 'a.png', 'code/a-ts.md']);
  expect(files.get('index.md')).toBe(`[a](/code/index.md#b) <img src="/a.png"> ${kept}`);
  expect(files.get('code/a-ts.md')).toContain('````ts\nf[0](x)\n````');
});

test('a linked folder brings no untracked file into the site', () => {
  const files = siteOf({ 'README.md': '[a](code)', 'code/untracked.key': '' });
  expect([...files.keys()]).toEqual(['index.md', 'code/index.md']);
});

test('a broken link fails the build', () => {
  expect(() => siteOf({ 'README.md': '[a](gone.md)' })).toThrow('README.md links to gone.md');
});

test("the sidebar follows the manual's index, and lists a page once", () => {
  const files = siteOf({
    'README.md': '[manual](docs)',
    'docs/README.md': '# Manual\n## Use\n[a](a.md) [again](a.md#b)\n## Run\n[a](a.md) [c](a/c.md)',
    'docs/a.md': '# A\n[b](a/b.md) [c](a/c.md)',
    'docs/a/b.md': '# B',
    'docs/a/c.md': '# C',
  });
  expect(sidebarOf(files)).toMatchObject([
    { text: 'Use', items: [{ text: 'A', link: '/docs/a.md', items: [{ text: 'B' }] }] },
    { text: 'Run', items: [{ text: 'C' }] },
  ]);
});
