/** Real servers carry out each statement that the connector calls harmless. Every row must then give the same record as before. */
import { describe, expect, test } from 'vitest';
import { applyStatement, Definitions, parseVersion } from '../../../../connectors/mysql/ddl/index.ts';
import { staleAfter } from '../../../../connectors/mysql/stale/statements.ts';
import { CapturedTable } from '../../../../connectors/mysql/table.ts';
import { KINDS, withBinlog } from '../changes/scene.ts';
import { GIVEN, HARMLESS, settingsOf, TYPES } from './cases.ts';

const NAME = { database: 'db', name: 't' };
const ATTRIBUTES = [
  ['NULL', 'NULL'],
  ['NOT NULL', 'NULL'],
];

describe.each(KINDS)('%s', (kind) => {
  const server = withBinlog(kind);

  async function openScene(given: object) {
    const session = await server().connect();
    const settings = settingsOf(given);
    const [[{ version }]] = await session.query('SELECT VERSION() AS version');
    const dialect = { ...parseVersion(version), charset: 'utf8mb4', lowerCaseTableNames: 0 } as const;
    await session.query('DROP DATABASE IF EXISTS db; CREATE DATABASE db CHARSET utf8mb4; USE db');

    /** The records as a converter writes them: with the key's schema, with defaults in place of NULL, and without fields that are null. */
    async function recordsOf(definitions: Definitions) {
      const silent = { context: { warn() {}, reportLoss() {} }, events: {}, topics: { topicOf: () => 't' } };
      const table = new CapturedTable(definitions.table(NAME), { ...settings, ...silent });
      const [rows] = await session.query({ sql: table.select, rowsAsArray: true, typeCast: (field) => field.buffer() });
      const { fields } = table.valueSchema.fields[0].schema;
      const records = rows.map((raw) => {
        const cells = table.rowOfResult(raw);
        const row = table.row(cells);
        const values = fields.map(({ name, schema }) => [name, row[name] ?? schema.default ?? null]).filter(([, value]) => value !== null);
        return { keySchema: table.keySchema, key: table.key(cells), value: Object.fromEntries(values) };
      });
      return records.sort((a, b) => Number(a.key.id) - Number(b.key.id));
    }

    /** Returns false, and runs nothing, if the statement makes the table stale. `sql_mode` is empty, so that the server cuts silently. */
    return async (setUp: string, statement: string): Promise<boolean> => {
      const before = new Definitions(dialect, { databases: [{ name: 'db', charset: 'utf8mb4' }] });
      for (const sql of setUp.split(';')) applyStatement(before, { sql, database: 'db' });
      const after = new Definitions(dialect, { databases: before.databases(), tables: before.tables() });
      if (applyStatement(after, { sql: statement, database: 'db' }).some((change) => staleAfter(change, settings).length > 0)) return false;
      await session.query(`DROP TABLE IF EXISTS t, u; ${setUp}; SET sql_mode = ''`);
      const expected = await recordsOf(before);
      expect(expected.length).toBeGreaterThan(2);
      await session.query(statement);
      expect.soft(await recordsOf(after), `${setUp.split(';')[0]}; ${statement}`).toEqual(expected);
      return true;
    };
  }

  test('keeps the records through each harmless statement', async () => {
    const check = await openScene(GIVEN);
    for (const [setUp, statement] of HARMLESS) expect(await check(setUp, statement), statement).toBe(true);
  });

  test('keeps the records through each change of a type that counts as harmless', async () => {
    const check = await openScene({ 'event.converting.failure.handling.mode': 'warn' });
    let harmless = 0;
    for (const { types, values } of TYPES) {
      const rows = [...values, 'NULL'].map((value, id) => `(${id}, ${value})`);
      for (const [from, to] of types.flatMap((from) => types.map((to) => [from, to])))
        for (const [old, changed] of ATTRIBUTES) {
          const setUp = `CREATE TABLE t (id int PRIMARY KEY, c ${from} ${old}); INSERT IGNORE INTO t VALUES ${rows}`;
          // The server copies the table for one of the two, and may change it in place for the other.
          const algorithm = old === changed ? 'DEFAULT' : 'COPY';
          if (await check(setUp, `ALTER TABLE t MODIFY c ${to} ${changed}, ALGORITHM = ${algorithm}`)) harmless++;
        }
    }
    expect(harmless).toBeGreaterThan(150);
  });
});
