/** Reads and writes Protobuf's bytes as SQL's values. The bytes have passed `checkWire`. */
import { ScalarType } from '@bufbuild/protobuf';
import { type BinaryReader, type BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { copyOf } from '../../base/bytes.ts';
import { within } from '../../schema/mismatch.ts';
import { wireTypeOf } from '../../schema/protobuf/scalars.ts';
import { refuse } from '../../values/refusals.ts';
import { int64Of } from '../../values/types.ts';
import { arrayOf, BIGINT, BOOLEAN, BYTES, DOUBLE, INTEGER, NULL, STRING, type Struct, structOf, type Value } from '../types.ts';
import { ABSENT_BYTES } from './absent-bytes.ts';
import { type StoredType, same } from './codec.ts';
import { structBuilder } from './coercion.ts';

/** Reads and writes one Protobuf value of some type, without its tag. */
export interface ValueCodec {
  readonly type: StoredType;
  readonly wireType: WireType;
  /** The value of an absent field that has no presence tracking. Null for a message. */
  readonly zero: Value;
  read(input: BinaryReader): Value;
  /**
   * For a message type, how to read a field that occurs several times. Protobuf merges the occurrences, so `finish` builds the value after
   * the last.
   */
  readonly merging?: Required<Pick<FieldCodec, 'read' | 'finish'>>;
  /** Writes a value. Null is written as the zero value, or as an empty message. */
  write(output: BinaryWriter, value: Value): void;
}

/** Reads and writes one field of a message, with its tags. */
export interface FieldCodec {
  readonly name: string;
  readonly number: number;
  readonly type: StoredType;
  /** If the field belongs to a oneof, the name of the struct that represents that oneof. */
  readonly oneof?: string | undefined;
  /** Reads one occurrence of the field. `before` is the result of the previous occurrence, if there was one. */
  read(input: BinaryReader, wireType: WireType, before: Value | undefined): Value;
  /** Turns what the last `read` gave into the field's value. */
  finish?(gathered: Value): Value;
  absent(): Value;
  write(output: BinaryWriter, value: Value): void;
}

/** Reads and writes a Protobuf message as a struct. */
export interface MessageCodec {
  readonly type: StoredType;
  decode(input: BinaryReader, end: number): Struct;
  /**
   * The first half of `decode`: reads the fields into an array with one slot per field, adding to `all` if it is given. `build` then makes
   * the struct from the slots.
   */
  gather(input: BinaryReader, end: number, all?: FieldSlots): FieldSlots;
  build(all: FieldSlots): Struct;
  encode(output: BinaryWriter, struct: Struct): void;
}

export function scalarCodec(scalar: ScalarType): ValueCodec {
  const method = ScalarType[scalar].toLowerCase() as 'int32';
  const item = (type: StoredType, zero: Value, read: (given: never) => Value, write: (value: never) => unknown): ValueCodec => ({
    type,
    zero,
    wireType: wireTypeOf(scalar as number),
    read: (input) => read(input[method]() as never),
    write: (output, value) => void output[method](write((value ?? zero) as never) as number),
  });
  if (scalar === ScalarType.BOOL) return item(BOOLEAN, false, same, same);
  if (scalar === ScalarType.STRING) return item(STRING, '', same, same);
  if (scalar === ScalarType.BYTES) return item(BYTES, ABSENT_BYTES, copyOf, same);
  if (scalar === ScalarType.DOUBLE) return item(DOUBLE, 0, same, same);
  if (scalar === ScalarType.FLOAT) return item({ kind: 'DOUBLE', form: 'float' }, 0, same, Math.fround);
  const isUnsigned = /^(?:u|fixed)/.test(method);
  // Like Java, SQL holds a large unsigned integer as a negative one.
  const signed = (long: bigint) => int64Of(BigInt.asIntN(64, BigInt(long)));
  if (method.endsWith('64')) return item(BIGINT, 0, signed, isUnsigned ? (long: number) => BigInt.asUintN(64, BigInt(long)) : same);
  const unsigned = (value: number) => (typeof value === 'number' && value >>> 0 === value ? value : refuse('an unsigned int', value));
  return isUnsigned ? item(BIGINT, 0, same, unsigned) : item(INTEGER, 0, same, same);
}

/**
 * Creates the codec for a nested message. If the message stands for another SQL type, such as a TIMESTAMP, `read` converts its struct to
 * that type and `write` converts back.
 */
export function nestedMessageCodec(
  message: MessageCodec,
  type = message.type,
  read?: (struct: Struct) => Value,
  write?: (value: Value) => Struct,
): ValueCodec {
  return {
    type,
    wireType: WireType.LengthDelimited,
    zero: null,
    read(input) {
      const length = input.uint32();
      const struct = message.decode(input, input.pos + length);
      return read === undefined ? struct : read(struct);
    },
    merging: {
      read(input, _, before) {
        const length = input.uint32();
        return message.gather(input, input.pos + length, before as FieldSlots | undefined) as Value;
      },
      finish(gathered) {
        const struct = message.build(gathered as FieldSlots);
        return read === undefined ? struct : read(struct);
      },
    },
    write(output, value) {
      output.fork();
      if (value !== null) message.encode(output, write === undefined ? (value as Struct) : write(value));
      output.join();
    },
  };
}

/**
 * Creates the codec for a field that SQL has no type for. It reads as its raw bytes, so that a column does not mistake it for an absent
 * field.
 */
export function skippedFieldCodec(name: string, number: number): FieldCodec {
  return { name, number, type: NULL, read: (input, wireType) => input.skip(wireType, number), absent: () => null, write() {} };
}

/**
 * Creates the codec for a singular field. With implicit presence, a zero value is not written. A required field is written even if it is
 * null.
 */
export function singleFieldCodec(
  name: string,
  number: number,
  item: ValueCodec,
  presence: 'implicit' | 'explicit' | 'required',
): FieldCodec {
  const isZero = (value: Value) => Object.is(value, item.zero) || value === 0n || (value instanceof Uint8Array && value.length === 0);
  return {
    name,
    number,
    type: { ...item.type, isRequired: presence === 'required', losesNull: presence === 'implicit' },
    ...(item.merging ?? { read: item.read }),
    absent: () => (presence === 'implicit' ? item.zero : null),
    write(output, value) {
      if (value === null ? presence === 'required' : presence !== 'implicit' || !isZero(value))
        item.write(output.tag(number, item.wireType), value);
    },
  };
}

export function listFieldCodec(name: string, number: number, item: ValueCodec, isPacked: boolean): FieldCodec {
  return {
    name,
    number,
    type: { ...arrayOf({ ...item.type, losesNull: true } as StoredType), losesNull: true },
    read(input, wireType, before) {
      const items = (before ?? []) as Value[];
      if (wireType === item.wireType) items.push(item.read(input));
      else for (const end = input.uint32() + input.pos; input.pos < end;) items.push(item.read(input));
      return items;
    },
    absent: () => [],
    write(output, value) {
      const items = (value ?? []) as Value[];
      if (items.length === 0) return;
      if (isPacked) output.tag(number, WireType.LengthDelimited).fork();
      for (const each of items) item.write(isPacked ? output : output.tag(number, item.wireType), each);
      if (isPacked) output.join();
    },
  };
}

export function mapFieldCodec(name: string, number: number, key: FieldCodec, value: FieldCodec): FieldCodec {
  const entry = nestedMessageCodec(messageCodec([key, value]));
  return {
    name,
    number,
    type: { kind: 'MAP', key: key.type, value: value.type, losesNull: true },
    read(input, _, before) {
      const struct = entry.read(input) as Struct;
      return ((before ?? new Map()) as Map<Value, Value>).set(struct['key'] as Value, struct['value'] as Value);
    },
    absent: () => new Map(),
    write(output, map) {
      for (const each of (map ?? []) as Map<Value, Value>)
        entry.write(output.tag(number, entry.wireType), { key: each[0], value: each[1] });
    },
  };
}

/** The values read so far for a message's fields, by field position. Undefined means that the field has not occurred. */
type FieldSlots = (Value | undefined)[];

/** Creates the codec for a message. As in Confluent's converter, each oneof becomes a struct, and these come before the other fields. */
export function messageCodec(members: readonly FieldCodec[]): MessageCodec {
  const slots = members.map((member, at) => {
    const finish = member.finish ?? ((value: Value) => value);
    return { ...member, at, get: (all: FieldSlots) => (all[at] === undefined ? member.absent() : finish(all[at])) };
  });
  const groups = Map.groupBy(slots, ({ oneof }) => oneof);
  const oneofs = [...groups].flatMap(([name, group]) => {
    if (name === undefined) return [];
    const build = structBuilder(
      group,
      group.map(({ get }) => get),
    );
    const type: StoredType = { ...structOf(group.map(({ name, type }) => ({ name, type }))), form: 'oneof' };
    return { name, type, get: (all: FieldSlots) => (group.some(({ at }) => all[at] !== undefined) ? build(all) : null) };
  });
  const fields = [...oneofs, ...(groups.get(undefined) ?? [])];
  const build = structBuilder(
    fields,
    fields.map(({ get }) => get),
  );
  const byNumber = new Map(slots.map((slot) => [slot.number, slot]));
  const inOrder = slots.toSorted((one, other) => one.number - other.number);
  const gather = (input: BinaryReader, end: number, all: FieldSlots = new Array(slots.length)) => {
    while (input.pos < end) {
      const [number, wireType] = input.tag();
      const slot = byNumber.get(number);
      if (slot?.oneof !== undefined) {
        // The last field of a oneof wins, so clear the others.
        for (const { at } of groups.get(slot.oneof) ?? []) if (at !== slot.at) all[at] = undefined;
      }
      if (slot === undefined) input.skip(wireType, number);
      else all[slot.at] = slot.read(input, wireType, all[slot.at]);
    }
    return all;
  };
  return {
    type: structOf(fields.map(({ name, type }) => ({ name, type }))),
    decode: (input, end) => build(gather(input, end)),
    gather,
    build,
    encode(output, struct) {
      for (const { name, oneof, write } of inOrder) {
        try {
          write(output, (oneof === undefined ? struct : (struct[oneof] as Struct | null))?.[name] ?? null);
        } catch (error) {
          throw within(name, error);
        }
      }
    },
  };
}
