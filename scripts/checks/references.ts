/**
 * Finds the files that a module imports, starts or reads, by the paths in its text. All paths are relative to the repository, and a
 * folder's path ends with a slash. A path that is computed at run time is not found, so a step lists it in `reads`.
 */
import { globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { root } from '../repository.ts';
import { tierOf } from './tiers.ts';

const COMMENT_OR_TYPES = /^\s*(?:\/\/|\/?\*[* ]).*|^(?:import|export) type [^;=]*;|typeof import\('[^']*'\)/gm;
const IMPORT = /\b(?:from |import |import\()['"]([\w./-]+)['"]/g;
/** A string that could be a path, and whether it is joined to a folder. */
const PATH = /(\broot, |\.dirname, )?'([\w./-]+)'/g;
/** The product starts a thread from `x.ts` in a clone, and from `x.js` in a package. */
const THREAD = /new URL\(`([\w./-]+\.)\$\{/g;
/** Hidden, installed or built files, and the manual or the tests as a whole, which would claim every file in them. */
const NO_INPUT = /^(?:\.|node_modules|dist\b|(?:docs|test)\/?$)/;

const read = (path: string) => readFileSync(join(root, path), 'utf8');
const { exports: EXPORTS } = JSON.parse(read('package.json')) as { exports: Record<string, string> };
const PAGES = globSync('docs/**/*.md', { cwd: root }).map((path) => path.replaceAll('\\', '/'));
const known = new Map<string, readonly string[]>();

export const isModule = (path: string): boolean => /\.(?:ts|m?js)$/.test(path);

/** Returns what a module refers to, or the contents of a folder without its tests and READMEs. Other files refer to nothing. */
export function referencesOf(path: string): readonly string[] {
  return known.getOrInsertComputed(path, () => findReferences(path));
}

function findReferences(path: string): string[] {
  if (path.endsWith('/')) return entriesOf(path).filter((entry) => tierOf(entry) === undefined && !entry.endsWith('/README.md'));
  if (!isModule(path) || existing(path) === undefined) return [];
  const text = read(path).replace(COMMENT_OR_TYPES, '');
  const folder = `${posix.dirname(path)}/`;
  const imports = [...text.matchAll(IMPORT)].flatMap(([, specifier = '']) => imported(specifier, folder));
  if (/^(?:src|connectors)\//.test(path))
    return [...imports, ...[...text.matchAll(THREAD)].map(([, name]) => posix.join(folder, `${name}ts`))];
  const paths = [...text.replace(IMPORT, '').matchAll(PATH)].flatMap(([, base, name = '']) => named(name, folder, base !== undefined));
  // A module that knows its own place may read whatever lies there, such as Java's sources or golden files.
  return [...imports, ...paths, ...(/import\.meta\.(?:dirname|url)/.test(text) ? dataIn(folder) : [])];
}

function imported(specifier: string, folder: string): string[] {
  if (specifier.startsWith('.')) return [posix.join(folder, specifier)];
  const exported = EXPORTS[specifier.replace(/^flotilla/, '.')];
  return exported === undefined ? [] : [posix.normalize(exported)];
}

function named(name: string, folder: string, isJoined: boolean): string[] {
  // A plain word is rarely a path, and a leading slash marks a route.
  if (name.startsWith('/') || !/\w/.test(name) || !(isJoined || /[./]/.test(name))) return [];
  if (!isJoined && /^[\w-]+\.md$/.test(name)) return PAGES.filter((page) => page.endsWith(`/${name}`));
  const places = [posix.join(folder, name), posix.normalize(name)].filter((path) => !NO_INPUT.test(path));
  // A missing module still counts, so that its deletion affects those who start it.
  return places.flatMap((path) => existing(path) ?? (isModule(path) ? path : []));
}

/** Returns a folder's files that are neither modules nor pages, and its folders without TypeScript. */
function dataIn(folder: string): string[] {
  const hasCode = (path: string): boolean => (path.endsWith('/') ? entriesOf(path).some(hasCode) : path.endsWith('.ts'));
  return entriesOf(folder).filter((path) => !hasCode(path) && !isModule(path) && !path.endsWith('.md'));
}

function entriesOf(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .map((entry) => `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`);
}

/** Returns the path, with a final slash if it is a folder, or undefined if nothing is there. */
export function existing(path: string): string | undefined {
  const stats = statSync(join(root, path), { throwIfNoEntry: false });
  return stats && (stats.isDirectory() ? posix.join(path, '/') : path);
}
