/** Real workers on a real broker. */
import { appendFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';
import { create, put, Running, statusOf } from './processes.ts';

const STRINGS = 'value.converter=org.apache.kafka.connect.storage.StringConverter';

test("two workers wait for their cluster, and when one is killed the other stores the rest of its file's lines exactly once", async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(3);
  const bootstrap = `127.0.0.1:${port}`;
  const keys = [`bootstrap.servers=${bootstrap}`, 'group.id=a', 'session.timeout.ms=2000', STRINGS, 'plugin.path=plugins'];
  writeFiles(directory.path, { 'worker.properties': [...keys, 'flotilla.connect.file.roots=.'].join('\n'), 'in.txt': '' });
  const start = (id: number) =>
    new Running(['worker', 'worker.properties', `--set=listeners=http://127.0.0.1:${port + id}`], { cwd: directory.path });
  await using first = start(1);
  await first.says(/group.id has no effect.*"worker.listening"/s);
  expect((await fetch(`http://127.0.0.1:${port + 1}/health`)).status).toBe(503);
  await using second = start(2);
  await using dev = new Running(['dev', '--brokers=1', `--port=${port}`]);
  const [url = ''] = await Promise.all([first.ready(), second.ready()]);

  const lines: string[] = [];
  const append = () => appendFileSync(directory.join('in.txt'), `${lines[lines.push(`line ${lines.length}`) - 1]}\n`);
  using writing = setInterval(append, 2);
  await create(url, 'lines', { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 'lines' });
  await using client = await connect({ bootstrap });
  const stored = async () => {
    const values: string[] = [];
    await using consumer = client.consumer({ topics: ['lines'], from: 'beginning', until: 'end', isolation: 'read_committed' });
    for await (const { value } of consumer) values.push(Buffer.from(value ?? []).toString());
    return values.sort();
  };
  await expect.poll(async () => (await stored()).length).toBeGreaterThan(0);
  const holder = (await statusOf(url, 'lines')).tasks?.[0]?.worker_id;
  const [victim, survivor] = url.endsWith(`//${holder}`) ? [first, second] : [second, first];
  const survivorUrl = await survivor.ready();
  await victim.end('SIGKILL');
  const moved = { state: 'RUNNING', worker_id: new URL(survivorUrl).host };
  await expect.poll(async () => (await statusOf(survivorUrl, 'lines')).tasks).toMatchObject([moved]);
  clearInterval(writing);
  await expect.poll(stored).toEqual(lines.sort());

  await create(survivorUrl, 'own', { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 'lines' });
  const planting = await put(survivorUrl, 'own', { 'connector.class': 'FileStreamSink', file: 'worker.properties', topics: 'lines' });
  expect([planting.status, await planting.text()]).toEqual([400, expect.stringContaining('belongs to Flotilla itself')]);
  expect(await survivor.end('SIGTERM')).toBe(0);
  expect(survivor.said).toContain('"worker.stopped"');
  expect(survivor.said).not.toContain('job.terminated');
  expect(dev.said).not.toContain('worker started');
});
