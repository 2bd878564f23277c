import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { SourceDefinition } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';
import { folderSource } from '../../../connectors/folder/index.ts';
import { failReads } from '../file/failing-disk.ts';
import { startConnect, temporaryDirectory } from '../kit.ts';
import { describeSourceQuestions } from '../questions.ts';
import { jsonLines, type Row } from '../rows.ts';

type Place = ReturnType<typeof prepare>;

const QUICK = { 'file.minimum.age.ms': 0, 'empty.poll.wait.ms': 20, 'value.converter.schemas.enable': false };

function prepare(root = temporaryDirectory(), topic = 'rows') {
  const input = join(root, topic);
  fs.mkdirSync(input);
  /** All files have the same time, as those from some archives do. */
  const drop = (name: string, text: string) => {
    const upload = join(root, 'upload');
    fs.writeFileSync(upload, text);
    fs.utimesSync(upload, 1_000, 1_000);
    fs.renameSync(upload, join(input, name));
  };
  const config = { ...QUICK, 'input.path': input, topic, 'cleanup.policy': 'NONE', 'halt.on.error': false };
  return { fileRoots: [root], config, topic, input, drop, add: async (rows: readonly Row[]) => drop('rows.jsonl', jsonLines(rows)) };
}

describeSourceQuestions<Place>({
  source: folderSource,
  prepare,
  questions: {
    proof: { after: { 'cleanup.policy': 'DELETE' } },
    refusal: { begin: failReads },
    history: { replace: ({ input }: Place) => fs.rmSync(join(input, 'rows.jsonl')) },
    neighbour: ({ fileRoots }) => prepare(fileRoots[0], 'second'),
    values: {},
    login: 'A folder has no login.',
  },
});

async function start(read = folderSource.read) {
  const place = prepare();
  const kit = await startConnect({ plugins: [{ ...folderSource, read }], fileRoots: place.fileRoots });
  const cells = async () => (await kit.values('rows')).map((value) => JSON.parse(value ?? '').a);
  return {
    ...place,
    ...kit,
    create: (more: GivenConfig = {}) => kit.connect.create('c', { 'connector.class': 'folder-source', ...place.config, ...more }),
    has: (...all: string[]) => kit.until(async () => expect(await cells()).toEqual(all)),
    warns: (...texts: RegExp[]) =>
      kit.until(async () => expect((await kit.task())?.warnings ?? []).toEqual(texts.map((text) => expect.stringMatching(text)))),
  };
}

/** Calls `interrupt` once, after the first records of a file. */
function interrupted(interrupt: (context: Parameters<SourceDefinition['read']>[0]) => unknown): SourceDefinition['read'] {
  let batches = 0;
  return async function* (context) {
    for await (const batch of folderSource.read(context)) {
      yield batch;
      if (batch.records.length > 0 && batches++ === 0) await interrupt(context);
    }
  };
}

it('reads a new file that has the name, the size and the time of an old one', async () => {
  const { drop, create, has } = await start();
  drop('a.csv', 'a\n1\n');
  await create();
  await has('1');
  drop('a.csv', 'a\n2\n');
  await has('1', '2');
});

it('starts an unfinished file again if its records are counted in another way', async () => {
  const { drop, create, has } = await start(interrupted(({ sleep }) => sleep(3_600_000)));
  drop('a.csv', 'a\na\n1\n2');
  await create();
  await has('a', '1');
  await create({ 'csv.skip.lines': 1 });
  await has('a', '1', '1', '2');
});

it('stores no half record of a file that is overwritten while it is read, and warns', async () => {
  const { drop, create, has, warns, input, losses } = await start(
    interrupted((): void => fs.writeFileSync(join(input, 'a.csv'), 'a\nnew\n')),
  );
  drop('a.csv', `a\n1\n${'x'.repeat(100_000)}\n`);
  await create();
  await has('1', 'new');
  await warns(/a\.csv changed after 1 of its records/);
  await losses('lost records in 1 gap');
});

it('goes on from offsets that have no layout and no ctimeMs', async () => {
  const { drop, create, has, connect, setState } = await start();
  await create();
  await setState('STOPPED');
  const text = 'a\n1\n2\n';
  const offsets = [
    { partition: { fileName: 'a.csv' }, offset: { hash: hash('sha256', text), records: 2, stamp: '6 1000000' } },
    { partition: { fileName: 'b.csv' }, offset: { hash: hash('sha256', text), records: 1 } },
  ];
  await connect.ask((all, call) => all.alterOffsets('c', offsets, call));
  for (const { partition } of offsets) drop(partition.fileName, text);
  await setState('RUNNING');
  await has('2');
});

it('warns of bad and unknown files until they are gone, also after a crash', async () => {
  const { drop, create, warns, connect, input } = await start();
  drop('a.csv', 'a,b\n1\n');
  drop('b.xlsx', 'a');
  await create();
  await warns(/not read: b\.xlsx/, /error\.path: a\.csv.*Line 2 has 1 cell/);
  fs.rmSync(join(input, 'b.xlsx'));
  await connect.crash();
  await warns(/error\.path: a\.csv.*log says why/);
  fs.rmSync(join(input, 'error/a.csv'));
  await warns();
});

it('warns of an unfinished file that is gone, and goes on when it is back', async () => {
  const { drop, create, has, warns, connect, input } = await start(interrupted(({ sleep }) => sleep(3_600_000)));
  drop('a.csv', 'a\n1\n2');
  await create();
  await has('1');
  fs.rmSync(join(input, 'a.csv'));
  await connect.crash();
  await warns(/stored in part, and are gone: a\.csv/);
  drop('a.csv', 'a\n1\n2');
  await has('1', '2');
  await warns();
});

it('refuses a second connector that would take away the same files', async () => {
  const { create, problems, config, input } = await start();
  await create({ 'cleanup.policy': 'MOVE' });
  const second = { ...config, name: 'second', 'connector.class': 'folder-source', 'input.path': `${input}/`, 'cleanup.policy': 'DELETE' };
  expect(await problems(second)).toMatch(/^input\.path: Another connector uses the files in /);
  expect(await problems({ ...second, 'input.file.pattern': '.*txt' })).toBe('');
});
