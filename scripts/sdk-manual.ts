/** Selects the pages of the manual that ship in the package `@flotilla/client`, and adapts their imports and links to it. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from './repository.ts';

const OVERVIEW = 'docs/sdk.md';
const GUIDES = 'docs/sdk';
const REFERENCE = ['docs/reference/sdk.md', 'docs/reference/transactions.md', 'docs/reference/typed-topics.md'];
const INSTALL_SECTION =
  '## Install\n\nThe SDK needs Node 26.15 or newer. It needs no install script, so you can install it with `--ignore-scripts`.\n\n';

/** Returns the text of each page, by its path in the package. The SDK's overview becomes the README. */
export function sdkManual(): Map<string, string> {
  const guides = readdirSync(join(root, GUIDES)).map((name) => `${GUIDES}/${name}`);
  const pages = [OVERVIEW, ...guides, ...REFERENCE];
  return new Map(pages.map((page) => [packagedPath(page), packagedText(page, pages)]));
}

function packagedPath(page: string): string {
  return page === OVERVIEW ? 'README.md' : posix.relative('docs', page);
}

function packagedText(page: string, shipped: readonly string[]): string {
  const original = readFileSync(join(root, page), 'utf8');
  const text = page === OVERVIEW ? original.replace(/^## Install\n[\s\S]*?(?=^## )/m, INSTALL_SECTION) : original;
  return withPackagedLinks(text, page, shipped).replaceAll("'flotilla/client", "'@flotilla/client");
}

/** Points the links of `page` at the pages' paths in the package. A link to a file that is not shipped becomes plain text. */
function withPackagedLinks(text: string, page: string, shipped: readonly string[]): string {
  return text.replaceAll(/\[([^\]]*)\]\(([^)#\s]+)(#[^)\s]*)?\)/g, (link, label: string, file: string, anchor = '') => {
    if (/^https?:/.test(file)) return link;
    const target = posix.join(posix.dirname(page), file);
    if (!shipped.includes(target)) return label;
    const path = posix.relative(posix.dirname(packagedPath(page)), packagedPath(target));
    return `[${label}](${path}${anchor})`;
  });
}
