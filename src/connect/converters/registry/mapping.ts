/** What a format must do to have a converter with a registry, and the parts that the three formats share. */
import { quoted } from '../../../base/format-value.ts';
import { MAX_DEPTH, type ParsedSchema, type SchemaFormat, type SchemaSource } from '../../../schema/types.ts';
import { DataError } from '../../api/errors.ts';
import { type Data, type Field, LOGICAL, type Schema, type Value } from '../../api/record.ts';

/** Maps Connect's data to one format. A body is the bytes after the schema's id. Writers and readers may throw a `Mismatch`. */
export interface Mapping {
  readonly format: SchemaFormat;
  /** Returns the schema's text in the format, and its name for a subject. @throws DataError if the format cannot describe it */
  describe(schema: Schema): { readonly text: string; readonly name: string | undefined };
  /**
   * Returns a function that encodes a value, without the schema id. `own` is the parsed result of `describe(schema)`. `target` is the
   * schema to write with: the same as `own`, unless the configuration selects another registered schema.
   */
  writer(schema: Schema, own: ParsedSchema, target: ParsedSchema): (value: Value) => Uint8Array;
  /**
   * Returns a function that decodes the bytes after the schema id. `version` is the schema's version in its subject. It becomes the Connect
   * schema's version, unless the schema has a `connect.version`.
   */
  reader(parsed: ParsedSchema, source: SchemaSource, version: number | undefined): (body: Uint8Array) => Data;
}

/** Thrown for a registered schema that Connect cannot describe. Its records are then read without a schema. */
export class UnsupportedSchema extends Error {}

/** Limits the size of an expanded schema. A named type is expanded wherever it is used, so a short schema can become huge. */
const MAX_PARTS = 100_000;

/** Tracks the recursion through a registered schema while it is converted, and stops it if the schema is recursive or too large. */
export class Expansion {
  readonly #enclosing = new Set<unknown>();
  #parts = 0;

  /** Visits one part of the schema. @throws UnsupportedSchema if the part contains itself, or the schema is too large */
  enter<Result>(part: unknown, visit: () => Result): Result {
    if (this.#enclosing.has(part) || this.#enclosing.size >= MAX_DEPTH || ++this.#parts > MAX_PARTS) throw new UnsupportedSchema();
    this.#enclosing.add(part);
    const result = visit();
    this.#enclosing.delete(part);
    return result;
  }
}

/** Returns undefined if `describe` throws `UnsupportedSchema`. */
export function ifDescribable<Result>(describe: () => Result): Result | undefined {
  try {
    return describe();
  } catch (error) {
    if (error instanceof UnsupportedSchema) return undefined;
    throw error;
  }
}

export const PRECISION = 'connect.decimal.precision';
const STORED = { decimal: 'bytes', date: 'int32', time: 'int32', timestamp: 'int64' } as const;

export function logicalSchema(kind: keyof typeof LOGICAL): Schema {
  return { type: STORED[kind], name: LOGICAL[kind], version: 1 };
}

export function withParameters(schema: Schema, more: Readonly<Record<string, string>>): Schema {
  return Object.keys(more).length === 0 ? schema : { ...schema, parameters: { ...schema.parameters, ...more } };
}

/** The fields of a struct that stands for one entry of a map. */
export function entryFields({ keys, values }: Schema): Field[] {
  return [
    { name: 'key', schema: keys as Schema },
    { name: 'value', schema: values as Schema },
  ];
}

/** An enum is a string with one parameter for each symbol. Returns each symbol with its parameter's value. */
export function symbolsOf({ parameters = {} }: Schema, marker: string): [string, string][] {
  const symbols = Object.entries(parameters).filter(([key]) => key.startsWith(`${marker}.`));
  return symbols.map(([key, value]) => [key.slice(marker.length + 1), value]);
}

/**
 * Returns a name that Avro and Protobuf allow. An invalid name throws, unless `scrubs` is true. It is then changed as Confluent does it: it
 * is URL-encoded, and the remaining invalid characters become underscores.
 * @param badStart matches a first character that needs an `x` before it
 */
export function validName(name: string, scrubs: boolean, badStart = /^\d/): string {
  if (/^[A-Za-z_]\w*$/.test(name) && !(scrubs && badStart.test(name))) return name;
  if (!scrubs || name === '')
    throw new DataError(
      `The format does not allow the name ${quoted(name)}. Set the converter's key scrub.invalid.names=true, or rename it.`,
    );
  const encoded = new URLSearchParams([['', name]]).toString().slice(1);
  return (badStart.test(encoded) ? 'x' : '') + encoded.replace(/\W/g, '_');
}

/** Returns the name, or else the first free one with a number after it, and marks it as taken. */
export function freeName(name: string, taken: Set<string>): string {
  let free = name;
  for (let number = 2; taken.has(free); number++) free = `${name}${number}`;
  taken.add(free);
  return free;
}
