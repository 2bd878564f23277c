/** Maps a record to a table, a row and columns by the rules of Confluent's JDBC sink. */
import { type Data, DataError, type Schema, type SinkRecord } from 'flotilla/connect';
import { envelopeOf, unwrapEvent } from '../../common/debezium/events.ts';
import { isTruncation } from '../../common/table-records.ts';
import { type Mapping, TRUNCATION } from './mapping.ts';
import { tableNameOf } from './names.ts';
import { type SinkConfig, TOPIC } from './settings.ts';
import { type Fields, fieldsOf, NO_FIELDS } from './values.ts';

const COORDINATES = ['__connect_topic', '__connect_partition', '__connect_offset'];
const OPTIONAL_TEXT: Schema = { type: 'string', optional: true };

export function confluentMapping(config: SinkConfig): Mapping {
  const { 'fields.whitelist': whitelist, 'pk.mode': keyMode } = config;
  // A user who asks for inserts, or chooses a key, gets a change event's own fields as columns, as in Confluent's sink.
  const appliesEvents = config.choosesKey;
  return {
    keepsTypes: false,
    targetOf: ({ topic }) => topic,
    tableOf: ({ topic }, dialect) => tableNameOf(config, topic, dialect),
    namesOf: ({ topic }) => (config['table.name.format'].includes(TOPIC) ? [topic] : []),
    isDelete: (record) => record.value === null || (appliesEvents && envelopeOf(record)?.['op'] === 'd'),
    mayWrite: (_, column) => whitelist.length === 0 || whitelist.includes(column),
    changeOf(given) {
      if (appliesEvents && isTruncation(given)) return TRUNCATION;
      const record = appliesEvents ? unwrapEvent(given) : given;
      const values = valuesOf(record, config);
      return { effect: record.value === null ? 'delete' : 'write', values, keys: keysOf(record, values, config) };
    },
    // As in Confluent's sink, the Kafka coordinates come first, and the fields that only the key has come last.
    orderOf: ({ values, keys }) => [
      ...(keyMode === 'kafka' ? COORDINATES.filter((name) => keys.names.includes(name)) : []),
      ...values.names.filter((name) => whitelist.length === 0 || whitelist.includes(name) || keys.names.includes(name)),
      ...keys.names.toSorted(),
    ],
    columnOf: (field) => field,
  };
}

function valuesOf({ value, valueSchema }: SinkRecord, config: SinkConfig): Fields {
  if (value === null) {
    if (config['delete.enabled']) return NO_FIELDS;
    throw new DataError(
      'The record is a tombstone. Set delete.enabled=true. To keep deleted rows, drop tombstones with the transform Filter.',
    );
  }
  if (typeof value === 'string' && config['pk.mode'] !== 'record_value')
    return { names: [config['string.output.value.column.name']], members: [{ schema: OPTIONAL_TEXT, value }] };
  const fields = fieldsOf({ schema: valueSchema, value });
  if (fields === undefined) throw new DataError('The value has no fields. Check value.converter, or wrap the value with HoistField.');
  return fields;
}

/** Picks the key as `pk.mode` and `pk.fields` say. @throws DataError */
export function keysOf({ key, keySchema, value, origin }: SinkRecord, values: Fields, config: SinkConfig): Fields {
  const { 'pk.mode': mode, 'pk.fields': names } = config;
  if (mode === 'none') return NO_FIELDS;
  if (mode === 'kafka') {
    const [topic = '', partition = '', offset = ''] = names.length > 0 ? names : COORDINATES;
    const members: Data[] = [
      { schema: { type: 'string' }, value: origin.topic },
      { schema: { type: 'int32' }, value: origin.partition },
      { schema: { type: 'int64' }, value: origin.offset },
    ];
    return { names: [topic, partition, offset], members };
  }
  if (mode === 'record_key' && key === null) {
    if (!config.isCopy) throw new DataError('The record has no key, which pk.mode=record_key needs.');
    throw new DataError(
      `The topic ${origin.topic} has the changes of a table without a key, so the sink cannot find their rows. Give the table a primary ` +
        "key or set the source's message.key.columns, move the sink's offsets to the topic's end, and resync the table. To append " +
        'every change instead, set insert.mode=insert.',
    );
  }
  // A tombstone has the fields of the row's key only in its own.
  const fields = mode === 'record_key' || value === null ? fieldsOf({ schema: keySchema, value: key }) : values;
  if (fields === undefined) {
    if (names.length !== 1) throw new DataError("The record's key has no fields. Name its one column in pk.fields.");
    return { names, members: [{ schema: keySchema, value: key }] };
  }
  if (fields.names.length === 0) throw new DataError('The record has no field for the key.');
  if (names.length === 0) return fields;
  const members = names.map((name) => {
    const at = fields.names.lastIndexOf(name);
    if (at < 0) throw new DataError(`The record's ${mode.slice('record_'.length)} lacks the field ${name} of pk.fields.`);
    return fields.members[at] as Data;
  });
  return { names, members };
}
