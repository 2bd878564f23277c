/** Compares our converters with Kafka's on random schemas and values, in both directions. It needs no broker, and starts one JVM. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { type Data, Decimal, LOGICAL, type Schema, type Struct, type Value } from 'flotilla/connect';
import { beforeAll, expect, test } from 'vitest';
import { int64Of } from '../../../src/values/types.ts';
import { configured, type Keys, struct } from '../../connect/converters/configured.ts';
import { comparable, type Sample, samples } from '../../connect/converters/random.ts';
import { SEED } from '../../seeds.ts';
import { Running } from '../running.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';

/** ConnectConverters.java describes this spelling. */
function spelled(schema: Schema, value: Value): unknown {
  if (value === null) return null;
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (Array.isArray(value)) return value.map((item) => spelled(schema.items as Schema, item));
  if (value instanceof Map)
    return Array.from(value, ([key, item]) => [spelled(schema.keys as Schema, key), spelled(schema.values as Schema, item)]);
  return (
    schema.fields?.map((field) => spelled(field.schema, (value as Struct)[field.name] ?? null)) ??
    (Object.is(value, -0) ? '-0' : String(value))
  );
}

function unspelled(schema: Schema, json: Value): Value {
  const { type, items, keys, values, fields = [] } = schema;
  const parts = json as Value[][];
  if (json === null || type === 'string') return json;
  if (type === 'array') return parts.map((item) => unspelled(items as Schema, item));
  if (type === 'map')
    return new Map(parts.map(([key = null, item = null]) => [unspelled(keys as Schema, key), unspelled(values as Schema, item)]));
  if (type === 'struct') return Object.fromEntries(fields.map((field, at) => [field.name, unspelled(field.schema, parts[at] ?? null)]));
  if (type === 'bytes')
    return schema.name === LOGICAL.decimal ? (Decimal.parse(String(json)) as Decimal) : Buffer.from(String(json), 'hex');
  return type === 'boolean' ? json === 'true' : type === 'int64' ? int64Of(BigInt(String(json))) : Number(json);
}

function withDefaults(schema: Schema, convert: (schema: Schema, value: Value) => unknown): Schema {
  const inner = (each: Schema | undefined) => each && withDefaults(each, convert);
  const fields = schema.fields?.map(({ name, schema }) => ({ name, schema: withDefaults(schema, convert) }));
  const fallback = schema.default === undefined ? undefined : (convert(schema, schema.default) as Value);
  return { ...schema, default: fallback, fields, items: inner(schema.items), keys: inner(schema.keys), values: inner(schema.values) };
}

interface Answer {
  readonly hex?: string | null;
  readonly sawLongFloat?: boolean;
  readonly schema?: Schema | null;
  readonly value?: Value;
  readonly error?: string;
}

interface Case {
  readonly title: string;
  readonly converter: string;
  readonly keys?: Keys;
  readonly samples: readonly Sample[];
  /** Whether the values are written without their schemas. */
  readonly dropsSchema?: boolean;
  /** Whether Kafka then reads what we wrote. */
  readonly reads?: boolean;
}

const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter';
const HEADERS = 'org.apache.kafka.connect.storage.SimpleHeaderConverter';
const random = await fc.sample(samples({ hasAnyNames: true, hasDefaults: true }), { seed: SEED, numRuns: 600 });
const scalars = (await fc.sample(samples({}), { seed: SEED, numRuns: 2_000 })).filter(
  ({ schema }) => !/array|map|struct/.test(schema.type),
);
const without = (pattern: RegExp) => random.filter(({ schema }) => !pattern.test(JSON.stringify(withDefaults(schema, spelled))));
const DEFAULTED = struct({ a: { type: 'string', optional: true, default: 'x' } });
const EDGES: readonly Sample[] = [
  { schema: DEFAULTED, value: { a: null } },
  { schema: { type: 'array', items: { ...DEFAULTED, optional: true } }, value: [null] },
  { schema: { type: 'map', keys: { type: 'string', optional: true }, values: { type: 'int8' } }, value: new Map([[null, 1]]) },
  ...[Number.NaN, -Infinity, -0, 1e7, 0.001].map((value): Sample => ({ schema: { type: 'double' }, value })),
];
const TYPES = { Short: 'int16', Integer: 'int32', Long: 'int64', Float: 'float', Double: 'double', Boolean: 'boolean', ByteArray: 'bytes' };
/** Kafka writes a time before 1970 as only its time of day. */
const isEarly = (schema: Schema, value: Value) =>
  /Date|Timestamp/.test(JSON.stringify(withDefaults(schema, spelled))) && /"-\d/.test(JSON.stringify(spelled(schema, value)));

/** In a header, Kafka writes a field's default in place of a null. */
const mayGetDefault = (schema: Schema, value: Value) =>
  /"default"/.test(JSON.stringify(withDefaults(schema, spelled))) && /null/.test(JSON.stringify(spelled(schema, value)));

const KAFKA_NULLS = { 'replace.null.with.default': true };

const cases: readonly Case[] = [
  ...[KAFKA_NULLS, { ...KAFKA_NULLS, 'decimal.format': 'NUMERIC' }, { 'replace.null.with.default': false }].flatMap((keys): Case[] => [
    { title: `JSON ${JSON.stringify(keys)}`, converter: JSON_CONVERTER, keys, samples: random, reads: true },
    { title: `edges of JSON ${JSON.stringify(keys)}`, converter: JSON_CONVERTER, keys, samples: EDGES },
  ]),
  {
    title: 'JSON without envelopes',
    converter: JSON_CONVERTER,
    keys: { ...KAFKA_NULLS, 'schemas.enable': false },
    samples: [...random, ...EDGES],
  },
  // Without a schema, Java has no times and no structs, and we take a whole double for a long.
  {
    title: 'JSON without schemas',
    converter: JSON_CONVERTER,
    samples: without(/connect\.data|struct|float|double|"map"/),
    dropsSchema: true,
  },
  // Java prints the address of a byte array.
  { title: 'text', converter: 'org.apache.kafka.connect.storage.StringConverter', samples: without(/"type":"bytes"(?!,"name")/) },
  {
    title: 'headers',
    converter: HEADERS,
    samples: [...random, ...scalars].filter(({ schema, value }) => !isEarly(schema, value) && !mayGetDefault(schema, value)),
  },
  ...Object.entries(TYPES).map(([title, type]) => ({
    title,
    converter: `org.apache.kafka.connect.converters.${title}Converter`,
    samples: scalars.filter(({ schema }) => schema.type === type && schema.name === undefined),
    reads: true,
  })),
];

const HEADER_TEXTS = [
  ...['0', '-128', '128', '32768', '2147483648', '9223372036854775807', '9223372036854775808', '1.5', '-0.25', '1.0E-5', 'true', 'false'],
  ...['', 'text', 'two words', '"quoted"', '12 monkeys', '1.2.3', '2026-01-31', '23:59:30.123Z', '2026-01-31T23:59:30.123Z', '[1', '{a}'],
  ...['[1,2]', '[1,300]', '["a","b"]', '[true]', '[[1],[2]]', '[1.5,2.5]', '{"a":1,"b":70000}', '{1:"a"}', '{"a":{"b":"c"}}'],
];
const CONTENT = { 'schema.content': '{"type":"struct","fields":[{"field":"a","type":"int64","default":7},{"field":"b","type":"string"}]}' };
const readings = [
  ...HEADER_TEXTS.map((text) => ({ converter: HEADERS, keys: {}, text })),
  ...['{"b":"x"}', '{"a":1,"b":"","c":2}'].map((text) => ({ converter: JSON_CONVERTER, keys: CONTENT, text })),
];

const requests = new Map<string, Answer | undefined>();
const writing = ({ converter, keys = {}, dropsSchema }: Case, { schema, value }: Sample) =>
  JSON.stringify({ converter, keys, dropsSchema, schema: withDefaults(schema, spelled), value: spelled(schema, value) });
const reading = ({ converter, keys = {} }: Pick<Case, 'converter' | 'keys'>, bytes: Buffer | null) =>
  JSON.stringify({ converter, keys, hex: bytes?.toString('hex') ?? null });

function answerTo(request: string): Answer {
  const answer = requests.get(request) as Answer;
  expect(answer.error, request).toBeUndefined();
  return answer;
}

function dataOf({ schema, value = null }: Answer): Data {
  return schema ? { schema: withDefaults(schema, unspelled), value: unspelled(schema, value) } : { value };
}

beforeAll(async () => {
  for (const each of cases) {
    const { write } = await configured(each.converter, each.keys);
    for (const sample of each.samples) {
      requests.set(writing(each, sample), undefined);
      if (each.reads) requests.set(reading(each, await write(sample.schema, sample.value)), undefined);
    }
  }
  for (const each of readings) requests.set(reading(each, Buffer.from(each.text)), undefined);
  const [file = '', ...args] = await javaCommand(KAFKA_VERSION, 'tools', join(import.meta.dirname, 'ConnectConverters.java'));
  const { code, out, err } = await new Running(file, args, [...requests.keys()].map((request) => `${request}\n`).join('')).finished;
  expect(code, err).toBe(0);
  const answers = out.trimEnd().split('\n');
  expect(answers).toHaveLength(requests.size);
  for (const [at, request] of [...requests.keys()].entries()) requests.set(request, JSON.parse(answers[at] as string));
}, 600_000);

test.each(cases)('$title: we write the same bytes as Kafka', async (each) => {
  const { write } = await configured(each.converter, each.keys);
  const compared = each.samples.filter((sample) => !answerTo(writing(each, sample)).sawLongFloat);
  expect(compared.length).toBeGreaterThan(each.samples.length / 2);
  for (const sample of compared) {
    const { hex } = answerTo(writing(each, sample));
    const ours = await write(each.dropsSchema ? undefined : sample.schema, sample.value);
    expect(ours?.toString('latin1') ?? null).toBe(typeof hex === 'string' ? Buffer.from(hex, 'hex').toString('latin1') : null);
  }
});

test.each(cases.filter(({ reads }) => reads))("$title: each reads the same from the other's bytes", async (each) => {
  const { read, write } = await configured(each.converter, each.keys);
  for (const sample of each.samples) {
    const { hex } = answerTo(writing(each, sample));
    const theirs = dataOf(answerTo(reading(each, await write(sample.schema, sample.value))));
    expect(comparable(await read(typeof hex === 'string' ? Buffer.from(hex, 'hex') : null))).toEqual(comparable(theirs));
    expect(comparable(theirs.value)).toEqual(comparable(sample.value));
  }
});

test.each(readings)('we read $text as Kafka does', async (each) => {
  const { read } = await configured(each.converter, each.keys);
  expect(comparable(await read(each.text))).toEqual(comparable(dataOf(answerTo(reading(each, Buffer.from(each.text))))));
});
