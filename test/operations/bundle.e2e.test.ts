/** Starts brokers from a copy of this clone, and changes the sources between starts. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, readdirSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { cacheDirectory, USER } from '../../src/cli/bundle/cache.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';

const PATCHED = 'src/server/compose.ts';
const BEFORE = '  probes.watch(broker);';
const SMALL = ['flotilla.wal.file.bytes=1MiB', 'flotilla.disk.reserve.bytes=0'];

let directory: TemporaryDirectory;
beforeAll(() => {
  directory = new TemporaryDirectory();
  for (const part of ['bin', 'src', 'package.json']) cpSync(join(root, part), directory.join(part), { recursive: true });
  symlinkSync(join(root, 'node_modules'), directory.join('node_modules'), 'junction');
});
afterAll(() => directory[Symbol.dispose]());

/** Patches the broker to log this word, a stack trace and its script name. Returns the line number of the log call. */
function patch(word: string): number {
  const text = readFileSync(join(root, PATCHED), 'utf8');
  const fields = `word: '${word}', stack: new Error().stack, script: process.getBuiltinModule('util').getCallSites()[0].scriptName`;
  writeFileSync(directory.join(PATCHED), text.replace(BEFORE, `  log.info('patched', { ${fields} });\n${BEFORE}`));
  return text.slice(0, text.indexOf(BEFORE)).split('\n').length;
}

/** Starts a broker, and stops it when it is ready. Resolves with what the patch logged. */
async function patched(cache: string): Promise<unknown> {
  using data = new TemporaryDirectory();
  const settings = [...SMALL, 'node.id=1', `log.dirs=${data.path}`, `listeners=PLAINTEXT://127.0.0.1:${await freePorts(1)}`];
  const child = spawn(process.execPath, [directory.join('bin/flotilla.js'), 'start', ...settings.flatMap((each) => ['--set', each])], {
    env: { ...process.env, NODE_COMPILE_CACHE: cache },
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: 50_000,
  });
  const closed = once(child, 'close');
  const log: string[] = [];
  for await (const line of createInterface({ input: child.stderr })) {
    log.push(line);
    if (line.includes('"broker.ready"')) child.kill('SIGTERM');
  }
  expect(await closed, log.join('\n')).toEqual([0, null]);
  return JSON.parse(log.find((line) => line.includes('"patched"')) ?? '{}');
}

test('a broker runs from a bundle of the current sources, even if the cache is stale or damaged', async () => {
  const parent = directory.join('cache');
  const cache = cacheDirectory(parent) ?? '';
  const stack = expect.stringContaining(`${directory.join(PATCHED)}:${patch('one')})`);
  const one = { word: 'one', stack, script: 'flotilla-bundle/main.js' };
  expect(await Promise.all([patched(parent), patched(parent)])).toMatchObject([one, one]);
  const names = readdirSync(cache).sort();
  // The two builds may stamp different sets of the new files, and each bundle has its own compiled code.
  const kinds = names.map((name) => name.split('.').at(-1)).sort();
  expect(kinds.join()).toMatch(/^bundle(,compiled){1,2}$/);

  for (const name of names.filter((each) => each.endsWith('.compiled'))) truncateSync(join(cache, name), 100_000);
  expect(await patched(parent)).toMatchObject(one);

  // Keep the same length, because V8 compares only the source length before it accepts compiled code.
  patch('two');
  expect(await patched(parent)).toMatchObject({ ...one, word: 'two' });
}, 120_000);

test('a broker runs from its modules if there is no cache', async () => {
  patch('three');
  expect(await patched(directory.join('package.json'))).toMatchObject({ word: 'three', script: expect.stringContaining(PATCHED) });
});

test.runIf(USER !== undefined).each(['bin/flotilla.js', 'src/cli/main.ts'])(
  '%s caches compiled modules only in a directory that other users cannot write to',
  (file) => {
    using temporary = new TemporaryDirectory();
    const cache = cacheDirectory(temporary.path) ?? '';
    const written = (mode: number) => {
      chmodSync(cache, mode);
      expect(spawnSync(process.execPath, [join(root, file), '--help'], { env: { TMPDIR: temporary.path } }).status).toBe(0);
      return [readdirSync(temporary.path), readdirSync(cache).length];
    };
    expect([written(0o777), written(0o700)]).toEqual([0, 1].map((entries) => [[basename(cache)], entries]));
  },
);
