import { type SinkRecord, VIEW_HEADER } from 'flotilla/connect';
import { expect, test } from 'vitest';
import { isTableRecord, keyText } from '../../connectors/common/table-records.ts';

const recordOf = (parts: Partial<SinkRecord>) => ({ key: { id: 1 }, value: { id: 1 }, headers: [], ...parts }) as SinkRecord;
const headers = (...keys: string[]) => ({ headers: keys.map((key) => ({ key, value: 'x' })) });
const named = (name: string) => ({ type: 'struct', name }) as const;
const CONTEXT = '__debezium.context.connectorName';

test.each<[string, Partial<SinkRecord>, boolean]>([
  ["a view's row", headers(VIEW_HEADER), true],
  ['a change event', { value: { op: 'c', source: {}, after: { id: 1 } } }, true],
  ["a flat row with capture's headers", headers(CONTEXT), true],
  ["a flat row with capture's schemas", { keySchema: named('t.Key'), valueSchema: named('t.Value') }, true],
  ["a tombstone with capture's schema", { keySchema: named('t.Key'), value: null }, true],
  ['an ordinary record', {}, false],
  ['an ordinary tombstone', { value: null }, false],
  ["an outbox's event", { key: '1', ...headers(CONTEXT, 'id') }, false],
  ['a flat row whose id was copied into a header', headers(CONTEXT, 'id'), true],
  ['a schema change', { value: { ddl: '', databaseName: 'shop', source: {} }, ...headers(CONTEXT) }, false],
])('whether %s is a record of a table', (_, parts, expected) => {
  expect(isTableRecord(recordOf(parts))).toBe(expected);
});

test('keys that differ have different texts, which are short', () => {
  const keys = [{ a: null }, { a: 'null' }, { b: null }, {}, { a: 1 }, { a: '1' }, { a: 'é'.repeat(200) }, { a: `${'é'.repeat(200)}x` }];
  const texts = keys.map((key) => keyText(recordOf({ key })));
  expect(new Set(texts).size).toBe(keys.length);
  expect(Math.max(...texts.map((text) => Buffer.byteLength(text)))).toBeLessThanOrEqual(255);
});
