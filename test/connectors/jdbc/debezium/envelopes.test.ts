import { Decimal, type Schema, type SinkRecord, type Value } from 'flotilla/connect';
import { expect, test } from 'vitest';
import { envelopeOf } from '../../../../connectors/common/debezium/events.ts';

const ROW = { id: 1 };
const source = { table: 't' };
const UNNAMED: Schema = { type: 'struct' };
const named = (name: string): Schema => ({ ...UNNAMED, name });
const isEvent = (valueSchema: Schema | undefined, value: Value) => envelopeOf({ valueSchema, value } as SinkRecord) !== undefined;

test.each<[string, Schema | undefined, Value]>([
  ['an insert in plain JSON', undefined, { op: 'c', after: ROW, source }],
  ['a delete without the old row', undefined, { op: 'd', before: null, after: null, source }],
  ['a truncate without its nulls', undefined, { op: 't', source }],
  ["MongoDB's event, whose row is text", undefined, { op: 'c', after: '{}', source }],
  ['an event whose schema was renamed', named('shop.Order'), { op: 'u', before: ROW, after: ROW, source }],
  ['an envelope without its source', named('shop.orders.Envelope'), { op: 'c', after: ROW }],
  ['the same with a schema without a name', UNNAMED, { op: 'c', after: ROW }],
])('%s is a change event', (_, schema, value) => {
  expect(isEvent(schema, value)).toBe(true);
});

test.each<[string, Schema | undefined, Value]>([
  ['a tombstone', undefined, null],
  ['an audit row', undefined, { op: 'u', before: ROW, after: ROW, source: 'web' }],
  ['an audit row with a schema', named('Audit'), { op: 'u', before: ROW, after: ROW }],
  ['a change of a price', UNNAMED, { op: 'u', before: new Decimal(1n, 0), after: new Decimal(2n, 0) }],
  ['a row that is called an envelope', named('mail.Envelope'), { to: 'a' }],
])('%s is none', (_, schema, value) => {
  expect(isEvent(schema, value)).toBe(false);
});
