/** Records and configurations for both the mock and the real servers. */

/** The well-known example, with its stray empty key. */
export function wellKnownExample(url: string) {
  return {
    'connector.class': 'io.confluent.connect.elasticsearch.ElasticsearchSinkConnector',
    topics: 'my_topic',
    'connection.url': url,
    '': '_doc',
    'key.ignore': 'true',
    'schema.ignore': 'true',
  };
}

const logical = (field: string, type: string, name: string) => ({ field, type, name: `org.apache.kafka.connect.data.${name}` });

/** A record with a schema, in Connect's envelope. */
export const ORDER = JSON.stringify({
  schema: {
    type: 'struct',
    fields: [
      { field: 'id', type: 'int64' },
      { field: 'name', type: 'string' },
      { field: 'count', type: 'int16', optional: true, default: 1 },
      { field: 'share', type: 'float' },
      { ...logical('price', 'bytes', 'Decimal'), parameters: { scale: '2' } },
      logical('day', 'int32', 'Date'),
      logical('at', 'int64', 'Timestamp'),
      { field: 'raw', type: 'bytes' },
      { field: 'tags', type: 'map', keys: { type: 'string' }, values: { type: 'boolean' } },
      { field: 'sizes', type: 'map', keys: { type: 'int32' }, values: { type: 'double' } },
      { field: 'lines', type: 'array', items: { type: 'struct', fields: [{ field: 'n', type: 'int8' }] } },
    ],
  },
  payload: {
    id: 'ID',
    name: 'a\nb',
    count: null,
    share: 0.1,
    price: 'BNI=',
    day: 19_000,
    at: 1_700_000_000_000,
    raw: 'AQI=',
    tags: { new: true },
    sizes: [[1, 2.5]],
    lines: [{ n: 1 }],
  },
}).replace('"ID"', '9007199254740993');

export const ORDER_DOCUMENT =
  '{"id":9007199254740993,"name":"a\\nb","count":null,"share":0.1,"price":12.34,"day":"2022-01-08","at":1700000000000,"raw":"AQI=",' +
  '"tags":{"new":true},"sizes":[{"key":1,"value":2.5}],"lines":[{"n":1}]}';

export const ORDER_PROPERTIES = {
  id: { type: 'long' },
  name: { type: 'text', fields: { keyword: { type: 'keyword', ignore_above: 256 } } },
  count: { type: 'short' },
  share: { type: 'float' },
  price: { type: 'double' },
  day: { type: 'date' },
  at: { type: 'date' },
  raw: { type: 'binary' },
  sizes: { properties: { key: { type: 'integer' }, value: { type: 'double' } } },
  lines: { properties: { n: { type: 'byte' } } },
};
