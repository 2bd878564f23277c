import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type LineOptions, lineFormat, lineParser, type ParseOptions } from '../../../src/cli/records/formats.ts';
import type { LineRecord } from '../../../src/cli/records/json.ts';
import type { ConsumerRecord } from '../../../src/client/index.ts';

const bytes = fc.oneof(
  fc.constant(null),
  fc.uint8Array({ maxLength: 8 }).map((value) => Buffer.from(value)),
  fc.string({ unit: 'binary', maxLength: 8 }).map((value) => Buffer.from(value)),
);
const name = fc.oneof(fc.constantFrom('a', 'b', '10', '9', '', '__proto__', 'constructor'), fc.string({ unit: 'binary', maxLength: 4 }));
const records: fc.Arbitrary<ConsumerRecord> = fc.record({
  topic: fc.constant('orders'),
  partition: fc.nat(9),
  offset: fc.nat(),
  timestamp: fc.constantFrom(0, 1_000, 1_790_000_000_123),
  key: bytes,
  value: bytes,
  headers: fc.array(fc.record({ key: name, value: bytes }), { maxLength: 4 }),
});

const parser = (options: Partial<ParseOptions> & LineOptions) =>
  lineParser({ keySeparator: '\t', nullMarker: undefined, keepPartitions: false, ...options });
const parse = (line: string | Uint8Array, options: Partial<ParseOptions> & LineOptions = { format: 'json', encoding: 'text' }) =>
  parser(options)(Buffer.from(line));
/** Formats the record as a line and parses it back. */
function copied(record: ConsumerRecord, options: Partial<ParseOptions> & LineOptions): LineRecord | undefined {
  const line = Buffer.from(lineFormat(options)(record));
  expect(line.includes('\n')).toBe(false);
  return parse(line, options);
}

describe('a record that is formatted as a line and parsed again', () => {
  it.each(['text', 'base64'] as const)('is unchanged in JSON with encoding %s', async (encoding) => {
    await fc.assert(
      fc.property(records, ({ topic, offset, partition, ...record }) => {
        const line = { topic, offset, partition, ...record };
        expect(copied(line, { format: 'json', encoding })).toEqual(record);
        expect(copied(line, { format: 'json', encoding, keepPartitions: true })).toEqual({ ...record, partition });
      }),
    );
  });

  it("has its job's id only as that of the original", () => {
    const nameIn = (fields: string) => parse(`{${fields},"headers":{"flotilla-job-id":"a"}}`)?.headers?.[0]?.key;
    expect([nameIn('"value":1'), nameIn('"value":1,"offset":0')]).toEqual(['flotilla-job-id', 'flotilla-original-job-id']);
  });

  it('keeps everything except its timestamp in base64 key-value format', async () => {
    await fc.assert(
      fc.property(records, (record) => {
        const { key, value, headers } = record;
        expect({ headers: [], ...copied(record, { format: 'key-value', encoding: 'base64' }) }).toEqual({ key, value, headers });
        expect(copied(record, { format: 'value', encoding: 'base64' })).toEqual({ key: null, value });
      }),
    );
  });
});

const record = { topic: 't', partition: 0, offset: 7, timestamp: 1_000, key: Buffer.from('k'), value: Buffer.from('v'), headers: [] };

describe('the format of a line', () => {
  it.each([
    [{}, 'aw==\tdg=='],
    [{ key: null, value: null }, '-\t-'],
    [{ key: Buffer.from(''), value: Buffer.from('') }, '\t'],
    [
      {
        headers: [
          { key: 'a', value: Buffer.from('1') },
          { key: 'b', value: null },
        ],
      },
      'aw==\tdg==\tYQ==:MQ==,Yg==:-',
    ],
  ])('in base64, %j', (change, line) =>
    expect(lineFormat({ format: 'key-value', encoding: 'base64' })({ ...record, ...change })).toBe(line),
  );

  it('JSON adds base64 fields only if the text fields would lose information', () => {
    const json = (change: Partial<ConsumerRecord>) =>
      JSON.parse(String(lineFormat({ format: 'json', encoding: 'text' })({ ...record, ...change })));
    const plain = { topic: 't', partition: 0, offset: 7, timestamp: 1_000, key: 'k', value: 'v', headers: {} };
    expect(json({})).toEqual(plain);
    expect(json({ value: Buffer.from([0x76, 0xff]) })).toEqual({ ...plain, value: 'v\ufffd', valueBase64: 'dv8=' });
    const a = { key: 'a', value: Buffer.from('1') };
    const b = { key: 'b', value: null };
    expect(json({ headers: [a, a, b] })).toEqual({ ...plain, headers: { a: ['1', '1'], b: null } });
    const list = [a, b, a].map(({ key, value }) => ({ key, value: value?.toString('base64') ?? null }));
    expect(json({ headers: [a, b, a] })).toEqual({ ...plain, headers: { a: ['1', '1'], b: null }, headersBase64: list });
  });
});

describe('hand-written JSON lines', () => {
  const text = (line: string) => {
    const { key, value, ...rest } = parse(line) ?? { value: null };
    return { key: key?.toString(), value: value?.toString(), ...rest };
  };

  it.each([
    ['{"value":{"total":3}}', '{"total":3}'],
    ['{ "value" : [1, {"b":2, "a":"}\\"]"}] , "key":"a"}', '[1, {"b":2, "a":"}\\"]"}]'],
    ['{"value":12345678901234567890}', '12345678901234567890'],
    ['{"value":1.0}', '1.0'],
    ['{"value":false}', 'false'],
    ['{"key":"value","value":{"value":{"10":1,"9":2}}}', '{"value":{"10":1,"9":2}}'],
  ])('%s has the value %s, verbatim', (line, value) => expect(text(line).value).toBe(value));

  it.each([
    ['{"value":"a","timestamp":1790000000}', 1_790_000_000_000],
    ['{"value":"a","timestamp":"2026-01-31T12:00:00Z"}', Date.UTC(2026, 0, 31, 12)],
    ['{"value":"a","timestamp":-1}', undefined],
    ['{"offset":7,"value":"a","timestamp":1790000000}', 1_790_000_000],
  ])('%s has the time %j', (line, time) => expect(text(line).timestamp).toBe(time));

  it('headers may be a list, and blank lines and a leading byte order mark are ignored', () => {
    expect(text('{"value":"a","headers":[{"key":"h","value":"1"}]}')).toMatchObject({ headers: [{ key: 'h', value: Buffer.from('1') }] });
    expect([parse(''), parse('  ')]).toEqual([undefined, undefined]);
    expect(text('\ufeff{"value":"a"}').value).toBe('a');
  });

  it.each([
    ['{"key":"a"}', 'The line has no "value". Use null to delete the key'],
    ['{"vaule":"a"}', "Unknown field 'vaule'. A record has key, value, headers and timestamp. Did you mean 'value'?"],
    ['{"id":1,"total":3}', 'To send whole lines as values, leave out --format json'],
    ['{', 'The line is not JSON: '],
    ['7', 'The line is 7 (a number), but a record must be an object'],
    ['[{"value":"a"}]', 'The input is a JSON array'],
    ['{"value":"a","partition":1}', 'Add --keep-partitions'],
    ['{"value":"a","headers":{"n":3}}', "The header 'n' must be a string or null, not 3 (a number)"],
    ['{"value":"a","headers":"n"}', '"headers" must be an object such as {"name":"value"}, not \'n\' (a string)'],
    ['{"value":"a","headers":["n","1"]}', 'A header in the "headers" list'],
    ['{"value":"a","timestamp":"01/02/2026"}', 'the year comes first'],
    ['{"value":"a","timestamp":{}}', '"timestamp" must be milliseconds since 1970, not an empty object'],
    ['{"value":"a\\ud83d"}', 'contains a lone surrogate'],
    ['{"valueBase64":"dv8"}', "'dv8' is incomplete base64"],
  ])('%s is refused', (line, message) => expect(() => parse(line)).toThrow(message));

  it('other encodings are refused', () => {
    expect(() => parse(Buffer.from('{"value":"Grüße"}', 'latin1'))).toThrow('The line is not UTF-8 text');
  });
});

describe('key-value lines', () => {
  it('have a null value only if a null marker is set', () => {
    expect(parse('a:NULL', { format: 'key-value', encoding: 'text', keySeparator: ':', nullMarker: 'NULL' })).toEqual({
      key: Buffer.from('a'),
      value: null,
    });
    expect(parse('-', { format: 'value', encoding: 'text' })).toEqual({ key: null, value: Buffer.from('-') });
  });

  it.each([
    ['YWJj\tZGVmZ', 'is incomplete base64'],
    ['YWJj\tZGVmZw', 'is incomplete base64'],
    ['YWJj\tZGV!', "'ZGV!' is not base64"],
    ['YWJj\tZGVm\tZGVm', 'not a list of headers'],
    ['YWJj', "has no key, because it has no separator '\\t'"],
  ])('%j is refused', (line, message) => expect(() => parse(line, { format: 'key-value', encoding: 'base64' })).toThrow(message));
});
