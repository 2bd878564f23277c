/** Reads the reference of connectors' keys as a user does: a connector's section, and the shared sections that it links to. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMON, SINK, SOURCE } from '../../src/connect/config/common.ts';
import type { Settings } from '../../src/connect/index.ts';
import { connectorsIn, FOLDERS } from './shipped.ts';

const connectors = (await Promise.all(FOLDERS.map(connectorsIn))).flat();
const page = readFileSync(new URL('../../docs/reference/connector-keys.md', import.meta.url), 'utf8');
const sections = new Map(page.split(/^## /m).map((text) => [text.slice(0, text.indexOf('\n')), text]));

/** Returns a section's text, with that of the sections that it links to. */
function readWithLinks(title: string): string {
  const text = sections.get(title) ?? '';
  const linked = Array.from(text.matchAll(/^- \[(.*?)\]\(#/gm), ([, target = '']) => sections.get(target) ?? '');
  return [text, ...linked].join('\n');
}

/** Returns the keys in the first column of the tables, and those that are listed as having no effect. */
function listedKeys(text: string): string[] {
  const lists = text.match(/(?<=^\| )`.*?(?= \|)|(?<=^These keys are accepted, and have no effect: ).*/gm) ?? [];
  return lists.flatMap((list) => Array.from(list.matchAll(/`(.*?)`/g), ([, key = '']) => key)).sort();
}

function declaredKeys(settings: Settings): string[] {
  const documented = Object.entries(settings).filter(([, { type }]) => type !== 'retired');
  const keys = documented.flatMap(([key, { aliases = [] }]) => [key, ...aliases]);
  return keys.map((key) => (key.endsWith('.') ? `${key}*` : key)).sort();
}

test.each(connectors)('the section of $name leads to exactly its keys', ({ name, config }) => {
  expect(sections.has(name)).toBe(true);
  expect(listedKeys(readWithLinks(name))).toEqual(declaredKeys(config));
});

test.each([
  ['Every source', SOURCE],
  ['Every sink', SINK],
])('the sections "Every connector" and "%s" have exactly the common keys', (title, settings) => {
  expect(listedKeys(`${sections.get('Every connector')}${sections.get(title)}`)).toEqual(declaredKeys({ ...COMMON, ...settings }));
});

test('no row is printed twice', () => {
  const rows = page.match(/^\| `.*/gm) ?? [];
  expect(rows.length).toBeGreaterThan(connectors.length);
  expect(rows.filter((row, at) => rows.indexOf(row) < at)).toEqual([]);
});
