/** Two owners on a cluster with an authorizer. The worker's login has only the rights that it needs. */
import { expect, it } from 'vitest';
import { RIGHTS_MS } from '../../../src/admin/rights.ts';
import { aclsOf } from '../../../src/cli/access/acl-words.ts';
import type { Client } from '../../../src/client/index.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { callOf, rowsOf, sleep, type Workers, withWorkers } from './workers.ts';

const settings = {
  'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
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
const [alice, bob, admin] = [{ user: 'alice' }, { user: 'bob' }, { user: 'admin' }];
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
  return withWorkers(0, prepared, { settings, sasl: loginOf('worker') });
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

it('stops the queries of an owner who has lost a right, and no others', () =>
  withOwners(async (workers, root, cluster) => {
    const engine = workers.get();
    const [lost, kept] = [
      await workers.open('SELECT v FROM a EMIT CHANGES;', alice),
      await workers.open('SELECT v FROM b EMIT CHANGES LIMIT 1;', bob),
    ];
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
    expect(await workers.rows('SELECT v FROM sums;', admin)).toEqual([[1]]);
    expect(await workers.rows('SELECT v FROM copy;', bob)).toEqual([[5]]);

    await root.admin.acls.create(rulesOf('alice read,write topic:a-*'));
    await cluster.until(async () => expect(await workers.rows('SELECT v FROM sums;', alice)).toEqual([[3]]), '1m');
  }));
