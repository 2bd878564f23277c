/** The oracle is the source's table. A seed fixes the table, its changes and the order of the faults, but not the processes' timing. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { seeds } from '../../seeds.ts';
import { shuffled } from '../copy/tables.ts';
import { openReaders } from '../iceberg/readers.ts';
import { startIceberg } from '../iceberg/server.ts';
import { withServer } from '../with-server.ts';
import { openMysql, openPostgresql } from './databases.ts';
import { Pipeline, SESSION_MS } from './pipeline.ts';
import { ALTERATIONS, MIGRATIONS, UNLOGGED } from './table.ts';

const MAX_SHOWN = 12;

const lake = withServer(async (opened) => {
  const server = await startIceberg(opened);
  return { server, readers: openReaders(opened, server) };
});

/** The first findings, and the last one, which may have the workers' logs. */
const some = (found: readonly string[]) => found.toSpliced(MAX_SHOWN, found.length - MAX_SHOWN - 1);

function faultsOf(pipeline: Pipeline): [string, () => Promise<unknown>][] {
  const { workers } = pipeline;
  const pastSession = () => sleep(2 * SESSION_MS);
  return [
    ["a kill of the source's worker", () => workers.kill('source')],
    ["a kill of the sink's worker", () => workers.kill('sink')],
    ["a freeze of the source's worker", () => workers.whileFrozen('source', pastSession)],
    ["a freeze of the sink's worker", () => workers.whileFrozen('sink', pastSession)],
    ['a compaction', () => pipeline.compact()],
    ['a compaction while the sink is frozen', () => workers.whileFrozen('sink', () => pipeline.compact())],
    ['a compaction and a kill', () => Promise.all([pipeline.compact(), workers.kill('sink')])],
    ['an edit of the sink', () => pipeline.configureSink()],
  ];
}

describe.each([
  ['MySQL', openMysql, seeds([1, 2], 1)],
  ['PostgreSQL', openPostgresql, seeds([3], 1)],
])('a table of %s', (_, open, all) => {
  it.each(all)('stays equal to its Iceberg table in three readers, through all faults (seed %i)', async (seed) => {
    await using opened = new AsyncDisposableStack();
    const pipeline = await Pipeline.start(opened, await open(opened), lake(), seed);
    const { random, table } = pipeline;
    await pipeline.write();
    expect(some(await pipeline.catchUp()), 'after the snapshot').toEqual([]);
    const alterations = shuffled(random, [...ALTERATIONS, 'widen', 'widen'] as const);
    for (const [at, [name, fault]] of shuffled(random, faultsOf(pipeline)).entries()) {
      const alteration = alterations[at] ?? 'add';
      await Promise.all([pipeline.write(() => table.alter(alteration)), sleep(random.below(2_000)).then(fault)]);
      await Promise.all([pipeline.write(), UNLOGGED.includes(alteration) && pipeline.snapshot()]);
      expect(some(await pipeline.catchUp()), `after ${name} and "${alteration}"`).toEqual([]);
    }
    expect(some(await pipeline.allDifferences())).toEqual([]);
  });
});

describe('a table of MySQL with automatic resyncs', () => {
  // Small chunks make a resync last long enough for a kill to meet it.
  const source = { 'incremental.snapshot.chunk.size': '8' };

  it.each(seeds([1, 2, 3], 1))('ends equal to its Iceberg table after migrations and kills, with no command (seed %i)', async (seed) => {
    await using opened = new AsyncDisposableStack();
    const database = await openMysql(opened);
    const pipeline = await Pipeline.start(opened, database, lake(), seed, source);
    const { random, table, workers } = pipeline;
    expect(some(await pipeline.catchUp()), 'after the snapshot').toEqual([]);
    const killSoon = () => {
      const victim = random.pick(['source', 'source', 'sink']);
      return sleep(1_000 + random.below(3_000)).then(() => workers.kill(victim));
    };
    const unchecked: string[] = [];
    for (const migration of shuffled(random, [...MIGRATIONS, 'convert', 'change the key', 'generate'] as const)) {
      const alteration = random.pick(ALTERATIONS);
      await Promise.all([pipeline.write(() => table.migrate(migration)), killSoon()]);
      await pipeline.write(() => table.alter(alteration));
      unchecked.push(migration, alteration);
      // Otherwise the next migration meets a resync that is under way.
      if (random.chance(0.6)) expect(some(await pipeline.catchUp()), `after ${unchecked.splice(0).join(', ')}`).toEqual([]);
    }
    expect(some(await pipeline.catchUp()), `after ${unchecked.join(', ')}`).toEqual([]);
    expect(await pipeline.resynced()).toEqual([]);
    expect(some(await pipeline.allDifferences())).toEqual([]);
    await Promise.all([database.run('DROP TABLE orders'), killSoon()]);
    expect(some(await pipeline.catchUp(new Map())), 'after the table was dropped').toEqual([]);
    expect(await pipeline.resynced()).toEqual([]);
  });
});

it('the comparison finds lost deletes, in every reader and through filters', async () => {
  await using opened = new AsyncDisposableStack();
  const database = await openPostgresql(opened);
  const pipeline = await Pipeline.start(opened, database, lake(), 1, { 'skipped.operations': 'd' });
  expect(await pipeline.catchUp()).toEqual([]);
  await database.run('DELETE FROM orders WHERE region IS NOT NULL');
  const found = await pipeline.allDifferences();
  for (const { name } of lake().readers.all)
    for (const start of [`${name}: `, `${name} where `])
      expect(
        found.some((text) => text.startsWith(start) && text.includes('still has the row')),
        start,
      ).toBe(true);
});
