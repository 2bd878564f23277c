import { expect, onTestFinished, test } from 'vitest';
import { MAX_JOBS_PER_OWNER, SchemaQueue } from '../../../src/platform/threads/schema-queue.ts';
import { times } from '../../schema/written.ts';

/** A mock worker that answers each request with itself, and ends on `exit`. */
const ECHO = `import { parentPort } from 'node:worker_threads';
  parentPort.on('message', (job) => (job === 'exit' ? process.exit(1) : parentPort.postMessage({ job })));`;
const never = new AbortController().signal;

function start() {
  const queue = new SchemaQueue<string, { job: string }>(new URL(`data:text/javascript,${encodeURIComponent(ECHO)}`));
  onTestFinished(() => queue.close());
  const started: string[] = [];
  const run = (owner: string, job: string, signal = never) => queue.run(owner, () => started[started.push(job) - 1]!, signal);
  return { run, started };
}

test('owners take turns, and a job that was aborted never starts', async () => {
  const { run, started } = start();
  const abort = new AbortController();
  const jobs = [run('a', 'a1'), run('a', 'gone', abort.signal), run('a', 'a2'), run('a', 'a3'), run('b', 'b1'), run('b', 'b2')];
  abort.abort();
  expect((await Promise.allSettled(jobs))[1]).toMatchObject({ reason: { code: 'ABORTED' } });
  expect(started).toEqual(['a1', 'b1', 'a2', 'b2', 'a3']);
});

test('an owner above its limit is refused alone, and has all its room again afterwards', async () => {
  const { run } = start();
  for (let round = 0; round < 3; round++) {
    const jobs = [run('other', 'first'), ...times(MAX_JOBS_PER_OWNER + 2, (at) => run('a', `${at}`)), run('other', 'last')];
    const refused = (await Promise.allSettled(jobs)).flatMap((result, at) =>
      result.status === 'rejected' ? [[at, result.reason.code]] : [],
    );
    expect(refused).toEqual([1, 2].map((more) => [MAX_JOBS_PER_OWNER + more, 'THROTTLING_QUOTA_EXCEEDED']));
  }
});

test('a worker that dies fails only its job', async () => {
  const { run } = start();
  const results = await Promise.allSettled([run('a', 'exit'), run('a', 'next')]);
  expect(results).toMatchObject([{ reason: { code: 'BROKER_NOT_AVAILABLE' } }, { value: { job: 'next' } }]);
});
