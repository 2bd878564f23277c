import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { fileSink, fileSource } from '../../../connectors/file/index.ts';
import { startConnect, temporaryDirectory } from '../kit.ts';
import { describeSinkQuestions, describeSourceQuestions } from '../questions.ts';
import { jsonLines, type Row } from '../rows.ts';
import { failReads, fillDisk } from './failing-disk.ts';

type Place = ReturnType<typeof prepareSource>;

const NO_LOGIN = 'A file has no login.';

function prepareSink(root = temporaryDirectory()) {
  const lines = () => fs.readdirSync(root).flatMap((name) => fs.readFileSync(join(root, name), 'utf8').split('\n'));
  // A full disk leaves half a line.
  const written = async () => lines().flatMap((line): Row[] => (line.endsWith('}') ? [JSON.parse(line)] : []));
  return { fileRoots: [root], config: { file: 'app.log', 'value.converter': 'StringConverter' }, written };
}

function prepareSource(root = temporaryDirectory(), topic = 'app') {
  const file = join(root, `${topic}.log`);
  const add = async (rows: readonly Row[]) => fs.appendFileSync(file, jsonLines(rows));
  return { fileRoots: [root], config: { file, topic, 'value.converter': 'StringConverter' }, file, topic, add };
}

describeSinkQuestions({
  sink: fileSink,
  prepare: prepareSink,
  questions: {
    proof: { after: { file: 'other.log' }, sameKey: 'all' },
    refusal: { begin: () => fillDisk(14) },
    history: true,
    neighbour: (first) => first,
    values: {},
    login: NO_LOGIN,
  },
});

describeSourceQuestions<Place>({
  source: fileSource,
  prepare: prepareSource,
  questions: {
    proof: { after: { 'max.line.bytes': 64 } },
    refusal: { begin: failReads },
    history: { replace: ({ file }: Place) => fs.truncateSync(file) },
    neighbour: ({ fileRoots }) => prepareSource(fileRoots[0], 'app-2'),
    values: {},
    login: NO_LOGIN,
  },
});

describe('the file source', () => {
  async function start() {
    const { fileRoots, config, file, topic } = prepareSource();
    const { connect, until, values, task, losses } = await startConnect({ plugins: [fileSource], fileRoots });
    const arrive = (...lines: string[]) => until(async () => expect(await values(topic)).toEqual(lines));
    const warns = (text: string) => until(async () => expect((await task())?.warnings).toEqual([expect.stringContaining(text)]));
    fs.writeFileSync(file, 'first\n');
    fs.utimesSync(file, 1_000, 1_000);
    await connect.create('c', { 'connector.class': 'file-source', ...config });
    await arrive('first');
    return { file, arrive, warns, losses };
  }

  it.each([
    ['was cut or replaced', (file: string) => fs.truncateSync(file)],
    ['no longer exists', (file: string) => fs.rmSync(file)],
    ['ends in half a line', (file: string) => fs.appendFileSync(file, 'half')],
  ])('warns that its file %s', async (text, change) => {
    const { file, warns, losses } = await start();
    change(file);
    await warns(text);
    await losses(...(text.includes('cut') ? ['lost records in 1 gap'] : []));
  });

  it.each(['.log.1', '-2030-01-31.log'])('reads app%s, which was rotated after its own file was deleted', async (ending) => {
    const { file, arrive, warns, losses } = await start();
    fs.rmSync(file);
    const files = { '.log.2.gz': 'compressed', '-2.log': 'of another program', [ending]: 'between', '.log': 'last' };
    for (const [each, line] of Object.entries(files)) fs.writeFileSync(file.replace(/\.log$/, each), `${line}\n`);
    await arrive('first', 'between', 'last');
    await warns('app.log.2.gz may have been compressed before it was read');
    await losses('lost records in 1 gap');
  });

  it('misses no line of a file that gets its name back', async () => {
    const { file, arrive } = await start();
    fs.renameSync(file, `${file}.1`);
    fs.writeFileSync(file, 'other\n');
    await arrive('first', 'other');
    fs.appendFileSync(`${file}.1`, 'late\n');
    fs.renameSync(`${file}.1`, file);
    await arrive('first', 'other', 'first', 'late');
  });
});
