/** Two owners on a cluster with an authorizer. The worker's login has only the rights that it needs. */

import { expect, it } from 'vitest';
import { QueryCollector } from '../../../src/admin/flows/queries.ts';
import { RIGHTS_MS } from '../../../src/admin/rights.ts';
import { aclsOf } from '../../../src/cli/access/acl-words.ts';
import type { Client } from '../../../src/client/index.ts';
import { CATALOG_TOPIC, PROCESSING_LOG_TOPIC } from '../../../src/contracts/sql-state.ts';
import { answer, type RestParts, type RestRequest } from '../../../src/sql/rest/api.ts';
import { parseStatement } from '../../../src/sql/syntax/parser.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { collectorOn } from '../../streams/collector.ts';
import { callOf, EARLIEST, KSQLDB, rowsOf, SKIPPING, sleep, type Workers, withWorkers } from './workers.ts';

const settings = {
  'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'sasl.jaas.config': 'PlainLoginModule required user_admin="secret" user_worker="secret";',
  'flotilla.cluster.secret': 'the secret of the cluster',
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:admin',
};
const RIGHTS = [
  'worker read,write,create,delete,describe-configs topic:* topic:__flotilla_*',
  'worker alter-configs topic:*',
  'worker read,delete group:__flotilla_*',
  'worker write transactional-id:__flotilla_*',
  'worker describe cluster',
  'alice read,write,create topic:a-*',
  'bob read,write,create,delete topic:b-*',
];
const alice = { user: 'alice' };
const bob = { user: 'bob' };
const admin = { user: 'admin' };
const DENIED = { code: 'TOPIC_AUTHORIZATION_FAILED' };

const loginOf = (username: string) => ({ username, password: 'secret', allowPlaintext: true });
const rulesOf = (...lines: readonly string[]) =>
  lines.map((line) => line.split(' ')).flatMap(([user = '', operations = '', ...resources]) => aclsOf({ user, operations, resources }));
const stream = (name: string, topic: string) =>
  `CREATE STREAM ${name} (k STRING KEY, v INT) WITH (KAFKA_TOPIC='${topic}', VALUE_FORMAT='AVRO', PARTITIONS=1);`;

function withOwners(scenario: (workers: Workers, root: Client, cluster: TestCluster) => Promise<void>): Promise<void> {
  const prepared = async (workers: Workers, cluster: TestCluster) => {
    const root = await cluster.client({ sasl: loginOf('admin') });
    await root.admin.acls.create(rulesOf(...RIGHTS));
    await workers.start(1);
    await workers.run(
      `${stream('a', 'a-in')} CREATE TABLE sums WITH (KAFKA_TOPIC='a-sums') AS SELECT k, SUM(v) AS v FROM a GROUP BY k;
      CREATE TABLE names (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='a-in', VALUE_FORMAT='AVRO');`,
      alice,
    );
    await workers.run(`${stream('b', 'b-in')} CREATE STREAM copy WITH (KAFKA_TOPIC='b-out') AS SELECT * FROM b;`, bob);
    await workers.spread();
    await scenario(workers, root, cluster);
  };
  return withWorkers(0, prepared, { settings, sasl: loginOf('worker'), processingLog: { includesRows: true } });
}

it('lets each owner see and use only what is theirs', () =>
  withOwners(async (workers, root, cluster) => {
    const engine = workers.get();
    const { id: secret } = await root.admin.schemas.register('a-secret-value', { schema: '"string"' });
    const statements = [
      ...[
        stream('x', 'a-in'),
        stream('x', 'a-new'),
        "INSERT INTO a VALUES ('k', 1);",
        'INSERT INTO b SELECT * FROM a;',
        'INSERT INTO a SELECT * FROM b;',
      ],
      ...['CREATE STREAM x AS SELECT * FROM b;', 'DROP TABLE sums;', 'PAUSE CTAS_SUMS_0;', 'TERMINATE ALL;', 'DELETE FROM names;'],
      `CREATE STREAM x WITH (KAFKA_TOPIC='b-in', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=${secret}, WRAP_SINGLE_VALUE=false);`,
    ];
    for (const text of statements) await expect(workers.run(text, bob), text).rejects.toMatchObject(DENIED);
    await workers.rows("SELECT * FROM sums WHERE k = 'k';", alice);
    for (const text of ["SELECT * FROM sums WHERE k = 'k';", 'SELECT * FROM a;', 'SELECT * FROM a EMIT CHANGES;', "PRINT 'a-in';"])
      await expect(workers.open(text, bob), text).rejects.toMatchObject(DENIED);
    await expect(workers.open('SELECT * FROM `a-in`;', bob)).rejects.toThrow(/^There is no stream, table or topic a-in\.(?!.*a-)/);
    await expect(engine.openInsert({ name: 'A', start: 0, end: 1 }, callOf(bob))).rejects.toMatchObject(DENIED);
    for (const topic of ['__flotilla_sql_catalog', '__consumer_offsets', '_schemas']) {
      await expect(workers.open(`PRINT '${topic}';`, admin)).rejects.toMatchObject(DENIED);
      await expect(workers.run(stream('x', topic), admin)).rejects.toMatchObject(DENIED);
    }

    const pushed = await workers.open('SELECT * FROM a EMIT CHANGES;', alice);
    const seenBy = async (as: typeof alice) => [
      (await engine.topics(callOf(as))).map(({ name }) => name),
      [...(await engine.context(callOf(as))).catalog.sources.keys()],
      (await engine.statuses(callOf(as))).map((status) => status.id),
      (await engine.pushQueries(callOf(as))).length,
    ];
    expect(await seenBy(alice)).toEqual([['a-in', 'a-sums'], ['A', 'SUMS', 'NAMES'], ['CTAS_SUMS_0'], 1]);
    expect(await seenBy(bob)).toEqual([['b-in', 'b-out'], ['B', 'COPY'], ['CSAS_COPY_1'], 0]);
    expect((await seenBy(admin))[0]).toEqual(['a-in', 'a-sums', 'b-in', 'b-out']);
    await expect(engine.closeQuery(pushed.id, callOf(bob))).rejects.toMatchObject({ code: 'CLUSTER_AUTHORIZATION_FAILED' });
    expect(await engine.closeQuery(pushed.id, callOf(admin))).toBe(true);

    await expect(workers.run('DROP TABLE sums DELETE TOPIC;', alice)).rejects.toThrow('needs the right delete');
    expect((await seenBy(alice))[1]).toEqual(['A', 'SUMS', 'NAMES']);
    await expect(workers.run('DROP STREAM copy DELETE TOPIC;', bob)).rejects.toThrow('User:bob needs the right alter-configs');
    await root.admin.acls.create(rulesOf('bob alter-configs topic:b-*'));
    await workers.run('DROP STREAM copy DELETE TOPIC;', bob);
    expect(await root.admin.schemas.subjects({ prefix: 'b-' })).toEqual(['b-in-value']);
    await cluster.until(async () => !(await root.admin.listTopics()).some(({ name }) => /^b-out|query_1_/.test(name)));
    expect(workers.log.filter(({ event }) => event === 'sql.upkeep-failed')).toEqual([]);
  }));

it('names in a refusal only what the caller has typed or may describe, and the right that the statement needs', () =>
  withOwners(async (workers, root) => {
    const table = (name: string, topic: string) =>
      `CREATE TABLE ${name} (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='${topic}', VALUE_FORMAT='AVRO', PARTITIONS=1);`;
    await root.admin.acls.create(rulesOf('alice read,write topic:b-*', 'bob alter cluster'));
    await workers.run(`${table('fed', 'b-fed')} ${stream('raw', 'b-raw')}`, bob);
    await workers.run(
      `CREATE STREAM secret WITH (KAFKA_TOPIC='a-secret', DEAD_LETTER_TOPIC='b-raw') AS SELECT * FROM b;
      CREATE TABLE feeder WITH (KAFKA_TOPIC='b-fed') AS SELECT * FROM names;`,
      alice,
    );
    const refusals = {
      'SELECT * FROM a;': /read on the topic of A\. .*DESCRIBE/,
      "INSERT INTO a VALUES ('k', 1);": /write on the topic of A\./,
      'INSERT INTO a SELECT * FROM b;': /write on the topic of A\./,
      'DELETE FROM names;': /write on the topic of NAMES\./,
      'DROP STREAM a;': /read and write on the topic of A\./,
      [stream('IF NOT EXISTS a', 'b-in')]: /describe on the topic of A\./,
      'PAUSE CTAS_SUMS_0;': /write on the topic that CTAS_SUMS_0 writes\. .*EXPLAIN/,
      'TERMINATE ALL;': /SHOW QUERIES/,
      'DROP STREAM b;': /terminate CSAS_COPY_1, .*administrator/,
      'DROP STREAM raw DELETE TOPIC;': /administrator/,
      'DELETE FROM fed;': /administrator/,
      'SELECT * FROM secre;': /secre\.$/,
      'DROP STREAM secre;': /SECRE\.$/,
      "INSERT INTO secre VALUES ('k', 1);": /SECRE\. To write to a topic, declare it with CREATE STREAM or CREATE TABLE\.$/,
      'PAUSE CTAS_SUMS_9;': /SHOW QUERIES/,
      'DROP STREAM cop;': /Did you mean COPY/,
      "PRINT 'a-in';": /acl add User:bob read topic:a-in/,
      [stream('x', 'a-in')]: /acl add User:bob read topic:a-in/,
      "CREATE STREAM x WITH (KAFKA_TOPIC='a-in') AS SELECT * FROM b;": /acl add User:bob write topic:a-in/,
    };
    const check = async (typed: string, advice: RegExp, work: Promise<unknown>) => {
      const message = await work.then(String, (error: Error) => error.message);
      const told = (message.match(/\ba-\w+|\w*(?:SUMS|SECRET|FEEDER)\w*/g) ?? []).filter((name) => !typed.includes(name));
      expect.soft([message, told], typed).toEqual([expect.stringMatching(advice), []]);
    };
    for (const [text, advice] of Object.entries(refusals))
      await check(text, advice, /^(?:SELECT|PRINT)/.test(text) ? workers.open(text, bob) : workers.run(text, bob));
    await check('CTAS_SUMS_0', /EXPLAIN/, workers.get().setOwner('CTAS_SUMS_0', 'bob', callOf(bob)));
  }));

it("says when the cause of a refusal is the worker's login, or a denial", () =>
  withOwners(async (workers, root) => {
    await root.admin.createTopic({ name: 'a-closed', partitions: 1 });
    await root.admin.acls.create(
      rulesOf('worker all topic:a-closed').map((rule) => ({ ...rule, permission: 'deny' })),
      { prepare: true },
    );
    await expect(workers.rows('SELECT * FROM `a-closed`;', alice)).rejects.toThrow('acl add WORKER read topic:a-closed');
    await expect(workers.rows('SELECT * FROM `a-closed`;', bob)).rejects.toThrow(/no stream, table or topic a-closed\.$/);
    await expect(workers.rows('SELECT * FROM `a-missing`;', alice)).rejects.toThrow(/no stream, table or topic a-missing\.$/);
    await root.admin.acls.create(
      rulesOf('bob read topic:a-in').map((rule) => ({ ...rule, permission: 'deny' })),
      { prepare: true },
    );
    await root.admin.acls.create(rulesOf('bob describe topic:a-in'));
    await expect(workers.rows('SELECT * FROM a;', bob)).rejects.toThrow(
      'Remove the rule that `flotilla acl check User:bob read topic:a-in`',
    );
  }));

it('stops the queries of an owner who has lost a right, and no others', () =>
  withOwners(async (workers, root, cluster) => {
    const engine = workers.get();
    const lost = await workers.open('SELECT v FROM a EMIT CHANGES;', alice);
    const kept = await workers.open('SELECT v FROM b EMIT CHANGES LIMIT 1;', bob);
    const insert = await engine.openInsert({ name: 'A', start: 0, end: 1 }, callOf(alice));
    await insert.send(['k', 1]);
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM sums;', alice)).toEqual([[1]]));
    await root.admin.acls.delete([{ principal: 'User:alice' }]);
    await sleep(RIGHTS_MS + 500);
    await expect(rowsOf(lost)).rejects.toMatchObject(DENIED);
    await expect(insert.send(['k', 10])).rejects.toMatchObject(DENIED);
    const errors = [{ message: expect.stringContaining("User:alice needs the right read on the topic 'a-in'") }];
    expect(await engine.statuses(callOf(alice))).toMatchObject([{ id: 'CTAS_SUMS_0', state: 'ERROR', errors }]);
    await workers.run("INSERT INTO a VALUES ('k', 2); INSERT INTO b VALUES ('k', 5);", admin);
    expect(await rowsOf(kept)).toEqual([[5]]);
    await sleep(2_000);
    expect(await workers.rows('SELECT v FROM sums;', { ...admin, settings: SKIPPING })).toEqual([[1]]);
    expect(await workers.rows('SELECT v FROM copy;', bob)).toEqual([[5]]);

    await root.admin.acls.create(rulesOf('alice read,write topic:a-*'));
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM sums;', alice)).toEqual([[3]]), '1m');
  }));

it("stops a removed user's idle queries, and lets a new owner continue from their state", () =>
  withOwners(async (workers, root, cluster) => {
    for (const user of ['alice', 'bob']) await root.admin.users.set(user, 'a long password');
    const { findings } = collectorOn(QueryCollector, root);
    const engine = workers.get();
    await workers.run("INSERT INTO a VALUES ('k', 1);", alice);
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM sums;', alice)).toEqual([[1]]));
    const pushed = await workers.open('SELECT v FROM a EMIT CHANGES;', alice);
    const insert = await engine.openInsert({ name: 'A', start: 0, end: 1 }, callOf(alice));
    expect(await findings()).toEqual([]);
    await root.admin.users.remove('alice');
    await sleep(RIGHTS_MS + 500);
    await expect(insert.send(['k', 10])).rejects.toMatchObject({ code: 'OWNER_REMOVED' });
    await expect(rowsOf(pushed)).rejects.toMatchObject({ code: 'OWNER_REMOVED' });
    expect(await findings()).toMatchObject([{ kind: 'query-owner-removed', remedy: expect.stringContaining('set-owner CTAS_SUMS_0') }]);
    // The sum can now come only from the state.
    await root.admin.deleteRecords([{ topic: 'a-in', partition: 0, before: 1 }]);
    await workers.run("INSERT INTO a VALUES ('k', 2);", admin);
    await sleep(2_000);
    expect(await workers.rows('SELECT v FROM sums;', { ...admin, settings: SKIPPING })).toEqual([[1]]);

    await expect(engine.setOwner('CTAS_SUMS_0', 'bobb', callOf(admin))).rejects.toThrow(/^The cluster knows no user 'bobb'/);
    await expect(engine.setOwner('CTAS_SUMS_0', 'bob', callOf(admin))).rejects.toThrow('User:bob needs the right read');
    await root.admin.acls.create(rulesOf('bob read,write topic:a-*'));
    await expect(engine.setOwner('CTAS_SUMS_0', 'bob', callOf(bob))).rejects.toMatchObject({ code: 'CLUSTER_AUTHORIZATION_FAILED' });
    expect(await engine.setOwner('ctas_sums_0', 'bob', callOf(admin))).toEqual({ id: 'CTAS_SUMS_0', owner: 'User:bob' });
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM sums;', bob)).toEqual([[3]]));
    expect(await findings()).toEqual([]);
  }));

it('lets no declared name shadow a topic on which its owner lacks the right', () =>
  withOwners(async (workers, root, cluster) => {
    const table = (name: string) => `CREATE TABLE ${name} WITH (KAFKA_TOPIC='b-pay') AS SELECT k, SUM(v) AS v FROM b GROUP BY k;`;
    for (const text of [stream('`a-in`', 'b-in'), stream('`A-In`', 'b-in'), table('`a-in`')])
      await expect(workers.run(text, bob), text).rejects.toThrow('may neither read nor write');
    await workers.run(`${stream('salaries', 'b-in')} ${stream('old', 'b-in')} ${table('pay')} INSERT INTO b VALUES ('k', 7);`, bob);
    const { declarer: _, ...source } = (await workers.get().context(callOf(bob))).catalog.sources.get('OLD')!;
    await root.producer().send(CATALOG_TOPIC, { key: 'source/OLD', value: JSON.stringify({ version: 1, source }) });
    await workers.run('CREATE TYPE money AS INT;', alice);
    const script = "SELECT v FROM pay WHERE k = 'k';";
    const lookUp = async (as: typeof bob) => {
      await workers.rows('SELECT v FROM b;', as);
      await rowsOf(await workers.get().query(parseStatement(script) as never, { ...callOf(bob), script }));
      return (await workers.get().lookUp(script, callOf(as)))?.row;
    };
    await cluster.until(async () => expect(await lookUp(admin)).toEqual([7]));

    for (const name of ['salaries', 'Pay', 'old']) await root.admin.createTopic({ name, partitions: 1 });
    await root.producer().send('salaries', { value: '{"v": 1}' });
    for (const text of ['SELECT * FROM salaries;', 'SELECT * FROM SALARIES EMIT CHANGES;', 'SELECT * FROM old;', script])
      await expect(workers.open(text, admin), text).rejects.toThrow(/on the topic b-\w+, and not the topic \w+\. Its owner User:bob/);
    expect([await lookUp(bob), await lookUp(admin)]).toEqual([[7], undefined]);
    const statements = [
      "INSERT INTO salaries VALUES ('k', 1);",
      'INSERT INTO salaries SELECT * FROM a;',
      'CREATE STREAM x AS SELECT * FROM salaries;',
      stream('IF NOT EXISTS b', 'a-in'),
    ];
    for (const text of statements) await expect(workers.run(text, admin), text).rejects.toThrow('Its owner User:bob may not');
    await root.admin.acls.create(rulesOf('alice read topic:salaries', 'bob read topic:salaries', 'bob write topic:a-*'));
    expect(await workers.rows('SELECT v FROM salaries;', alice)).toEqual([[1]]);
    await workers.run(stream('salaries', 'b-in').replace('CREATE', 'CREATE OR REPLACE'), admin);
    expect(await workers.rows('SELECT v FROM salaries;', admin)).toEqual([[7]]);

    for (const text of ['DROP TABLE names;', "CREATE OR REPLACE STREAM a WITH (KAFKA_TOPIC='a-in') AS SELECT * FROM b;"])
      await expect(workers.run(text, bob), text).rejects.toThrow('needs the right read');
    await expect(workers.run('DROP TYPE money;', bob)).rejects.toThrow('needs the right alter');
    await workers.run('DROP TYPE money;', alice);
  }));

it('shows no literal and no record to a user who may only describe', () =>
  withOwners(async (workers, root, cluster) => {
    // These refusals would list the columns.
    for (const text of ['INSERT INTO a SELECT k, v AS w FROM b;', 'ALTER STREAM a ADD COLUMN v INT;'])
      await expect(workers.run(text, bob), text).rejects.toMatchObject(DENIED);
    await root.admin.acls.create(rulesOf('bob describe topic:a-*', 'bob read topic:a-out'));
    await workers.run(
      `CREATE STREAM sales (k STRING KEY, n DECIMAL(2, 0)) WITH (KAFKA_TOPIC='a-sales', VALUE_FORMAT='JSON', PARTITIONS=1);
      INSERT INTO sales VALUES ('private-row', 99), ('private-row', 99);
      CREATE TABLE salted /* private-note */ WITH (KAFKA_TOPIC='a-out') AS
        SELECT k, SUM(n) AS n FROM sales WHERE k <> 'private-salt' GROUP BY k;`,
      { ...alice, settings: { ...KSQLDB, ...EARLIEST } },
    );
    await workers.open("SELECT v FROM a WHERE k = 'private-key' EMIT CHANGES;", alice);
    const seenBy = async (as: typeof bob) => {
      const ksql = 'SHOW QUERIES; SHOW QUERIES EXTENDED; SHOW TABLES EXTENDED; DESCRIBE salted; EXPLAIN CTAS_SALTED_2;';
      const ask = (method: string, path: string) =>
        answer(
          workers.processes.get(1) as unknown as RestParts,
          { ...callOf(as), method, path, accept: '', body: JSON.stringify({ ksql }) } as unknown as RestRequest,
        );
      const answers = [await ask('POST', '/ksql'), await ask('GET', '/ksql/catalog')];
      expect(answers).toMatchObject([{ status: 200 }, { status: 200 }]);
      return [...new Set(JSON.stringify(answers).match(/(?<=private-)\w+/g))].sort();
    };
    await cluster.until(() => workers.get().metrics.persistent.some(({ state }) => state === 'ERROR'));
    expect(await seenBy(alice)).toEqual(['key', 'note', 'row', 'salt']);
    expect(await seenBy(bob)).toEqual([]);
    await expect(workers.open('SELECT * FROM `a-sales`;', bob)).rejects.toMatchObject(DENIED);
    await workers.run('TERMINATE CTAS_SALTED_2;', alice);
    expect((await workers.get().context(callOf(bob))).catalog.sources.get('SALTED')?.statement).not.toContain('private');
  }));

it("keeps the groups of an owner's token when another worker takes the query over", () =>
  withOwners(async (workers, root, cluster) => {
    await root.admin.acls.create(rulesOf('Group:shop read,write,create topic:a-*'));
    const { stamp } = await root.admin.acls.checkOwner({ principal: 'carol', groups: ['shop'] });
    const carol = { user: 'carol', stamp };
    await workers.run("CREATE STREAM own WITH (KAFKA_TOPIC='a-own') AS SELECT * FROM a; PAUSE CSAS_OWN_2; RESUME CSAS_OWN_2;", carol);
    await expect(workers.rows('SELECT v FROM a;', { user: 'carol' })).rejects.toMatchObject(DENIED);
    await workers.stop(1);
    await workers.start(2);
    await workers.run("INSERT INTO a VALUES ('k', 1);", { ...alice, on: 2 });
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM own;', { ...carol, on: 2 })).toEqual([[1]]));
  }));

it('lets only a user who may read the records of a query choose the topic of its dead letters', () =>
  withOwners(async (workers, root) => {
    await root.admin.acls.create(rulesOf('bob write topic:a-twin'));
    const { queryId } = (await workers.run("CREATE STREAM twin WITH (KAFKA_TOPIC='a-twin') AS SELECT * FROM a;", alice)) as {
      queryId: string;
    };
    await expect(workers.run(`RESUME ${queryId} WITH (DEAD_LETTER_TOPIC='b-dead');`, bob)).rejects.toMatchObject(DENIED);
    await expect(workers.run(`RESUME ${queryId} WITH (DEAD_LETTER_TOPIC='b-dead');`, alice)).rejects.toMatchObject(DENIED);
    await workers.run(`RESUME ${queryId} WITH (ON_ERROR='SKIP');`, bob);
    await workers.run(`RESUME ${queryId} WITH (DEAD_LETTER_TOPIC='a-dead');`, alice);
  }));

it('keeps records and literals out of the processing log', () =>
  withOwners(async (workers, root) => {
    const select = "SELECT k, CAST(k + 'literal-secret' AS INT) AS n FROM a";
    await workers.run(
      `CREATE STREAM casts WITH (KAFKA_TOPIC='a-casts', ON_ERROR='SKIP') AS ${select}; INSERT INTO a VALUES ('key-secret', 1);`,
      alice,
    );
    await root.producer().send('a-in', { key: 'key-secret', value: 'value-secret' });
    await expect(workers.rows('SELECT * FROM ksql_processing_log;', bob)).rejects.toMatchObject(DENIED);
    await root.admin.acls.create(rulesOf(`bob read topic:${PROCESSING_LOG_TOPIC}`));
    await sleep(10_000);
    const log = JSON.stringify(await workers.rows('SELECT * FROM ksql_processing_log;', bob));
    for (const shown of ["The step 'select' failed", 'could not be decoded', 'offset 1 of partition 0 of a-in'])
      expect(log).toContain(shown);
    expect(log).not.toMatch(/secret|"RECORD(B64)?":"/);
  }));
