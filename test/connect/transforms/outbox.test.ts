import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { DataError } from '../../../src/connect/api/errors.ts';
import type { ConnectRecord } from '../../../src/connect/api/record.ts';
import { plainJson } from '../../../src/connect/converters/json/write.ts';
import { SEED } from '../../seeds.ts';
import { configured, problemsOf } from './configured.ts';
import { CHANGE_MS, change, ROUTER } from './outbox.ts';

const EXPAND = { 'table.expand.json.payload': 'true' };
const IGNORE = { 'table.json.payload.null.behavior': 'ignore', 'table.json.payload.empty.array.behavior': 'ignore' };
const PLACE = 'table.fields.additional.placement';
const router = (config = {}) => configured<ConnectRecord>(ROUTER, config);
const jsonOf = ({ valueSchema, value }: ConnectRecord) => plainJson(valueSchema, value);

describe('the outbox router', () => {
  test.each([true, false])('makes an event of a new row (with a schema: %s)', (hasSchema) => {
    const given = { ...change(), ...(hasSchema ? {} : { valueSchema: undefined }) };
    const event = router({ [PLACE]: 'type:header:eventType, part:PARTITION' })(given);
    expect(event).toMatchObject({ topic: 'outbox.event.Order', key: '7', value: '{"a": 1}', partition: 2, timestamp: CHANGE_MS });
    expect(event.headers.map(({ key, value }) => `${key}=${value}`)).toEqual(['id=e1', 'eventType=Made']);
  });

  test('drops deletes, truncations and tombstones, and passes heartbeats', () => {
    const apply = router();
    expect([change({}, 'd'), change({}, 't'), { value: null }].map(apply)).toEqual([null, null, null]);
    expect(apply({ value: { ts_ms: 1 } })).toMatchObject({ topic: 'orders', value: { ts_ms: 1 } });
    expect(apply.losses).toEqual([]);
  });

  test('counts an update, or refuses it', () => {
    const kinds = ['warn', 'error'].flatMap((behavior) => {
      const apply = router({ 'table.op.invalid.behavior': behavior });
      expect(apply(change({}, 'u'))).toBeNull();
      return apply.losses.map(({ kind }) => kind);
    });
    expect(kinds).toEqual(['ignored', 'skipped']);
    expect(() => router({ 'debezium.op.invalid.behavior': 'fatal' })(change({}, 'u'))).toThrow(DataError);
  });

  test("names each route's envelope after it, and makes it once", () => {
    const apply = router({ ...EXPAND, [PLACE]: 'note:envelope' });
    const schemas = ['Order', 'User', 'Order'].map((aggregatetype) => apply(change({ aggregatetype })).valueSchema);
    expect(schemas.slice(0, 2).map((schema) => schema?.name)).toEqual(['db.shop.outbox.Order.Value', 'db.shop.outbox.User.Value']);
    expect(schemas[2]).toBe(schemas[0]);
    expect(apply(change({ note: null })).value).toEqual({ payload: { a: 1 }, note: null });
  });

  test('takes its timestamp from a column with a zone', () => {
    expect(router({ 'table.field.event.timestamp': 'zoned' })(change()).timestamp).toBe(Date.UTC(2024, 0, 2, 3, 4, 5, 678));
  });

  test.each([
    [{ 'table.field.event.key': 'nothing' }, {}, /no field 'nothing'.*table\.field\.event\.key/],
    [{}, { aggregatetype: null }, /'aggregatetype' is null, but `route\.by\.field` needs text/],
    [{ 'table.field.event.timestamp': 'part' }, {}, /needs a timestamp/],
    [{ [PLACE]: 'part:partition' }, { part: -1 }, /not negative/],
    [{ ...EXPAND, 'field.name.adjustment.mode': 'avro' }, { payload: '{"a-b":1,"a_b":2}' }, /two fields 'a_b'/],
  ])('says what is wrong with a row: %#', (config, columns, message) => {
    expect(() => router(config)(change(columns))).toThrow(message);
  });

  test.each([
    [PLACE, 'type:footer'],
    [PLACE, 'type:envelope:payload'],
    ['route.topic.replacement', '$2'],
  ])('refuses %s=%s', (key, text) => {
    expect(problemsOf(ROUTER, { [key]: text })).toMatchObject([{ key }]);
  });
});

describe('an expanded payload', () => {
  test.each([
    ['[{"a":1},{"a":2}]', true],
    ['{"n":[1,5000000000,9007199254740993]}', true],
    ['{"n":[null,null],"m":[[],[1]]}', true],
    ['{"mixed":[1,"a",{"b":null}],"c":[]}', false],
    ['{"n":[9007199254740993,0.5]}', false],
    ['{"n":0.12345678901234567890}', false],
    ['{"n":123456789012345678901234567890,"e":1e999}', false],
    ['{"__proto__":{"constructor":true}}', true],
  ])('keeps all of %s', (payload, hasSchema) => {
    const event = router(EXPAND)(change({ payload: ` ${payload}` }));
    expect([jsonOf(event), event.valueSchema !== undefined]).toEqual([payload, hasSchema]);
  });

  test('has the fields of all items of an array, at every depth', () => {
    const event = router(EXPAND)(change({ payload: '{"items":[{"p":{"a":1},"n":1},{"p":{"b":2},"n":2.5}]}' }));
    expect(JSON.parse(jsonOf(event)).items).toEqual([
      { p: { a: 1, b: null }, n: 1 },
      { p: { a: null, b: 2 }, n: 2.5 },
    ]);
  });

  test('stays plain JSON if its items have thousands of different fields', () => {
    const payload = JSON.stringify(Array.from({ length: 3_000 }, (_, at) => ({ [`id${at}`]: at })));
    expect(jsonOf(router(EXPAND)(change({ payload })))).toBe(payload);
  });

  test('keeps the value of a field whose name is adjusted', () => {
    expect(router({ ...EXPAND, 'field.name.adjustment.mode': 'avro' })(change({ payload: '{"a-b":1}' })).value).toEqual({ a_b: 1 });
  });

  test('counts the nulls and empty arrays that it is told to leave out', () => {
    const apply = router({ ...EXPAND, ...IGNORE });
    expect(apply(change({ payload: '{"a":null,"b":{"c":[]},"d":1}' })).value).toEqual({ b: {}, d: 1 });
    expect(apply.losses).toMatchObject([{ kind: 'ignored', unit: 'value', count: 2 }]);
  });

  test.each(['{"a":', '{"a":1} {"b":2}', '"text"', `${'['.repeat(200)}${']'.repeat(200)}`])('stays text, with a warning: %#', (payload) => {
    const apply = router(EXPAND);
    expect(apply(change({ payload })).value).toBe(payload);
    expect([...apply.warnings.values()]).toEqual([expect.stringContaining('outbox.event.Order is not the text of a JSON object')]);
  });

  test('equals any document, but for the nulls that a struct adds', async () => {
    const apply = router(EXPAND);
    const withoutNulls = (text: string) =>
      JSON.parse(text, function (this: unknown, _, value) {
        return value === null && !Array.isArray(this) ? undefined : value === 0 ? 0 : value;
      });
    const property = fc.property(fc.array(fc.jsonValue({ maxDepth: 3 }), { maxLength: 3 }), (document) => {
      const payload = JSON.stringify(document);
      expect(withoutNulls(jsonOf(apply(change({ payload }))))).toEqual(withoutNulls(payload));
    });
    await fc.assert(property, { seed: SEED, numRuns: 500 });
    expect([apply.losses, apply.warnings.size]).toEqual([[], 0]);
  });
});
