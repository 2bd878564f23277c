/**
 * The whole chain: a database, its topic, views of a view, and every sink that holds tables. The oracle is the database's own answer. The
 * connectors and views have only addresses and names. A seed fixes the table, its changes and the faults, but not the processes' timing.
 *
 * Only waits are shortened, none of which decides a result: that of Iceberg's sink between commits (ends.ts), and those of the broker
 * between its checks for what has expired (../lake/workers.ts).
 *
 * `CHAIN_ENDS=postgresql,redis` runs only some of the sinks.
 */
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { SEED, seeds } from '../../seeds.ts';
import { shuffled } from '../copy/tables.ts';
import { openMysql, openPostgresql } from '../lake/databases.ts';
import { SETUP } from '../postgresql/all-types.ts';
import { withServer } from '../with-server.ts';
import { Chain, type Copy } from './chain.ts';
import { ENDS, type End, type EndName, startMongodb } from './ends.ts';
import { EARLY_STOPS, mayRefuse, type SourceName } from './limits.ts';
import { openChangingCollection, openExtremeCollection } from './mongodb-source.ts';
import { MYSQL } from './mysql-types.ts';
import { POSTGRESQL } from './postgresql-types.ts';
import type { ChangingSource, ExtremeSource } from './source.ts';
import { openChanging, openExtremes } from './sql-source.ts';

/** A database with no table yet. */
interface Start {
  changing(random: SeededRandom): Promise<ChangingSource>;
  extremes(): Promise<ExtremeSource> | ExtremeSource;
}

const MIGRATIONS = 5;
const MAX_SHOWN = 40;
const END_NAMES = (process.env['CHAIN_ENDS']?.split(',') ?? Object.keys(ENDS)) as EndName[];

const SOURCES: Readonly<Record<SourceName, (opened: AsyncDisposableStack) => Promise<Start>>> = {
  async postgresql(opened) {
    const database = await openPostgresql(opened, 18);
    await database.run(`${SETUP} SET intervalstyle = 'iso_8601'`);
    return { changing: (random) => openChanging(database, POSTGRESQL, random), extremes: () => openExtremes(database, POSTGRESQL) };
  },
  async mysql(opened) {
    const database = await openMysql(opened);
    return { changing: (random) => openChanging(database, MYSQL, random), extremes: () => openExtremes(database, MYSQL) };
  },
  async mongodb(opened) {
    const { uri, client } = await startMongodb(opened);
    const database = client.db('shop');
    return { changing: (random) => openChangingCollection(database, uri, random), extremes: () => openExtremeCollection(database, uri) };
  },
};

const servers = withServer((opened) => Promise.all(END_NAMES.map(async (name) => [name, await ENDS[name](opened)] as const)));

async function emptyEnds(): Promise<Map<EndName, End>> {
  return new Map(await Promise.all(servers().map(async ([name, open]) => [name, await open()] as const)));
}

/** The first findings, and the last one, which may have the worker's log. */
const some = (found: readonly string[]) => found.toSpliced(MAX_SHOWN, found.length - MAX_SHOWN - 1);

describe.each(Object.keys(SOURCES) as SourceName[])('from %s', (name) => {
  // A sink without dead letters would stop at the first value that it refuses, and hide what becomes of the others.
  const withDeadLetters = (copy: Copy) => ({ 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': copy.name });

  it('each extreme value arrives exactly, from a snapshot and as a change, or is refused as the list of limits says', async () => {
    await using opened = new AsyncDisposableStack();
    const source = await (await SOURCES[name](opened)).extremes();
    const inSnapshot = await source.addExtremes();
    const chain = await Chain.start(opened, source, await emptyEnds(), withDeadLetters);
    const values = new Map([...inSnapshot, ...(await source.addExtremes())]);
    const unlisted = new Set<string>();
    const found = await chain.catchUp(async (copy) => {
      const refused = new Set<string>();
      for (const { key, value, headers } of await chain.records(copy.name)) {
        const id = /"_?id": ?"?(\d+)/i.exec(`${key} ${value}`)?.[1] ?? '';
        const message = String(headers.find((header) => header.key === '__connect.errors.exception.message')?.value);
        if (!mayRefuse(name, copy.end, values.get(id) ?? '', message)) unlisted.add(`${copy.name} refuses ${values.get(id)}: ${message}`);
        refused.add(id);
      }
      return refused;
    });
    expect(some([...unlisted, ...found])).toEqual([]);

    const stops = EARLY_STOPS.filter((stop) => stop.source === name);
    if (stops.length === 0) return;
    const { type, value, reason } = new SeededRandom(SEED).pick(stops);
    await source.add(type, value);
    expect(await chain.stopReason()).toMatch(reason);
  });

  it.each(seeds([1], 1))('every end equals the database through migrations, kills, deployments and a month (seed %i)', async (seed) => {
    await using opened = new AsyncDisposableStack();
    const random = new SeededRandom(seed);
    const source = await (await SOURCES[name](opened)).changing(random.fork());
    const chain = await Chain.start(opened, source, await emptyEnds());
    const { workers } = chain;
    const events = [
      ...shuffled(random, Object.entries(source.migrations)).slice(0, MIGRATIONS),
      ['a kill of the worker', () => workers.kill('source')],
      ['a kill of the broker', () => workers.killBroker()],
      ['a deployment', () => chain.deploy()],
      ['another deployment', () => chain.deploy()],
      ['a month', () => workers.skipDays(31)],
    ] as const;
    const unchecked = ['the start'];
    for (const [event, happen] of shuffled(random, events)) {
      await source.write();
      await happen();
      await source.write();
      unchecked.push(event);
      // Otherwise the next event meets a chain that is still busy with this one.
      if (random.chance(0.4)) expect(some(await chain.catchUp()), `after ${unchecked.splice(0).join(', ')}`).toEqual([]);
    }
    expect(some(await chain.catchUp()), `after ${unchecked.join(', ')}`).toEqual([]);
  });
});
