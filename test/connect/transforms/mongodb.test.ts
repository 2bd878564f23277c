/** Where the transforms for MongoDB's events go beyond Debezium's. test/connectors/mongodb/debezium compares the rest with the original. */
import { describe, expect, it } from 'vitest';
import type { ConnectRecord, Struct } from '../../../src/connect/api/record.ts';
import { plainJson, TWIN_ID_HEADER } from '../../../src/connect/index.ts';
import { configured, problemsOf } from './configured.ts';

const event = (value: Struct) => ({ key: { id: '1' }, value: { before: null, after: null, op: 'c', source: { db: 'shop' }, ...value } });
const update = (before: string | null, updateDescription: Struct) => event({ op: 'u', before, updateDescription });
const json = (record: ConnectRecord | null) => plainJson(record?.valueSchema, record?.value ?? null);
const unwrap = (keys = {}) => configured('ExtractNewDocumentState', keys);

describe('ExtractNewDocumentState', () => {
  it.each([
    ['[1, null, {"$numberLong": "9007199254740993"}]', '[1,null,9007199254740993]'],
    ['[1, 2.5]', '[1,2.5]'],
    ['[[], [1], []]', '[[],[1],[]]'],
    [
      '[{"a": null}, {}, {"a": 1, "b": []}, {"b": [true]}]',
      '[{"a":null,"b":null},{"a":null,"b":null},{"a":1,"b":[]},{"a":null,"b":[true]}]',
    ],
    ['{"$minKey": 1}', '{"$minKey":1}'],
    ['{"$oid": 5}', '{"$oid":5}'],
    ['{"$date": "2030-01-02T03:04:05.6Z"}', '"2030-01-02T03:04:05.600Z"'],
    ['{"__proto__": "NaN"}', '{"__proto__":"NaN"}'],
  ])('keeps %s', (value, expected) => {
    expect(json(unwrap()(event({ after: `{"v": ${value}}` })))).toBe(`{"v":${expected}}`);
  });

  it("reads the bare NaN of Java's driver", () => {
    expect(unwrap()(event({ after: '{"a": NaN,"b": -Infinity,"c": "NaN"}' }))?.value).toEqual({ a: Number.NaN, b: -1 / 0, c: 'NaN' });
  });

  it.each(['[1, "a"]', '[1, {"a": 1}]', '[[1], 2]', '[{"a": 1}, {"a": "x"}]', '[0.5, {"$numberLong": "9007199254740993"}]'])(
    'refuses %s, unless arrays become documents',
    (value) => {
      const record = event({ after: `{"v": ${value}}` });
      expect(() => unwrap()(record)).toThrow('Set array.encoding=document.');
      expect(json(unwrap({ 'array.encoding': 'document' })(record))).toMatch(/^\{"v":\{"_0":.+,"_1":.+\}\}$/);
    },
  );

  it('refuses the events and the tombstone of a document whose id has a twin', () => {
    const headers = [{ key: TWIN_ID_HEADER, value: 'true' }];
    for (const record of [event({ after: '{"_id": 1}' }), event({ op: 'd' }), { key: { id: '1' }, value: null }])
      expect(() => unwrap()({ ...record, headers })).toThrow('one row for both');
  });

  it('refuses two fields that get the same name', () => {
    expect(() => unwrap({ 'sanitize.field.names': 'true' })(event({ after: '{"a-b": 1, "a b": 2}' }))).toThrow('two fields');
    expect(() => unwrap({ 'flatten.struct': 'true' })(event({ after: '{"a_b": 1, "a": {"b": 2}}' }))).toThrow('two fields');
  });

  it('gives documents of the same shape the same schema', () => {
    const apply = unwrap();
    const [a, b, c] = ['{"n": 1}', '{"n": 2}', '{"n": "3"}'].map((after) => apply(event({ after }))?.valueSchema);
    expect(a).toBe(b);
    expect(a).not.toEqual(c);
  });

  it('applies an update to the document before it', () => {
    const apply = unwrap();
    const description = { updatedFields: '{"a.b": 2, "list.1": 9}', removedFields: ['old'], truncatedArrays: [{ field: 'list', size: 2 }] };
    expect(json(apply(update('{"_id": 1, "a": {"b": 1}, "old": 1, "list": [1, 2, 3]}', description)))).toBe(
      '{"_id":1,"a":{"b":2},"list":[1,9]}',
    );
    expect(apply.losses).toEqual([]);
    expect(() => apply(update('{"a": {}, "a.b": 1}', { updatedFields: '{"a.b": 2}' }))).toThrow("a field's name has a dot");
  });

  it('counts an update that has only the changed fields, and shows a removed one as null', () => {
    const apply = unwrap({ 'flatten.struct': 'true', 'add.fields': 'op,db' });
    expect(json(apply(update(null, { updatedFields: '{"a.b": 2}', removedFields: ['old'] })))).toBe(
      '{"a_b":2,"old":null,"_id":1,"__op":"u","__db":"shop"}',
    );
    apply(update(null, { truncatedArrays: [{ field: 'list', size: 2 }] }));
    expect(apply.losses.map(({ kind }) => kind)).toEqual(['ignored', 'ignored', 'lost']);
  });

  it('keeps the counter of an internal timestamp', () => {
    expect(unwrap()(event({ after: '{"at": {"$timestamp": {"t": 2, "i": 7}}}' }))?.value).toEqual({ at: { time: 2_000, increment: 7 } });
  });

  it('passes a heartbeat on, and refuses an event of a table', () => {
    expect(unwrap()({ value: { ts_ms: 1 } })?.value).toEqual({ ts_ms: 1 });
    expect(() => unwrap()(event({ after: { id: 1 } }))).toThrow("only for MongoDB's events");
  });
});

describe('MongoEventRouter', () => {
  const after = '{"_id": "e", "aggregatetype": "Order", "aggregateid": 7, "at": {"$numberLong": "1700000000000"}, "payload": {"n": 1}}';

  it('takes the time from a field, drops a delete, and counts an update', () => {
    const apply = configured('MongoEventRouter', { 'collection.field.event.timestamp': 'at', 'collection.expand.json.payload': 'true' });
    expect(apply(event({ after }))).toMatchObject({ topic: 'outbox.event.Order', key: 7, value: { n: 1 }, timestamp: 1_700_000_000_000 });
    expect([apply(event({ op: 'd' })), apply(event({ op: 'u', after }))]).toEqual([null, null]);
    expect([apply.losses.length, apply.warnings.size]).toEqual([1, 0]);
  });

  it('leaves a payload that is text as it is', () => {
    const apply = configured('MongoEventRouter', { 'collection.expand.json.payload': 'true' });
    expect(apply(event({ after: after.replace('{"n": 1}', '"[1]"') }))?.value).toBe('[1]');
  });

  it('shows a problem at its own key', () => {
    const key = 'collection.fields.additional.placement';
    expect(problemsOf('MongoEventRouter', { [key]: 'a:envelope:payload' })).toMatchObject([{ key }]);
  });
});
