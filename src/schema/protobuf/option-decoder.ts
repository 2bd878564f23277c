/** Reads the options out of a descriptor, in the order of their numbers. */
import { toBinary } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FieldDescriptorProto_Label as Label, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt';
import { concat } from '../../base/bytes.ts';
import { MAX_DEPTH } from '../types.ts';
import { shortName } from './linker.ts';
import { type HasOptions, optionsTypeOf } from './option-types.ts';
import type { Literal, LiteralEntry, Option, ProtoFile } from './proto-file.ts';
import { floatText, isPackable, nameOfType, wireTypeOf } from './scalars.ts';
import { type Definition, type Field, isField, type Symbols } from './symbols.ts';

/**
 * Decodes the options of `owner`, such as a file, message or field. Custom options that no import declares are left out, because their
 * names are unknown. Throws INVALID_SCHEMA.
 */
export function decodeOptions(symbols: Symbols, file: ProtoFile, owner: HasOptions, scope: Definition): Option[] {
  if (owner.options === undefined) return [];
  const { schema, type } = optionsTypeOf(symbols, owner);
  try {
    return decodeFields(file, type, toBinary(schema, owner.options), 1).flatMap(([field, values]) => {
      const path = [field.kind === 'field' ? field.proto.name : `(${shortName(symbols, field, scope)})`];
      return values.map((value) => ({ path, value }));
    });
  } catch (error) {
    throw file.error(owner, `the options of ${scope.fullName || 'the file'} are damaged: ${(error as Error).message}`);
  }
}

function decodeFields(file: ProtoFile, type: Definition, bytes: Uint8Array, depth: number): [Field, Literal[]][] {
  if (depth > MAX_DEPTH) throw new Error(`they are nested more than ${MAX_DEPTH} levels deep`);
  const found = new Map<Field, (Literal | Uint8Array)[]>();
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
    const [number, wireType] = reader.tag();
    const field = type.members?.get(number);
    if (!isField(field) || (field.kind === 'extension' && !file.visible.has(field.file))) {
      reader.skip(wireType, number);
      continue;
    }
    const values = found.getOrInsert(field, []);
    if (field.type?.kind === 'message') values.push(messageBytes(reader, number, wireType));
    else if (wireType === wireTypeOf(field.proto.type)) values.push(decodeScalar(reader, field));
    else if (wireType === WireType.LengthDelimited && isPackable(field.proto.type))
      for (const packed = new BinaryReader(reader.bytes()); packed.pos < packed.len;) values.push(decodeScalar(packed, field));
    else throw new Error(`${field.fullName} has the wrong wire type`);
  }
  const fields = [...found].map(([field, values]): [Field, Literal[]] => {
    const isRepeated = field.proto.label === Label.REPEATED;
    const { type: inner } = field;
    if (inner?.kind !== 'message') {
      const scalars = values as Literal[];
      return [field, isRepeated ? scalars : scalars.slice(-1).filter((value) => !isUnset(field, value))];
    }
    const parts = values as Uint8Array[];
    return [field, (isRepeated ? parts : [concat(parts)]).map((part) => messageLiteral(decodeFields(file, inner, part, depth + 1)))];
  });
  return fields.filter(([, values]) => values.length > 0).sort(([a], [b]) => a.proto.number - b.proto.number);
}

function messageBytes(reader: BinaryReader, number: number, wireType: WireType): Uint8Array {
  if (wireType === WireType.LengthDelimited) return reader.bytes();
  if (wireType !== WireType.StartGroup) throw new Error(`field ${number} has the wrong wire type`);
  const endTagLength = Math.ceil((35 - Math.clz32(number)) / 7);
  return reader.skip(wireType, number).subarray(0, -endTagLength);
}

function messageLiteral(fields: readonly [Field, Literal[]][]): Literal {
  const entries = fields.flatMap(([{ kind, fullName, proto }, items]): LiteralEntry[] => {
    const name = kind === 'extension' ? `[${fullName}]` : proto.name;
    return proto.label === Label.REPEATED ? [[name, { kind: 'list', items }]] : items.map((item) => [name, item]);
  });
  return { kind: 'message', entries };
}

function decodeScalar(reader: BinaryReader, field: Field): Literal {
  const { type } = field.proto;
  if (type === Type.STRING || type === Type.BYTES) return { kind: 'string', bytes: reader.bytes() };
  if (type === Type.FLOAT || type === Type.DOUBLE)
    return { kind: 'word', text: floatText(type, type === Type.FLOAT ? reader.float() : reader.double()) };
  if (type !== Type.ENUM) return { kind: 'word', text: String(reader[nameOfType(type) as 'int64' | 'int32' | 'bool']()) };
  const number = reader.int32();
  return { kind: 'word', text: field.type?.members?.get(number)?.proto.name ?? String(number) };
}

/**
 * Returns whether this is the zero value of a proto3 field. It means the same as no value, and compilers differ in whether they write it.
 */
function isUnset({ kind, file, proto, type }: Field, value: Literal): boolean {
  if (kind === 'extension' || file.proto.syntax !== 'proto3' || Object.hasOwn(proto, 'oneofIndex')) return false;
  if (value.kind === 'string') return value.bytes.length === 0;
  return value.kind === 'word' && (type === undefined ? ['0', 'false'] : [type.members?.get(0)?.proto.name]).includes(value.text);
}
