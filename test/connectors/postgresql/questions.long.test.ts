import { afterAll, beforeAll } from 'vitest';
import { postgresqlChanges } from '../../../connectors/postgresql/index.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { describeSourceQuestions } from '../questions.ts';
import type { Row } from '../rows.ts';

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
});
afterAll(() => server.close());

let places = 0;

/** Each place has a table, a slot and a user of its name. Places in one database share the publication. */
async function prepare(shared?: string) {
  const name = `place_${++places}`;
  const database = shared ?? name;
  if (shared === undefined) await server.query(`CREATE DATABASE ${name}`);
  const sql = (text: string) => server.query(text, database);
  await sql(`CREATE TABLE ${name} (id int PRIMARY KEY, more text); CREATE USER ${name} SUPERUSER PASSWORD 'first-secret'`);
  return {
    name,
    database,
    sql,
    topic: `${name}.public.${name}`,
    config: {
      'database.hostname': server.host,
      'database.port': server.port,
      'database.dbname': database,
      'database.user': name,
      'database.password': 'first-secret',
      'topic.prefix': name,
      'slot.name': name,
      'table.include.list': `public.${name}`,
      'publication.autocreate.mode': 'filtered',
      'heartbeat.interval.ms': 200,
      'heartbeat.action.query': `DELETE FROM ${name} WHERE false`,
    },
    add: (rows: readonly Row[]) =>
      sql(`INSERT INTO ${name} SELECT * FROM json_populate_recordset(NULL::${name}, $rows$${JSON.stringify(rows)}$rows$)`),
    async alterUser(change: string) {
      await sql(`ALTER USER ${name} ${change}`);
      await sql(`SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = '${name}'`);
    },
  };
}

type Place = Awaited<ReturnType<typeof prepare>>;

describeSourceQuestions<Place>({
  source: postgresqlChanges,
  prepare: () => prepare(),
  rowOf: (value) => JSON.parse(value).payload.after,
  questions: {
    proof: { after: { 'max.batch.size': 3, 'table.include.list': 'public.place_.*' } },
    refusal: {
      async begin({ alterUser }) {
        await alterUser('SET default_transaction_read_only = on');
        return () => alterUser('RESET ALL');
      },
    },
    history: {
      async replace({ name, sql }: Place) {
        await sql(`SELECT pg_terminate_backend(active_pid, 10000) FROM pg_replication_slots WHERE slot_name = '${name}'`);
        await sql(`SELECT pg_drop_replication_slot('${name}'), pg_create_logical_replication_slot('${name}', 'pgoutput')`);
      },
    },
    neighbour: ({ database }) => prepare(database),
    values: {},
    login: ({ alterUser }) => ({ key: 'database.password', change: () => alterUser(`PASSWORD 'next-secret'`).then(() => 'next-secret') }),
  },
});
