import * as library from 'mongodb';
import { expect, test } from 'vitest';
import { decode } from '../../../../connectors/mongodb/bson.ts';
import { withStoredDocument } from '../../../../connectors/mongodb/debezium/stored-document.ts';
import { jsonWriter } from '../../../../connectors/mongodb/json.ts';

const { BSON } = library;
const bytesOf = (value: unknown) => Buffer.from(BSON.serialize({ _id: 1, value }));
const recordOf = (after: string) => ({ topic: 't', value: { after } });
const VALUES = [
  ...[null, true, 'é"\n', 7, 0.1, 1e21, 1e-7, Number.NaN, -Infinity, new BSON.Double(2), new BSON.Double(-0)],
  ...[BSON.Long.fromNumber(5), BSON.Long.MAX_VALUE, BSON.Decimal128.fromString('1.50'), new BSON.ObjectId('0'.repeat(24))],
  ...[new Date(-1), new Date(1), new BSON.Binary(Buffer.of(255)), new BSON.UUID('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11')],
  ...[new BSON.BSONRegExp('a', 'i'), new BSON.Timestamp({ t: 1, i: 2 }), new BSON.MinKey(), new BSON.Code('f()'), [1, { b: [], 2: 'a' }]],
];

test.each(['DefaultJson', 'ExtendedJson'] as const)('a record in %s that says what the bytes say stays as it is', (formatter) => {
  const write = jsonWriter(library, formatter, ',');
  for (const value of [...VALUES, VALUES]) {
    const bytes = bytesOf(value);
    const record = recordOf(write(decode(library, bytes)));
    expect.soft(withStoredDocument(library, record, bytes)).toEqual(record);
  }
});

test.each(['{"_id": 1,"value": 9007199254740992}', '{"_id": 1}', 'no JSON'])("the record %s gets the library's JSON", (after) => {
  const stored = '{"_id":{"$numberInt":"1"},"value":{"$numberLong":"9007199254740993"}}';
  expect(withStoredDocument(library, recordOf(after), bytesOf(9_007_199_254_740_993n))).toEqual(recordOf(stored));
});
