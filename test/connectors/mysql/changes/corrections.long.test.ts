/** A connector with the offsets of an earlier release resyncs the tables that this release wrote wrongly, and no others. */
import { describe, expect, it } from 'vitest';
import { KINDS, NAME, setUp, withBinlog } from './scene.ts';

/** Each table's second column, and the value in its only row. */
const WRONG = {
  null_default: ['int DEFAULT 5', 'NULL'],
  large: ['bigint unsigned', '9223372036854775808'],
  text: ['varchar(9)', "'de'"],
  early: ['datetime', "'0099-12-31'"],
};
const RIGHT = {
  no_null: ['int DEFAULT 5', '6'],
  no_default: ['int', 'NULL'],
  small: ['bigint unsigned', '9223372036854775807'],
  late: ['datetime', "'0100-01-01'"],
};

describe.each(KINDS)('with %s', (kind) => {
  const server = withBinlog(kind);

  it('the first start after an upgrade reads those tables again', async () => {
    const tables = Object.entries({ ...WRONG, ...RIGHT });
    const statements = tables.map(
      ([name, [type, value]]) => `CREATE TABLE ${name} (id int PRIMARY KEY, c ${type}); INSERT INTO ${name} VALUES (1, ${value});`,
    );
    const keyed = 'CREATE TABLE keyed (id bigint unsigned PRIMARY KEY); INSERT INTO keyed VALUES (1)';
    // Without a key, it is not resynced for its collation.
    const question = "; CREATE TABLE question (c enum('?', 'x')); INSERT INTO question VALUES (1)";
    const { start, stop, resume, connect, changes, stale } = await setUp(server(), statements.join('') + keyed + question);
    await start();
    await stop();
    // Earlier releases stored no revision.
    await connect.ask((all, call) => all.alterOffsets(NAME, [{ partition: { server: 'db', records: 'revision' }, offset: null }], call));
    await resume();
    for (const name of [...Object.keys(WRONG), 'keyed']) await changes(name, 2);
    await stale({});
    for (const name of [...Object.keys(RIGHT), 'question']) expect(await changes(name), name).toHaveLength(1);
  });

  it('a new collation resyncs its table, also if the connector was stopped', async () => {
    const create = (name: string) =>
      `CREATE TABLE ${name} (id int PRIMARY KEY, n int, c varchar(9)); INSERT INTO ${name} VALUES (1, 1, 'de');`;
    const { start, stop, resume, sql, changes, stale } = await setUp(server(), ['longer', 'running', 'stopped'].map(create).join(''));
    await start();
    await sql('ALTER TABLE longer MODIFY c varchar(20); ALTER TABLE running MODIFY c varchar(9) COLLATE utf8mb4_bin');
    await changes('running', 2);
    await stale({});
    await stop();
    await sql('ALTER TABLE longer MODIFY n bigint; ALTER TABLE stopped CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin');
    await resume();
    await changes('stopped', 2);
    await stale({});
    expect(await changes('longer')).toHaveLength(1);
  });
});
