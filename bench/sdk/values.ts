/**
 * `node bench/sdk/values.ts [--rounds 9] [--seconds 0.3]` measures the conversion of values beside avsc and `JSON.parse`, in one process.
 * The two sides take turns, and each figure is the median of the rounds' ratios. A first round warms both up, and does not count.
 */
import { deepStrictEqual } from 'node:assert';
import { parseArgs } from 'node:util';
import avsc from 'avsc';
import { parseExact } from '../../src/base/json/exact.ts';
import { ownSchema } from '../../src/client/schemas/serde.ts';
import { avroFormat, type ParsedAvro } from '../../src/schema/avro/format.ts';
import { avroValues } from '../../src/values/avro/converter.ts';

const { values: options } = parseArgs({
  options: { rounds: { type: 'string', default: '9' }, seconds: { type: 'string', default: '0.3' } },
});
const COUNT = 1_000;

const fields = {
  id: 'long',
  customer: 'string',
  email: 'string',
  status: { type: 'enum', name: 'Status', symbols: ['NEW', 'PAID', 'SENT'] },
  quantity: 'int',
  total: 'double',
  isGift: 'boolean',
  createdAt: { type: 'long', logicalType: 'timestamp-millis' },
  note: ['null', 'string'],
  tags: { type: 'array', items: 'string' },
};
const schema = { type: 'record', name: 'Order', fields: Object.entries(fields).map(([name, type]) => ({ name, type })) };
const orders = Array.from({ length: COUNT }, (_, n) => ({
  id: 4_000_000_000 + n,
  customer: `customer-${n * 7919}`,
  email: `user${n}@example.com`,
  status: n % 3 === 0 ? 'NEW' : 'PAID',
  quantity: n % 9,
  total: (n * 137) / 100,
  isGift: n % 5 === 0,
  createdAt: 1_769_860_800_000 + n * 1_000,
  note: n % 2 === 0 ? null : 'Leave it at the door',
  tags: ['web', `campaign-${n % 20}`],
})).map((order) => JSON.parse(JSON.stringify(order)) as typeof order);

const own = ownSchema(schema);
const theirs = avsc.Type.forSchema(schema as avsc.Schema);
const format = avroValues((avroFormat.parse(own) as ParsedAvro).root, false);
const bodies = orders.map((order) => theirs.toBuffer(order));
deepStrictEqual(bodies.map(format.read), orders);
deepStrictEqual(
  orders.map((order) => Buffer.from(format.write(order))),
  bodies,
);

const plain = orders.map((order) => JSON.stringify(order));
const flat = (text: string) => Buffer.from(text).toString();
const withLongId = plain.map((text) => flat(text.replace('"id":', '"id":176675040')));
const withDecimal = withLongId.map((text) => flat(text.replace(/"total":[\d.]+/, '"total":1234567890123.456789')));
const exact = (text: string) => parseExact(text, 100);

/** Keeps the engine from dropping work whose result nobody reads. */
let kept: unknown;

/** Returns calls per second. */
function rateOf<Input>(inputs: readonly Input[], convert: (input: Input) => unknown): number {
  const start = performance.now();
  let calls = 0;
  for (; performance.now() - start < 1_000 * Number(options.seconds); calls += inputs.length) kept = inputs.map((input) => convert(input));
  return (1_000 * calls) / (performance.now() - start);
}

function compare<Input>(what: string, inputs: readonly Input[], ours: (input: Input) => unknown, other: (input: Input) => unknown): void {
  const rounds = Array.from({ length: Number(options.rounds) + 1 }, () => [rateOf(inputs, ours), rateOf(inputs, other)] as const).slice(1);
  const ratios = rounds.map(([a, b]) => a / b).sort((a, b) => a - b);
  const rate = rounds.map(([a]) => a).sort((a, b) => a - b)[rounds.length >> 1] ?? 0;
  const [low, median, high] = [0, ratios.length >> 1, -1].map((at) => ratios.at(at)?.toFixed(2));
  console.log(`${what.padEnd(72)} ${median} (${low} to ${high})  ${Math.round(rate).toLocaleString('en').padStart(10)}/s`);
}

compare('Avro, ten fields: decode, beside avsc', bodies, format.read, (body) => theirs.fromBuffer(body));
compare('Avro, ten fields: encode, beside avsc', orders, format.write, (order) => theirs.toBuffer(order));
compare('Exact JSON, the same records, beside JSON.parse', plain, exact, JSON.parse);
compare('Exact JSON, each with an id of 19 digits', withLongId, exact, JSON.parse);
compare('Exact JSON, each with that id and a decimal of 19 digits', withDecimal, exact, JSON.parse);
compare('Exact JSON, a list of 1,000 such records', [flat(`[${withDecimal.join()}]`)], exact, JSON.parse);
if (kept === undefined) throw new Error('Nothing was measured.');
