import { describe, expect, it, onTestFinished } from 'vitest';
import { type Server, startOn } from '../jdbc/databases.ts';
import { describeLosses } from '../jdbc/losses.ts';
import { PLAIN } from '../jdbc/scene.ts';
import { withServer } from '../with-server.ts';
import { startMysql } from './server.ts';

describe.each(['MySQL', 'MariaDB'] as const)('in %s,', (kind) => {
  const mysql = withServer((opened) => startMysql(opened, kind));
  const server: Server = {
    isMysql: true,
    async newDatabase(statements) {
      const { configAt, session, rows } = await mysql().newDatabase(statements);
      return { config: configAt(), run: (text) => session.query(text), rows };
    },
  };

  describeLosses(server);

  it("a query has the server's summer time, and reads each row of the hour that occurs twice", async () => {
    const times = ['00:10', '00:50', '01:05', '01:55', '02:10'].map((time) => `2024-10-27 ${time}:00.001`);
    const table = `CREATE TABLE t (id INT, at TIMESTAMP(3) NOT NULL, KEY (at)); INSERT INTO t VALUES ${times.map((at, id) => `(${id}, '${at}')`)}`;
    const { source, run, values, hasIds, until } = await startOn(server, `${table}; SET GLOBAL time_zone = 'SYSTEM'`);
    onTestFinished(async () => void (await run("SET GLOBAL time_zone = '+05:30'")));
    await source({
      ...PLAIN,
      mode: 'timestamp',
      'timestamp.column.name': 'at',
      query: 'SELECT id, at FROM t',
      // Each poll starts from an offset.
      'query.suffix': 'LIMIT 2',
      'table.whitelist': '',
      'topic.prefix': 't',
      'db.timezone': 'Europe/Berlin',
    });
    await hasIds([0, 1, 2, 3, 4]);
    expect(await values('t')).toEqual(times.map((at, id) => JSON.stringify({ id, at: Date.parse(`${at}Z`) })));
    const query = 'SELECT HOUR(at) AS id FROM t';
    await source({ ...PLAIN, mode: 'bulk', query, 'table.whitelist': '', 'topic.prefix': 'hours', 'db.timezone': 'Europe/Berlin' });
    await until(async () => expect((await values('hours')).slice(0, 5)).toEqual([2, 2, 2, 2, 3].map((id) => JSON.stringify({ id }))));
  });

  it('an offset among equal rows, written by a session in UTC, means the same in another zone', async () => {
    const ids = [1, 2, 3, 4, 5, 6, 7, 8];
    const table = `CREATE TABLE t (id INT, at TIMESTAMP(3) NOT NULL); INSERT INTO t VALUES ${ids.map((id) => `(${id}, '2024-01-01')`)}`;
    const { source, values, until } = await startOn(server, table);
    const config = { ...PLAIN, mode: 'timestamp', 'timestamp.column.name': 'at' };
    await source({ ...config, 'query.suffix': 'LIMIT 4', 'poll.interval.ms': 1_000_000 });
    await until(async () => (await values('t')).length === 4);
    await source({ ...config, 'db.timezone': '-08:00' });
    await until(async () => expect((await values('t')).map((value) => JSON.parse(value ?? '').id).sort()).toEqual(ids));
  });

  it('the source warns of a date that becomes null, and of timestamp columns of two types', async () => {
    const { source, sourceWarnings, warns } = await startOn(
      server,
      'CREATE TABLE t (a TIMESTAMP NULL, b DATETIME NOT NULL); INSERT INTO t (b) VALUES (0)',
    );
    expect(await sourceWarnings({ mode: 'timestamp', 'timestamp.column.name': 'a,b', 'db.timezone': '+05:30' })).toContain('counts as UTC');
    await source({ mode: 'bulk' });
    await warns(/has become null/);
  });
});
