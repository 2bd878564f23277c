/** Compares the outbox router and the routers of logical tables with Debezium's own. It needs no broker. */
import { beforeAll, expect, test } from 'vitest';
import { DataError } from '../../../src/connect/api/errors.ts';
import type { RawConfig } from '../../../src/connect/api/settings.ts';
import { namesOf } from '../../../src/connect/config/plugins.ts';
import { transforms } from '../../../src/connect/transforms/index.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { configured, recordOf } from '../../connect/transforms/configured.ts';
import { change, ROUTER, struct, TEXT } from '../../connect/transforms/outbox.ts';
import { SEED } from '../../seeds.ts';
import { askTransforms } from './transforms/ask.ts';
import type { Answer } from './transforms/differences.ts';
import { comparable, encodeRecord } from './transforms/encoding.ts';

const CLASSES = [ROUTER, 'io.debezium.transforms.ByLogicalTableRouter', 'io.debezium.transforms.ToLogicalTopicRouter'];
const random = new SeededRandom(SEED);
const maybe = (...texts: string[]) => (random.chance(0.4) ? random.pick(texts) : undefined);
const some = <Item>(most: number, make: () => Item) => Array.from({ length: random.below(most + 1) }, make);

/** Returns a maker of documents that all have one type. The original expands only such arrays without loss. */
function documents(depth: number): () => string {
  const kind = depth === 0 ? 0 : random.below(depth > 2 ? 1 : 6) + (depth > 2 ? 2 : 0);
  if (kind > 1) {
    const texts = random.pick([['"a"', '"é\\n"'], ['true'], ['-7', '2147483647'], ['9007199254740993'], ['1.5', '2.50', '1e-7']]);
    return () => random.pick(texts);
  }
  if (kind === 1) {
    const item = documents(depth + 1);
    return () => `[${[item(), ...some(2, item)]}]`;
  }
  const members = [...new Set(some(4, () => random.pick(['a', 'b', 'c', '7', 'd e'])))].map((name) => {
    const empty = random.chance(0.2) ? random.pick(['null', '[]']) : undefined;
    return { name, make: empty === undefined ? documents(depth + 1) : () => empty };
  });
  return () => `{${members.map(({ name, make }) => `"${name}":${make()}`)}}`;
}

function outboxCase() {
  const placements = ['type:header', 'type:envelope:eventType', 'note:header:n', 'micros:envelope', 'part:partition', 'nothing:header'];
  const config = {
    'table.field.event.id': maybe('type', 'part'),
    'table.field.event.key': maybe('id', 'part', 'bytes'),
    'table.field.event.payload': random.chance(0.1) ? random.pick(['bytes', 'nothing']) : undefined,
    'table.field.event.timestamp': maybe('millis', 'micros', 'nanos'),
    'table.field.event.schema.version': maybe('part'),
    'table.fields.additional.placement': [...new Set(some(3, () => random.pick(placements)))].join() || undefined,
    'table.field.additional.missing': maybe('ignore', 'ignore', 'error'),
    'table.op.invalid.behavior': maybe('error', 'fatal'),
    'table.expand.json.payload': String(random.chance(0.7)),
    'table.json.payload.null.behavior': maybe('optional_bytes') ?? 'ignore',
    'table.json.payload.empty.array.behavior': maybe('optional_string') ?? 'ignore',
    'route.by.field': maybe('type'),
    'route.topic.regex': maybe('(?<routedByValue>O.)(.*)'),
    'route.topic.replacement': maybe(`\${routedByValue}.events`, 'all'),
    'route.tombstone.on.empty.payload': maybe('true'),
  };
  const odd = [null, '', ' ', 'text', '{"a":', '5', '{"items":[{"a":1},{"a":2,"b":"x"}]}'];
  const columns = {
    payload: random.chance(0.8) ? documents(0)() : random.pick(odd),
    aggregateid: random.pick(['7', null]),
    millis: random.pick([5, null]),
    part: random.pick([0, 3, null]),
  };
  return { className: ROUTER, config, record: change(columns, random.pick([...'ccccccrud'])) };
}

function logicalCase(className: string) {
  const keyRegex = maybe('.*\\.(shop)\\..*', 'x(.*)');
  const config = {
    'topic.regex': random.pick(['(.*)\\.shop\\.(.*)', '(db)(.*?)', '(x)(y)']),
    'topic.replacement': random.pick(['$1.all.$2', '1-$1_é']),
    'key.enforce.uniqueness': maybe('false'),
    'key.field.name': maybe('shard'),
    'key.field.regex': keyRegex,
    'key.field.replacement': keyRegex && 'in-$1',
    'schema.name.adjustment.mode': maybe('avro', 'avro_unicode'),
  };
  return {
    className,
    config,
    record: { ...change({ note: null }, random.pick([...'crudt'])), ...(random.chance(0.2) ? { key: null } : {}) },
  };
}

const OTHERS = [
  { valueSchema: undefined, value: null },
  { valueSchema: struct('Heartbeat', { at: TEXT }), value: { at: 'now' } },
];
const cases = [
  ...Array.from({ length: 2_000 }, outboxCase),
  ...CLASSES.slice(1).flatMap((name) => Array.from({ length: 300 }, () => logicalCase(name))),
].map(({ className, config, record }) => ({
  className,
  config: JSON.parse(JSON.stringify(config)) as RawConfig,
  record: recordOf({ ...record, headers: [{ key: 'h', schema: TEXT, value: 'v' }], ...(random.chance(0.1) && random.pick(OTHERS)) }),
}));
const EXPAND = { 'table.expand.json.payload': 'true' };
/** What the manual says of the original: a configuration, a change, and a part of the original's value. */
const DIFFERENT: readonly (readonly [RawConfig, ReturnType<typeof change>, RegExp])[] = [
  [EXPAND, change({ payload: '[1]' }), /"value":"\[1\]"/],
  [EXPAND, change({ payload: ' {}' }), /"value":" \{\}"/],
  [EXPAND, change({ payload: '{"a":[1,2.5]}' }), /"type":"string"/],
  [EXPAND, change({ payload: '{"a":1} more' }), /"value":\["struct"/],
  [EXPAND, change({ payload: '{"a":[{"p":{"x":1}},{"p":{"y":2}}]}' }), /\["[xy]",null\]/],
  [EXPAND, change({ payload: '{"a":0.12345678901234567890}' }), /0\.12345678901234568/],
  [{ ...EXPAND, 'field.name.adjustment.mode': 'avro' }, change({ payload: '{"a-b":1}' }), /\["a_b",null\]/],
  [{ 'table.fields.additional.placement': 'note:envelope' }, change({ note: null }), /\["note","none"\]/],
  [{}, change({}, 't'), /Exception/],
];
const differing = DIFFERENT.map(([config, record]) => ({ className: ROUTER, config, record: recordOf(record) }));
let keys: Answer[];
let answers: Answer[];

beforeAll(async () => {
  answers = await askTransforms([
    ...CLASSES.map((className) => ({ ask: 'keys', className })),
    ...[...cases, ...differing].map((each) => ({ ask: 'transform', ...each, record: encodeRecord(each.record) })),
  ]);
  keys = answers.splice(0, CLASSES.length);
});

function ours({ className, config, record }: (typeof cases)[number]): unknown {
  try {
    const result = configured(className, config)(record);
    return comparable(result && encodeRecord(result));
  } catch (error) {
    if (error instanceof DataError) return 'failed';
    throw error;
  }
}

test.each(CLASSES)('%s declares all keys of the original, and gives the same records', (className) => {
  const settings = Object.entries(transforms.find((each) => namesOf(each).includes(className))?.config ?? {});
  const declared = settings.flatMap(([key, { aliases = [] }]) => [key, ...aliases]);
  expect(declared).toEqual(expect.arrayContaining(keys[CLASSES.indexOf(className)]?.result as string[]));
  const own = cases.flatMap((given, at) => (given.className === className ? { given, java: answers[at] as Answer } : []));
  for (const { given, java } of own)
    expect(ours(given), JSON.stringify([given.config, java.failed ?? java.refused])).toEqual(
      java.failed === undefined ? comparable(java.result) : 'failed',
    );
  expect(own.filter(({ java }) => java.result).length).toBeGreaterThan(own.length / 2);
});

test.each(DIFFERENT.map(([, , pattern], at) => [pattern, at] as const))('the original differs as the manual says: %s', (pattern, at) => {
  const { result, failed } = answers[cases.length + at] as Answer;
  expect(failed ?? JSON.stringify((result as { value: unknown }).value)).toMatch(pattern);
  expect(ours(differing[at] as (typeof cases)[number])).not.toEqual(failed === undefined ? comparable(result) : 'failed');
});
