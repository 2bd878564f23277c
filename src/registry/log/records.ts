/**
 * The records of `_schemas`, in Confluent's format. Keys and values are JSON in UTF-8. A null value (a tombstone) removes its key.
 *
 *   key                                                              value
 *   {"keytype":"SCHEMA","subject":S,"version":V,"magic":1}           {subject, version, id, md5?, schemaType?, references?, metadata?,
 *                                                                     ruleSet?, schema, deleted}
 *   {"keytype":"CONFIG","subject":S,"magic":0}                       {subject, compatibilityLevel?, alias?, normalize?, …}
 *   {"keytype":"MODE","subject":S,"magic":0}                         {subject, mode}
 *   {"keytype":"DELETE_SUBJECT","subject":S,"magic":0}               {subject, version}: soft-deletes earlier records up to that version
 *   {"keytype":"CLEAR_SUBJECT","subject":S,"magic":0}                {subject}: removes what was soft-deleted before, in that scope
 *   {"keytype":"CONTEXT","tenant":"default","context":C,"magic":0}   {tenant, context}
 *   {"keytype":"NOOP","magic":0}                                     null
 *
 * `subject` is left out, or null, for the default context. `schemaType` defaults to AVRO. `md5` is the GUID in base64, if it cannot be
 * computed from the value. Compaction compares keys as bytes, so the order of a key's fields matters.
 *
 * A tombstone also erases a schema's id and version number. Two more records keep the highest ones, so that none is assigned twice.
 * Confluent treats each as its NOOP, because it ignores unknown fields of a key and does not read the value of a NOOP.
 *
 *   {"keytype":"NOOP","magic":0,"lastIdOf":C}                        {last}
 *   {"keytype":"NOOP","magic":0,"lastVersionOf":S}                   {last}
 */
import { fromBase64 } from '../../base/base64.ts';
import { quoted } from '../../base/format-value.ts';
import { Refusal } from '../errors.ts';
import { Fields } from '../fields.ts';
import { type Content, contentFields, readContent, uuidOf } from '../schemas/content.ts';
import { type Config, configFields, type Mode, modes, onlySet } from '../settings.ts';
import type { LogRecord } from '../types.ts';

/** The value of a SCHEMA record in `_schemas`: one version's schema id and content, and whether it is soft-deleted. */
export interface SchemaValue {
  readonly id: number;
  readonly md5?: string | undefined;
  readonly content: Content;
  readonly deleted: boolean;
}

/** One record. An undefined value is a tombstone. */
export type RegistryRecord =
  | { readonly type: 'SCHEMA'; readonly subject: string; readonly version: number; readonly value: SchemaValue | undefined }
  | { readonly type: 'CONFIG'; readonly subject: string; readonly value: Config | undefined }
  | { readonly type: 'MODE'; readonly subject: string; readonly value: Mode | undefined }
  | { readonly type: 'DELETE_SUBJECT' | 'LAST_VERSION'; readonly subject: string; readonly value: number | undefined }
  | { readonly type: 'CLEAR_SUBJECT'; readonly subject: string; readonly value: true | undefined }
  | { readonly type: 'CONTEXT'; readonly context: string; readonly value: true | undefined }
  | { readonly type: 'LAST_ID'; readonly context: string; readonly value: number | undefined };

const TENANT = 'default';
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function keyOf(entry: RegistryRecord): string {
  switch (entry.type) {
    case 'SCHEMA':
      return JSON.stringify({ keytype: entry.type, subject: entry.subject, version: entry.version, magic: 1 });
    case 'CONTEXT':
      return JSON.stringify({ keytype: entry.type, tenant: TENANT, context: entry.context, magic: 0 });
    case 'LAST_ID':
      return JSON.stringify({ keytype: 'NOOP', magic: 0, lastIdOf: entry.context });
    case 'LAST_VERSION':
      return JSON.stringify({ keytype: 'NOOP', magic: 0, lastVersionOf: entry.subject });
    default:
      return JSON.stringify({ keytype: entry.type, subject: entry.subject || undefined, magic: 0 });
  }
}

export function encodeEntry(entry: RegistryRecord, key = keyOf(entry)): LogRecord {
  return { key: encoder.encode(key), value: entry.value === undefined ? null : encoder.encode(JSON.stringify(valueFields(entry))) };
}

/**
 * Returns the entry and its key as the record spells it, or undefined for a NOOP. Throws a Refusal if the record is unknown or malformed.
 */
export function decodeRecord(record: LogRecord): { readonly entry: RegistryRecord; readonly key: string } | undefined {
  const key = decoder.decode(record.key ?? undefined);
  const keyFields = Fields.parse(key);
  if (keyFields.text('keytype') === 'NOOP' && !keyFields.has('lastIdOf') && !keyFields.has('lastVersionOf')) return undefined;
  return { key, entry: readEntry(keyFields, record.value === null ? undefined : Fields.parse(decoder.decode(record.value))) };
}

/** Returns the GUID from a record's `md5` field, or undefined if it has no valid one. */
export function statedGuid({ md5 }: SchemaValue): string | undefined {
  const bytes = md5 === undefined ? undefined : fromBase64(md5);
  return bytes?.length === 16 ? uuidOf(bytes.toHex()) : undefined;
}

function valueFields(entry: RegistryRecord): object | undefined {
  if (entry.type === 'CONTEXT') return { tenant: TENANT, context: entry.context };
  if (entry.type === 'LAST_ID' || entry.type === 'LAST_VERSION') return { last: entry.value };
  const subject = entry.subject || undefined;
  if (entry.type === 'CONFIG') return { subject, ...entry.value };
  if (entry.type === 'MODE') return { subject, mode: entry.value };
  if (entry.type === 'DELETE_SUBJECT') return { subject, version: entry.value };
  if (entry.type !== 'SCHEMA' || entry.value === undefined) return { subject };
  const { id, md5, content, deleted } = entry.value;
  return { subject: entry.subject, version: entry.version, id, md5, ...contentFields(content), deleted };
}

function readEntry(key: Fields, value: Fields | undefined): RegistryRecord {
  const type = key.text('keytype') ?? key.missing('keytype');
  const subject = key.text('subject') ?? '';
  switch (type) {
    case 'SCHEMA':
      return { type, subject, version: integer(key, 'version'), value: value && readSchemaValue(value) };
    case 'CONFIG':
      return { type, subject, value: value && onlySet(configFields(value, 'compatibilityLevel')) };
    case 'MODE':
      return { type, subject, value: value?.choice('mode', modes, 'INVALID_MODE') };
    case 'DELETE_SUBJECT':
      return { type, subject, value: value && integer(value, 'version') };
    case 'CLEAR_SUBJECT':
      return { type, subject, value: value && true };
    case 'CONTEXT':
      return { type, context: key.text('context') ?? key.missing('context'), value: value && true };
    case 'NOOP': {
      const context = key.text('lastIdOf');
      const last = value && integer(value, 'last');
      if (context !== undefined) return { type: 'LAST_ID', context, value: last };
      return { type: 'LAST_VERSION', subject: key.text('lastVersionOf') ?? '', value: last };
    }
    default:
      throw new Refusal('UNPROCESSABLE', `The keytype ${quoted(type)} is unknown.`);
  }
}

function readSchemaValue(value: Fields): SchemaValue {
  if (value.text('schema') === undefined) value.missing('schema');
  return { id: integer(value, 'id'), md5: value.text('md5'), content: readContent(value), deleted: value.flag('deleted') ?? false };
}

function integer(fields: Fields, name: string): number {
  return fields.integer(name) ?? fields.missing(name);
}
