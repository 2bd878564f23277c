import { expect, test } from 'vitest';
import { suggestionsAt } from '../../../src/console/sql/completions.ts';
import { statementsAt, withoutSecrets } from '../../../src/console/sql/script.ts';
import type { SqlCatalog } from '../../../src/contracts/sql-http.ts';

/** `|` marks the cursor, and two of them a selection. */
function marked(text: string) {
  const start = text.indexOf('|');
  return { script: text.replaceAll('|', ''), start, end: Math.max(start, text.lastIndexOf('|') - 1) };
}

test.each([
  ['|A; B;', ['A;']],
  ['A;| B;', ['A;']],
  ['A; B|;', ['B;']],
  ['A; |B;', ['B;']],
  ['A;\n|  B;', ['B;']],
  ['A;\n|\nB;', ['A;']],
  ['|\nA;', ['A;']],
  ["A ';|' B; C", ["A ';' B;"]],
  ['A\n|B; C', ['A\nB;']],
  ['A; |B; C| D;', ['B;', 'C']],
  ['-- A;|', []],
])('in %j it runs %j', (text, expected) => {
  const { script, ...selection } = marked(text);
  expect(statementsAt(script, selection).map(({ start, end }) => script.slice(start, end))).toEqual(expected);
});

test.each([
  "CREATE SINK CONNECTOR c WITH ('password' = 'hunter2');",
  "create source /* new */ connector c with ('url' = 'postgres://u:hunter2@db');",
  "-- CREATE SINK CONNECTOR c WITH (\n--  'password' = 'hunter2');",
  `DEFINE a = 'hunter2';\nDEFINE b = '\${A}';\nCREATE SINK CONNECTOR c WITH ('password' = '\${b}');`,
])('the browser does not store %j', (secret) => {
  const stored = withoutSecrets(`DEFINE other = 'x';\n${secret}\nDESCRIBE CONNECTOR c;`);
  expect(stored).toMatch(/^DEFINE other = 'x';\n(?:-- A statement that may hold a secret was not saved\.\n+)+DESCRIBE CONNECTOR c;$/);
});

test('nor a connector that is still being typed', () => {
  expect(withoutSecrets("CREATE SINK CONNECTOR c WITH ('password' = 'hunt")).not.toContain('hunt');
});

const catalog = {
  sources: [
    {
      name: 'ORDERS',
      type: 'STREAM',
      columns: [
        { name: 'ID', type: 'BIGINT' },
        { name: 'to', type: 'STRUCT<`CITY` STRING, `AT` STRUCT<`LAT` DOUBLE>>' },
      ],
    },
    { name: 'USERS', type: 'TABLE', columns: [{ name: 'NAME', type: 'STRING' }] },
  ],
  functions: [{ name: 'UCASE', doc: 'In upper case.', signatures: ['(STRING) => STRING'] }],
  queries: [{ id: 'CTAS_T_0' }],
  topics: ['clicks', 'page-views'],
  settings: [{ name: 'auto.offset.reset', doc: '' }],
} as unknown as SqlCatalog;

const PSEUDO = 'ROWTIME ROWPARTITION ROWOFFSET';
const SOURCES = 'ORDERS USERS `clicks` `page-views`';

test.each([
  ['SELECT * FROM |', SOURCES],
  ['SELECT * FROM orders JOIN u|', SOURCES],
  ['SELECT * FROM `pa|', 'ORDERS` USERS` clicks` page-views`'],
  ['SELECT * FROM `pa|`', 'ORDERS USERS clicks page-views'],
  ['DROP TABLE |', 'ORDERS USERS'],
  ['SELECT | FROM orders; SELECT * FROM users', `ID \`to\` ${PSEUDO} UCASE`],
  ['SELECT * FROM users; SELECT * FROM orders WHERE id IS DISTINCT FROM i|', `ID \`to\` ${PSEUDO} UCASE`],
  ['SELECT x| FROM Clicks', `\`of clicks\` ${PSEUDO} UCASE`],
  ['SELECT u.| FROM orders o JOIN users AS u', 'NAME'],
  ['SELECT users.| FROM users EMIT CHANGES', 'NAME'],
  ['SELECT `to`->| FROM orders', 'CITY AT'],
  ['SELECT o.`to`->at->l| FROM orders o', 'LAT'],
  ['SELECT id->| FROM orders', ''],
  ['INSERT INTO users (|', `NAME ${PSEUDO} UCASE`],
  ['PAUSE |', 'CTAS_T_0'],
  ["SET 'a|", "auto.offset.reset'"],
  ["CREATE STREAM s WITH (kafka_topic = '|')", 'clicks page-views'],
  ["SELECT 'a| FROM orders", ''],
  ['SELECT * FROM orders -- a|', ''],
  ['SELECT 1.| FROM orders', ''],
])('at %j it offers %j, besides keywords', async (text, expected) => {
  const { script, start } = marked(text);
  const { options } = await suggestionsAt(script, start, {
    catalog,
    columnsOf: async (topic) => [{ name: `of ${topic}`, type: 'STRING' }],
  });
  const names = options.filter(({ type }) => type !== 'keyword').map(({ label, apply = label }) => apply);
  expect(names.join(' ')).toBe(expected);
});
