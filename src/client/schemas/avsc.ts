/**
 * Avro through the package avsc, for programs that pass its options. The registry's own parser decides compatibility, and validates the
 * bytes before avsc trusts the lengths in them.
 */
import type Avsc from 'avsc';
import { must } from '../../base/assert.ts';
import { formatValue } from '../../base/format-value.ts';
import { avroFormat } from '../../schema/avro/format.ts';
import type { ParsedSchema } from '../../schema/types.ts';
import { SchemaMismatch } from '../topics/serdes.ts';
import type { SchemaIssue } from '../topics/standard-schema.ts';
import { type OwnSchema, parsing, type SerdeFormat, unreadable } from './serde.ts';

export function avscSerdeFormat(avsc: typeof Avsc, own: OwnSchema, typeOptions: object): SerdeFormat {
  const typeOf = (parsed: ParsedSchema, reviver?: typeof withoutDefaults) => {
    const schema = JSON.parse(must(parsed.formatted('resolved'), 'Avro has a resolved form'), reviver) as Avsc.Schema;
    // Copy the registry option, because avsc writes each named type into it.
    return avsc.Type.forSchema(schema, { ...typeOptions, registry: { ...(typeOptions as Partial<Avsc.ForSchemaOptions>).registry } });
  };
  const reader = avroFormat.parse(own);
  const type = parsing(() => typeOf(reader));
  return {
    type: 'AVRO',
    own,
    encode(value) {
      // Without this check avsc would silently drop a misspelled field.
      if (!type.isValid(value, { noUndeclaredFields: true })) throw new SchemaMismatch(issuesOf(type, value));
      return type.toBuffer(value);
    },
    reader(source) {
      const writer = avroFormat.parse(source);
      const differences = reader.differences(writer);
      if (differences.length > 0) throw unreadable(differences);
      const codec = writer.codec();
      const isSame = writer.formatted('resolved') === reader.formatted('resolved');
      const resolver = isSame ? undefined : resolverOf(type, typeOf(writer, withoutDefaults));
      return (body) => {
        const mismatch = codec.mismatch(body);
        if (mismatch !== undefined) throw new TypeError(mismatch);
        return type.fromBuffer(Buffer.from(body.buffer, body.byteOffset, body.length), resolver);
      };
    },
  };
}

/**
 * Avro matches names without their namespaces. Try full names first, or a union of `a.Event` and `b.Event` would read both as the first.
 */
function resolverOf(reader: Avsc.Type, writer: Avsc.Type): Avsc.Resolver {
  try {
    return reader.createResolver(writer);
  } catch {
    return reader.createResolver(writer, { ignoreNamespaces: true });
  }
}

/** A writer's defaults do not affect reading, and avsc rejects some that other libraries accept. */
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
