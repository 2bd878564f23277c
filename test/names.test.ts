/** Identifiers and file names use the words of Kafka and the Raft thesis, and no private metaphors. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAst } from 'rolldown/parseAst';
import { describe, expect, test } from 'vitest';
import { root } from '../scripts/repository.ts';

/** Each banned word, with the word to use instead. Its plural is banned too. */
const BANNED = new Map([
  ['abdicate', 'hand off leadership'],
  ['believers', 'dependents'],
  ['breakage', 'fault'],
  ['circumstances', 'context'],
  ['endings', 'marker writer'],
  ['ground', 'context'],
  ['hearsay', 'reported'],
  ['heir', 'successor'],
  ['hungry', 'stale'],
  ['inhabitant', 'context'],
  ['misfit', 'mismatch'],
  ['patience', 'timeout'],
  ['reception', 'acceptor'],
  ['retime', 'reschedule'],
  ['rooms', 'components'],
  ['sameness', 'equality'],
  ['spurned', 'failed'],
  ['standing', 'state'],
  ['switchboard', 'dispatcher'],
  ['tide', 'idle period'],
  ['weather', 'fault profile'],
]);

const paths = ['src', 'test', 'bench', 'scripts', 'examples']
  .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)))
  .filter((path) => path.endsWith('.ts') && !/node_modules|^src[\\/]gen[\\/]/.test(path));

/** Returns a complaint for each banned word in an identifier or a path. */
function complaintsAbout(name: string): string[] {
  const words = name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? [];
  return words.flatMap((word) => {
    const instead = BANNED.get(word.toLowerCase()) ?? BANNED.get(word.toLowerCase().replace(/s$/, ''));
    return instead === undefined ? [] : [`${name}: say "${instead}", not "${word}"`];
  });
}

/** Returns the identifiers of a source, without the words of its comments and strings. */
function identifiersIn(source: string): Set<string> {
  const names = new Set<string>();
  const visit = (node: unknown): void => {
    if (typeof node !== 'object' || node === null) return;
    if ('name' in node && typeof node.name === 'string') names.add(node.name);
    for (const child of Object.values(node)) visit(child);
  };
  visit(parseAst(source, { lang: 'ts' }));
  return names;
}

/** Parsing is slow, so only the sources that match this are parsed. */
const suspect = new RegExp(
  [...BANNED.keys()].map((word) => `(?<![a-z])${word}|${word.toUpperCase()}|${word.charAt(0).toUpperCase()}${word.slice(1)}`).join('|'),
);
const complaintsIn = (source: string) => (suspect.test(source) ? [...identifiersIn(source)].flatMap(complaintsAbout) : []);

describe('private metaphors', () => {
  test('are in no identifier', () => {
    expect(paths.flatMap((path) => complaintsIn(readFileSync(join(root, path), 'utf8')).map((text) => `${path}: ${text}`))).toEqual([]);
  });

  test('are in no file name', () => {
    expect(paths.flatMap(complaintsAbout)).toEqual([]);
  });

  test('would be noticed in any spelling, but not in comments, in strings or inside other words', () => {
    const source = "// The weather.\nclass A { #patienceMs = MAX_HEIRS; background = 'switchboard'; }";
    expect(complaintsIn(source)).toEqual(['patienceMs: say "timeout", not "patience"', 'MAX_HEIRS: say "successor", not "HEIRS"']);
    expect(complaintsAbout('src/testing/bad-weather.ts')).toHaveLength(1);
  });
});
