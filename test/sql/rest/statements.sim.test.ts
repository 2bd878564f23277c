/** `/ksql`, and the calls about the server. */
import { expect, it } from 'vitest';
import { KSQL_TYPE } from '../../../src/contracts/sql-http.ts';
import { MAX_STATEMENTS } from '../../../src/sql/rest/bodies.ts';
import { ORDERS, sleep, withSite } from './site.ts';

const TOTALS = 'CREATE TABLE totals AS SELECT id, COUNT(*) AS c FROM orders WHERE n > 1 GROUP BY id;';
const has = (text: string) => expect.stringContaining(text);

it('runs a script, and answers each statement that has a result', () =>
  withSite(async (site) => {
    const script = `DEFINE Name = 'totals'; ${ORDERS} INSERT INTO orders VALUES ('a', \${n}, 1); ${TOTALS.replace('totals', `\${name}`)}`;
    const { status, type, json } = await site.call('POST /ksql', { ksql: script, sessionVariables: { N: 2 } });
    expect([status, type]).toEqual([200, KSQL_TYPE]);
    const [stream, table, ...others] = json();
    expect([stream.commandId, others]).toEqual(['stream/`ORDERS`/create', []]);
    expect(table).toEqual({
      '@type': 'currentStatus',
      statementText: TOTALS,
      commandId: 'table/`TOTALS`/create',
      warnings: [],
      commandStatus: { status: 'SUCCESS', message: 'Created query with ID CTAS_TOTALS_0', queryId: 'CTAS_TOTALS_0' },
      commandSequenceNumber: expect.toSatisfy((number: number) => number > stream.commandSequenceNumber),
    });
    expect(await site.ksql('SHOW TYPES;', { commandSequenceNumber: table.commandSequenceNumber })).toHaveLength(1);
    expect(await site.ksql('SHOW TYPES;', { commandSequenceNumber: 999 })).toMatchObject({ error_code: 50300, message: has('999') });
    expect(
      await site.ksql(`${ORDERS.replace('STREAM', 'STREAM IF NOT EXISTS')} DROP TABLE IF EXISTS x; TERMINATE ALL; DELETE FROM totals;`),
    ).toMatchObject([
      { '@type': 'warning_entity' },
      { '@type': 'currentStatus' },
      { commandId: 'terminate/ALL/execute' },
      { commandStatus: { message: 'Deleted 1 row.' }, commandSequenceNumber: -1 },
    ]);
  }));

it('stops at the first statement that fails, and says where', () =>
  withSite(async (site) => {
    const script = 'SHOW STREAMS;\nDESCRIBE FUNCTION ucas;\nCREATE TYPE t AS INT;';
    const { status, json } = await site.call('POST /ksql', { ksql: script });
    expect(status).toBe(400);
    expect(json()).toEqual({
      '@type': 'statement_error',
      error_code: 40001,
      code: 'INVALID_SQL',
      place: { start: 32, end: 36 },
      message: 'line 2:19: There is no function UCAS. Did you mean UCASE?\n  DESCRIBE FUNCTION ucas;\n                    ^^^^',
      statementText: 'DESCRIBE FUNCTION ucas;',
      entities: [{ '@type': 'streams', statementText: 'SHOW STREAMS;', streams: [], warnings: [] }],
    });
    expect((await site.ksql('SHOW TYPES;'))[0].types).toEqual({});
    expect((await site.ksql('CREATE TYPE m AS MAP<INT, STRING>; SHOW TYPES;'))[1].types).toMatchObject({
      M: { type: 'MAP', typeText: 'MAP<INTEGER, STRING>' },
    });
    for (const query of ['SELECT 1;', 'PRINT x;'])
      expect(await site.ksql(query)).toMatchObject({ error_code: 40002, statementText: query });
  }));

it('refuses wrong requests', () =>
  withSite(async (site) => {
    const cases: [line: string, body: unknown, code: number, message: string][] = [
      ['POST /ksql', '{"ksql": secret}', 40000, 'The body is not JSON'],
      ['POST /ksql', '['.repeat(1_000), 40000, 'levels'],
      ['POST /ksql', [], 40000, 'a JSON object'],
      ['POST /ksql', { ksql: 1 }, 40000, '"ksql"'],
      ['POST /ksql', { ksql: '-- ;' }, 40000, 'no statement'],
      ['POST /ksql', { ksql: 'x;'.repeat(MAX_STATEMENTS + 1) }, 40000, 'at most'],
      ['POST /ksql', { ksql: 'x', streamsProperties: { 'auto.offset.rest': 'x' } }, 40000, 'auto.offset.reset'],
      ['POST /ksql', { ksql: 'x', sessionVariables: { a: [] } }, 40000, 'a string, a number or a boolean'],
      ['POST /ksql', { ksql: 'x', commandSequenceNumber: 1.5 }, 40000, 'whole number'],
      ['POST /ksql', { ksql: 'EXPLAIN DROP STREAM x;' }, 40001, 'EXPLAIN takes'],
      ['POST /query-stream', { sql: 'SHOW STREAMS;' }, 40001, '/ksql'],
      ['POST /query', { ksql: 'SELECT 1; SELECT 2;' }, 40001, 'one query'],
      ['POST /close-query', { queryId: 'x' }, 40000, 'No open query'],
      ['POST /inserts-stream', '', 40000, 'must begin'],
      ['POST /inserts-stream', { target: 'x' }, 40000, 'no stream or table X. To write to a topic, declare it'],
      ['POST /ksql', { ksql: 'DROP MATERIALIZED VIEW x;' }, 40001, 'There is no view X.'],
      ['POST /ksql/terminate', {}, 40000, 'TERMINATE ALL'],
      ['GET /ws/query', '', 40000, 'request='],
      ['GET /ksql', '', 40500, 'only POST'],
      ['GET /status/%ff', '', 40000, 'percent'],
      ['GET /status/stream/X/create', '', 40400, 'No command'],
      ['GET /is_valid_property/ksql.service.id', '', 40000, 'no setting'],
      ['GET /constructor', '', 40400, 'no such path'],
    ];
    for (const [line, body, code, message] of cases) {
      const { status, json, text } = await site.call(line, body);
      expect([line, status, json()]).toMatchObject([line, Math.floor(code / 100), { error_code: code, message: has(message) }]);
      expect(text).not.toContain('secret');
    }
  }));

it('answers SHOW and DESCRIBE', () =>
  withSite(async (site, cluster) => {
    await site.ksql(`${ORDERS} ${TOTALS} CREATE TYPE \`__proto__\` AS MAP<STRING, STRUCT<a INT>>; INSERT INTO orders VALUES ('a', 2, 1);`);
    const { client } = site.parts;
    await client.admin.createTopic({ name: 'Raw', partitions: 2 });
    await client.producer().send('Raw', { value: '{"x": true}' });
    await client.subscribe('Raw', { group: 'readers', from: 'beginning' })[Symbol.asyncIterator]().next();
    await cluster.until(async () => (await site.ksql('DESCRIBE totals EXTENDED;'))[0].sourceDescription.statistics.includes('messages: 1'));
    const query = { id: 'CTAS_TOTALS_0', queryString: TOTALS, sinks: ['TOTALS'], queryType: 'PERSISTENT', statusCount: { RUNNING: 1 } };
    const price = { name: 'PRICE', schema: { type: 'DECIMAL', parameters: { precision: 22, scale: 2 } }, typeText: 'DECIMAL(22, 2)' };
    const cases: Record<string, object> = {
      'LIST STREAMS': { streams: [{ type: 'STREAM', name: 'ORDERS', topic: 'orders', keyFormat: 'KAFKA', format: 'JSON' }] },
      'SHOW TABLES': { '@type': 'tables', tables: [{ type: 'TABLE', name: 'TOTALS', isWindowed: false }] },
      'SHOW TABLES EXTENDED': { sourceDescriptions: [{ name: 'TOTALS', extended: true, partitions: 1, writeQueries: [query] }] },
      'DESCRIBE STREAMS': { '@type': 'source_descriptions', sourceDescriptions: [{ name: 'ORDERS', extended: false, partitions: 0 }] },
      'SHOW QUERIES': { '@type': 'queries', queries: [query] },
      'SHOW QUERIES EXTENDED': { queryDescriptions: [{ id: query.id, ksqlHostQueryStatus: { 'worker:8083': 'RUNNING' } }] },
      'SHOW TOPICS': { '@type': 'kafka_topics', topics: [{ name: 'Raw', replicaInfo: [1, 1] }, { name: 'TOTALS' }, { name: 'orders' }] },
      'SHOW TOPICS EXTENDED': { topics: [{ consumerCount: 1, consumerGroupCount: 1 }, { consumerCount: 0 }, {}] },
      'SHOW TYPES': { types: { ['__proto__']: { type: 'MAP', memberSchema: { fields: [{ name: 'A', schema: { type: 'INTEGER' } }] } } } },
      'SHOW FUNCTIONS': { functions: expect.arrayContaining([expect.objectContaining({ name: 'EXPLODE', type: 'TABLE' })]) },
      'SHOW PROPERTIES': { overwrittenProperties: ['auto.offset.reset'] },
      "DEFINE a = 'b'; SHOW VARIABLES": { variables: [{ name: 'a', value: 'b' }] },
      'DESCRIBE orders': {
        sourceDescription: {
          key: 'ID',
          fields: [{ name: 'ID', type: 'KEY' }, {}, price],
          readQueries: [query],
          sourceConstraints: ['TOTALS'],
        },
      },
      'DESCRIBE raw': {
        sourceDescription: { topic: 'Raw', statement: '', fields: expect.arrayContaining([expect.objectContaining({ name: 'X' })]) },
      },
      'DESCRIBE FUNCTION filter': { type: 'SCALAR', functions: [{ arguments: [{ type: 'ARRAY<T>' }, { type: '(T) => BOOLEAN' }] }, {}] },
      'EXPLAIN ctas_totals_0': {
        queryDescription: { state: 'RUNNING', sources: ['ORDERS'], overriddenProperties: { 'auto.offset.reset': 'earliest' } },
      },
      'EXPLAIN SELECT id FROM totals': { queryDescription: { queryType: 'PULL', sources: ['TOTALS'], fields: [{ type: 'KEY' }] } },
      'EXPLAIN CREATE STREAM s AS SELECT * FROM orders': {
        queryDescription: { id: '', sinks: ['S'], topology: 'Reads: orders\nWrites: S\n' },
      },
    };
    for (const [statement, entity] of Object.entries(cases))
      expect([statement, await site.ksql(statement)]).toMatchObject([statement, [entity]]);
    expect((await site.call('GET /ksql/catalog')).json()).toMatchObject({
      sources: [{ name: 'ORDERS', columns: [{ name: 'ID', type: 'STRING', role: 'key' }, {}, {}] }, { name: 'TOTALS' }],
      types: [{ name: '__proto__', type: 'MAP<STRING, STRUCT<`A` INTEGER>>' }],
      functions: expect.arrayContaining([expect.objectContaining({ name: 'UCASE', signatures: ['(STRING) => STRING'] })]),
      queries: [{ id: query.id, state: 'RUNNING', error: null, readTopics: ['orders'], writtenTopics: ['TOTALS'] }],
      topics: ['Raw', 'TOTALS', 'orders'],
    });
  }));

it('says in the catalog which queries cannot be terminated', () =>
  withSite(async (site) => {
    const shops =
      "CREATE SOURCE TABLE shops (n BIGINT PRIMARY KEY, city STRING) WITH (KAFKA_TOPIC='shops', VALUE_FORMAT='JSON', PARTITIONS=1);";
    await site.ksql(`${ORDERS} ${TOTALS} ${shops} CREATE MATERIALIZED VIEW counts AS SELECT id, COUNT(*) AS c FROM orders GROUP BY id;`);
    const { queries } = (await site.call('GET /ksql/catalog')).json();
    const outcomes: Record<string, unknown> = {};
    for (const { id, target, keeps } of queries)
      outcomes[target] = [keeps, (await site.call('POST /ksql', { ksql: `TERMINATE ${id};` })).status];
    expect(outcomes).toEqual({ TOTALS: [undefined, 200], SHOPS: ['source-table', 400], COUNTS: ['view', 400] });
  }));

it('explains what a query stores, and where its rows move', () =>
  withSite(async (site) => {
    await site.ksql(
      `${ORDERS} CREATE TABLE shops (n BIGINT PRIMARY KEY, tags ARRAY<STRING>) WITH (KAFKA_TOPIC='shops', VALUE_FORMAT='JSON', PARTITIONS=1);`,
    );
    const planOf = async (query: string) => (await site.ksql(`EXPLAIN ${query}`))[0].queryDescription.executionPlan.trimEnd().split('\n');
    expect(
      await planOf(`CREATE TABLE t AS SELECT tags[1] AS tag, SUM(price) AS total FROM orders o JOIN shops s ON o.n = s.n
        WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 90 SECONDS) WHERE (o.n + 1) * 2 > 3 GROUP BY tags[1]`),
    ).toEqual([
      'WRITE TABLE T (topic T)',
      '  SELECT SHOPS.TAGS[1] AS TAG, SUM(ORDERS.PRICE) AS TOTAL',
      '    AGGREGATE SUM(ORDERS.PRICE) BY SHOPS.TAGS[1] WINDOW TUMBLING (1 HOUR, GRACE PERIOD 90 SECONDS) [repartitions: by the group] [stores: a row for each group and window]',
      '      FILTER ((ORDERS.N + 1) * 2) > 3',
      '        INNER JOIN ON ORDERS.N = SHOPS.N [repartitions: the left side]',
      '          READ STREAM ORDERS (topic orders)',
      '          READ TABLE SHOPS (topic shops) [stores: the latest row of each key]',
      'Dialect: postgresql',
    ]);
    const expressions = [
      "CASE WHEN ID IS NULL THEN 'it''s' ELSE NULL END",
      'CAST(N AS STRING)',
      "STRUCT(A := -N, B := MAP('k' := TRUE))->A",
      'TRANSFORM(ARRAY[N], (x1) => x1 + N)',
      "NOT (ID LIKE 'a%')",
      'N IN (1, 2)',
      "(ID ILIKE 'a%') IS TRUE",
      'N > ALL (ARRAY[1, 2])',
      "(N, ID) < (1, 'a')",
    ];
    for (const text of expressions) expect((await planOf(`SELECT ${text} AS x FROM orders EMIT CHANGES`))[0]).toBe(`SELECT ${text} AS X`);
    expect((await planOf('SELECT 1')).at(-1)).toBe('Dialect: postgresql');
    const doubling = Array.from({ length: 40 }).reduce((inner) => `(SELECT n + n AS n FROM ${inner})`, 'orders');
    expect((await planOf(`SELECT n FROM ${doubling} EMIT CHANGES`)).join('').length).toBeLessThan(20_000);
  }));

it('ASSERT waits until it holds, or until its time is up', () =>
  withSite(async (site) => {
    const { admin } = site.parts.client;
    const waiting = site.ksql('ASSERT TOPIC late WITH (PARTITIONS=2) TIMEOUT 3 MINUTES;');
    await sleep(100_000);
    await admin.createTopic({ name: 'late', partitions: 2 });
    expect(await waiting).toMatchObject([{ '@type': 'assert_topic', topicName: 'late', exists: true }]);
    const { id } = await admin.schemas.register('a-value', { type: 'AVRO', schema: '"int"' });
    await admin.schemas.register('b-value', { type: 'AVRO', schema: '"long"' });
    const holding = `ASSERT NOT EXISTS TOPIC x; ASSERT SCHEMA SUBJECT 'a-value' ID ${id}; ASSERT SCHEMA ID ${id}; ASSERT NOT EXISTS SCHEMA ID 99;`;
    expect(await site.ksql(holding)).toMatchObject([{ exists: false }, { subject: 'a-value', id }, { subject: null }, { exists: false }]);
    const failing = {
      'TOPIC x': 'does not exist',
      'NOT EXISTS TOPIC late': 'late exists',
      'TOPIC late WITH (REPLICAS=3)': 'REPLICAS=1, not 3',
      'TOPIC late WITH (RETENTION_MS=3)': 'no property',
      'TOPIC late TIMEOUT 2 HOURS': 'at most',
      "SCHEMA SUBJECT 'c'": 'no schema with the subject c',
      [`SCHEMA SUBJECT 'b-value' ID ${id}`]: 'no schema',
      "NOT EXISTS SCHEMA SUBJECT 'a-value'": 'a schema',
    };
    for (const [text, message] of Object.entries(failing))
      expect(await site.ksql(`ASSERT ${text};`)).toMatchObject({ error_code: 40001, message: has(message) });
  }));

it('runs connectors, and shows none of their secrets', () =>
  withSite(async (site, cluster) => {
    site.system.insert('a', 1);
    const create = (more = '', name = '`in`') =>
      `CREATE SOURCE CONNECTOR ${name} WITH ('connector.class'='mock-source', topic='rows', "login"='sesame42'${more});`;
    expect(await site.ksql(create(", 'batch.size'=5"))).toMatchObject([
      {
        statementText: create(", 'batch.size'='5'").replace('topic', "'topic'").replace(`"login"='sesame42'`, "'login'='[hidden]'"),
        info: { name: 'in', type: 'source', config: { login: '[hidden]', 'batch.size': '5' } },
      },
    ]);
    await cluster.until(async () => (await site.ksql('DESCRIBE CONNECTOR `in`;'))[0].topics.length > 0);
    const listing = "CREATE STREAM r (v INT) WITH (KAFKA_TOPIC='rows', VALUE_FORMAT='JSON'); DESCRIBE CONNECTOR `in`;";
    expect(await site.ksql(`${listing} SHOW CONNECTORS; SHOW SINK CONNECTORS; SHOW CONNECTOR PLUGINS;`)).toMatchObject([
      {},
      { connectorClass: 'mock-source', topics: ['rows'], sources: [{ name: 'R' }], status: { tasks: [{ id: 0, state: 'RUNNING' }] } },
      { connectors: [{ name: 'in', type: 'source', state: 'RUNNING (1/1 tasks RUNNING)' }] },
      { connectors: [] },
      { connectorsPlugins: [{ className: 'MockSource' }] },
    ]);
    const mistakes = [
      ...[create(), create(", 'batch.size'=0", 'x'), `${create('', 'IF NOT EXISTS `in`')} SHOW nothing;`, `SHOW nothing; ${create()}`],
      ...[
        create().replace(`"=`, '" '),
        create().replace("'sesame42'", 'sesame42'),
        create().replace("'rows'", "'rows"),
        `EXPLAIN ${create()}`,
      ],
      ...[create(' /* sesame42 */ x'), `DEFINE p = 'sesame42'; ${create().replace('sesame42', `\${p}`)}`, create().replace("42'", '42')],
    ];
    for (const path of ['/ksql', '/query-stream'])
      for (const ksql of mistakes) {
        const { status, text } = await site.call(`POST ${path}`, { ksql });
        expect([ksql, status, text]).toEqual([ksql, 400, expect.not.stringMatching(/sesame/i)]);
      }
    expect(site.logged.join()).not.toContain('sesame');
    expect(await site.ksql('DROP CONNECTOR `in`; DROP CONNECTOR IF EXISTS `in`; DROP CONNECTOR `in`;')).toMatchObject({
      error_code: 40001,
      place: { start: 67 },
      entities: [{ '@type': 'drop_connector', connectorName: 'in' }, { '@type': 'warning_entity' }],
    });
  }));

it("gives a command's status while the catalog shows its effect", () =>
  withSite(async (site) => {
    const statusOf = async (id: string) => (await site.call(`GET /status/${encodeURI(id)}`)).json().status;
    const script = [ORDERS, TOTALS, 'ALTER STREAM orders ADD COLUMN x INT;', 'CREATE TYPE t AS INT;', 'DROP TYPE t;', 'PAUSE ALL;'];
    for (const statement of [...script, 'RESUME CTAS_TOTALS_0;', 'TERMINATE CTAS_TOTALS_0;'])
      expect([statement, await statusOf((await site.ksql(statement))[0].commandId)]).toEqual([statement, 'SUCCESS']);
    expect([await statusOf('stream/ORDERS/create'), await statusOf('stream/ORDERS/drop')]).toEqual(['SUCCESS', undefined]);
    const commandStatuses = { 'stream/`ORDERS`/create': 'SUCCESS', 'table/`TOTALS`/create': 'TERMINATED' };
    expect((await site.call('GET /status')).json()).toEqual({ commandStatuses });
  }));

it('reports the server information, and times out on a cluster that is down', () =>
  withSite(async (site, cluster) => {
    const { clusterId } = await site.parts.client.admin.metadata();
    expect(await site.call('GET /info', '', { accept: `${KSQL_TYPE}; q=0.4, application/json; q=0.5` })).toMatchObject({
      type: 'application/json',
      text: has(`"kafkaClusterId":"${clusterId}"`),
    });
    expect((await site.call('GET /clusterStatus')).json().clusterStatus).toMatchObject({ 'worker:8083': { hostAlive: true } });
    expect((await site.call('GET /is_valid_property/ksql.streams.auto.offset.reset')).text).toBe('true');
    expect(await site.call('GET /healthcheck')).toMatchObject({ status: 200, text: has('{"isHealthy":true,"details":{"metastore"') });
    await site.ksql(ORDERS);
    const heal = cluster.world.network.isolate('worker');
    expect(await site.call('GET /healthcheck')).toMatchObject({ status: 503, text: has('"kafka":{"isHealthy":false}') });
    expect(await site.ksql('SHOW STREAMS;')).toMatchObject({ '@type': 'generic_error', error_code: 50400, code: 'REQUEST_TIMED_OUT' });
    heal();
  }));
