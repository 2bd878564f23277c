import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { fileSink, fileSource } from '../../../connectors/file/index.ts';
import { type Logger, silentLogger } from '../../../src/base/environment.ts';
import { startConnect, temporaryDirectory } from '../kit.ts';

const SOURCE = { 'connector.class': 'FileStreamSource', file: 'app.log', topic: 'lines', 'value.converter': 'StringConverter' };
const SINK = { 'connector.class': 'FileStreamSink', file: 'app.log', topics: 'lines', 'value.converter': 'StringConverter' };

async function start() {
  const directory = temporaryDirectory();
  const warnings: string[] = [];
  const log: Logger = { ...silentLogger, warn: (event) => void warnings.push(event), child: () => log };
  const kit = await startConnect({ plugins: [fileSource, fileSink], fileRoots: [directory], log });
  const path = join(directory, 'app.log');
  const arrive = (...lines: string[]) => kit.until(async () => expect(await kit.values('lines')).toEqual(lines));
  const holds = (text: string) => kit.until(() => expect(fs.readFileSync(path, 'utf8')).toBe(text));
  /** Makes changes while no task runs. */
  const whileDown = async (change: () => void) => {
    kit.connect.kill(1);
    change();
    await kit.cluster.clock.advance('6s');
    await kit.connect.startWorker(1);
  };
  return { ...kit, directory, path, arrive, holds, whileDown, warnings };
}

describe('the file source', () => {
  it("waits for a file, follows it, and keeps Kafka's offset", async () => {
    const { connect, cluster, path, arrive, until, task, warnings } = await start();
    await connect.create('c', { ...SOURCE, 'batch.size': 10 });
    await until(async () => expect((await task())?.waiting).toContain('app.log does not exist yet'));
    fs.writeFileSync(path, 'a\n\nhal');
    await arrive('a', '');
    expect(await connect.offsets('c')).toMatchObject([{ partition: { filename: 'app.log' }, offset: { position: 3 } }]);
    await until(() => cluster.clock.advance(100).then(() => warnings.includes('connect.half-line')));
    fs.appendFileSync(path, 'f\n');
    await arrive('a', '', 'half');
  });

  it("gives each record the time when it was read, as Kafka's does, so that TimestampRouter works", async () => {
    const { connect, path, values, until } = await start();
    fs.writeFileSync(path, 'a\n');
    const route = { 'transforms.route.type': 'TimestampRouter', 'transforms.route.timestamp.format': "'era'G" };
    await connect.create('c', { ...SOURCE, transforms: 'route', ...route });
    await until(async () => expect(await values('lines-eraAD')).toEqual(['a']));
  });

  it('repeats and loses nothing when its worker is killed', async () => {
    const { connect, cluster, path, values, until } = await start();
    const lines = Array.from({ length: 6_000 }, (_, at) => `${at} ${'é'.repeat(300)}`);
    fs.writeFileSync(path, `${lines.join('\n')}\n`);
    await connect.create('c', SOURCE);
    await until(() => cluster.records('lines', { count: 1, isolation: 'read_uncommitted' }));
    await connect.crash();
    await until(async () => expect(await connect.offsets('c')).toMatchObject([{ offset: { position: fs.statSync(path).size } }]));
    expect(await values('lines')).toEqual(lines);
  });

  it('reads a renamed file until the new one has content', async () => {
    const { connect, path, arrive } = await start();
    fs.writeFileSync(path, 'a\n');
    await connect.create('c', SOURCE);
    await arrive('a');
    fs.renameSync(path, `${path}.1`);
    fs.writeFileSync(path, '');
    fs.appendFileSync(`${path}.1`, 'b\n');
    await arrive('a', 'b');
    fs.appendFileSync(`${path}.1`, 'last');
    fs.appendFileSync(path, 'a\nb\nlast\n');
    await arrive('a', 'b', 'last', 'a', 'b', 'last');
  });

  it('reads all files that were rotated while its worker was down', async () => {
    const { connect, path, arrive, whileDown } = await start();
    fs.writeFileSync(path, 'a\n');
    await connect.create('c', SOURCE);
    await arrive('a');
    await whileDown(() => {
      fs.appendFileSync(path, 'b\n');
      fs.renameSync(path, `${path}.2`);
      for (const [ending, text] of Object.entries({ '.3': 'older\n', '.1': 'c\n', '.bak': 'other\n', '': 'a\nd\n' }))
        fs.writeFileSync(path + ending, text);
      for (const age of [1, 2, 3]) fs.utimesSync(`${path}.${age}`, 1_000 - age, 1_000 - age);
    });
    await arrive('a', 'b', 'c', 'a', 'd');
  });

  it.each(['running', 'down'])('finishes the copy of a file that was truncated and has grown, while its worker is %s', async (state) => {
    const { connect, path, arrive, whileDown } = await start();
    fs.writeFileSync(path, 'a\n');
    await connect.create('c', SOURCE);
    await arrive('a');
    const rotate = () => {
      fs.appendFileSync(path, 'b\n');
      fs.copyFileSync(path, `${path}.1`);
      fs.writeFileSync(path, 'longer than before\n');
    };
    await (state === 'down' ? whileDown(rotate) : rotate());
    await arrive('a', 'b', 'longer than before');
  });

  it('starts again in a file that is cut or removed, and reads on in one that an editor has replaced', async () => {
    const { connect, path, arrive, warnings } = await start();
    fs.writeFileSync(path, 'first\n');
    await connect.create('c', SOURCE);
    await arrive('first');
    fs.writeFileSync(path, 'b\nc');
    await arrive('first', 'b');
    expect(warnings).toContain('connect.file-replaced');
    fs.writeFileSync(`${path}.new`, 'b\nc\n');
    fs.renameSync(`${path}.new`, path);
    await arrive('first', 'b', 'c');
    fs.rmSync(path);
    fs.writeFileSync(path, 'd\n');
    await arrive('first', 'b', 'c', 'd');
  });

  it('stops exactly at an invalid line, and goes on from an offset that has only a position', async () => {
    const { connect, path, arrive, setState } = await start();
    fs.writeFileSync(path, Buffer.from('a\ncafé\nb\n', 'latin1'));
    await connect.create('c', SOURCE);
    expect(await connect.failure('c')).toMatch(/^The line at byte 2 of .*app.log is not UTF-8 text. Set file.encoding/);
    await arrive('a');
    await setState('STOPPED');
    const move = (position: number) =>
      connect.ask((all, call) => all.alterOffsets('c', [{ partition: { filename: 'app.log' }, offset: { position } }], call));
    await expect(move(-1)).rejects.toThrow('needs a `position`');
    await move(7);
    await setState('RUNNING');
    await arrive('a', 'b');
  });
});

describe('the file sink', () => {
  it("appends Java's text of each value, and ends a half line first", async () => {
    const { connect, path, send, holds } = await start();
    fs.writeFileSync(path, 'whole\nhal');
    await send('lines', ['"é"', '{"a":9007199254740993}', { value: null }]);
    await connect.create('c', { ...SINK, 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': false });
    await holds('whole\nhal\né\n{"a":9007199254740993}\nnull\n');
  });

  it('follows a rename and a truncation', async () => {
    const { connect, path, send, holds } = await start();
    await send('lines', ['a']);
    await connect.create('c', SINK);
    await holds('a\n');
    fs.renameSync(path, `${path}.1`);
    await send('lines', ['b']);
    await holds('b\n');
    fs.truncateSync(path);
    await send('lines', ['c']);
    await holds('c\n');
    expect(fs.readFileSync(`${path}.1`, 'utf8')).toBe('a\n');
  });

  it('says that its directory is missing', async () => {
    const { connect } = await start();
    await connect.create('c', { ...SINK, file: 'missing/app.log' });
    expect(await connect.failure('c')).toMatch(/^The directory of .* does not exist/);
  });
});

it.each([SOURCE, SINK])('$connector.class refuses all but a regular file within the roots', async (config) => {
  const { problems, directory } = await start();
  execFileSync('mkfifo', [join(directory, 'pipe')]);
  const { file: _, ...withoutFile } = config;
  expect(await problems(withoutFile)).toMatch(/^file: This key is required.*Standard input and output cannot be used/);
  expect(await problems({ ...config, file: '' })).toContain('Name a file.');
  expect(await problems({ ...config, file: 'pipe' })).toContain('is a FIFO');
  expect(await problems({ ...config, file: '.' })).toContain('is a directory');
  expect(await problems({ ...config, file: join(temporaryDirectory(), 'a') })).toContain('flotilla.connect.file.roots');
});

it('fails if a FIFO takes the place of the file', async () => {
  const { connect, path, arrive } = await start();
  fs.writeFileSync(path, 'a\n');
  await connect.create('c', SOURCE);
  await arrive('a');
  fs.rmSync(path);
  execFileSync('mkfifo', [path]);
  expect(await connect.failure('c')).toContain('is a FIFO');
});
