/** Finds the formats and the columns of a topic that nobody has declared, from a sample of its records. */

import type { JsonNode, JsonObject } from '../../base/json/tree.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { utf8Of } from '../../values/primitives.ts';
import { RowError } from '../errors.ts';
import { BYTES, type Column, containsKind, type SqlType, STRING, structOf } from '../types.ts';
import { type Codec, isSupported } from './codec.ts';
import { bodyOf, idOf } from './framed.ts';
import { BARE_NAMES, type InferredColumns, inferredType, RESERVED_NAMES } from './infer-columns.ts';
import { JsonColumns, NO_USAGE } from './json-columns.ts';
import { Survey } from './json-shape.ts';
import { parseDocument } from './json-text.ts';
import type { FormatChoice, Layout, Registry } from './layout.ts';
import { lenientText } from './scalars.ts';
import { FORMAT_OF, fetchLatestId, fetchSchemaById, hasCode, type TopicPart } from './schemas.ts';

/** The keys and values of some of a topic's records, from which its formats and columns are inferred. */
export interface Sample {
  readonly topic: string;
  readonly keys: readonly (Uint8Array | null)[];
  readonly values: readonly (Uint8Array | null)[];
}

export interface InferredTopic {
  /** The layout of the key, which has one column or none. */
  readonly key: Layout;
  /** The layout of the value, which has at least one column. */
  readonly value: Layout;
  /**
   * The statistics on fields and types of the sampled JSON values, to which more records can be added. Undefined if the values are not
   * JSON.
   */
  readonly survey: Survey | undefined;
}

/** Infers layouts for reading a topic from a sample. `names` are the names that the query uses, in upper case. */
export async function inferTopic(sample: Sample, registry: Registry, signal: AbortSignal, names = NO_USAGE.names): Promise<InferredTopic> {
  const { topic } = sample;
  const keys = sample.keys.filter((each) => each !== null);
  const values = sample.values.filter((each) => each !== null);
  const ofValues = await detectRegisteredSchema({ topic, part: 'value' }, values, registry, signal);
  const json = ofValues === undefined ? detectJson(values, names) : undefined;
  const value = valueColumns(ofValues ?? json?.found ?? detectTextOrBytes(values));
  const hasKeys = keys.length > 0;
  const ofKeys =
    hasKeys || sample.keys.length === 0 ? await detectRegisteredSchema({ topic, part: 'key' }, keys, registry, signal) : undefined;
  const found = ofKeys !== undefined && !containsKind(ofKeys.type, 'MAP') ? ofKeys : hasKeys ? detectTextOrBytes(keys) : undefined;
  const name = keyNameBeside(value.columns);
  const key: InferredColumns = {
    format: found?.format ?? { name: 'KAFKA' },
    columns: found ? [{ name, type: found.type }] : [],
    isWrapped: false,
  };
  return {
    key: { topic, source: topic, part: 'key', ...key },
    value: { topic, source: topic, part: 'value', ...value },
    survey: json?.survey,
  };
}

export function keyNameBeside(columns: readonly Column[]): string {
  let name: string = BARE_NAMES.key;
  for (let number = 1; columns.some((column) => column.name === name); number++) name = `${BARE_NAMES.key}_${number}`;
  return name;
}

/** The serialization format that sampled keys or values appear to have, and their SQL type. */
interface DetectedFormat {
  readonly format: FormatChoice;
  readonly type: SqlType;
}

function valueColumns({ format, type }: DetectedFormat): InferredColumns {
  if (type.kind !== 'STRUCT') return { format, columns: [{ name: BARE_NAMES.value, type }], isWrapped: false };
  const columns = type.fields.filter(({ name }) => !RESERVED_NAMES.includes(name));
  return columns.length === 0 ? valueColumns({ format: { name: 'KAFKA' }, type: BYTES }) : { format, columns, isWrapped: true };
}

/**
 * Detects the format and the type from registered schemas. Returns undefined unless most records begin with the id of a schema that can
 * read them. If there are no records, the subject's latest schema decides.
 */
async function detectRegisteredSchema(
  where: TopicPart,
  parts: readonly Uint8Array[],
  registry: Registry,
  signal: AbortSignal,
): Promise<DetectedFormat | undefined> {
  const framed = parts.filter((bytes) => idOf(bytes) !== undefined);
  const last = framed.at(-1);
  if (parts.length > 0 && 2 * framed.length <= parts.length) return undefined;
  try {
    const own = last && (await fetchSchemaById(idOf(last) as number | string, where, registry, signal));
    if (last !== undefined && own === undefined) return undefined;
    const written = last && own?.codecs.of(bodyOf(last));
    // Decode one record to verify the guess, because a number in the format KAFKA may look like a schema id.
    if (last !== undefined) written?.read(bodyOf(last));
    const id = await fetchLatestId(where, registry, signal);
    const latest = id === undefined ? undefined : await fetchSchemaById(id, where, registry, signal);
    const schema = latest !== undefined && (own === undefined || own.spec.type === latest.spec.type) ? latest : own;
    if (schema === undefined) return undefined;
    const { type } = schema === own ? (written as Codec) : schema.codecs.named(written?.name);
    return isSupported(type)
      ? { format: { name: FORMAT_OF[schema.spec.type] }, type: inferredType(type, { names: 'spelled', fineTimes: 'text' }, RESERVED_NAMES) }
      : undefined;
  } catch (error) {
    const isUnread = error instanceof Mismatch || error instanceof RowError;
    // A cluster without a registry answers UNSUPPORTED_VERSION.
    if (isUnread || hasCode(error, 'INVALID_RECORD', 'INVALID_SCHEMA', 'UNSUPPORTED_VERSION')) return undefined;
    throw error;
  }
}

function detectTextOrBytes(parts: readonly Uint8Array[]): DetectedFormat {
  return { format: { name: 'KAFKA' }, type: parts.every(isText) ? STRING : BYTES };
}

/** Whether the bytes are UTF-8 without zero bytes. Zero bytes suggest a small binary number, which is valid UTF-8 too. */
function isText(bytes: Uint8Array): boolean {
  try {
    return !utf8Of(bytes).includes('\0');
  } catch {
    return false;
  }
}

function detectJson(
  values: readonly Uint8Array[],
  names: ReadonlySet<string>,
): { survey: Survey; found: DetectedFormat | undefined } | undefined {
  const objects = values.flatMap((bytes) => parseObject(bytes) ?? []);
  if (values.length > 0 && 2 * objects.length <= values.length) return undefined;
  const isEnvelope = (object: JsonObject) => object.size === 2 && object.has('schema') && isObjectOrNull(object.get('payload'));
  const hasEnvelope = objects.length > 0 && objects.every(isEnvelope);
  const survey = new Survey(hasEnvelope, names);
  for (const bytes of values.toReversed()) survey.addSchema(bytes);
  for (const bytes of values) survey.add(bytes);
  survey.root.settle();
  const { columns } = new JsonColumns(survey.root, NO_USAGE);
  return { survey, found: columns.length === 0 ? undefined : { format: survey.format, type: structOf(columns) } };
}

function isObjectOrNull(json: JsonNode | undefined): boolean {
  return json === null || json instanceof Map;
}

function parseObject(bytes: Uint8Array): JsonObject | undefined {
  try {
    const json = parseDocument(lenientText(bytes));
    return json instanceof Map ? json : undefined;
  } catch {
    return undefined;
  }
}
