/** Valid statements with what their trees hold. The fuzz test mutates them. */

const named = (name: string) => ({ name });
const from = (name: string, alias?: string) => ({ kind: 'source', name, alias: alias && named(alias) });

export const STATEMENTS: readonly (readonly [string, object])[] = [
  [
    "CREATE STREAM s (k INT KEY, `v` ARRAY<MAP<STRING, INT>>, h BYTES HEADER('a'), hs t HEADERS) WITH (kafka_topic='t', partitions=2)",
    {
      kind: 'create',
      sourceKind: 'STREAM',
      isReadOnly: false,
      orReplace: false,
      ifNotExists: false,
      columns: [
        { name: 'K', role: 'KEY' },
        { name: 'v', role: 'value' },
        { name: 'H', role: { header: 'a' } },
        { name: 'HS', role: 'HEADERS' },
      ],
      properties: [
        { name: 'KAFKA_TOPIC', value: { kind: 'string', value: 't' } },
        { name: 'PARTITIONS', value: { kind: 'integer', text: '2' } },
      ],
    },
  ],
  [
    'create or replace source table if not exists `a-b` (key int primary key) with (retention_ms=-1)',
    {
      sourceKind: 'TABLE',
      target: named('a-b'),
      isReadOnly: true,
      orReplace: true,
      ifNotExists: true,
      columns: [{ name: 'KEY', role: 'PRIMARY KEY' }],
      properties: [{ value: { text: '-1' } }],
    },
  ],
  ["CREATE STREAM if WITH (format='AVRO')", { kind: 'create', target: named('IF'), columns: [] }],
  ['CREATE TABLE t WITH (a=TRUE) AS SELECT * FROM s', { kind: 'createAs', properties: [named('A')], query: { from: from('S') } }],
  ['CREATE STREAM t AS WITH a AS (SELECT 1) SELECT * FROM a', { kind: 'createAs', properties: [], query: { with: [named('A')] } }],
  ["INSERT INTO t WITH (QUERY_ID='q') SELECT * FROM s", { kind: 'insertSelect', properties: [named('QUERY_ID')] }],
  ['INSERT INTO t WITH a AS (SELECT 1) SELECT * FROM a', { kind: 'insertSelect', properties: [], query: { with: [named('A')] } }],
  ["INSERT INTO t (a, b) VALUES (1, 'x'), (2, NULL)", { columns: [named('A'), named('B')], rows: [{ length: 2 }, { length: 2 }] }],
  ['INSERT INTO t VALUES (ARRAY[1], STRUCT(a := MAP(1 := 2)))', { kind: 'insertValues', columns: [], rows: [{ length: 2 }] }],
  ['DELETE FROM t WHERE k IN (1, 2)', { kind: 'delete', target: named('T'), where: { kind: 'in' } }],
  ['DELETE FROM t', { kind: 'delete', where: undefined }],
  ['DROP STREAM IF EXISTS s DELETE TOPIC', { kind: 'drop', sourceKind: 'STREAM', ifExists: true, deletesTopic: true }],
  ['DROP TABLE t', { kind: 'drop', sourceKind: 'TABLE', ifExists: false, deletesTopic: false }],
  ['ALTER TABLE t ADD COLUMN a INT, ADD b STRING ADD c INT', { kind: 'alter', columns: [named('A'), named('B'), named('C')] }],
  ['CREATE TYPE IF NOT EXISTS p AS STRUCT<x DECIMAL(4, 2)>', { kind: 'createType', ifNotExists: true, type: { kind: 'struct' } }],
  ['DROP TYPE IF EXISTS p', { kind: 'dropType', target: named('P'), ifExists: true }],
  ['TERMINATE ALL', { kind: 'control', action: 'TERMINATE', queryId: undefined }],
  ['PAUSE csas_a_1', { action: 'PAUSE', queryId: named('CSAS_A_1') }],
  ['RESUME `CSAS_a-b_1`', { action: 'RESUME', queryId: named('CSAS_a-b_1') }],
  ['LIST STREAMS EXTENDED', { kind: 'show', what: 'STREAMS', isExtended: true, scope: undefined }],
  ['SHOW ALL TOPICS', { what: 'TOPICS', isExtended: false, scope: 'ALL' }],
  ['SHOW SINK CONNECTORS', { what: 'CONNECTORS', scope: 'SINK' }],
  ['SHOW CONNECTOR PLUGINS', { what: 'CONNECTOR PLUGINS' }],
  ['SHOW VARIABLES', { what: 'VARIABLES' }],
  ['DESCRIBE s', { kind: 'describe', target: named('S'), isExtended: false }],
  ['DESCRIBE s EXTENDED', { kind: 'describe', isExtended: true }],
  ['DESCRIBE EXTENDED s', { kind: 'describe', isExtended: true }],
  ['DESCRIBE TABLES EXTENDED', { kind: 'describeAll', sourceKind: 'TABLE', isExtended: true }],
  ['DESCRIBE STREAMS', { kind: 'describeAll', sourceKind: 'STREAM', isExtended: false }],
  ['DESCRIBE FUNCTION replace', { kind: 'describeFunction', target: named('REPLACE') }],
  ['DESCRIBE function', { kind: 'describe', target: named('FUNCTION') }],
  ['DESCRIBE CONNECTOR "a-b"', { kind: 'describeConnector', target: named('a-b') }],
  ['EXPLAIN ctas_t_1', { kind: 'explainQuery', target: named('CTAS_T_1') }],
  ['EXPLAIN SELECT 1', { kind: 'explain', statement: { kind: 'query', text: 'SELECT 1;' } }],
  ["PRINT 'a.b' FROM BEGINNING SAMPLE 3 LIMIT 0", { topic: named('a.b'), isFromBeginning: true, interval: 3, limit: 0 }],
  ['PRINT Shop.orders-v2 INTERVAL 2', { topic: named('Shop.orders-v2'), isFromBeginning: false, interval: 2, limit: undefined }],
  ["SET 'a.b' = 'c'", { kind: 'set', name: 'a.b', value: 'c' }],
  ["UNSET 'a.b'", { kind: 'unset', name: 'a.b' }],
  ["DEFINE topicName = '''t'''", { kind: 'define', name: 'topicName', value: "'t'" }],
  ['UNDEFINE size', { kind: 'undefine', name: 'size' }],
  [
    'ASSERT TOPIC Orders WITH (partitions=1) TIMEOUT 2 SECONDS',
    { kind: 'assertTopic', topic: named('Orders'), exists: true, properties: [named('PARTITIONS')], timeoutMs: 2_000 },
  ],
  ["ASSERT NOT EXISTS SCHEMA SUBJECT 'a/b' ID 4", { kind: 'assertSchema', subject: 'a/b', id: 4, exists: false, timeoutMs: undefined }],
  ['ASSERT SCHEMA SUBJECT a-value', { subject: 'a-value', id: undefined }],
  [
    `CREATE SINK CONNECTOR IF NOT EXISTS c WITH ('connector.class'='X', "tasks.max"=2)`,
    { connectorType: 'sink', target: named('C'), ifNotExists: true, properties: [named('connector.class'), named('tasks.max')] },
  ],
  ["CREATE SOURCE CONNECTOR 'a-b' WITH (topics='t')", { kind: 'createConnector', connectorType: 'source', target: named('a-b') }],
  ['DROP CONNECTOR IF EXISTS `a-b`', { kind: 'dropConnector', target: named('a-b'), ifExists: true }],
];

export const QUERIES: readonly (readonly [string, object])[] = [
  ['SELECT 1', { from: undefined, isDistinct: false, joins: [], groupBy: [], orderBy: [], emit: undefined, limit: undefined }],
  [
    'SELECT DISTINCT *, s.*, a->b->*, a x, b AS `y` FROM s',
    {
      isDistinct: true,
      items: [
        { kind: 'columns', source: undefined },
        { kind: 'columns', source: named('S') },
        { kind: 'fields', expression: { kind: 'field' } },
        { alias: named('X') },
        { alias: named('y') },
      ],
    },
  ],
  ['SELECT * FROM my-topic t', { from: { ...from('MY-TOPIC', 'T'), spelling: 'my-topic' } }],
  ['SELECT * FROM topic.Orders.2024-01--a comment', { from: { spelling: 'topic.Orders.2024-01' } }],
  ['SELECT * FROM "a.b" AS x', { from: { ...from('a.b', 'X'), spelling: 'a.b' } }],
  ["SELECT * FROM 'a.b'", { from: from('a.b') }],
  [
    'SELECT * FROM a JOIN b ON x INNER JOIN c ON x LEFT JOIN d ON x RIGHT OUTER JOIN e ON x FULL JOIN (SELECT 1) f ON x',
    { joins: [{ type: 'inner' }, { type: 'inner' }, { type: 'left' }, { type: 'right' }, { type: 'outer', right: { kind: 'subquery' } }] },
  ],
  ['SELECT * FROM a JOIN b WITHIN 1 HOUR ON x', { joins: [{ within: { beforeMs: 3_600_000, afterMs: 3_600_000, graceMs: undefined } }] }],
  [
    'SELECT * FROM a JOIN b WITHIN (1 MILLISECOND, 2 MINUTES) GRACE PERIOD 1 DAY ON a.k = b.k',
    { joins: [{ within: { beforeMs: 1, afterMs: 120_000, graceMs: 86_400_000 } }] },
  ],
  ['SELECT * FROM s WINDOW TUMBLING (SIZE 1 SECOND)', { window: { kind: 'TUMBLING', sizeMs: 1_000, graceMs: undefined } }],
  [
    'SELECT * FROM s WINDOW w HOPPING (SIZE 4 SECONDS, ADVANCE BY 1 SECOND, RETENTION 9 SECONDS, GRACE PERIOD 0 SECONDS)',
    { window: { kind: 'HOPPING', sizeMs: 4_000, advanceMs: 1_000, retentionMs: 9_000, graceMs: 0 } },
  ],
  ['SELECT * FROM s WINDOW SESSION (2 SECONDS, GRACE PERIOD 1 SECOND)', { window: { kind: 'SESSION', sizeMs: 2_000, graceMs: 1_000 } }],
  [
    'SELECT COUNT(*) FROM s WHERE a NOT LIKE b GROUP BY a, b HAVING c BETWEEN 1 AND 2 EMIT FINAL LIMIT 5 OFFSET 6',
    { where: { kind: 'not' }, groupBy: [named('A'), named('B')], having: { kind: 'between' }, emit: 'FINAL', limit: 5, offset: 6 },
  ],
  ['SELECT * FROM s GROUP BY (f(a, b), c)', { groupBy: [named('F'), named('C')] }],
  ['SELECT * FROM s PARTITION BY (a + b) * 2, NULL', { from: from('S'), partitionBy: [{ operator: '*' }, { kind: 'null' }] }],
  [
    'SELECT * FROM s ORDER BY a, b DESC, c ASC NULLS FIRST, d DESC NULLS LAST',
    {
      from: from('S'),
      orderBy: [
        { isDescending: false, areNullsFirst: undefined },
        { isDescending: true, areNullsFirst: undefined },
        { isDescending: false, areNullsFirst: true },
        { isDescending: true, areNullsFirst: false },
      ],
    },
  ],
  [
    'SELECT * FROM s QUALIFY ROW_NUMBER() OVER (PARTITION BY a ORDER BY b DESC) <= 3 EMIT CHANGES',
    { from: from('S'), qualify: { left: { over: { partitionBy: [named('A')], orderBy: [{ isDescending: true }] } } }, emit: 'CHANGES' },
  ],
  [
    'SELECT CASE WHEN EXISTS (SELECT 1) THEN CAST(a[1] AS INT) ELSE REDUCE(m, 0, (s, x) => s + x) END FROM s EMIT CHANGES',
    { items: [{ expression: { kind: 'case' } }], from: from('S') },
  ],
];
