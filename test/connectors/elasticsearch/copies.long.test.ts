/** What the sink makes of captured tables and views in a real OpenSearch, when its configuration has only addresses and names. */
import { VIEW_HEADER } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';
import { opensearchSink } from '../../../connectors/elasticsearch/index.ts';
import { type Columns, decimal, event, INT, struct, TEXT, tombstone } from '../jdbc/debezium/events.ts';
import { type Sent, startConnect } from '../kit.ts';
import { withServer } from '../with-server.ts';
import { startOpenSearch } from './servers.ts';

const server = withServer(startOpenSearch);
let count = 0;

const ofView = (key: object, row: object | null): Sent => ({
  key: JSON.stringify(key),
  value: row && JSON.stringify(row),
  headers: { [VIEW_HEADER]: '1_a' },
});

async function start(records: readonly Sent[], config: GivenConfig = {}) {
  const index = `copy${++count}`;
  const kit = await startConnect({ plugins: [opensearchSink], defaults: {} });
  await kit.send(index, records);
  await kit.connect.create('c', { 'connector.class': 'opensearch-sink', topics: index, 'connection.url': server().url, ...config });
  const documents = () => server().documents(index);
  return {
    documents,
    add: (...more: Sent[]) => kit.send(index, more),
    failure: () => kit.connect.failure('c', '1m'),
    async holds(expected: object) {
      await kit.until(async () => (await kit.task())?.trace ?? expect(await documents()).toEqual(expected));
      expect((await kit.task())?.trace).toBeUndefined();
    },
    async matches(query: string): Promise<number> {
      const answer = await fetch(`${server().url}/${index}/_count?q=${encodeURIComponent(query)}`);
      return (await answer.json()).count;
    },
  };
}

it('a captured table becomes an equal index, in which its times and decimals can be searched', async () => {
  const free = struct({ scale: [INT, 2], value: [{ type: 'bytes' }, 'BOI='] }, 'io.debezium.data.VariableScaleDecimal');
  const rowOf = (day: number, text: string): Columns => ({
    price: [decimal(2), 'AeI/'],
    free: [free.schema, free.payload],
    day: [{ type: 'int32', name: 'io.debezium.time.Date' }, day],
    at: [{ type: 'int64', name: 'io.debezium.time.MicroTimestamp' }, 1_709_210_096_789_012],
    rate: [{ ...INT, default: 10 }, null],
    text: [TEXT, text],
  });
  const first = [1, 2, 3].map((id) => event('r', id, rowOf(19_782, 'long')));
  const kept = event('u', 1, rowOf(2_146_033_979, '__debezium_unavailable_value'));
  const { holds, add, matches } = await start([...first, kept, event('d', 2), tombstone(2), tombstone(3), event('c', 4, rowOf(1, 'a'))]);
  const row = { price: 1234.55, free: 12.5, at: '2024-02-29T12:34:56.789012', rate: null };
  const one = { ...row, id: 1, day: 'infinity', text: 'long' };
  await holds({ '{"id":1}': one, '{"id":4}': { ...row, id: 4, day: '1970-01-02', text: 'a' } });
  expect(await matches('free:>12.4 AND day:<1980-01-01 AND at:>2024-02-01')).toBe(1);
  await add(event('u', 4, { added: [decimal(1), 'Cg=='] }), event('c', 5, { added: [decimal(1), 'Dw=='] }));
  await holds({ '{"id":1}': one, '{"id":4}': { id: 4, added: 1 }, '{"id":5}': { id: 5, added: 1.5 } });
  expect(await matches('added:>1.2')).toBe(1);
});

it('a view becomes an equal index, whose key may be null or change', async () => {
  const { holds, add, matches } = await start([
    ofView({ city: '2020-01-01' }, { city: '2020-01-01', total: 35 }),
    ofView({ city: null }, { city: null, total: 12.5 }),
    ofView({ city: 'Lima' }, { city: 'Lima', total: 1 }),
    ofView({ city: '2020-01-01' }, null),
  ]);
  const rest = { '{"city":null}': { city: null, total: 12.5 } };
  await holds({ ...rest, '{"city":"Lima"}': { city: 'Lima', total: 1 } });
  expect(await matches('total:>12.2')).toBe(1);
  await add(ofView({ town: 'Lima' }, { town: 'Lima' }), ofView({ city: 'Lima' }, null));
  await holds({ ...rest, '{"town":"Lima"}': { town: 'Lima' } });
});

const BY_ID = { transforms: 'k', 'transforms.k.type': 'ExtractField$Key', 'transforms.k.field': 'id' };

it('a transform may pick the only field of a key', async () => {
  const { holds } = await start([ofView({ id: 1 }, { id: 1 }), ofView({ id: 2 }, { id: 2 }), ofView({ id: 1 }, null)], BY_ID);
  await holds({ 2: { id: 2 } });
});

it.each<[string, Sent, GivenConfig, string]>([
  ['a part of a key as the id', ofView({ id: 1, name: 'a' }, { id: 1, name: 'a' }), BY_ID, 'dropped a part of the key'],
  ['what may be a decimal in Base64', { key: '{"id":1}', value: '{"op":"c","source":{},"after":{"price":"AeI/"}}' }, {}, 'or a decimal'],
])('refuses %s, and writes nothing', async (_, record, config, message) => {
  const { failure, documents } = await start([record], config);
  expect([await failure(), await documents()]).toEqual([expect.stringContaining(message), {}]);
});

it("reads the decimals of plain JSON by their scales, also by those in the source's header", async () => {
  const value = '{"op":"c","source":{},"after":{"price":"AeI/","free":{"scale":2,"value":"BOI="}}}';
  const { holds } = await start([{ key: '{"id":1}', value, headers: { '__flotilla.decimals': '{"value":{"after":{"price":2}}}' } }]);
  await holds({ '{"id":1}': { price: 1234.55, free: 12.5 } });
});
