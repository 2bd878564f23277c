import { expect, onTestFinished, test, vi } from 'vitest';
import { SchemaThread } from '../../../src/platform/threads/schema-thread.ts';
import { sourceOf } from '../../schema/written.ts';

const IDLE_MS = 60_000;

test('the schema thread ends a minute after its last request, and the next request starts one that has kept nothing', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const thread = new SchemaThread();
  onTestFinished(async () => {
    vi.useRealTimers();
    await thread.close();
  });
  // A thread answers from what it has parsed for a serial, so the answer shows whether it is still the same thread.
  const ask = async (type: string) =>
    (await thread.request({ kind: 'canonical', schema: { serial: 1, type: 'AVRO', source: sourceOf(type) } })).text;
  expect(await ask('int')).toBe('"int"');
  for (const type of ['long', 'float']) {
    vi.advanceTimersByTime(IDLE_MS - 1);
    expect(await ask(type)).toBe('"int"');
  }
  vi.advanceTimersByTime(IDLE_MS);
  expect(await Promise.all([ask('string'), ask('bytes')])).toEqual(['"string"', '"string"']);
});
