/** Finds the formats and the columns of a topic that nobody has declared, from a sample of its records. */
import { type JsonNode, JsonNumber, type JsonObject } from '../../base/json/tree.ts';
import { parseInteger } from '../../java/numbers.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { MAX_DIGITS } from '../../values/decimal.ts';
import { utf8Of } from '../../values/primitives.ts';
import { PSEUDO_COLUMNS, WINDOW_BOUNDS } from '../catalog/source.ts';
import { RowError } from '../errors.ts';
import {
  arrayOf,
  BIGINT,
  BOOLEAN,
  BYTES,
  type Column,
  containsKind,
  DOUBLE,
  decimalOf,
  mapOf,
  type SqlType,
  STRING,
  structOf,
} from '../types.ts';
import { type Codec, isSupported } from './codec.ts';
import { bodyOf, idOf } from './framed.ts';
import { BARE_NAMES, type Inferred, inferredType, inUpperCase } from './infer-columns.ts';
import { documentOf } from './json-text.ts';
import type { FormatChoice, Layout, Registry } from './layout.ts';
import { lenientText } from './scalars.ts';
import { FORMAT_OF, hasCode, latestId, type Subject, schemaById } from './schemas.ts';

export interface Sample {
  readonly topic: string;
  readonly keys: readonly (Uint8Array | null)[];
  readonly values: readonly (Uint8Array | null)[];
}

const MAX_COLUMNS = 1_000;
/** An inner object with more different names is a map. */
const MAX_FIELDS = 100;
/** What lies deeper is a STRING that holds JSON. */
const MAX_LEVELS = 20;
/** A field that would get one of these names keeps its case. One that has it already is left out. */
const RESERVED = [...PSEUDO_COLUMNS, ...WINDOW_BOUNDS].map(({ name }) => name);

/** The layouts are for reading. The key has one column or none, and the value at least one. */
export async function inferTopic(sample: Sample, registry: Registry, signal: AbortSignal): Promise<{ key: Layout; value: Layout }> {
  const { topic } = sample;
  const [keys, values] = [sample.keys.filter((each) => each !== null), sample.values.filter((each) => each !== null)];
  const ofValues = await registered({ topic, part: 'value' }, values, registry, signal);
  const value = valueColumns(ofValues ?? ofJson(values) ?? ofBytes(values));
  const hasKeys = keys.length > 0;
  const ofKeys = hasKeys || sample.keys.length === 0 ? await registered({ topic, part: 'key' }, keys, registry, signal) : undefined;
  const found = ofKeys !== undefined && !containsKind(ofKeys.type, 'MAP') ? ofKeys : hasKeys ? ofBytes(keys) : undefined;
  let name: string = BARE_NAMES.key;
  for (let number = 1; value.columns.some((column) => column.name === name); number++) name = `${BARE_NAMES.key}_${number}`;
  const key: Inferred = {
    format: found?.format ?? { name: 'KAFKA' },
    columns: found ? [{ name, type: found.type }] : [],
    isWrapped: false,
  };
  return { key: { topic, source: topic, part: 'key', ...key }, value: { topic, source: topic, part: 'value', ...value } };
}

interface Found {
  readonly format: FormatChoice;
  readonly type: SqlType;
}

function valueColumns({ format, type }: Found): Inferred {
  if (type.kind !== 'STRUCT') return { format, columns: [{ name: BARE_NAMES.value, type }], isWrapped: false };
  const columns = type.fields.filter(({ name }) => !RESERVED.includes(name));
  return columns.length === 0 ? valueColumns({ format: { name: 'KAFKA' }, type: BYTES }) : { format, columns, isWrapped: true };
}

/** Returns undefined if most records name no schema that can read them. Without records, the subject decides. */
async function registered(
  where: Subject,
  parts: readonly Uint8Array[],
  registry: Registry,
  signal: AbortSignal,
): Promise<Found | undefined> {
  const framed = parts.filter((bytes) => idOf(bytes) !== undefined);
  const last = framed.at(-1);
  if (parts.length > 0 && 2 * framed.length <= parts.length) return undefined;
  try {
    const own = last && (await schemaById(idOf(last) as number | string, where, registry, signal));
    if (last !== undefined && own === undefined) return undefined;
    const written = last && own?.codecs.of(bodyOf(last));
    // A number in the format KAFKA may look like an id.
    if (last !== undefined) written?.read(bodyOf(last));
    const id = await latestId(where, registry, signal);
    const latest = id === undefined ? undefined : await schemaById(id, where, registry, signal);
    const schema = latest !== undefined && (own === undefined || own.spec.type === latest.spec.type) ? latest : own;
    if (schema === undefined) return undefined;
    const { type } = schema === own ? (written as Codec) : schema.codecs.named(written?.name);
    return isSupported(type) ? { format: { name: FORMAT_OF[schema.spec.type] }, type: inferredType(type, false, RESERVED) } : undefined;
  } catch (error) {
    const isUnread = error instanceof Mismatch || error instanceof RowError;
    // A cluster without a registry answers UNSUPPORTED_VERSION.
    if (isUnread || hasCode(error, 'INVALID_RECORD', 'INVALID_SCHEMA', 'UNSUPPORTED_VERSION')) return undefined;
    throw error;
  }
}

function ofBytes(parts: readonly Uint8Array[]): Found {
  return { format: { name: 'KAFKA' }, type: parts.every(isText) ? STRING : BYTES };
}

/** Small binary numbers are valid UTF-8 too, but text has no zero bytes. */
function isText(bytes: Uint8Array): boolean {
  try {
    return !utf8Of(bytes).includes('\0');
  } catch {
    return false;
  }
}

function ofJson(values: readonly Uint8Array[]): Found | undefined {
  const objects = values.flatMap((bytes) => objectIn(bytes) ?? []);
  if (2 * objects.length <= values.length) return undefined;
  const hasEnvelope = objects.every((object) => object.size === 2 && object.has('schema') && isObjectOrNull(object.get('payload')));
  const records = hasEnvelope ? objects.map((object) => object.get('payload')).filter((payload) => payload instanceof Map) : objects;
  const fields = fieldsOf([...membersOf(records)].slice(0, MAX_COLUMNS), 1);
  return fields.length === 0
    ? undefined
    : { format: { name: 'JSON', isSampled: true, ...(hasEnvelope && { hasEnvelope }) }, type: structOf(fields) };
}

function isObjectOrNull(json: JsonNode | undefined): boolean {
  return json === null || json instanceof Map;
}

function objectIn(bytes: Uint8Array): JsonObject | undefined {
  try {
    const json = documentOf(lenientText(bytes));
    return json instanceof Map ? json : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the values that each name has, in the order in which the names first appear. */
function membersOf(objects: readonly JsonObject[]): Map<string, JsonNode[]> {
  const members = new Map<string, JsonNode[]>();
  for (const object of objects) {
    for (const [name, json] of object) {
      const known = members.get(name);
      if (known === undefined) members.set(name, [json]);
      else known.push(json);
    }
  }
  return members;
}

function fieldsOf(members: readonly [string, JsonNode[]][], level: number): Column[] {
  return inUpperCase(
    members.map(([name, all]) => ({ name, type: mergedType(all, level) })),
    level === 1 ? RESERVED : [],
  );
}

function mergedType(all: readonly JsonNode[], level: number): SqlType {
  const given = all.filter((json) => json !== null);
  if (given.length === 0 || level > MAX_LEVELS) return STRING;
  if (given.every((json) => typeof json === 'boolean')) return BOOLEAN;
  if (given.every((json) => json instanceof JsonNumber)) return numberType(given.map(({ text }) => text));
  if (given.every((json) => Array.isArray(json))) return arrayOf(mergedType(given.flat(), level + 1));
  if (!given.every((json) => json instanceof Map)) return STRING;
  const members = membersOf(given);
  if (members.size > 0 && members.size <= MAX_FIELDS) return structOf(fieldsOf([...members], level + 1));
  return mapOf(STRING, mergedType([...members.values()].flat(), level + 1));
}

function numberType(texts: readonly string[]): SqlType {
  if (texts.some((text) => /[.eE]/.test(text))) return DOUBLE;
  if (texts.every((text) => parseInteger(text, 64) !== undefined)) return BIGINT;
  const digits = texts.reduce((most, { length }) => Math.max(most, length), 38);
  return digits <= MAX_DIGITS ? decimalOf(digits, 0) : STRING;
}
