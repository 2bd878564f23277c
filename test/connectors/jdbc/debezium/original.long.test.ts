/** Debezium's own sink and ours write the same records. Their tables must have the same names, keys, columns and values. */
import { join } from 'node:path';
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, test } from 'vitest';
import { jdbcSinkOfDebezium } from '../../../../connectors/jdbc/index.ts';
import { ConfigReader } from '../../../../src/connect/config/reader.ts';
import { JAVA, jarsOf } from '../../../interop/java/jvm.ts';
import { Running } from '../../../interop/running.ts';
import type { Sent } from '../../kit.ts';
import { type Columns, event, flat, INT, OF_MYSQL, TEXT, TYPED, tombstone } from './events.ts';
import { COPY, startSink } from './scene.ts';
import { type Database, KINDS, withDatabases } from './servers.ts';

const n = (value: number): Columns => ({ Number: [INT, value], note: [TEXT, 'a'] });
const CHANGES = [
  ...[event('r', 1, n(1)), event('t', 0), event('c', 2, n(2)), event('c', 3, n(3)), event('d', 3, n(3)), tombstone(3)],
  ...[event('c', 4, n(4)), event('c', 5, { ...n(5), added: [TEXT, 'new'] })],
];
const UPDATED = [...CHANGES, event('u', 2, n(6))];
/** Debezium's defaults, which make a history of the changes. */
const BASIC = { 'schema.evolution': 'basic', 'insert.mode': 'insert', 'truncate.enabled': false };

function runsFor(isPostgresql: boolean): { readonly config: GivenConfig; readonly records: readonly Sent[] }[] {
  const typed = { ...TYPED, ...(!isPostgresql && { shape: OF_MYSQL['shape'] as Columns[string] }) };
  return [
    { config: COPY, records: [event('c', 1, typed)] },
    { config: { ...COPY, 'truncate.enabled': true }, records: UPDATED },
    { config: { ...COPY, 'quote.identifiers': true, 'field.exclude.list': 'note' }, records: [flat(1, n(1)), flat(2, n(2)), tombstone(1)] },
    { config: { ...COPY, 'delete.enabled': false, 'primary.key.mode': 'record_value', 'primary.key.fields': 'id' }, records: UPDATED },
    // In this mode, the original fails at a new column.
    { config: { ...BASIC, 'primary.key.mode': 'kafka', 'collection.name.format': `log_\${source.table}` }, records: CHANGES.slice(0, -1) },
    { config: BASIC, records: CHANGES },
  ];
}

/** The types may differ. So each value is compared as text, without the zeros that end a fraction. */
async function contentOf({ name, rows }: Database, isPostgresql: boolean) {
  const schema = isPostgresql ? 'public' : name;
  const quoted = (identifier: string) => (isPostgresql ? `"${identifier}"` : `\`${identifier}\``);
  const from = (view: string) => `FROM information_schema.${view} WHERE table_schema = '${schema}' ORDER BY ordinal_position`;
  const [table = ''] = await rows(`SELECT table_name ${from('columns')}`);
  const columns = await rows(`SELECT column_name, is_nullable ${from('columns')}`);
  const texts = columns.map((each) => {
    const column = quoted(each.split('|')[0] ?? '');
    return !isPostgresql && /raw|bits|shape/.test(column) ? `HEX(${column})` : column;
  });
  const values = (await rows(`SELECT ${texts} FROM ${quoted(table)}`)).map((row) => row.replace(/(\.\d*[1-9])0+(?=\||$)/g, '$1'));
  return { table, columns, key: await rows(`SELECT column_name ${from('key_column_usage')}`), values: values.sort() };
}

describe.each(KINDS)('with %s', (kind) => {
  const server = withDatabases(kind);
  const isPostgresql = kind === 'PostgreSQL';

  test('both sinks make the same tables', async () => {
    const runs = [];
    for (const run of runsFor(isPostgresql)) runs.push({ ...run, theirs: await server().newDatabase() });
    const input = runs.map(({ config, records, theirs }) => {
      const entries = Object.entries({ name: 'c', ...config, ...theirs.configAt(), 'connection.pool.min_size': 1 });
      return { topic: 'shop.Orders', records, config: Object.fromEntries(entries.map(([key, value]) => [key, String(value)])) };
    });
    const jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
    const [java, ...options] = [...JAVA, '-cp', join(jars, '*'), join(import.meta.dirname, 'Sink.java')];
    const { code, out, err } = await new Running(java, options, JSON.stringify(input)).finished;
    expect(code, err.slice(-5_000)).toBe(0);
    const reader = new ConfigReader(
      Object.fromEntries((JSON.parse(out.trim().split('\n').at(-1) ?? '') as string[]).map((key) => [key, ''])),
    );
    reader.read(jdbcSinkOfDebezium.config, '');
    reader.finish();
    expect.soft(reader.warnings, 'unknown keys').toEqual([]);
    for (const { config, records, theirs } of runs) {
      const ours = await startSink(server());
      await ours.add(...records);
      await ours.sink(config);
      await ours.done({ state: 'RUNNING' });
      const expected = await contentOf(theirs, isPostgresql);
      // The manual lists this: in MySQL, the original moves an instant by the server's zone, which is +05:30 here.
      const values = expected.values.map((row) => (isPostgresql ? row : row.replace('07:04:56.789012', '12:34:56.789012')));
      expect.soft(await contentOf(ours, isPostgresql), JSON.stringify(config)).toEqual({ ...expected, values });
    }
  });
});
