/** Compares the JSON envelope with Connect's JsonConverter, and the number formats with Kafka's serializers. It needs no broker. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Decimal } from '../../../src/values/decimal.ts';
import { envelopeFormat, readEnvelope } from '../../../src/values/json/envelope.ts';
import { type NumberFormatName, numberFormats } from '../../../src/values/primitives.ts';
import { JSON_TYPE, optional, STRING, type Type, type Value, Variant } from '../../../src/values/types.ts';
import { Running } from '../running.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';

async function ask(requests: readonly (readonly string[])[]): Promise<string[]> {
  const [file = '', ...args] = await javaCommand(KAFKA_VERSION, 'tools', join(import.meta.dirname, 'Converters.java'));
  const { code, out, err } = await new Running(file, args, requests.map((words) => `${words.join('\t')}\n`).join('')).finished;
  expect(code, err).toBe(0);
  const answers = out.trimEnd().split('\n');
  expect(answers).toHaveLength(requests.length);
  return answers;
}

const PRICE: Type = { kind: 'decimal', scale: 2 };
const INT32: Type = { kind: 'int32' };
const INT64: Type = { kind: 'int64' };
const MAX_LONG = 2n ** 63n - 1n;
const decimal = (text: string) => Decimal.parse(text) as Decimal;
const map = (key: Type, value: Type): Type => ({ kind: 'map', key, value });
const written = (type: Type, value: Value) => Buffer.from(envelopeFormat(type).write(value)).toString();
const ORDER: Type = {
  kind: 'struct',
  name: 'Order',
  fields: new Map([
    ['note', { name: 'note', type: optional(STRING) }],
    ['price', { name: 'price', type: PRICE, default: () => decimal('1.50') }],
    ['count', { name: 'count', type: INT64, default: () => MAX_LONG }],
  ]),
};

type Sample = readonly [name: string, type: Type, value: Value];

/** Converters.java has the same values under the same names. */
const samples: readonly Sample[] = [
  ...['10.67', '0.00', '1.28', '-1.28', '-1.29', `-${'9'.repeat(36)}.99`].map((text): Sample => [`decimal ${text}`, PRICE, decimal(text)]),
  ['tiny decimal', { kind: 'decimal', scale: 10 }, new Decimal(1n, 10)],
  ['date', { kind: 'date' }, -1],
  ['time', { kind: 'time', unit: 'millis' }, 86_399_999],
  ['timestamp', { kind: 'timestamp', unit: 'millis' }, -1],
  ['int8', { kind: 'int8' }, -128],
  ['int64', INT64, -(2n ** 63n)],
  ['float32', { kind: 'float32' }, Math.fround(0.1)],
  ['float64', { kind: 'float64' }, Number.MAX_VALUE],
  ['bytes', { kind: 'bytes' }, Uint8Array.of(0, 255, 128)],
  ['array', { kind: 'array', element: optional(STRING) }, ['a', null]],
  ['map by text', map(STRING, { kind: 'boolean' }), new Map([['a', true]])],
  ['map by long', map(INT64, PRICE), new Map([[MAX_LONG, decimal('1.50')]])],
  ['map by date', map({ kind: 'date' }, INT32), new Map([[0, 1]])],
  ['map by optional text', map(optional(STRING), INT32), new Map([['a', 1]])],
  ['struct', ORDER, { note: null, price: decimal('1.50'), count: MAX_LONG }],
];

/** Makes a Buffer equal to a Uint8Array with the same bytes. */
const comparable = (value: unknown) => (value instanceof Uint8Array ? [...value] : value);

test.each(['BASE64', 'NUMERIC'])('we read what JsonConverter writes with decimal.format=%s', async (format) => {
  const answers = await ask(samples.map(([name]) => ['write', format, name]));
  for (const [at, [name, type, value]] of samples.entries()) {
    const bytes = Buffer.from(answers[at] as string);
    expect.soft(comparable(readEnvelope(bytes).value), name).toEqual(comparable(value));
    expect.soft(comparable(envelopeFormat(type).read(bytes)), name).toEqual(comparable(value));
  }
});

test('JsonConverter reads the same schema and value from what we write', async () => {
  const answers = await ask(samples.map(([name, type, value]) => ['compare', name, written(type, value)]));
  expect(samples.map(([name], at) => [name, answers[at]])).toEqual(samples.map(([name]) => [name, 'same']));
});

test('an envelope with a null schema holds any JSON, with all its digits', async () => {
  const [envelope = ''] = await ask([['write', 'BASE64', 'no schema']]);
  const { type, value } = readEnvelope(Buffer.from(envelope));
  expect(type).toEqual(JSON_TYPE);
  expect(JSON.stringify(value)).toBe(`{"a":[${MAX_LONG},"b",null]}`);
});

test('the types that Connect lacks pass through JsonConverter unchanged', async () => {
  const branches = [STRING, INT64].map((type) => ({ name: type.kind, type }));
  const others: readonly (readonly [Type, Value])[] = [
    [{ kind: 'timestamp', unit: 'nanos' }, 1766750400123456789n],
    [{ kind: 'timestamp', unit: 'micros', isLocal: true }, -1],
    [{ kind: 'time', unit: 'nanos' }, 86_399_999_999_999],
    [{ kind: 'uuid' }, '123e4567-e89b-12d3-a456-426614174000'],
    [{ kind: 'decimal' }, decimal('-1.280')],
    [{ kind: 'union', branches }, new Variant(1, MAX_LONG)],
    [map({ kind: 'uuid' }, INT32), new Map([['123e4567-e89b-12d3-a456-426614174000', 1]])],
  ];
  const answers = await ask(others.map(([type, value]) => ['rewrite', written(type, value)]));
  expect(answers.map((answer) => readEnvelope(Buffer.from(answer)).value)).toEqual(others.map(([, value]) => value));
});

test('a missing field gets its default, and so does a required field that is null, as in JsonConverter', async () => {
  const fields = [
    { field: 'count', type: 'int32', optional: false, default: 7 },
    { field: 'note', type: 'string', optional: true, default: 'none' },
    { field: 'other', type: 'string', optional: true },
  ];
  const payloads = [{}, { count: null, note: 'a', other: null }];
  const envelopes = payloads.map((payload) => JSON.stringify({ schema: { type: 'struct', fields }, payload }));
  const answers = await ask(envelopes.map((envelope) => ['rewrite', envelope]));
  expect(envelopes.map((envelope) => readEnvelope(Buffer.from(envelope)).value)).toEqual(answers.map((each) => JSON.parse(each).payload));
});

test("the number formats have the bytes of Kafka's serializers", async () => {
  const floats = [0, -0, -1.5, Number.NaN, Infinity, -Infinity];
  const numbers: Record<NumberFormatName, (number | bigint)[]> = {
    int16: [-32768, -1, 258, 32767],
    int32: [-(2 ** 31), -1, 258, 2 ** 31 - 1],
    int64: [-(2n ** 63n), -1, 258, 2 ** 53 - 1, 2n ** 53n + 1n, MAX_LONG],
    float32: [...floats, Math.fround(0.1), 2 ** -149, Math.fround(3.4028235e38)],
    float64: [...floats, 0.1, Number.MIN_VALUE, Number.MAX_VALUE],
  };
  const cases = Object.entries(numbers).flatMap(([name, values]) => values.map((value) => ({ name: name as NumberFormatName, value })));
  const answers = await ask(cases.map(({ name, value }) => ['serialize', name, Object.is(value, -0) ? '-0' : String(value)]));
  for (const [at, { name, value }] of cases.entries()) {
    expect.soft(Buffer.from(numberFormats[name].write(value)).toString('hex'), `${name} ${value}`).toBe(answers[at]);
    expect.soft(numberFormats[name].read(Buffer.from(answers[at] as string, 'hex')), `${name} ${value}`).toBe(value);
  }
});
