import { expect, test } from 'vitest';
import * as plugins from '../../../../connectors/jdbc/index.ts';
import { storedBytesOf } from '../../../../connectors/jdbc/mysql/native-types.ts';
import { structuredText } from '../../../../connectors/jdbc/sink/debezium.ts';
import { installed } from '../../../../src/connect/config/plugins.ts';
import { resolveConfig } from '../../../../src/connect/config/resolve.ts';

const BASE = {
  name: 'c',
  'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
  topics: 't',
  'connection.url': 'jdbc:postgresql://db/shop',
  'connection.username': 'me',
};
const sources = { plugins: installed(Object.values(plugins)), provide: async () => '' };
const resolve = (config: Record<string, string>) => resolveConfig({ ...BASE, ...config }, sources, async () => {});

test("the class without its package is Confluent's sink", async () => {
  expect((await resolve({ 'connector.class': 'JdbcSinkConnector' })).plugin).toBe(plugins.jdbcSink);
});

test('older and tuning keys are accepted', async () => {
  const { resolved, warnings } = await resolve({
    'table.name.format': 'copy',
    'table.naming.strategy': 'io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy',
    'database.time_zone': 'Asia/Tokyo',
    'connection.pool.acquire_increment': '8',
    'hibernate.dialect': 'org.hibernate.dialect.PostgreSQLDialect',
    'hibernate.connection.sslmode': 'require',
    'use.reduction.buffer': 'true',
  });
  const config = { 'collection.name.format': 'copy', 'use.time.zone': 'Asia/Tokyo', 'hibernate.connection.': { sslmode: 'require' } };
  expect([resolved?.config, warnings]).toMatchObject([config, []]);
});

test.each([
  [{ 'insert.mode': 'upsert', 'primary.key.mode': 'none' }, 'primary.key.mode', /needs a key/],
  [{ 'delete.enabled': 'true', 'primary.key.mode': 'kafka' }, 'delete.enabled', /record_key/],
  [{ 'field.include.list': 'a', 'field.exclude.list': 'b' }, 'field.exclude.list', /either/],
  [{ 'connection.username': '' }, 'connection.url', /Set connection\.username\./],
  [{ 'column.naming.strategy': 'com.example.Own' }, 'column.naming.strategy', /FieldNameTransformation/],
  [{ 'connection.url': 'jdbc:sqlserver://db;password=secret' }, 'connection.url', /is for sqlserver\. To use Java's.*moving\.md/],
])('%j is refused', async (config, key, message) => {
  expect((await resolve(config)).problems).toEqual([{ key, message: expect.stringMatching(message) }]);
});

test.each([
  ['0101000000', '0101000020110F0000'],
  ['0000000001', '002000000100000F11'],
])("a shape's SRID moves between MySQL's form and PostGIS's: %s", (plain, extended) => {
  const shape = (head: string) => ({ wkb: Buffer.from(`${head}AB`, 'hex'), srid: 3_857 });
  for (const head of [plain, extended]) {
    expect(structuredText(shape(head), 'geometry')).toBe(`${extended}AB`);
    expect(storedBytesOf(shape(head))).toEqual(Buffer.from(`110F0000${plain}AB`, 'hex'));
  }
});

test('a vector is stored as floats', () => {
  expect(storedBytesOf([1, -2])).toEqual(Buffer.from('0000803f000000c0', 'hex'));
});
