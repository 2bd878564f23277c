/** The format AVRO, by the rules of Confluent's converter, through which ksqlDB reads and writes it. */

import { copyOf } from '../../base/bytes.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import type { ParsedAvro } from '../../schema/avro/format.ts';
import { type AvroType, type CollectionType, isNamed, labelOf, type RecordType, type UnionType } from '../../schema/avro/model.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { isMapEntry } from '../../values/avro/confluent.ts';
import { avroValues } from '../../values/avro/converter.ts';
import { AvroTypes } from '../../values/avro/types.ts';
import type { Decimal } from '../../values/decimal.ts';
import { MAX_STEPS } from '../../values/json/read.ts';
import { decimalOfBytes, mapItems } from '../../values/refusals.ts';
import { fitted } from '../../values/scalars.ts';
import { structMapper } from '../../values/structs.ts';
import { type StructType as AvroStruct, type Value as AvroValue, Variant } from '../../values/types.ts';
import { arrayOf, BIGINT, BOOLEAN, BYTES, DOUBLE, INTEGER, mapOf, NULL, STRING, type Struct, structOf, type Value } from '../types.ts';
import { generateAvroSchema } from './avro-schema.ts';
import {
  CONNECT_NAMES,
  type Codec,
  type Convert,
  orNull,
  type SchemaFormatSupport,
  type StoredType,
  same,
  soleCodec,
  storedDecimal,
} from './codec.ts';
import { eachEntry, eachItem, structBuilder } from './coercion.ts';
import { withConnectNames } from './connect/native-texts.ts';
import { unfit } from './row-errors.ts';
import { SchemaWalk } from './schema-walk.ts';

/** The SQL type for an Avro type, and the conversions between SQL's values and Avro's plain values, which have no logical types applied. */
interface AvroConversion {
  readonly type: StoredType;
  readonly read: Convert;
  readonly write: Convert;
}

const UNSUPPORTED: AvroConversion = { type: NULL, read: same, write: () => null };

/** The SQL types of Avro's scalars. A key is the Avro type, followed by its `logicalType` or `connect.name` if it has one. */
const SCALARS = new Map<string, StoredType>([
  ...Object.entries({
    boolean: BOOLEAN,
    int: INTEGER,
    long: BIGINT,
    double: DOUBLE,
    string: STRING,
    enum: STRING,
    bytes: BYTES,
    fixed: BYTES,
  }),
  ['float', { kind: 'DOUBLE', form: 'float' }],
  ...['int date', `int ${CONNECT_NAMES.DATE}`].map((key) => [key, { kind: 'DATE' }] as const),
  ...['int time-millis', `int ${CONNECT_NAMES.TIME}`].map((key) => [key, { kind: 'TIME' }] as const),
  ...['long timestamp-millis', `long ${CONNECT_NAMES.TIMESTAMP}`].map((key) => [key, { kind: 'TIMESTAMP' }] as const),
  ...['time', 'timestamp', 'local-timestamp'].flatMap((name) =>
    (['micros', 'nanos'] as const).map((form) => [`long ${name}-${form}`, { kind: 'BIGINT', form }] as const),
  ),
]);

export const avroDialect: SchemaFormatSupport = {
  describe: generateAvroSchema,
  codecsOf: (parsed) => soleCodec(createCodec((parsed as ParsedAvro).root)),
};

function createCodec(root: AvroType): Codec {
  const mapping = new AvroMapping();
  const { type, read, write } = mapping.of(root);
  // If the whole schema is `bytes`, Confluent's serializers write the bytes without Avro's length prefix.
  const body = root.kind === 'bytes' ? { read: copyOf, write: (bytes: AvroValue) => bytes as Uint8Array } : avroValues(root, true);
  return {
    type,
    name: root.kind === 'record' ? root.fullName : undefined,
    isRecursive: mapping.walk.isRecursive,
    read: (bytes) => read(body.read(bytes) as Value),
    write: (value) => body.write(write(value)),
  };
}

/** Maps one Avro schema to a SQL type with its conversions. `walk` bounds the work, and cuts off types that contain themselves. */
class AvroMapping {
  readonly walk = new SchemaWalk();
  readonly #types = new AvroTypes(true);

  of(avro: AvroType): AvroConversion {
    const { type, read, write } = this.walk.enter(isNamed(avro) ? avro : {}, () => this.#bare(avro)) ?? UNSUPPORTED;
    return { type: { ...type, isRequired: !allowsNull(avro) }, read: orNull(read), write: orNull(write) };
  }

  #bare(avro: AvroType): AvroConversion {
    switch (avro.kind) {
      case 'union':
        return this.#union(avro);
      case 'record':
        return this.#record(avro);
      case 'array':
      case 'map':
        return this.#collection(avro);
      default:
        return scalarOf(avro);
    }
  }

  #record(avro: RecordType): AvroConversion {
    const { fields } = this.#types.of(avro) as AvroStruct;
    const members = Array.from(avro.fields.values(), ({ name, type: inner }) => {
      const { type, read, write } = this.of(inner);
      const fallback = type.isRequired ? fields.get(name)?.default?.(0, { steps: MAX_STEPS }) : undefined;
      if (fallback === undefined || fallback instanceof Mismatch) return { name, type, read, write };
      return { name, type: { ...type, isRequired: false }, read, write: (value: Value) => write(value) ?? (fallback as Value) };
    });
    const names = members.map(({ name }) => name);
    const each = (converts: Convert[]) => (converts.every((one) => one === same) ? same : (structMapper(names, converts) as Convert));
    const type = structOf(members.map(({ name, type }) => ({ name, type })));
    return { type, read: each(members.map(({ read }) => read)), write: each(members.map(({ write }) => write)) };
  }

  #collection({ kind, element }: CollectionType): AvroConversion {
    const { type, read, write } = this.of(element);
    if (kind === 'map') return { type: mapOf(STRING, type), read: eachEntry(same, read), write: eachEntry(same, write) };
    const [key, value] = type.kind === 'STRUCT' ? type.fields : [];
    if (!isMapEntry(element) || key?.name !== 'key' || value?.name !== 'value')
      return { type: arrayOf(type), read: eachItem(read), write: eachItem(write) };
    return {
      type: mapOf(key.type, value.type),
      read: (items) =>
        new Map((mapItems(items as Value[], read) as Struct[]).map((entry) => [entry['key'] ?? null, entry['value'] ?? null])),
      write: (map) => mapItems(map as Map<Value, Value>, (entry) => write({ key: entry[0], value: entry[1] })),
    };
  }

  #union({ branches }: UnionType): AvroConversion {
    const others = branches.filter(({ kind }) => kind !== 'null');
    if (others.length <= 1) return others[0] === undefined ? UNSUPPORTED : this.of(others[0]);
    const shortName = (branch: AvroType) => (isNamed(branch) ? branch.name : branch.kind);
    const nameOf = new Set(others.map(shortName)).size === others.length ? shortName : labelOf;
    const members = branches.flatMap((branch, at) => (branch.kind === 'null' ? [] : { name: nameOf(branch), at, ...this.of(branch) }));
    const getters = members.map(
      ({ at, read }) =>
        (variant: Variant) =>
          variant.branch === at ? read(variant.value as Value) : null,
    );
    const write = (union: Struct) => {
      const member = members.find(({ name }) => union[name] !== null);
      return member === undefined ? null : new Variant(member.at, member.write(union[member.name] as Value));
    };
    const fields = members.map(({ name, type }) => ({ name, type: { ...type, isRequired: false } }));
    return { type: { ...structOf(fields), form: 'union' }, read: structBuilder(members, getters) as never, write: write as never };
  }
}

function allowsNull(avro: AvroType): boolean {
  return avro.kind === 'null' || (avro.kind === 'union' && avro.positions.has('null'));
}

function scalarOf(avro: Exclude<AvroType, UnionType>): AvroConversion {
  const { kind, properties } = avro;
  const logical = properties.get('logicalType') ?? properties.get('connect.name');
  const parameters = properties.get('connect.parameters');
  const digits = (attribute: string, parameter: string) => {
    const node = properties.get(attribute) ?? (parameters instanceof Map ? parameters.get(parameter) : undefined);
    return node instanceof JsonNumber ? node.text : node;
  };
  const isDecimal = (kind === 'bytes' || kind === 'fixed') && (logical === 'decimal' || logical === CONNECT_NAMES.DECIMAL);
  const type = isDecimal ? storedDecimal(digits('precision', 'connect.decimal.precision'), digits('scale', 'scale')) : undefined;
  if (type === undefined) {
    const scalar = SCALARS.get(`${kind} ${logical}`) ?? SCALARS.get(kind) ?? NULL;
    return { type: withConnectNames(scalar, properties.get('connect.name'), parameters), read: same, write: same };
  }
  const size = avro.kind === 'fixed' ? avro.size : 1;
  const limits = { ...type, kind: 'decimal' } as const;
  return {
    type,
    read: (bytes) => decimalOfBytes(bytes as Uint8Array, type.scale),
    write: (value) => (fitted(value as Decimal, limits) ?? unfit(type, value)).toBytes(size),
  };
}
