/** Runs the connectors of spool.ts through crashes, repeats and bad records. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkSink, checkSource } from 'flotilla/connect/testing';
import { expect, onTestFinished, test } from 'vitest';
import { spoolSink, spoolSource } from './spool.ts';

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'spool-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('the source delivers each file exactly once', async () => {
  const directory = newDirectory();
  await checkSource({
    source: spoolSource,
    fileRoots: [directory],
    topic: 'files',
    records: 20,
    config: { directory, topic: 'files', 'poll.interval.ms': 20 },
    add: (ids) => ids.map((id) => writeFileSync(join(directory, `${1_000 + id}.json`), JSON.stringify({ id }))),
    idOf: ({ value }) => JSON.parse(value ?? '').id,
  });
});

test('the sink writes each record exactly once', async () => {
  const directory = newDirectory();
  const files = () => readdirSync(directory).filter((name) => name.endsWith('.json'));
  await checkSink({
    sink: spoolSink,
    fileRoots: [directory],
    config: { directory },
    records: 20,
    written: () => files().map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')).id),
  });
});

test('a replaced task and its successor can write the same record at the same time', async () => {
  const directory = newDirectory();
  const record = { origin: { topic: 'records', partition: 0, offset: 7 }, valueSchema: undefined, value: { id: 7 } };
  const context = { config: { directory }, realPath: async (path: string) => path, topicId: () => 'id' };
  await Promise.all([1, 2, 3, 4].map(() => spoolSink.write([record as never], context as never, undefined)));
  expect(readdirSync(directory)).toEqual(['records-id-0-000000000007.json']);
});
