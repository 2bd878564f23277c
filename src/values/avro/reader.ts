/** Compiles a writer's and a reader's schema into a function that reads the writer's bytes as the reader's values, by Avro's rules. */
import { must } from '../../base/assert.ts';
import { copyOf } from '../../base/bytes.ts';
import { skipValue } from '../../schema/avro/check.ts';
import { branchFor } from '../../schema/avro/compare.ts';
import { AvroInput } from '../../schema/avro/input.ts';
import {
  type Field as AvroField,
  type AvroType,
  type CollectionType,
  described,
  type EnumType,
  type RecordType,
  type UnionType,
} from '../../schema/avro/model.ts';
import { Mismatch, within } from '../../schema/mismatch.ts';
import { Decimal, MAX_DIGITS } from '../decimal.ts';
import { publicError } from '../errors.ts';
import { MAX_STEPS } from '../json/read.ts';
import { uuidOf } from '../scalars.ts';
import { structReader } from '../structs.ts';
import { convertUnit } from '../times.ts';
import { type DecimalType, type Field, type StructType, soleBranch, type Type, type Value, Variant } from '../types.ts';
import type { AvroTypes } from './types.ts';

type ReadAvroValue = (input: AvroInput) => Value;

/**
 * Returns a function that decodes the writer schema's bytes as the reader schema's values, and throws a `ValueError` for bad bytes. The
 * reader schema must be able to read the writer's.
 */
export function avroReader(types: AvroTypes, reader: AvroType, writer: AvroType = reader): (body: Uint8Array) => Value {
  const read = new ReaderCompiler(types).compile(reader, writer);
  return (body) => {
    const input = new AvroInput(body);
    try {
      const value = read(input);
      input.end();
      return value;
    } catch (error) {
      throw publicError(error);
    }
  };
}

/** Compiles read functions for pairs of a reader's and a writer's type, by Avro's rules for schema resolution. */
class ReaderCompiler {
  readonly #types: AvroTypes;
  /** The compiled record readers, by the reader's type and then the writer's. */
  readonly #records = new Map<RecordType, Map<RecordType, ReadAvroValue>>();

  constructor(types: AvroTypes) {
    this.#types = types;
  }

  compile(reader: AvroType, writer: AvroType): ReadAvroValue {
    if (writer.kind === 'union') return this.#fromUnion(reader, writer);
    const type = this.#types.of(reader);
    if (reader.kind === 'union' && type.kind === 'union') {
      const position = branchFor(reader, writer);
      const read = this.compile(must(reader.branches[position], 'the reader has no branch for the writer'), writer);
      return writer.kind === 'null' || soleBranch(type) >= 0 ? read : (input) => new Variant(position, read(input));
    }
    if (reader.kind === 'record') return this.#record(reader, writer as RecordType);
    if (reader.kind === 'enum') return symbolReader(reader, writer as EnumType);
    if (reader.kind !== 'array' && reader.kind !== 'map') return scalarReader(type, writer, this.#types.of(writer));
    return (reader.kind === 'array' ? arrayReader : mapReader)(this.compile(reader.element, (writer as CollectionType).element));
  }

  #fromUnion(reader: AvroType, writer: UnionType): ReadAvroValue {
    const readers = writer.branches.map((branch) => this.compile(reader, branch));
    const describe = () => described(writer);
    return (input) => (readers[input.choice(readers.length, describe)] as ReadAvroValue)(input);
  }

  /** Compiles a record's reader. Its fields are compiled on first use, so that recursive types do not recurse for ever. */
  #record(reader: RecordType, writer: RecordType): ReadAvroValue {
    const byWriter = this.#records.getOrInsertComputed(reader, () => new Map<RecordType, ReadAvroValue>());
    let fields: ReadAvroValue | undefined;
    const count = writer.fields.size;
    const read: ReadAvroValue =
      byWriter.get(writer) ??
      ((input) => {
        fields ??= this.#fields(reader, writer);
        input.depth++;
        input.count(count);
        const struct = fields(input);
        input.depth--;
        return struct;
      });
    byWriter.set(writer, read);
    return read;
  }

  #fields(reader: RecordType, writer: RecordType): ReadAvroValue {
    const names = [...reader.fields.keys()];
    const written = [...writer.fields.values()];
    const positions = new Map(written.map(({ name }, at) => [name, at]));
    const { fields } = this.#types.of(reader) as StructType;
    const sources = Array.from(reader.fields.values(), (field) => {
      const at = [field.name, ...field.aliases].map((name) => positions.get(name)).find((found) => found !== undefined) ?? -1;
      const from = written[at];
      return { at, read: from === undefined ? defaultReader(fields.get(field.name) as Field) : this.compile(field.type, from.type) };
    });
    const order = sources.flatMap(({ at }) => (at < 0 ? [] : at));
    const readers = sources.map(({ read }) => read);
    if (order.length === written.length && order.every((at, index) => at === index)) return structReader(names, readers);
    return reorderingReader(names, written, sources);
  }
}

/** How a reader's field gets its value. `at` is the position of the writer's field, or -1 for a default. */
interface FieldSource {
  readonly at: number;
  readonly read: ReadAvroValue;
}

/**
 * Returns a function that reads a record whose writer schema has more fields than the reader schema, or has them in another order. Through
 * an alias, two of the reader's fields may come from the same written field.
 */
function reorderingReader(names: readonly string[], written: readonly AvroField[], sources: readonly FieldSource[]): ReadAvroValue {
  const targets = written.map((): number[] => []);
  for (const [target, { at }] of sources.entries()) targets[at]?.push(target);
  const pick = structReader<{ readonly input: AvroInput; readonly values: readonly Value[] }>(
    names,
    sources.map(({ at, read }, target) => (at < 0 ? ({ input }) => read(input) : ({ values }) => values[target] as Value)),
  );
  return (input) => {
    const values = new Array<Value>(sources.length);
    for (const [at, { name, type }] of written.entries()) {
      const start = input.at;
      try {
        if (targets[at]?.length === 0) skipValue(type, input);
        for (const target of targets[at] ?? []) {
          input.at = start;
          values[target] = (sources[target] as FieldSource).read(input);
        }
      } catch (error) {
        throw within(name, error);
      }
    }
    return pick({ input, values });
  };
}

function defaultReader(field: Field): ReadAvroValue {
  const make = must(field.default, 'the reader has no default for a field that the writer lacks');
  return (input) => {
    const value = make(input.depth, { steps: MAX_STEPS });
    if (value instanceof Mismatch) throw new Mismatch(`the writer has no such field, and its default does not fit: ${value.reason}`);
    return value as Value;
  };
}

function arrayReader(element: ReadAvroValue): ReadAvroValue {
  return (input) => {
    const items: Value[] = [];
    input.blocks((index) => {
      try {
        items.push(element(input));
      } catch (error) {
        throw within(index, error);
      }
    });
    return items;
  };
}

function mapReader(element: ReadAvroValue): ReadAvroValue {
  return (input) => {
    const entries = new Map<Value, Value>();
    input.blocks(() => {
      const key = input.string();
      try {
        entries.set(key, element(input));
      } catch (error) {
        throw within(key, error);
      }
    });
    return entries;
  };
}

function symbolReader(reader: EnumType, writer: EnumType): ReadAvroValue {
  const symbols = writer.symbols.map((symbol) =>
    reader.positions.has(symbol) ? symbol : must(reader.default, 'the reader lacks a symbol'),
  );
  const describe = () => described(writer);
  return (input) => symbols[input.choice(symbols.length, describe)] as string;
}

/** Returns the reader for a scalar. `type` is the reader's type, and `written` the writer's. */
function scalarReader(type: Type, writer: AvroType, written: Type): ReadAvroValue {
  const size = writer.kind === 'fixed' ? writer.size : undefined;
  const bytes = (input: AvroInput) => input.fixed(size ?? input.length());
  const isFloat = type.kind === 'float32' || type.kind === 'float64';
  const round = type.kind === 'float32' ? Math.fround : Number;
  switch (writer.kind) {
    case 'null':
      return () => null;
    case 'boolean':
      return (input) => input.boolean();
    case 'int':
    case 'long': {
      const whole = writer.kind === 'int' ? (input: AvroInput) => input.int() : (input: AvroInput) => input.long();
      return isFloat ? (input) => round(Number(whole(input))) : inUnit(whole, type, written);
    }
    case 'float':
      return (input) => input.float(4);
    case 'double':
      return (input) => input.float(8);
    default:
      if (type.kind === 'decimal') return decimalReader(written.kind === 'decimal' ? written : type, bytes);
      if (type.kind === 'bytes') return (input) => copyOf(bytes(input));
      return type.kind === 'uuid' && type.isBinary ? (input) => uuidOf(bytes(input)) : (input) => input.string();
  }
}

/** Converts a time from the writer's unit to the reader's. Registries allow a schema to change that unit, so the two may differ. */
function inUnit(count: (input: AvroInput) => number | bigint, type: Type, written: Type): ReadAvroValue {
  if (!('unit' in type && 'unit' in written) || type.unit === written.unit) return count;
  return (input) => {
    const value = count(input);
    const converted = convertUnit(value, written.unit, type.unit);
    if (converted === undefined) throw new Mismatch(`${value} ${written.unit} do not fit into the reader's ${type.unit}`);
    return converted;
  };
}

/**
 * Returns the reader for a decimal. It uses the writer's scale, because registries allow a schema to change it. It does not check the
 * precision, which a stored value may exceed.
 */
function decimalReader({ scale }: DecimalType, bytesOf: (input: AvroInput) => Uint8Array): ReadAvroValue {
  return (input) => {
    const bytes = bytesOf(input);
    const inner = scale === undefined ? new AvroInput(bytes) : undefined;
    const decimal = Decimal.fromBytes(inner?.fixed(inner.length()) ?? bytes, scale ?? (inner as AvroInput).int());
    if (decimal === undefined) throw new Mismatch(`the decimal has more than ${MAX_DIGITS} digits. Read it in the form raw`);
    return decimal;
  };
}
