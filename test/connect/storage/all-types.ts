/** A record with every type, in JsonConverter's envelope. */
const logical = (type: string, name: string, more = {}) => ({ type, name: `org.apache.kafka.connect.data.${name}`, version: 1, ...more });
const POINT = { type: 'struct', name: 'Point', optional: true, fields: [{ field: 'x', type: 'int32', optional: true }] };

const FIELDS: readonly (readonly [name: string, schema: object, json: string])[] = [
  ['big', { type: 'int64' }, '9007199254740993'],
  ['small', { type: 'int8' }, '-128'],
  ['ratio', { type: 'double' }, '0.1'],
  ['flag', { type: 'boolean' }, 'true'],
  ['text', { type: 'string' }, '"Zoë \\"x\\",\\n\'y\\\\"'],
  ['nothing', { type: 'string', optional: true }, 'null'],
  ['raw', { type: 'bytes' }, '"AP8K"'],
  ['price', logical('bytes', 'Decimal', { parameters: { scale: '4' } }), '-12345678901234567890.1234'],
  ['day', logical('int32', 'Date'), '-1'],
  ['clock', logical('int32', 'Time'), '86399999'],
  ['at', logical('int64', 'Timestamp'), '1769903999123'],
  ['micros', { type: 'int64', name: 'io.debezium.time.MicroTimestamp' }, '1769903999123456'],
  ['points', { type: 'array', items: POINT }, '[{"x":1},null,{"x":null}]'],
  ['none', { type: 'array', optional: true, items: { type: 'string' } }, '[]'],
  ['counts', { type: 'map', keys: { type: 'string' }, values: { type: 'int64', optional: true } }, '{"a":1,"b":null}'],
  ['byNumber', { type: 'map', optional: true, keys: { type: 'int32' }, values: { type: 'string' } }, '[[7,"seven"]]'],
  ['point', POINT, 'null'],
];

export const ALL_TYPES_PAYLOAD = `{${FIELDS.map(([name, , json]) => `"${name}":${json}`).join(',')}}`;
const SCHEMA = { type: 'struct', name: 'All', fields: FIELDS.map(([field, schema]) => ({ field, ...schema })) };
export const ALL_TYPES = `{"schema":${JSON.stringify(SCHEMA)},"payload":${ALL_TYPES_PAYLOAD}}`;
