/**
 * Avro through the package avsc, for programs that pass its options. The registry's own parser decides compatibility, and validates the
 * bytes before avsc trusts the lengths in them.
 */
import type Avsc from 'avsc';
import { must } from '../../base/assert.ts';
import { formatValue } from '../../base/format-value.ts';
import { isMap, isPlainObject, isSet } from '../../base/realms.ts';
import { HALF_A_PAIR, isRoundedInteger, roundedInteger } from '../../base/scalar-loss.ts';
import { avroFormat } from '../../schema/avro/format.ts';
import { MAX_DEPTH, type ParsedSchema } from '../../schema/types.ts';
import type { Fields } from '../topics/json-loss.ts';
import { SchemaMismatch } from '../topics/serdes.ts';
import type { SchemaIssue } from '../topics/standard-schema.ts';
import { type OwnSchema, type SerdeFormat, unreadable, withSchemaErrors } from './serde.ts';

export function avscSerdeFormat(avsc: typeof Avsc, own: OwnSchema, typeOptions: object): SerdeFormat {
  const typeOf = (parsed: ParsedSchema, reviver?: typeof withoutDefaults) => {
    const schema = JSON.parse(must(parsed.formatted('resolved'), 'Avro has a resolved form'), reviver) as Avsc.Schema;
    // Copy the registry option, because avsc writes each named type into it.
    return avsc.Type.forSchema(schema, { ...typeOptions, registry: { ...(typeOptions as Partial<Avsc.ForSchemaOptions>).registry } });
  };
  const reader = avroFormat.parse(own);
  const type = withSchemaErrors(() => typeOf(reader));
  const hasFloats = reader.formatted('resolved')?.includes('"float"') === true;
  // Matches the parts of a value that avsc may change silently: broken surrogate pairs, integers that a float would round, Maps and Sets.
  // Only a value with such a part is decoded again and compared with the original.
  const isSuspect = (part: unknown) => {
    if (typeof part === 'string') return !part.isWellFormed();
    return typeof part === 'number' ? hasFloats && isRoundedInteger(part) : isMap(part) || isSet(part);
  };
  return {
    type: 'AVRO',
    own,
    encode(value) {
      // Without this check avsc would silently drop a misspelled field.
      if (!type.isValid(value, { noUndeclaredFields: true })) throw new SchemaMismatch(issuesOf(type, value));
      const bytes = type.toBuffer(value);
      const loss = hasPart(value, isSuspect) ? findLoss(value, type.fromBuffer(bytes), []) : undefined;
      if (loss !== undefined) throw new SchemaMismatch([loss]);
      return bytes;
    },
    reader(source) {
      const writer = avroFormat.parse(source);
      const differences = reader.differences(writer);
      if (differences.length > 0) throw unreadable(differences);
      const codec = writer.codec();
      const isSame = writer.formatted('resolved') === reader.formatted('resolved');
      const resolver = isSame ? undefined : createResolver(type, typeOf(writer, withoutDefaults));
      return (body) => {
        const mismatch = codec.mismatch(body);
        if (mismatch !== undefined) throw new TypeError(mismatch);
        return type.fromBuffer(Buffer.from(body.buffer, body.byteOffset, body.length), resolver);
      };
    },
  };
}

function hasPart(value: unknown, matches: (part: unknown) => boolean, depth = 0): boolean {
  if (matches(value)) return true;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || depth > MAX_DEPTH) return false;
  return Object.keys(value).some((name) => !name.isWellFormed() || hasPart((value as Fields)[name], matches, depth + 1));
}

/** Finds what avsc has silently changed. Other differences are conversions, such as defaults and logical types. */
function findLoss(sent: unknown, read: unknown, path: readonly string[]): SchemaIssue | undefined {
  if (typeof sent === 'string') return sent.isWellFormed() || sent === read ? undefined : { path, message: HALF_A_PAIR };
  if (typeof sent === 'number')
    return isRoundedInteger(sent) && read === Math.fround(sent) ? { path, message: roundedInteger(sent) } : undefined;
  if (typeof sent !== 'object' || typeof read !== 'object' || sent === null || read === null || ArrayBuffer.isView(sent)) return undefined;
  if ((isMap(sent) || isSet(sent)) && sent.size > 0 && isPlainObject(read) && Object.keys(read).length === 0)
    return { path, message: `expected a plain object, not ${formatValue(sent)}` };
  for (const [name, part] of Object.entries(sent)) {
    const loss = name.isWellFormed() ? findLoss(part, (read as Fields)[name], [...path, name]) : { path, message: HALF_A_PAIR };
    if (loss !== undefined) return loss;
  }
  return undefined;
}

/**
 * Creates avsc's resolver, matching full names if possible. Avro ignores namespaces, but then a union of `a.Event` and `b.Event` would read
 * both as the first.
 */
function createResolver(reader: Avsc.Type, writer: Avsc.Type): Avsc.Resolver {
  try {
    return reader.createResolver(writer);
  } catch {
    return reader.createResolver(writer, { ignoreNamespaces: true });
  }
}

/** A JSON reviver that drops a writer's defaults. They do not affect reading, and avsc rejects some that other libraries accept. */
function withoutDefaults(key: string, value: unknown): unknown {
  return key === 'default' ? undefined : value;
}

function issuesOf(type: Avsc.Type, value: unknown): SchemaIssue[] {
  const issues: SchemaIssue[] = [];
  const errorHook = (path: string[], given: unknown, wanted: Avsc.Type) =>
    void issues.push({ path: [...path], message: flawOf(given, wanted) });
  type.isValid(value, { noUndeclaredFields: true, errorHook });
  return issues;
}

function flawOf(given: unknown, wanted: Avsc.Type): string {
  const { fields, types, symbols } = wanted as {
    fields?: readonly { name: string }[];
    types?: readonly Avsc.Type[];
    symbols?: readonly string[];
  };
  const names = fields?.map(({ name }) => name);
  const unknown =
    names && typeof given === 'object' && given !== null ? Object.keys(given).find((name) => !names.includes(name)) : undefined;
  if (names && unknown !== undefined) return `${wanted.name} has no field ${unknown} (its fields are ${names.join(', ')})`;
  const kinds = symbols ?? (types ?? [wanted]).map((each) => each.name ?? each.typeName);
  return `expected ${kinds.join(' or ')}, not ${formatValue(given)}${given === null && names ? ' (to allow null, wrap the serde in nullable())' : ''}`;
}
