/** The places that spell the release's version. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './repository.ts';

const NUMBER = String.raw`(?:0|[1-9]\d*)`;
/** npm, Helm and Docker all accept these versions unchanged. */
const VERSION = String.raw`${NUMBER}\.${NUMBER}\.${NUMBER}(?:-(?:alpha|beta|rc)\.${NUMBER})?`;

/** What stands before the version in each file. */
const PREFIXES: Readonly<Record<string, string>> = {
  'package.json': '^  "version": "',
  'package-lock.json': String.raw`"name": "flotilla",\s+"version": "`,
  'src/base/release.ts': "RELEASE = '",
  'deploy/Dockerfile': '^ARG VERSION=',
  'deploy/helm/flotilla/Chart.yaml': '^(?:version|appVersion): ',
};
/** The manual has the version in the names of archives and images. */
const PAGES = ['README.md', '{docs,deploy}/**/*.md'];
const PAGE_PREFIX = 'flotilla(?:-[a-z]+)*[:-]';

export const isVersion = (text: string): boolean => new RegExp(`^${VERSION}$`).test(text);

/** Returns the new text of each file that has another version, by its path in the repository. It writes nothing. */
export function editsFor(version: string): Map<string, string> {
  const edits = new Map<string, string>();
  for (const path of [...Object.keys(PREFIXES), ...globSync(PAGES, { cwd: root })]) {
    const text = readFileSync(join(root, path), 'utf8');
    const edited = text.replaceAll(new RegExp(`(?<prefix>${PREFIXES[path] ?? PAGE_PREFIX})${VERSION}`, 'gm'), `$<prefix>${version}`);
    if (edited !== text) edits.set(path, edited);
  }
  return edits;
}
