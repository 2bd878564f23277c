import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { connectCluster } from '../../src/cli/connect.ts';
import { PASSIVE_HEADER } from '../../src/contracts/connect-http.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { Running } from '../worker/processes.ts';
import { flotilla } from './command-line.ts';

test('under `flotilla dev`, connectors from two files copy lines through a topic', async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(1);
  const files = {
    'in.txt': 'one\ntwo\n',
    'source.properties': '\ufeffname=in\r\nconnector.class=FileStreamSource\r\nfile=in.txt\r\ntopic=lines\r\n',
    'sink.yaml': 'name: out\nconfig:\n  connector.class: FileStreamSink\n  file: out.txt\n  topics: lines\n  tasks.max: 1\n',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(directory.join(name), text);
  await using dev = new Running(['dev', '--brokers=1', `--port=${port}`], { cwd: directory.path });
  await dev.says(/^ready /m);
  const run = (...argv: string[]) => flotilla([...argv, `--bootstrap=127.0.0.1:${port}`], { connect: connectCluster });

  expect(await run('cluster', 'health')).toMatchObject({ code: 0, out: expect.not.stringContaining('connector') });
  expect((await fetch(`http://127.0.0.1:${port}/connectors`, { headers: { [PASSIVE_HEADER]: '1' } })).status).toBe(503);
  expect(dev.said).not.toContain('worker');

  for (const file of ['source.properties', 'sink.yaml'])
    expect(await run('connect', 'create', directory.join(file))).toMatchObject({
      code: 0,
      out: expect.stringContaining('1 task is running'),
    });
  const copy = directory.join('out.txt');
  await expect.poll(() => existsSync(copy) && readFileSync(copy, 'utf8')).toBe(files['in.txt']);
  expect((await run('connect', 'list')).out).toMatch(/^in +source +running +1\/1 .*\nout +sink +running +1\/1 /m);
  expect(await run('cluster', 'health')).toMatchObject({ code: 0, out: expect.not.stringContaining('connector') });
});
