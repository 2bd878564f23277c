/** An upgrade never changes what a lasting query computes. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { resume, type Snapshot } from './snapshots.ts';

const snapshots = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith('.ndjson'))
  .flatMap((name) =>
    readFileSync(join(import.meta.dirname, name), 'utf8')
      .trim()
      .split('\n'),
  )
  .map((line): Snapshot => JSON.parse(line));

test.for(snapshots)('$statement goes on from its stored plan and state', async (snapshot) => {
  expect((await resume(snapshot)).outputs).toEqual(snapshot.outputs);
  // Without the state it would write something else.
  if (Object.keys(snapshot.stores).length > 0) expect((await resume({ ...snapshot, stores: {} })).outputs).not.toEqual(snapshot.outputs);
});

test('a plan of a later release is refused', async () => {
  const [snapshot] = snapshots as [Snapshot];
  await expect(resume({ ...snapshot, plan: { ...snapshot.plan, version: 1_000 } })).rejects.toThrow(/Upgrade this worker/);
});
