/** Debezium's ExtractNewDocumentState: replaces a change event of MongoDB with its document. */

import { type JsonNode, JsonNumber, type JsonObject } from '../../../base/json/tree.ts';
import { defineTransform, type TransformContext } from '../../api/plugin.ts';
import { type ConnectRecord, type Header, type Struct, TWIN_ID_HEADER } from '../../api/record.ts';
import { invalidRecord } from '../../api/safe-cause.ts';
import type { ConfigOf } from '../../api/settings.ts';
import { ADJUSTMENTS, adjustedName } from '../avro-names.ts';
import { envelopeOf } from '../change-event.ts';
import { flattener } from '../flatten.ts';
import { objectOf, own } from '../structs.ts';
import { addedFieldsOf, addedHeadersOf, modeOf, UNWRAP } from '../unwrap.ts';
import { BOOLEAN, INT64, parseDocument, parseExtended, STRING } from './extended-json.ts';
import { DocumentStructs } from './structs.ts';
import { applyUpdate, parseUpdate } from './updates.ts';

const WHOLE_DOCUMENTS = 'In the source, set capture.mode=change_streams_update_full with capture.mode.full.update.type=post_image.';

const CONFIG = {
  'array.encoding': {
    type: 'enum',
    values: ['array', 'document'],
    default: 'array',
    importance: 'medium',
    doc: '`document` makes an array a struct with the fields `_0`, `_1` and so on. Its values may then differ in their types.',
  },
  'flatten.struct': { type: 'boolean', default: false, doc: 'Whether nested documents are replaced with their fields.' },
  'flatten.struct.delimiter': { type: 'string', default: '_', doc: 'The text between the parts of such a name.' },
  'field.name.adjustment.mode': {
    type: 'enum',
    values: ADJUSTMENTS,
    default: 'none',
    doc: "How characters that Avro forbids are replaced in fields' names.",
  },
  'delete.tombstone.handling.mode.rewrite-with-id': {
    type: 'boolean',
    default: false,
    doc: "Whether a rewritten delete gets `_id` from the record's key.",
  },
  ...UNWRAP,
  'sanitize.field.names': { type: 'boolean', default: false, doc: 'The earlier way to say `field.name.adjustment.mode=avro`.' },
} as const;
/** The validated values of the configuration keys that {@link CONFIG} declares. */
type Config = ConfigOf<typeof CONFIG>;

export const extractNewDocumentState = defineTransform({
  name: 'extract-new-document-state',
  classes: [
    'io.debezium.connector.mongodb.transforms.ExtractNewDocumentState',
    'io.debezium.connector.mongodb.transforms.UnwrapFromMongoDbEnvelope',
  ],
  doc: "Replaces a change event of Debezium's MongoDB connector with the document after the change.",
  config: CONFIG,
  create(given, context) {
    const isSanitized = given['sanitize.field.names'] && given['field.name.adjustment.mode'] === 'none';
    const config: Config = isSanitized ? { ...given, 'field.name.adjustment.mode': 'avro' } : given;
    const { deletes, keepsTombstones } = modeOf(config);
    const readFields = addedFieldsOf(config);
    const headers = addedHeadersOf(config);
    const structs = new DocumentStructs(config);
    const flatten = config['flatten.struct'] ? flattener(config['flatten.struct.delimiter'], 'value') : undefined;
    const keyOf = (id: JsonNode | undefined) => {
      if (id === undefined) return {};
      const { schema, value } = structs.of(new Map([['id', id]]), undefined);
      return { keySchema: schema, key: value };
    };
    return (record) => {
      refuseTwinId(record);
      if (record.value === null)
        return keepsTombstones ? { ...record, ...keyOf(idOf(record)), headers: [...record.headers, ...headers.ofTombstone] } : null;
      const envelope = envelopeOf(record);
      if (envelope === undefined) return record;
      const isDelete = own(envelope, 'op') === 'd';
      if (isDelete && deletes === 'drop') return null;
      const id = idOf(record);
      const keyed = { ...record, ...keyOf(id), headers: [...record.headers, ...headers.read(record.valueSchema, envelope)] };
      if (isDelete && deletes !== 'rewrite') return { ...keyed, valueSchema: undefined, value: null };
      const document = isDelete ? parseDocument(own(envelope, 'before') ?? '{}', 'before') : afterOf(record, envelope, id, config, context);
      if (deletes === 'rewrite') document.set('__deleted', isDelete);
      const needsId = deletes === 'rewrite' && config['delete.tombstone.handling.mode.rewrite-with-id'] && !document.has('_id');
      if (needsId && id !== undefined) document.set('_id', id);
      const struct = structs.of(document, nameOf(record, config), readFields(record.valueSchema, envelope).map(withInferredSchema));
      const { schema, value } = flatten?.(struct) ?? struct;
      return { ...keyed, valueSchema: schema, value };
    };
  },
});

/** @throws DataError if the source has found that another document's `_id` would become the same key in a table */
function refuseTwinId({ headers }: ConnectRecord): void {
  if (headers.some(({ key }) => key === TWIN_ID_HEADER))
    throw invalidRecord`The _id differs from another document's only in its type, as 1 and "1" do, so a table would have one row for both. Give one of them another _id. Then pass their events with errors.tolerance=all, and resync the collection.`;
}

/** Parses the document's id from the record's key. Undefined if another transform has changed the key, which is then left as it is. */
function idOf({ key }: ConnectRecord): JsonNode | undefined {
  const text = own(objectOf(key) ?? {}, 'id');
  return typeof text === 'string' ? parseExtended(text, 'key') : undefined;
}

function afterOf(record: ConnectRecord, envelope: Struct, id: JsonNode | undefined, config: Config, context: TransformContext): JsonObject {
  const before = own(envelope, 'before');
  const after = own(envelope, 'after');
  if (after !== null) return parseDocument(after, 'after');
  const update = parseUpdate(envelope);
  if (before !== null) return applyUpdate(parseDocument(before, 'before'), update);
  const loss = { place: `an update in ${record.topic}`, remedy: WHOLE_DOCUMENTS };
  const partial = 'An update lacked its document, so its record has only the changed fields. A lookup finds none after a delete.';
  context.reportLoss({ ...loss, kind: 'ignored', unit: 'value', cause: partial });
  if (update.cuts.length > 0)
    context.reportLoss({
      ...loss,
      kind: 'lost',
      unit: 'value',
      cause: 'An update without its document shortened an array, and no record says so.',
    });
  // A removed field becomes null. Debezium leaves it out, so that it looks unchanged.
  const fields: [string, JsonNode][] = [...update.updated, ...update.removed.map((path): [string, null] => [path, null])];
  if (id !== undefined && !update.updated.has('_id')) fields.push(['_id', id]);
  const delimiter = config['flatten.struct'] ? config['flatten.struct.delimiter'] : '.';
  return new Map(fields.map(([path, value]) => [path.split('.').join(delimiter), value]));
}

function nameOf({ valueSchema, topic }: ConnectRecord, config: Config): string {
  const parts = (valueSchema?.name?.replace(/\.Envelope$/, '') ?? topic).split('.');
  return parts.map((part) => adjustedName(part, config['field.name.adjustment.mode'], false)).join('.');
}

/** Infers a schema for an added field that has none, as in a schemaless JSON event. */
function withInferredSchema(field: Header): Header {
  const { schema, value } = field;
  if (schema !== undefined) return field;
  if (typeof value === 'boolean') return { ...field, schema: BOOLEAN };
  if (typeof value === 'number') return { ...field, schema: INT64 };
  if (value instanceof JsonNumber) return { ...field, schema: INT64, value: BigInt(value.text) };
  return { ...field, schema: STRING, value: value === null || typeof value === 'string' ? value : JSON.stringify(value) };
}
