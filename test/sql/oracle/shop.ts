/** A shop's topics as producers write them: fields are missing or null, and the records before the sample have other fields and types. */
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { upTo } from '../../seeds.ts';
import { SAMPLED, type Topic } from './oracle.ts';

interface Field {
  /** PostgreSQL's. */
  readonly type: string;
  /** The values in the sample. Without any, the sample lacks the field. */
  readonly values: readonly unknown[];
  /** Values that only the records before the sample have. */
  readonly older?: readonly unknown[];
}

/** They lie at the ends of months and years, and where clocks change. Two are one instant, and their texts sort in another order. */
const TIMES = [
  '2023-12-31T23:59:59.999Z',
  '2024-01-01T00:00:00Z',
  '2024-01-31T10:15:30.251Z',
  '2024-02-29T23:30:00-08:00',
  '2024-03-01T05:00:00+05:30',
  '2024-03-10T07:00:00.000Z',
  '2024-03-31T01:00:00Z',
  '2024-03-31T03:00:00+02:00',
  '2024-11-03T05:30:00Z',
  '2024-11-03T06:30:00Z',
  '2024-12-30T12:00:00+00:00',
];
const NOTES = ['', ' a b ', 'a,b,,c', 'ada@example.com', '50% off_2day', 'Été', '😀 b', '42', 'two\nlines\n', "o'neil-ABC"];
const CITIES = ['Oslo', 'Lima', 'Rome'];

const ORDERS: Record<string, Field> = {
  customerId: { type: 'numeric', values: [1, 2, 3, 4, 5, 99] },
  status: { type: 'text', values: ['new', 'paid', 'Paid', 'shipped'] },
  amount: { type: 'numeric', values: [0, 2, 10, 15, 100, -7], older: [12.5, 0.1, 0.2, -2.5, 99.99, 1.005, 1234.56] },
  qty: { type: 'numeric', values: [-1, 0, 1, 2, 3, 5] },
  serial: { type: 'numeric', values: [1, 2147483648], older: [9007199254740992n, 9007199254740993n, 123456789012345678901234567890n] },
  paid: { type: 'boolean', values: [true, false] },
  note: { type: 'text', values: NOTES },
  created: { type: 'timestamptz', values: TIMES, older: ['1969-12-31T23:59:58.501Z', '2021-01-03 08:00:00Z'] },
  shipped: { type: 'timestamptz', values: TIMES },
  due: { type: 'date', values: ['2024-01-01', '2024-01-31', '2024-02-29', '2024-03-03', '2000-12-31'] },
  tags: { type: 'text[]', values: [[], ['a'], ['a', 'b'], ['c', 'a', 'a'], ['b', null, 'x y']] },
  scores: { type: 'numeric[]', values: [[], [1], [3, 1, 2]], older: [[0.5, null]] },
  address: {
    type: 'jsonb',
    values: [{ city: 'Oslo', zipCode: '0150', geo: { lat: 60 } }, { city: 'Lima' }, { city: null }, {}],
    older: [{ city: 'Rome', floor: 3, geo: { lat: 41.9 } }],
  },
  items: { type: 'jsonb', values: [[], [{ sku: 'a', count: 1 }], [{ sku: 'b', count: 2 }, { sku: 'a' }]] },
  extra: { type: 'jsonb', values: [1.5, 'x', true, [1, 'y'], { a: 1 }, { a: { b: 'z' } }] },
  code: { type: 'text', values: [7, '7', 12.5, 'A7'] },
  size: { type: 'text', values: ['S', 'M'], older: [42] },
  minutes: { type: 'numeric', values: [5, 90], older: ['15'] },
  'unit price': { type: 'numeric', values: [0.5, 3, 1e-7, 1e21] },
  e: { type: 'text', values: ['trade'] },
  E: { type: 'numeric', values: [1700000000000] },
  coupon: { type: 'text', values: [], older: ['SPRING', 'fall', '10'] },
  discount: { type: 'numeric', values: [], older: [2.5, 5, 10] },
  gift: { type: 'boolean', values: [], older: [true, false] },
  cancelled: { type: 'timestamptz', values: [], older: TIMES },
};

const CUSTOMERS: Record<string, Field> = {
  name: { type: 'text', values: ['Ada', 'bob', 'Éva', 'new'] },
  city: { type: 'text', values: CITIES },
  vip: { type: 'boolean', values: [true, false] },
  credit: { type: 'numeric', values: [0, 2, 12.5, 100] },
  joined: { type: 'timestamptz', values: TIMES },
};

/** Returns each value at least once, with a null and a missing one, in random order. */
function dealt(values: readonly unknown[], count: number, random: SeededRandom): unknown[] {
  const all = values.length === 0 ? [undefined] : [null, undefined, ...values];
  const ranked = upTo(count).map((at) => ({ value: all[at <= all.length ? at - 1 : random.below(all.length)], rank: random.uint32() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ value }) => value);
}

function topicOf(name: string, fields: Record<string, Field>, count: number, random: SeededRandom): Topic {
  const sampled = Math.min(count, SAMPLED);
  const members = Object.entries(fields).map(([field, { values, older = [] }]) =>
    [...dealt([...older, ...values], count - sampled, random), ...dealt(values, sampled, random)].map((value) =>
      value === undefined ? [] : [`"${field}": ${typeof value === 'bigint' ? value : JSON.stringify(value)}`],
    ),
  );
  const documents = upTo(count).map((id) => {
    const own = [`"id": ${id}`, ...members.flatMap((each) => each[id - 1]!)];
    return `{${random.chance(0.2) ? own.reverse() : own}}`;
  });
  return { name, columns: `id numeric, ${Object.entries(fields).map(([field, { type }]) => `"${field}" ${type}`)}`, documents };
}

export function shopOf(random: SeededRandom): Topic[] {
  const regions = Object.entries({ Oslo: 'north', Rome: 'south', Pisa: 'south' }).map(([city, region]) => JSON.stringify({ city, region }));
  return [
    topicOf('orders', ORDERS, SAMPLED + 18, random),
    topicOf('customers', CUSTOMERS, 8, random),
    { name: 'regions', columns: 'city text, region text', documents: regions },
  ];
}

/** PostgreSQL needs quotes around a name with capitals, and has no dots for the fields of JSON. */
export function withTheirNames(sql: string): string {
  return sql
    .replace(/(?<!")\bcustomerId\b/g, '"customerId"')
    .replace(/((?:\w+\.)?address)\.city/g, "($1->>'city')")
    .replace(/((?:\w+\.)?address)\.floor/g, "($1->>'floor')::numeric")
    .replace(/((?:\w+\.)?address)\.geo\.lat/g, "($1->'geo'->>'lat')::numeric");
}
