/** The symbol table: every name that a schema and its imports define, as a tree of scopes. */
import type {
  DescriptorProto,
  EnumDescriptorProto,
  EnumValueDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  MethodDescriptorProto,
  OneofDescriptorProto,
  ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { must } from '../../base/assert.ts';
import { quoted } from '../../base/format-value.ts';
import { MAX_DEPTH } from '../types.ts';
import type { ProtoFile } from './proto-file.ts';

/** The maximum length of a full name. It is limited because a descriptor repeats a type's full name at every use. */
const MAX_NAME_LENGTH = 1_000;
/** The maximum number of names in a schema and its imports. Compile time depends more on this number than on their length. */
const MAX_NAMES = 60_000;

/** The descriptor type for each kind of definition. */
interface Protos {
  package: FileDescriptorProto;
  message: DescriptorProto;
  field: FieldDescriptorProto;
  extension: FieldDescriptorProto;
  oneof: OneofDescriptorProto;
  enum: EnumDescriptorProto;
  value: EnumValueDescriptorProto;
  service: ServiceDescriptorProto;
  method: MethodDescriptorProto;
}
/** A kind of definition, such as `message` or `field`. */
export type Kind = keyof Protos;

/** A definition of kind `K` in the symbol table, with its descriptor and its place in the tree of scopes. */
export interface Named<K extends Kind> {
  readonly kind: K;
  readonly proto: Protos[K];
  readonly fullName: string;
  readonly file: ProtoFile;
  /** The enclosing scope, or undefined at the root. An enum's values are in the same scope as the enum. */
  readonly parent: Definition | undefined;
  children?: Map<string, Definition>;
  /** The fields and extensions of a message, or the values of an enum, by number. If a number is used twice, the first use wins. */
  members?: Map<number, Definition>;
  /** The type of a non-scalar field or extension, once it is linked. */
  type?: Named<'message'> | Named<'enum'>;
}
/** Anything that a .proto file defines by name: a package, message, field, enum and so on. */
export type Definition = { [K in Kind]: Named<K> }[Kind];
/** The definition of a message's field, or of an extension. */
export type Field = Named<'field'> | Named<'extension'>;

export class Symbols {
  readonly #root: Definition;
  readonly #byProto = new Map<object, Definition>();

  constructor(schema: ProtoFile) {
    this.#root = { kind: 'package', proto: schema.proto, fullName: '', file: schema, parent: undefined };
  }

  /** Adds the names of a file, and returns all of them except its packages. Throws INVALID_SCHEMA. */
  add(file: ProtoFile): Definition[] {
    const { proto } = file;
    const added: Definition[] = [];
    const define = <K extends Kind>(kind: K, part: Protos[K], parent: Definition) => {
      const definition = this.#define({ kind, proto: part, file, parent }, part.name);
      added.push(definition);
      return definition;
    };
    const defineMember = (owner: Definition, member: Definition, number: number) => {
      owner.members ??= new Map();
      owner.members.getOrInsert(number, member);
    };
    const defineTypes = (scope: Definition, messages: readonly DescriptorProto[], owner: DescriptorProto | FileDescriptorProto) => {
      for (const message of messages) {
        const inner = define('message', message, scope);
        for (const field of message.field) defineMember(inner, define('field', field, inner), field.number);
        for (const oneof of message.oneofDecl) define('oneof', oneof, inner);
        defineTypes(inner, message.nestedType, message);
      }
      for (const enumeration of owner.enumType) {
        const inner = define('enum', enumeration, scope);
        inner.children = new Map();
        for (const value of enumeration.value) {
          const member = define('value', value, scope);
          inner.children.set(value.name, member);
          defineMember(inner, member, value.number);
        }
      }
      for (const extension of owner.extension) define('extension', extension, scope);
    };
    const scope = this.#definePackage(file);
    defineTypes(scope, proto.messageType, proto);
    for (const service of proto.service) {
      const inner = define('service', service, scope);
      for (const method of service.method) define('method', method, inner);
    }
    return added;
  }

  /** Returns the definition for a part of a descriptor. A file's definition is its package. */
  of(proto: object): Definition {
    return must(this.#byProto.get(proto), 'a part of a descriptor has no definition');
  }

  /** Finds a definition by its full name, regardless of imports. */
  find(fullName: string): Definition | undefined {
    return descend(this.#root, fullName.split('.'));
  }

  /**
   * Resolves a name such as `Order.Line`, searching from `scope` outwards. The search stops at the first scope that defines `Order`, even
   * if that `Order` has no `Line`. For a name without dots, definitions that `accepts` rejects are skipped.
   */
  lookUp(name: string, scope: Definition, accepts: (found: Definition) => boolean): Definition | undefined {
    const [first = '', ...rest] = name.split('.');
    if (first === '') return descend(this.#root, rest);
    for (let at: Definition | undefined = scope; at !== undefined; at = at.parent) {
      const found = at.children?.get(first);
      if (found === undefined) continue;
      if (rest.length === 0 && accepts(found)) return found;
      if (rest.length > 0 && (found.kind === 'package' || found.kind === 'message')) return descend(found, rest);
    }
    return undefined;
  }

  #definePackage(file: ProtoFile): Definition {
    const { proto } = file;
    const parts = proto.package === '' ? [] : proto.package.split('.');
    if (parts.length > MAX_DEPTH) throw file.error(proto, `the package has more than ${MAX_DEPTH} parts`);
    let scope = this.#root;
    for (const part of parts) {
      const known = scope.children?.get(part);
      scope = known?.kind === 'package' ? known : this.#define({ kind: 'package', proto, file, parent: scope }, part);
    }
    this.#byProto.set(proto, scope);
    return scope;
  }

  #define<K extends Kind>(what: { kind: K; proto: Protos[K]; file: ProtoFile; parent: Definition }, name: string): Definition {
    const { kind, proto, file, parent } = what;
    const fullName = parent === this.#root ? name : `${parent.fullName}.${name}`;
    if (!isIdentifier(name)) throw file.error(proto, `${quoted(name)} is not a valid name for this ${kind}`);
    if (fullName.length > MAX_NAME_LENGTH)
      throw file.error(proto, `the name ${quoted(fullName)} is longer than ${MAX_NAME_LENGTH} characters`);
    if (this.#byProto.size >= MAX_NAMES) throw file.error(proto, `the schema and its imports define more than ${MAX_NAMES} names`);
    parent.children ??= new Map();
    const other = parent.children.get(name);
    if (other !== undefined) {
      const where = other.file === file ? '' : ` in ${quoted(other.file.proto.name)}`;
      const hint = kind === 'value' || other.kind === 'value' ? '. The values of an enum are in the same scope as the enum' : '';
      throw file.error(proto, `${fullName} is already defined${where}${hint}`);
    }
    const definition = { kind, proto, fullName, file, parent } as Definition;
    parent.children.set(name, definition);
    this.#byProto.set(proto, definition);
    return definition;
  }
}

export function isIdentifier(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name);
}

export function isField(definition: Definition | undefined): definition is Field {
  return definition?.kind === 'field' || definition?.kind === 'extension';
}

export function isMapEntry(definition: Definition | undefined): boolean {
  return definition?.kind === 'message' && definition.proto.options?.mapEntry === true;
}

/** Returns the index of the field's oneof, if any. It ignores the synthetic oneof that a descriptor adds for a proto3 `optional` field. */
export function oneofIndexOf(field: FieldDescriptorProto): number | undefined {
  return Object.hasOwn(field, 'oneofIndex') && !field.proto3Optional ? field.oneofIndex : undefined;
}

function descend(from: Definition, parts: readonly string[]): Definition | undefined {
  let found: Definition | undefined = from;
  for (const part of parts) found = found?.children?.get(part);
  return found;
}
