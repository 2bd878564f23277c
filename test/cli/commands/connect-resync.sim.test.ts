/** `flotilla connect resync` against the real REST function, a simulated worker and a mock of a database. */
import { expect, it } from 'vitest';
import { MockDatabase } from '../../connectors/debezium/mock-database.ts';
import { start } from './connect-scene.ts';

/** Captures the tables `a` and `b`, and drops `a`. Only a command ends the staleness of a dropped table. */
async function startStale() {
  const database = new MockDatabase();
  for (const table of ['a', 'b']) database.create(table, 10);
  const scene = await start(database.plugin);
  await scene.run('create -', 'name=in\nconnector.class=mock-changes\ntopic.prefix=db');
  expect((await scene.run('resync in')).err).toContain('in has no stale tables.');
  database.drop('a');
  await scene.cluster.clock.advance('3s');
  const outcome = async (line: string) => {
    const { code, out, err } = await scene.run(line);
    return [code, out + err];
  };
  return { ...scene, database, outcome };
}

it('shows a stale table in the status and in health, and the advised command repairs it', async () => {
  const { run, health, outcome } = await startStale();
  expect((await run('status in')).out).toContain('Stale: a. It was dropped.');
  expect((await run('resync in --json')).json).toMatchObject({ count: 1, tables: [{ table: 'a', state: 'stale' }] });
  const { out } = await health();
  expect(out).toContain('has 1 stale table');
  const [, advised] = /`flotilla connect (resync [^`]*)`/.exec(out.replaceAll(/\s+/g, ' ')) ?? [];
  expect(await outcome(`${advised} --wait`)).toEqual([0, 'Resynced 1 of 1 table: 0 rows read, 10 keys deleted.\n']);
  expect((await run('status in')).out).not.toContain('Stale');
  expect(await outcome('resync in --stale --wait')).toEqual([0, 'Resynced nothing. in has no such tables.\n']);
});

it('starts a stopped connector that has lost its position', async () => {
  const { run, database, outcome } = await startStale();
  await run('stop in');
  database.delete('b', 1);
  database.purge();
  expect(await outcome('resync in a --wait')).toEqual([1, expect.stringContaining('in is stopped.')]);
  expect(await outcome('resync in --all --wait')).toEqual([0, 'Resynced 2 of 2 tables: 9 rows read, 11 keys deleted.\n']);
});

it('accepts stale tables, and says if there were none', async () => {
  const { run, outcome } = await startStale();
  expect(await outcome('resync in b --accept')).toEqual([0, expect.stringContaining('Accepted nothing')]);
  await run('stop in');
  expect(await outcome('resync in b --accept')).toEqual([1, expect.stringContaining('No stale table is named')]);
  expect(await outcome('resync in --stale --accept')).toEqual([0, 'Accepted 1 stale table of in. The copies stay as they are.\n']);
});

it('exits with 1 if a table fails or is unknown, and with 2 for wrong usage', async () => {
  const { run, database, outcome } = await startStale();
  database.create('log', 3, 'none');
  expect(await outcome('resync in log b --wait')).toEqual([1, expect.stringMatching(/^Resynced 1 of 2 tables.*It has no key/)]);
  expect(await outcome('resync in c')).toEqual([1, expect.stringContaining('No captured table matches c')]);
  for (const wrong of ['--wait', 'a --all', '--all --stale', 'a --accept --wait']) expect((await run(`resync in ${wrong}`)).code).toBe(2);
});
