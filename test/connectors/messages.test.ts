/** A message that names a key which does not exist sends its reader the wrong way. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Settings } from 'flotilla/connect';
import { expect, test } from 'vitest';
import { COMMON, SINK, SOURCE } from '../../src/connect/config/common.ts';
import { BUILT_IN } from '../../src/connect/config/plugins.ts';
import { WORKER_KEYS } from '../../src/worker/config/keys.ts';
import { connectorsIn, FOLDERS } from './shipped.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Dotted words that no plugin declares: settings of topics and drivers, fields of records, and examples of names. */
const OTHER_WORDS = [
  'max.message.bytes',
  'retention.ms',
  'retention.bytes',
  'connection.sslmode',
  'source.lsn',
  'source.xmin',
  'source.query',
  'source.gtid',
  'source.lsid',
  'ns.coll',
  'database.table',
  'database.table.column',
  'database.collection',
  'database.collection.field',
  'database.collection.field.nested',
  'value.zip',
  'value.address.zip',
  'google.protobuf',
  'schema.table',
  'schema.table.column',
  'public.orders',
  'shop.orders',
  'write.data.path',
  'flotilla.offsets',
  'created.xmin',
  'created.cmin',
];
const INSERTED = /\$\{[^{}]*\}/g;
const TEXT = /'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\\n]|\\.)*`/g;
const DOTTED = /(?<![\w./@:-])[a-z][a-z\d]+(?:\.[a-z][a-z\d]*)+(?![\w(/:-]|\.[\w*])/g;

/** Returns the dotted words in the sentences of some code, and the keys at which it reports problems. */
function keysNamedIn(code: string): string[] {
  const bare = code.replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, '');
  // A template may have another within it.
  const texts = bare.replaceAll(INSERTED, 'X').replaceAll(INSERTED, 'X').match(TEXT) ?? [];
  const sentences = texts.filter((text) => /[a-z] [a-z]/i.test(text) && !/\bselect\b.*\bfrom\b/is.test(text));
  return [...sentences.flatMap((text) => text.match(DOTTED) ?? []), ...(bare.match(/(?<=\bkey: ')[\w.]+(?=', message|' \}\))/g) ?? [])];
}

function keysOf(settings: Settings): string[] {
  return Object.entries(settings).flatMap(([key, { aliases = [] }]) => [key.replace(/\.$/, ''), ...aliases]);
}

async function unknownKeys(files: string, folders: readonly string[], more: readonly string[] = []): Promise<string[]> {
  const own = (await Promise.all(folders.map(connectorsIn))).flat().map(({ config }) => config);
  const ofConverters = BUILT_IN.filter(({ kind }) => kind === 'converter').flatMap(({ config }) => keysOf(config));
  const known = new Set([
    ...[COMMON, SOURCE, SINK, WORKER_KEYS, ...own].flatMap(keysOf),
    ...ofConverters.flatMap((key) => [key, `key.converter.${key}`, `value.converter.${key}`]),
    ...OTHER_WORDS,
    ...more,
  ]);
  return globSync(files, { cwd: ROOT }).flatMap((path) =>
    keysNamedIn(readFileSync(join(ROOT, path), 'utf8')).flatMap((key) => (known.has(key) ? [] : `${path}: ${key}`)),
  );
}

test('the search finds the keys in messages, and no code', () => {
  const code = `log.warn('a.b'); throw new ConnectorError(\`\${file.name} is bad. Set csv.skip=1 or \\\`csv.header\\\`.\`, { key: 'path' });`;
  expect(keysNamedIn(code)).toEqual(['csv.skip', 'csv.header', 'path']);
});

/** The sinks of change events also give advice about their source's keys. */
const SOURCES_OF: Readonly<Record<string, readonly string[]>> = { iceberg: ['mysql'], jdbc: ['mysql'] };

test.each(FOLDERS)('the messages of %s name only keys that it has', async (folder) => {
  expect(await unknownKeys(`connectors/${folder}/**/*.ts`, [folder, ...(SOURCES_OF[folder] ?? [])])).toEqual([]);
});

test('the messages of the shared code name only keys that some plugin has', async () => {
  const builtIn = BUILT_IN.flatMap(({ config }) => keysOf(config));
  expect(await unknownKeys('{connectors/common,src/connect}/**/*.ts', FOLDERS, builtIn)).toEqual([]);
});
