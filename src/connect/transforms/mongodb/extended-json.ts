/** Reads MongoDB's Extended JSON, in its canonical, relaxed and legacy forms. */
import { fromBase64 } from '../../../base/base64.ts';
import { type JsonNode, JsonNumber, type JsonObject, parseTree, TooDeep } from '../../../base/json/tree.ts';
import { LOGICAL, type Schema, type Value } from '../../api/record.ts';
import { harmless, invalidRecord } from '../../api/safe-cause.ts';

/** MongoDB allows 180 levels, and a type's wrapper adds two. */
const MAX_DEPTH = 200;

const optional = (type: Schema['type']): Schema => ({ type, optional: true });
export const STRING = optional('string');
export const BOOLEAN = optional('boolean');
export const INT32 = optional('int32');
export const INT64 = optional('int64');
export const DOUBLE = optional('double');
export const BYTES = optional('bytes');
export const TIMESTAMP: Schema = { ...INT64, name: LOGICAL.timestamp, version: 1 };
const REGEX: Schema = {
  ...optional('struct'),
  name: 'io.debezium.mongodb.regex',
  fields: ['regex', 'options'].map((name) => ({ name, schema: STRING })),
};

/** One of MongoDB's internal timestamps: whole seconds, and a counter within the second. Debezium drops the counter. */
const CLUSTER_TIME: Schema = {
  ...optional('struct'),
  name: 'io.debezium.mongodb.timestamp',
  fields: [
    { name: 'time', schema: TIMESTAMP },
    { name: 'increment', schema: INT64 },
  ],
};

/** A MongoDB value that is neither a document nor an array, with its Connect schema. */
export interface Scalar {
  readonly schema: Schema;
  readonly value: Value;
}

/** Parses Extended JSON. `subject` names the text in error messages. @throws DataError */
export function parseExtended(text: string, subject: string): JsonNode {
  try {
    return parseTree(text, MAX_DEPTH);
  } catch (error) {
    // The legacy form of Java's driver has unquoted NaN and Infinity, which are not JSON. Wrap them, and parse again.
    const wrapped = text.replace(/"(?:[^"\\]|\\.)*"|(NaN|-?Infinity)/g, (all, bare) => (bare ? `{"$numberDouble":"${bare}"}` : all));
    if (error instanceof SyntaxError && wrapped !== text) return parseExtended(wrapped, subject);
    if (error instanceof SyntaxError || error instanceof TooDeep) throw invalidRecord`The change event's ${harmless(subject)} is not JSON.`;
    throw error;
  }
}

/** Parses a field of a change event that must be the text of a document. @throws DataError */
export function parseDocument(text: Value, subject: string): JsonObject {
  const node = typeof text === 'string' ? parseExtended(text, subject) : undefined;
  if (node instanceof Map) return node;
  throw invalidRecord`The change event's ${harmless(subject)} is not the text of a document. This transform is only for MongoDB's events.`;
}

/** Returns the type and value that Debezium gives a node. Undefined for null, a document and an array. */
export function scalarOf(node: JsonNode): Scalar | undefined {
  if (typeof node === 'string' || typeof node === 'boolean') return { schema: typeof node === 'string' ? STRING : BOOLEAN, value: node };
  if (node instanceof JsonNumber) {
    const value = integerOf(node);
    if (value === undefined) return { schema: DOUBLE, value: Number(node.text) };
    return { schema: typeof value === 'number' && value === (value | 0) ? INT32 : INT64, value };
  }
  return node instanceof Map && node.size <= 2 ? wrappedScalar(node) : undefined;
}

/** Reads a type wrapper such as `{"$oid": "…"}`. Returns undefined for a document that only looks like one. */
function wrappedScalar(node: JsonObject): Scalar | undefined {
  const [name = '', inner = null] = node.entries().next().value ?? [];
  const typed = (schema: Schema, value: Value | undefined) => (value === undefined ? undefined : { schema, value });
  const member = (key: string) => (inner instanceof Map ? inner.get(key) : undefined);
  const regex = (pattern: unknown, options: unknown) =>
    typeof pattern === 'string' && typeof options === 'string' ? { schema: REGEX, value: { regex: pattern, options } } : undefined;
  if (name === '$regex') return regex(inner, node.get('$options'));
  if (node.size > 1 && !(name === '$binary' && node.has('$type'))) return undefined;
  switch (name) {
    case '$oid':
    case '$numberDecimal':
    case '$code':
    case '$symbol':
      return typed(STRING, typeof inner === 'string' ? inner : undefined);
    case '$numberInt':
    case '$numberLong':
      return typed(name === '$numberInt' ? INT32 : INT64, integerOf(inner));
    case '$numberDouble':
      return typed(DOUBLE, typeof inner === 'string' && (inner === 'NaN' || !Number.isNaN(Number(inner))) ? Number(inner) : undefined);
    case '$date': {
      const ms = typeof inner === 'string' ? Date.parse(inner) : integerOf(member('$numberLong') ?? inner);
      return typed(TIMESTAMP, Number.isNaN(ms) ? undefined : ms);
    }
    case '$timestamp': {
      const seconds = integerOf(member('t'));
      const counter = integerOf(member('i'));
      if (seconds === undefined || counter === undefined) return undefined;
      return { schema: CLUSTER_TIME, value: { time: Number(seconds) * 1_000, increment: counter } };
    }
    case '$binary': {
      const base64 = member('base64') ?? inner;
      return typed(BYTES, typeof base64 === 'string' ? fromBase64(base64) : undefined);
    }
    case '$regularExpression':
      return regex(member('pattern'), member('options'));
    default:
      return undefined;
  }
}

function integerOf(node: JsonNode | undefined): number | bigint | undefined {
  const text = node instanceof JsonNumber ? node.text : node;
  if (typeof text !== 'string' || !/^-?\d{1,19}$/.test(text)) return undefined;
  if (Number.isSafeInteger(Number(text))) return Number(text) + 0;
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? BigInt(text) : undefined;
}

/** Returns a node in the canonical form, which names the type of each number. It is indented as by Java's driver. */
export function canonicalText(node: JsonNode, indent = ''): string {
  const inner = `${indent}  `;
  const block = (open: string, parts: readonly string[], close: string) =>
    parts.length === 0 ? open + close : `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${indent}${close}`;
  const canonical = canonicalOf(node);
  if (canonical !== undefined) return JSON.stringify(canonical, null, 2).replaceAll('\n', `\n${indent}`);
  if (Array.isArray(node))
    return block(
      '[',
      node.map((item) => canonicalText(item, inner)),
      ']',
    );
  if (!(node instanceof Map)) return JSON.stringify(node);
  return block(
    '{',
    Array.from(node, ([name, member]) => `${JSON.stringify(name)}: ${canonicalText(member, inner)}`),
    '}',
  );
}

/** Converts a scalar to its canonical form. Returns undefined for a node that is the same in all forms. */
function canonicalOf(node: JsonNode): object | undefined {
  const { schema, value } = scalarOf(node) ?? {};
  if (node instanceof JsonNumber)
    return { [schema === DOUBLE ? '$numberDouble' : schema === INT32 ? '$numberInt' : '$numberLong']: node.text };
  if (!(node instanceof Map) || schema === undefined) return undefined;
  if (node.has('$date')) return { $date: { $numberLong: String(value) } };
  if (node.has('$type')) return { $binary: { base64: node.get('$binary'), subType: node.get('$type') } };
  if (node.has('$regex')) return { $regularExpression: { pattern: node.get('$regex'), options: node.get('$options') } };
  const stamp = node.get('$timestamp');
  return stamp instanceof Map ? { $timestamp: { t: integerOf(stamp.get('t')), i: integerOf(stamp.get('i')) } } : undefined;
}
