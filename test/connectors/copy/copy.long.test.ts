/** The oracle is the source's table. A seed fixes the tables, the changes and the order of the faults, but not the servers' timing. */
import { expect, it } from 'vitest';
import { seeds } from '../../seeds.ts';
import { startS3 } from '../s3/server.ts';
import { withServer } from '../with-server.ts';
import { CONNECTORS, Pipeline } from './pipeline.ts';
import { shuffled } from './tables.ts';

const s3 = withServer(startS3);

it.each(seeds([1], 2))('tables of every type arrive equal in PostgreSQL and in S3, through all faults (seed %i)', async (seed) => {
  await using opened = new AsyncDisposableStack();
  const pipeline = await Pipeline.start(opened, s3(), seed);
  const faults = [
    ...[1, 2, 1, 2].map((id) => () => pipeline.killWorker(id)),
    ...[...CONNECTORS, ...CONNECTORS].map((name) => () => pipeline.configure(name)),
    ...[false, true].map((lags) => () => pipeline.failOver(lags)),
    () => pipeline.crashTarget(),
  ];
  for (const fault of shuffled(pipeline.random, faults)) {
    await pipeline.write();
    await pipeline.untilFlowing();
    await pipeline.write();
    await fault();
  }
  await pipeline.write();
  expect(await pipeline.differences()).toEqual({ tables: [], files: [] });
});

it('the comparison finds lost deletes', async () => {
  await using opened = new AsyncDisposableStack();
  const pipeline = await Pipeline.start(opened, s3(), 1, { changes: { 'skipped.operations': 'd' } });
  await pipeline.untilFlowing();
  await pipeline.write();
  const left = expect.arrayContaining([expect.stringContaining('still has the row')]);
  expect(await pipeline.differences()).toEqual({ tables: left, files: left });
});
