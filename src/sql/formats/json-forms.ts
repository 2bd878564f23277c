/**
 * JSON readers and writers for types whose JSON cannot be interpreted without the schema. For example, a union is a bare value in JSON, but
 * in SQL it is a struct with one field per branch.
 */
import { fromLenientBase64 } from '../../base/base64.ts';
import { type JsonNode, JsonNumber, printJson } from '../../base/json/tree.ts';
import { parseInteger } from '../../java/numbers.ts';
import { decimalOfBytes } from '../../values/refusals.ts';
import type { Struct, StructType, Value } from '../types.ts';
import type { StoredType } from './codec.ts';
import { exactNumbers, type JsonReader, type JsonWriter, jsonWriterOf, type WriteStyle } from './json-text.ts';
import { unfit } from './row-errors.ts';
import { inRange, isWhole } from './scalars.ts';

/**
 * Adapts the `usual` reader of a type to what a JSON Schema says about it. For example, a property that is missing takes its
 * default.
 */
export function storedStyle(type: StoredType, usual: JsonReader): JsonReader {
  if (type.form === 'json') return (json) => json as Value;
  if (type.kind === 'DECIMAL' && type.form === 'base64')
    return (json) => (typeof json === 'string' ? decimalOfBytes(fromLenientBase64(json) ?? unfit(type, json), type.scale) : usual(json));
  if (type.form === 'entries') return entriesReader(usual);
  if (type.kind !== 'STRUCT') return exactNumbers(type, usual);
  if (type.form === 'union') return untaggedReader(type, usual);
  const defaults = type.fields.map((field) => [field.name, (field.type as StoredType).default ?? null] as const);
  return (json) =>
    usual(
      json instanceof Map
        ? new Map(defaults.map(([name, fallback]) => [name, json.has(name) ? (json.get(name) as JsonNode) : fallback]))
        : json,
    );
}

/** Reads a union, by putting the value into the first of the branches that fit it best. `usual` reads the union's struct. */
export function untaggedReader(union: StructType, usual: JsonReader): JsonReader {
  return (json) => {
    let best = 0;
    let chosen = '';
    for (const { name, type } of union.fields) {
      const fit = scoreFit(type, json);
      if (fit > best) {
        best = fit;
        chosen = name;
      }
    }
    return best === 0 ? unfit(union, json) : usual(new Map([[chosen, json]]));
  };
}

/** Scores how well JSON fits a type: 0 if it does not, and higher for a closer fit. */
function scoreFit(type: StoredType, json: JsonNode): number {
  const { kind, form } = type;
  if (kind === 'NULL') return form === 'json' ? 0.5 : 0;
  if (type.kind === 'STRUCT' && form === 'union') return type.fields.reduce((best, field) => Math.max(best, scoreFit(field.type, json)), 0);
  if (typeof json === 'boolean') return Number(kind === 'BOOLEAN');
  if (typeof json === 'string') return kind === 'STRING' ? 2 : Number(kind === 'BYTES' || kind === 'DECIMAL');
  if (Array.isArray(json)) return Number(kind === 'ARRAY' || form === 'entries');
  if (json instanceof JsonNumber) {
    if (!isWhole(type)) return Number(kind === 'DOUBLE' || kind === 'DECIMAL');
    return inRange(type, parseInteger(json.text, 64)) === undefined ? 0 : 2;
  }
  if (type.kind !== 'STRUCT') return kind === 'MAP' ? 1.5 : 0;
  return 1 + type.fields.filter(({ name }) => json?.has(name)).length;
}

export function untaggedWriter({ fields }: StructType, style: WriteStyle): JsonWriter {
  const branches = fields.map(({ name, type }) => ({ name, write: jsonWriterOf(type, style) }));
  return (union) => {
    const branch = branches.find(({ name }) => (union as Struct)[name] !== null);
    return branch === undefined ? 'null' : branch.write((union as Struct)[branch.name] as Value);
  };
}

/** Extends a map's reader so that it also accepts a list of objects with `key` and `value`. */
export function entriesReader(usual: JsonReader): JsonReader {
  const nameOf = (key: JsonNode = null) => (typeof key === 'string' ? key : printJson(key));
  return (json) => {
    if (!Array.isArray(json) || !json.every((entry) => entry instanceof Map)) return usual(json);
    return usual(new Map(json.map((entry) => [nameOf(entry.get('key')), entry.get('value') ?? null])));
  };
}
