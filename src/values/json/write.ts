/** Converts a typed value to JSON, or to a JavaScript value. `fromJson` reads the result as the same value. */
import { JsonNumber } from '../../base/json/tree.ts';
import type { Decimal } from '../decimal.ts';
import { DOUBLE_DIGITS, shortFloat, toLatin1, uuidBytes } from '../scalars.ts';
import { dateText, timeText } from '../times.ts';
import {
  type Branch,
  type MapType,
  put,
  required,
  type ScalarType,
  type Struct,
  type StructType,
  soleBranch,
  type Type,
  type UnionType,
  type Value,
  type Variant,
} from '../types.ts';
import { indexOf, type Spelling, shapeOfType } from './forms.ts';

/** Converts a typed value to JSON. The value must fit the type, as it does if a format has read it. */
export function toJson(type: Type, value: Value, spelling: Spelling = {}): unknown {
  switch (type.kind) {
    case 'struct':
      return structJson(type, value as Struct, spelling);
    case 'array':
      return (value as Value[]).map((item) => toJson(type.element, item, spelling));
    case 'map':
      return mapJson(type, value as Map<Value, Value>, spelling);
    case 'union':
      return value === null ? null : unionJson(type, value, spelling);
    default:
      return scalarJson(type, value, spelling);
  }
}

/** Whether this type's values already are their JavaScript form, so that `toJson` would only copy them. */
export function isOwnJavaScript(root: Type): boolean {
  const types = new Set([root]);
  for (const type of types) {
    if (type.kind === 'struct') for (const field of type.fields.values()) types.add(field.type);
    else if (type.kind === 'array') types.add(type.element);
    else if (type.kind === 'union' && soleBranch(type) >= 0) types.add(required(type));
    else if (!/^(?:null|boolean|int\d+|float\d+|string|enum)$/.test(type.kind)) return false;
  }
  return true;
}

function structJson({ fields }: StructType, struct: Struct, spelling: Spelling): unknown {
  const json = {};
  for (const { name, type, omitsNull } of fields.values()) {
    const value = struct[name] as Value;
    if (value !== null || !omitsNull) put(json, name, toJson(type, value, spelling));
  }
  return json;
}

function mapJson(type: MapType, map: ReadonlyMap<Value, Value>, spelling: Spelling): unknown {
  const pairs = Array.from(map, ([key, value]) => [toJson(type.key, key, spelling), toJson(type.value, value, spelling)]);
  return type.key.kind === 'string' ? Object.fromEntries(pairs) : pairs;
}

function unionJson(union: UnionType, value: Value, spelling: Spelling): unknown {
  const sole = soleBranch(union);
  const { name, type } = union.branches[sole < 0 ? (value as Variant).branch : sole] as Branch;
  const json = toJson(type, sole < 0 ? (value as Variant).value : value, spelling);
  return isUnambiguous(union, type, json, spelling) ? json : { [name]: json };
}

/** Whether a union's value can be written without naming its branch, because `fromJson` would choose the same branch for it again. */
function isUnambiguous(union: UnionType, type: Type, json: unknown, { isJavaScript, exact, form = 'standard' }: Spelling): boolean {
  const { byShape, positions, isWrapped, candidates } = indexOf(union);
  if (isJavaScript) return !isWrapped[form];
  const shape = shapeOfType(type);
  const isText = typeof json === 'string' && (exact === undefined || (type.kind !== 'int64' && type.kind !== 'decimal'));
  if (byShape.get(shape)?.length !== 1) return false;
  if (shape === 'number' && isText) return !byShape.has('string');
  if (type.kind === 'decimal' && !isText) return candidates.get('number')?.length === 1;
  if (shape !== 'object') return true;
  const [key, another] = Object.keys(json as object);
  return key === undefined || another !== undefined || !positions.has(key);
}

function scalarJson(type: ScalarType, value: Value, spelling: Spelling): unknown {
  const isReadable = spelling.form === 'readable';
  switch (type.kind) {
    case 'int64':
      return integerJson(value as number | bigint, spelling);
    case 'float32':
    case 'float64':
      if (spelling.isJavaScript) return value;
      if (!Number.isFinite(value)) return String(value);
      if (Object.is(value, -0)) return new JsonNumber('-0');
      return type.kind === 'float32' ? shortFloat(value as number) : value;
    case 'bytes':
      return bytesJson(value as Uint8Array, spelling);
    case 'uuid':
      return type.isBinary && !isReadable ? bytesJson(uuidBytes(value as string), spelling) : value;
    case 'decimal':
      return decimalJson(value as Decimal, spelling);
    case 'date':
      return (isReadable ? dateText(value as number) : undefined) ?? value;
    case 'time':
    case 'timestamp':
      return (isReadable ? timeText(type, value as number | bigint) : undefined) ?? integerJson(value as number | bigint, spelling);
    default:
      return value;
  }
}

function integerJson(value: number | bigint, { isJavaScript, exact = String }: Spelling): unknown {
  return typeof value === 'number' || isJavaScript ? value : exact(String(value));
}

function bytesJson(bytes: Uint8Array, { form, isJavaScript }: Spelling): unknown {
  if (isJavaScript) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return form === 'readable' ? bytes.toBase64() : toLatin1(bytes);
}

function decimalJson(decimal: Decimal, { form, exact }: Spelling): unknown {
  const text = String(decimal);
  if (exact !== undefined) return exact(text);
  if (form === 'readable') return text;
  // Count the digits without trailing zeros, so that a decimal with a large scale can usually still be written as a number.
  const digits = String(decimal.unscaled).replace(/^-|(?<=[^0])0+$/g, '');
  return digits.length <= DOUBLE_DIGITS && Math.abs(Number(text)) < 1e15 && decimal.scale < 100 ? Number(text) : text;
}
