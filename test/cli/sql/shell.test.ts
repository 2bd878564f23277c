import { once } from 'node:events';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { dirname } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { execute } from '../../../src/cli/main.ts';
import { History } from '../../../src/cli/sql/history.ts';
import { holdsSecret } from '../../../src/cli/sql/secrets.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { FakeCluster } from '../fake.ts';
import { header, mockSql, status, terminal } from './mock.ts';

const UP = '\x1b[A';
const CTRL_C = '\x03';
const CTRL_D = '\x04';
const pasted = (text: string) => `\x1b[200~${text}\x1b[201~`;

/** Every statement succeeds, but for one with `wrong`. The test answers the queries. */
async function shell({ columns = 80, rows = 24 } = {}) {
  vi.stubEnv('TERM', 'xterm');
  const home = new TemporaryDirectory();
  onTestFinished(() => {
    home[Symbol.dispose]();
    vi.unstubAllEnvs();
  });
  const query = Promise.withResolvers<ServerResponse>();
  const { argv, sent } = await mockSql(({ sql, ksql }, response) => {
    if (sql !== undefined) return query.resolve(response);
    if (!ksql?.includes('wrong')) return status('Done.');
    response.writeHead(400).end('{"error_code":40001,"code":"INVALID_SQL","message":"No."}');
  });
  const { screen, ...streams } = terminal(columns, rows);
  const env = { HOME: home.path };
  const code = execute(argv, { ...streams, env }, () => new FakeCluster().connect());
  /** What follows the greeting. */
  const shown = () => screen().replace(/^.*\n/, '');
  return {
    code,
    shown,
    query: query.promise,
    history: new History(env).file,
    type: (keys: string) => streams.stdin.write(keys),
    statements: () => sent.map(({ ksql, sql }) => ksql ?? sql),
    shows: (text: string) => expect.poll(shown, { interval: 5, timeout: 10_000 }).toContain(text),
  };
}

describe('the shell', () => {
  it('reads statements over several lines, goes on after an error, and clears the input on Ctrl-C', async () => {
    const { type, code, shown, shows, statements } = await shell();
    type(`-- hello\r\nDROP\rSTREAM ';\r';\rwrong;\rDROP\rhalf`);
    await shows('half');
    type(`${CTRL_C}${CTRL_C}output json\routput\rquit\rDROP STREAM b;\r`);
    expect(await code).toBe(0);
    expect(statements()).toEqual(["DROP\nSTREAM ';\n';", 'wrong;']);
    expect(shown().split('\n')).toEqual([
      ...['sql> -- hello', 'sql> DROP', "  -> STREAM ';", "  -> ';", 'Done.', 'sql> wrong;', 'Error: No.', 'sql> DROP', '  -> half^C'],
      ...['sql> ^C', 'sql> output json', 'sql> output', 'The output is json.', 'sql> quit'],
    ]);
  });

  it("answers psql's commands at once with what to write", async () => {
    const { type, code, shown, statements } = await shell({ columns: 200 });
    type(`\\dt\r\\d sales\r${CTRL_D}`);
    await code;
    expect(shown().match(/SHOW TOPICS.*DESCRIBE name/g)).toHaveLength(2);
    expect(statements()).toEqual([]);
  });

  it('runs pasted text up to its first error, and completes no tab in it', async () => {
    const { type, code, shown, statements } = await shell();
    const text = pasted('DROP STREAM ord\t;\rwrong;\rDROP STREAM b;\rDROP');
    for (const key of ['\x1b[200~', ...text.slice(6), 'DROP STREAM c;\r', CTRL_D]) type(key);
    expect(await code).toBe(0);
    expect(statements()).toEqual(['DROP STREAM ord\t;', 'wrong;', 'DROP STREAM c;']);
    expect(shown()).toContain('The rest of the pasted text did not run.');
  });

  it('recalls a statement as one entry, and saves none with a password', async () => {
    const { type, code, history, statements } = await shell();
    const drop = 'DROP -- why\nSTREAM a;';
    const create = "CREATE SINK CONNECTOR c WITH ('password' = 'x');";
    type(`${drop}\n${UP}\r${create}\r${UP}\rexit\r`);
    await code;
    expect(statements()).toEqual([drop, drop, create, create]);
    expect(readFileSync(history, 'utf8')).toBe(`${JSON.stringify(drop)}\n"exit"\n`);
    expect(statSync(history).mode & 0o777).toBe(0o600);
  });

  it('completes a column of a source on an earlier line', async () => {
    const { type, shows, code } = await shell();
    type('select * from orders\rwhere cus\t');
    await shows('  -> where customer');
    type(CTRL_C + CTRL_D);
    await code;
  });

  it('says that a push query waits, appends the rows of a stream, and ends only the query on Ctrl-C', async () => {
    const { type, query, shows, code } = await shell();
    type('SELECT a FROM s EMIT CHANGES;\r');
    const response = await query;
    response.write(header('A STRING', { isPush: true }));
    await shows('Ctrl-C ends the query.');
    response.write('["x"]\n["x"]\n');
    await shows('A\nx\nx');
    type(`typed ahead${CTRL_C}`);
    await Promise.all([once(response, 'close'), shows('x\n2 rows.\nsql>')]);
    type(CTRL_D);
    expect(await code).toBe(0);
  });

  it('draws a table in place, by key, within the terminal', async () => {
    const { type, query, shows, shown, code } = await shell({ columns: 60, rows: 6 });
    type('SELECT 1;\r');
    const response = await query;
    response.write(
      `${header('K INTEGER,V STRING', { isPush: true, isTable: true, keyColumns: ['K'] })}[10,"a"]\n[9,"b"]\n[1,"c"]\n[2,"d"]\n`,
    );
    await shows('sql> SELECT 1;\nK  V\n1  c\n2  d\n9  b\n4 rows; these 3 changed last. Ctrl-C ends the query.');
    response.write(`{"tombstone":[1,null]}\n{"tombstone":[2,null]}\n[9,"${'e'.repeat(70)}"]\n{"failedRows":1,"firstFailure":"Bad."}\n`);
    const table = `sql> SELECT 1;\n K  V\n 9  ${'e'.repeat(55)}…\n10  a\n2 rows.`;
    await shows(`${table} 1 row failed. Ctrl-C ends the query.`);
    type(CTRL_C + CTRL_D);
    await code;
    expect(shown()).toBe(`${table}\n1 row failed. The first failure: Bad.\nsql>`);
  });

  it('draws a table without a key as its one row', async () => {
    const { type, query, shows, code } = await shell({ columns: 60, rows: 6 });
    type('SELECT 1;\r');
    (await query).write(`${header('N BIGINT', { isPush: true, isTable: true, keyColumns: [] })}[1]\n[2]\n`);
    await shows('sql> SELECT 1;\nN\n2\n1 row. Ctrl-C ends the query.');
    type(CTRL_C + CTRL_D);
    await code;
  });
});

describe('the history', () => {
  it('the history file is bounded, survives damaged lines, and keeps the entries of another shell', async () => {
    using directory = new TemporaryDirectory();
    const one = new History({ XDG_STATE_HOME: directory.path });
    const other = new History({ XDG_STATE_HOME: directory.path });
    mkdirSync(dirname(one.file));
    writeFileSync(one.file, `${Array.from({ length: 1_200 }, (_, at) => `"${at}"\n`).join('')}"cut`);
    await one.load();
    await other.add('b');
    for (const entry of ['a', 'x'.repeat(20_001)]) await one.add(entry);
    await other.load();
    expect([other.entries.length, ...other.entries.slice(0, 3)]).toEqual([1_000, 'a', 'b', '1199']);
  });

  it.each([
    ["CREATE SOURCE CONNECTOR c WITH ('connection.url' = 'postgres://me:x@db/shop');", true],
    ['CREAT SINK CONECTOR c WITH (database.password: "x"', true],
    ["CREATE SINK CONNECTOR c WITH ('a' = 'b'\n-- , 'api.key' = 'x'\n);", true],
    ["SELECT 1; DEFINE db_pass = 'x';", true],
    // biome-ignore lint/suspicious/noTemplateCurlyInString: these are SQL's and Connect's references
    ["CREATE SINK CONNECTOR c WITH ('password' = '${env:PASSWORD}', 'token' = '${t}', 'user' = 'me');", false],
    ["SELECT * FROM logins WHERE token = 'x';", false],
  ])('finds a secret in %s: %s', (text, expected) => {
    expect(holdsSecret(text)).toBe(expected);
  });
});
