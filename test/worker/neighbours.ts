/**
 * A real worker in the test's process, whose connectors share one thread. No shipped connector misbehaves on demand, so this worker ships
 * one more, beside the real file connectors.
 */
import { appendFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { LogFields } from '../../src/base/environment.ts';
import { connect } from '../../src/client/index.ts';
import { SHIPPED } from '../../src/worker/plugins/shipped.ts';
import { runWorker } from '../../src/worker/run-worker.ts';
import { TemporaryDirectory, until } from '../processes.ts';
import { partsOf, writeFiles } from './parts.ts';
import { create, statusOf } from './processes.ts';

const ACTOR = `import { resourceLimits, threadId } from 'node:worker_threads';
import { defineSource } from 'flotilla/connect';
const kept = [];
const acts = {
  behave() {},
  throw: (pin) => setImmediate(() => { throw new Error('The pin ' + pin + ' is wrong.'); }),
  exit: () => process.exit(7),
  spin() { for (;;); },
  leak() { for (;;) kept.push(new Array(10_000).fill(kept.length)); },
  buffers: () => kept.push(Buffer.alloc(160 << 20)),
};
export default defineSource({
  name: 'actor', doc: 'A test.',
  config: { act: { type: 'string', doc: 'What to do.' }, pin: { type: 'password', doc: 'A secret.' } },
  tasks({ config, log }) {
    if (config.act === 'wait') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
    log.info('test.planned', { threadId, youngMb: resourceLimits.maxYoungGenerationSizeMb, text: 'hunter2 and swordfish', hasUsersCode: globalThis.hasUsersCode === true });
    return [{}];
  },
  async *read({ name, config, log, sleep, offset }) {
    log.info('test.started', { threadId });
    for (let next = offset({})?.next ?? 0; config.act === 'work'; ) {
      for (const end = performance.now() + 20; performance.now() < end; );
      yield { records: Array.from({ length: 50 }, () => ({ topic: name, value: String(next++) })), offset: { next } };
      await sleep(1);
    }
    acts[config.act](config.pin.reveal());
    await sleep(1e9);
  },
});`;

/** The trace of each fault. */
export const FAULTS = {
  throw: /nothing caught.*\nError: The pin \[hidden\] is wrong/,
  exit: /process\.exit\(7\)/,
  spin: /blocked its thread for more than \d+ ms/,
  leak: /objects took more than 128 MiB/,
  buffers: /buffers took more than 128 MiB/,
};

/** Writes a folder of shipped connectors, and returns it. */
export function shippedIn(directory: TemporaryDirectory): string {
  writeFiles(directory.join('shipped'), {
    'package.json': { type: 'module' },
    'actor/package.json': { type: 'module' },
    'actor/index.ts': ACTOR,
  });
  symlinkSync(join(SHIPPED, 'file'), directory.join('shipped/file'), 'junction');
  return directory.join('shipped');
}

/** Disposing of it deletes its connectors, so that the cluster's next worker has none. */
export async function startWorker(bootstrap: string, more: Readonly<Record<string, string>> = {}) {
  const directory = new TemporaryDirectory();
  writeFiles(directory.path, { 'files/.keep': '' });
  const keys = {
    listeners: 'http://127.0.0.1:0',
    'session.timeout.ms': '2000',
    'value.converter': 'StringConverter',
    'flotilla.connect.threads': '1',
    'flotilla.connect.memory.limit.mb': '128',
    'flotilla.connect.file.roots': directory.join('files'),
    ...more,
  };
  const { parts, lines } = partsOf({ keys, bootstrap, shipped: shippedIn(directory) });
  const stop = new AbortController();
  const ready = Promise.withResolvers<string>();
  const ended = runWorker({ ...parts, signal: stop.signal, ready: ready.resolve });
  ended.catch(ready.reject);
  const url = await ready.promise;
  return {
    url,
    fileOf: (name: string) => directory.join(`files/${name}`),
    linesOf: (event: string): LogFields[] => lines.filter((line) => line['event'] === event),
    async [Symbol.asyncDispose]() {
      const names = (await (await fetch(`${url}/connectors`)).json()) as string[];
      for (const name of names) await fetch(`${url}/connectors/${name}`, { method: 'DELETE' });
      stop.abort();
      await ended;
      directory[Symbol.dispose]();
    },
  };
}

export async function storedIn(bootstrap: string, topic: string): Promise<string[]> {
  await using client = await connect({ bootstrap });
  await using consumer = client.consumer({ topics: [topic], from: 'beginning', until: 'end', isolation: 'read_committed' });
  const lines: string[] = [];
  for await (const { value } of consumer) lines.push(Buffer.from(value ?? []).toString());
  return lines;
}

/** A connector misbehaves while pairs of a source and a sink copy lines in its thread. Only it may fail, and no line may be lost. */
export async function checkNeighbours(bootstrap: string, act: keyof typeof FAULTS, pairs: number): Promise<void> {
  await using worker = await startWorker(bootstrap, act === 'spin' ? { 'flotilla.connect.stall.timeout.ms': '3000' } : {});
  const { url, fileOf, linesOf } = worker;
  const topics = Array.from({ length: pairs }, (_, at) => `${act}-${at}`);
  for (const topic of topics) {
    for (const file of [topic, `${topic}-copy`]) writeFileSync(fileOf(file), '');
    await create(url, `${topic}-in`, { 'connector.class': 'FileStreamSource', file: topic, topic });
    await create(url, `${topic}-out`, { 'connector.class': 'FileStreamSink', file: `${topic}-copy`, topics: topic });
  }
  const written: string[] = [];
  using writing = setInterval(() => {
    for (const topic of topics) appendFileSync(fileOf(topic), `line ${written.length}\n`);
    written.push(`line ${written.length}`);
  }, 10);
  // The sink is at least once, so it repeats what it had not committed.
  const copyOf = (topic: string) => [...new Set(readFileSync(fileOf(`${topic}-copy`), 'utf8').match(/^line \d+(?=\n)/gm))];
  await until(() => topics.every((topic) => copyOf(topic).length > 0));

  await create(url, act, { 'connector.class': 'actor', act, pin: 'hunter2' });
  const taskOf = async (name: string) => (await statusOf(url, name)).tasks?.[0];
  await expect.poll(() => taskOf(act)).toMatchObject({ state: 'FAILED', trace: expect.stringMatching(FAULTS[act]) });
  expect(linesOf('thread.split')[0]).toMatchObject({
    connectors: expect.arrayContaining([`${act}-0-in`, `${act}-0-out`]),
    reason: expect.stringMatching(FAULTS[act]),
  });
  clearInterval(writing);
  for (const topic of topics) {
    await expect.poll(() => copyOf(topic).sort()).toEqual(written.toSorted());
    expect((await storedIn(bootstrap, topic)).sort()).toEqual(written.toSorted());
  }
  expect(new Set(linesOf('connect.failed').map(({ connector }) => connector))).toEqual(new Set([act]));
}
