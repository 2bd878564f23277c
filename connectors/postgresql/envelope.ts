/** Debezium's names, and the schemas that do not depend on a table. */
import type { Schema } from 'flotilla/connect';
import type { Config } from './config.ts';
import type { TableName } from './filters.ts';
import { fieldsOf, logical, optional } from './types/codec.ts';

const STRING: Schema = { type: 'string' };
const INT64: Schema = { type: 'int64' };

const SNAPSHOT = logical('string', 'data.Enum', {
  optional: true,
  default: 'false',
  parameters: { allowed: 'true,first,first_in_data_collection,last_in_data_collection,last,false,incremental' },
});

const struct = (name: string, fields: Record<string, Schema>) => logical('struct', `connector.${name}`, { fields: fieldsOf(fields) });

const SOURCE = struct('postgresql.Source', {
  version: STRING,
  connector: STRING,
  name: STRING,
  ts_ms: INT64,
  snapshot: SNAPSHOT,
  db: STRING,
  sequence: optional('string'),
  ts_us: optional('int64'),
  ts_ns: optional('int64'),
  schema: STRING,
  table: STRING,
  txId: optional('int64'),
  lsn: optional('int64'),
  xmin: optional('int64'),
  origin: optional('string'),
  origin_lsn: optional('int64'),
});

const TRANSACTION: Schema = {
  type: 'struct',
  name: 'event.block',
  version: 1,
  optional: true,
  fields: fieldsOf({ id: STRING, total_order: INT64, data_collection_order: INT64 }),
};

export const HEARTBEAT_KEY = struct('common.ServerNameKey', { serverName: STRING });
export const HEARTBEAT = struct('common.Heartbeat', { ts_ms: INT64 });
export const MESSAGE_KEY = struct('postgresql.MessageKey', { prefix: optional('string') });

export function envelopeSchema(name: string, row: Schema): Schema {
  const times = { ts_ms: optional('int64'), ts_us: optional('int64'), ts_ns: optional('int64') };
  const fields = fieldsOf({ before: row, after: row, source: SOURCE, transaction: TRANSACTION, op: STRING, ...times });
  return { type: 'struct', name, version: 2, fields };
}

export function messageSchema(content: Schema): Schema {
  const message = struct('postgresql.Message', { prefix: optional('string'), content: { ...content, optional: true } });
  return struct('postgresql.MessageValue', { op: STRING, ts_ms: optional('int64'), source: SOURCE, transaction: TRANSACTION, message });
}

export function topicOf(config: Config, { schema, name }: TableName): string {
  return [config['topic.prefix'], schema, name].join(config['topic.delimiter']).replace(/[^\w.-]/g, '_');
}

/** Replaces the characters that Avro forbids in a name. A schema's name may have dots. */
export function adjusted(name: string, mode: Config['schema.name.adjustment.mode'], mayHaveDots: boolean): string {
  if (mode === 'none') return name;
  const replace = (character: string) => {
    if (character === '.' && mayHaveDots) return character;
    if (mode === 'avro_unicode') return `_u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    return /\d/.test(character) ? `_${character}` : '_';
  };
  return name.replace(/^\d|[\W_]/g, replace);
}
