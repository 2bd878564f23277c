/** Parses an Avro schema and its references into types. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { type JsonNode, JsonNumber, type JsonObject, printJson } from '../../base/json/tree.ts';
import { normalizedJson, parseJson } from '../json-text.ts';
import { referencedSources, withinReference } from '../references.ts';
import { MAX_DEPTH, type SchemaSource } from '../types.ts';
import {
  type AvroType,
  type EnumType,
  type Field,
  labelOf,
  type Name,
  type NamedType,
  type PrimitiveType,
  primitives,
  type RecordType,
  type Shape,
  shapes,
  type UnionType,
} from './model.ts';

export interface AvroSchema {
  readonly root: AvroType;
  /** The types that the schema's references define. */
  readonly imported: ReadonlySet<NamedType>;
  /** The schema's own fields that have a default, each with the path of that default. */
  readonly defaults: ReadonlyMap<Field, string>;
  /** A message about the first of the schema's own names that breaks Avro's rules, if any. */
  readonly nameFlaw: string | undefined;
}

/** The maximum length of a full name. A namespace is repeated for every name in it, so without a limit the work would be quadratic. */
const MAX_NAME_LENGTH = 500;
const NAME = /^[A-Za-z_]\w*$/;
const TYPE_KEYS = new Set(['type', 'name', 'namespace', 'doc', 'aliases', 'fields', 'items', 'values', 'size', 'symbols']);
const ENUM_KEYS = new Set([...TYPE_KEYS, 'default']);
const FIELD_KEYS = new Set(['name', 'type', 'doc', 'default', 'order', 'aliases']);
const ORDERS = ['ascending', 'descending', 'ignore'];
const NO_PROPERTIES: JsonObject = new Map();
const PRIMITIVES = new Map<string, PrimitiveType>(primitives.map((kind) => [kind, { kind, properties: NO_PROPERTIES }]));

/** Where the parser is in a schema: the JSON path for messages, the enclosing namespace, and the nesting depth. */
interface SchemaLocation {
  readonly path: string;
  readonly namespace: string;
  readonly depth: number;
}

const TOP: SchemaLocation = { path: '', namespace: '', depth: 0 };

/** A named type, with the JSON that defined it and the parser of the document that it came from. */
interface Definition {
  readonly type: NamedType;
  readonly node: JsonObject;
  readonly parser: TypeParser;
}

export function parseAvro(source: SchemaSource): AvroSchema {
  const definitions = new Map<string, Definition>();
  for (const reference of referencedSources(source))
    withinReference(reference.name, () => new TypeParser(definitions).type(parseJson(reference.source.schema), TOP));
  const imported = new Set([...definitions.values()].map(({ type }) => type));
  const parser = new TypeParser(definitions);
  const root = parser.type(parseJson(source.schema), TOP);
  return { root, imported, defaults: parser.defaults, nameFlaw: parser.nameFlaw };
}

class TypeParser {
  readonly defaults = new Map<Field, string>();
  nameFlaw: string | undefined;
  readonly #definitions: Map<string, Definition>;

  constructor(definitions: Map<string, Definition>) {
    this.#definitions = definitions;
  }

  type(node: JsonNode | undefined, place: SchemaLocation): AvroType {
    const { path } = place;
    if (typeof node === 'string') return PRIMITIVES.get(node) ?? this.#lookUp(node, place);
    if (Array.isArray(node)) return this.#union(node, place);
    if (node === undefined) return refuse(path, 'the type is missing');
    if (!(node instanceof Map))
      return refuse(path, `a type is a name in quotes, an object or a list of types, not ${quoted(printJson(node))}`);
    const kind = node.get('type');
    if (typeof kind !== 'string') return refuse(path, 'the object needs a "type" that is a string, such as "record"');
    const primitive = PRIMITIVES.get(kind);
    if (primitive !== undefined) return { kind: primitive.kind, properties: propertiesOf(node, TYPE_KEYS) };
    if (kind === 'record' || kind === 'error' || kind === 'enum' || kind === 'fixed') return this.#named(kind, node, place);
    if (kind !== 'array' && kind !== 'map') return this.#lookUp(kind, place);
    const key = kind === 'array' ? 'items' : 'values';
    return { kind, element: this.type(node.get(key), below(place, key)), properties: propertiesOf(node, TYPE_KEYS) };
  }

  #lookUp(name: string, { path, namespace }: SchemaLocation): NamedType {
    const found = this.#definitions.get(parseName(name, namespace, path).fullName) ?? this.#definitions.get(name);
    if (found !== undefined) return found.type;
    if (name === 'object') return refuse(path, `Avro has no type 'object'. If this is a JSON Schema, give it the schema type JSON`);
    const advice = `Use one of ${primitives.join(', ')}, define it earlier, or add a reference to its schema`;
    return refuse(path, `the type ${quoted(name)} is unknown. ${advice}`);
  }

  #union(nodes: readonly JsonNode[], place: SchemaLocation): UnionType {
    const positions = new Map<string, number>();
    const byShape = new Map<Shape, number[]>();
    const branches = nodes.map((node, at) => {
      const path = `${place.path}/${at}`;
      const branch = Array.isArray(node) ? undefined : this.type(node, { ...place, path });
      if (branch === undefined || branch.kind === 'union') return refuse(path, 'a union must not hold another union directly');
      if (positions.has(labelOf(branch))) refuse(path, `the union has ${labelOf(branch)} twice`);
      positions.set(labelOf(branch), at);
      byShape.getOrInsert(shapes[branch.kind], []).push(at);
      return branch;
    });
    return { kind: 'union', branches, positions, byShape };
  }

  #named(kind: 'record' | 'error' | 'enum' | 'fixed', node: JsonObject, place: SchemaLocation): NamedType {
    const { path } = place;
    const written = textOf(node, 'name') ?? refuse(path, `the ${kind} needs a "name"`);
    const name = parseName(written, textOf(node, 'namespace') ?? place.namespace, path);
    if (PRIMITIVES.has(name.fullName)) refuse(path, `the name ${name.fullName} belongs to a primitive type. Choose another name`);
    for (const part of name.fullName.split('.')) this.#checkName(part, path);
    const known = this.#definitions.get(name.fullName);
    // Accepts an identical definition from another document, because separately generated schemas repeat the types that they share.
    if (known !== undefined && known.parser !== this && bodyOf(known.node) === bodyOf(node)) return known.type;
    if (known !== undefined) refuse(path, `the type ${name.fullName} is defined twice. Refer to it by its name`);
    const aliases = textsOf(node, 'aliases', path).map((alias) => parseName(alias, name.namespace, path));
    const common = {
      ...name,
      doc: textOf(node, 'doc'),
      aliases: new Map(aliases.map((alias) => [alias.fullName, alias])),
      properties: propertiesOf(node, kind === 'enum' ? ENUM_KEYS : TYPE_KEYS),
    };
    if (kind === 'enum') return this.#define({ ...common, kind, ...this.#symbols(node, path) }, node);
    if (kind === 'fixed') return this.#define({ ...common, kind, size: sizeOf(node, path) }, node);
    const fields = new Map<string, Field>();
    const record = this.#define<RecordType>({ ...common, kind: 'record', isError: kind === 'error', fields }, node);
    const nodes = node.get('fields');
    if (!Array.isArray(nodes)) return refuse(path, `the record ${name.fullName} needs a list of "fields"`);
    for (const [at, fieldNode] of nodes.entries()) {
      const field = this.#field(fieldNode, { ...below(place, `fields/${at}`), namespace: name.namespace });
      if (fields.has(field.name)) refuse(`${path}/fields/${at}`, `the record ${name.fullName} has the field ${quoted(field.name)} twice`);
      fields.set(field.name, field);
    }
    return record;
  }

  #define<T extends NamedType>(type: T, node: JsonObject): T {
    this.#definitions.set(type.fullName, { type, node, parser: this });
    return type;
  }

  #symbols(node: JsonObject, path: string): Pick<EnumType, 'symbols' | 'positions' | 'default'> {
    if (!node.has('symbols')) refuse(path, 'the enum needs a list of "symbols"');
    const symbols = textsOf(node, 'symbols', path);
    const positions = new Map<string, number>();
    for (const [at, symbol] of symbols.entries()) {
      this.#checkName(symbol, `${path}/symbols/${at}`);
      if (positions.has(symbol)) refuse(`${path}/symbols/${at}`, `the enum has the symbol ${quoted(symbol)} twice`);
      positions.set(symbol, at);
    }
    const fallback = textOf(node, 'default');
    if (fallback !== undefined && !positions.has(fallback)) refuse(`${path}/default`, `${quoted(fallback)} is not a symbol of the enum`);
    return { symbols, positions, default: fallback };
  }

  #field(node: JsonNode, place: SchemaLocation): Field {
    const { path } = place;
    if (!(node instanceof Map)) return refuse(path, 'a field is an object with a "name" and a "type"');
    const name = textOf(node, 'name') ?? refuse(path, 'the field needs a "name"');
    this.#checkName(name, path);
    const order = textOf(node, 'order')?.toLowerCase() ?? 'ascending';
    if (!ORDERS.includes(order)) refuse(`${path}/order`, `${quoted(order)} is not one of ${ORDERS.join(', ')}`);
    const type = this.type(node.get('type'), { ...place, path: `${path}/type` });
    const field: Field = {
      name,
      type,
      doc: textOf(node, 'doc'),
      default: defaultOf(node, type),
      order,
      aliases: [...new Set(textsOf(node, 'aliases', path))],
      properties: propertiesOf(node, FIELD_KEYS),
    };
    if (field.default !== undefined) this.defaults.set(field, `${path}/default`);
    return field;
  }

  #checkName(name: string, path: string): void {
    checkLength(name, path);
    if (NAME.test(name)) return;
    this.nameFlaw ??= messageAt(path, `${quoted(name)} is not a valid name. Use letters, digits and _, and do not start with a digit`);
  }
}

function below(place: SchemaLocation, step: string): SchemaLocation {
  if (place.depth >= MAX_DEPTH) throw new FlotillaError('INVALID_SCHEMA', `The schema is nested deeper than ${MAX_DEPTH} levels.`);
  return { path: `${place.path}/${step}`, namespace: place.namespace, depth: place.depth + 1 };
}

function parseName(written: string, enclosing: string, path: string): Name {
  const dot = written.lastIndexOf('.');
  const name = written.slice(dot + 1);
  const namespace = dot < 0 ? enclosing : written.slice(0, dot);
  const fullName = namespace === '' ? name : `${namespace}.${name}`;
  checkLength(fullName, path);
  return { name, namespace, fullName };
}

function checkLength(name: string, path: string): void {
  if (name.length > MAX_NAME_LENGTH) refuse(path, `the name ${quoted(name)} is longer than ${MAX_NAME_LENGTH} characters`);
}

function sizeOf(node: JsonObject, path: string): number {
  const size = node.get('size');
  if (size instanceof JsonNumber && /^\d+$/.test(size.text) && Number(size.text) < 2 ** 31) return Number(size.text);
  return refuse(path, 'the fixed type needs a "size" that is a whole number of bytes');
}

/** Returns a field's default. A float's default in quotes becomes a number, as in Avro's Java library. */
function defaultOf(node: JsonObject, type: AvroType): JsonNode | undefined {
  const value = node.get('default');
  const isFloat = type.kind === 'float' || type.kind === 'double';
  return isFloat && typeof value === 'string' && /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/.test(value) ? new JsonNumber(value) : value;
}

function bodyOf(node: JsonObject): string {
  return printJson(normalizedJson(propertiesOf(node, new Set(['name', 'namespace']))));
}

function propertiesOf(node: JsonObject, reserved: ReadonlySet<string>): JsonObject {
  const others = [...node].filter(([key]) => !reserved.has(key));
  return others.length === 0 ? NO_PROPERTIES : new Map(others);
}

function textOf(node: JsonObject, key: string): string | undefined {
  const value = node.get(key);
  return typeof value === 'string' ? value : undefined;
}

function textsOf(node: JsonObject, key: string, path: string): string[] {
  const values = node.get(key) ?? [];
  if (Array.isArray(values) && values.every((value) => typeof value === 'string')) return values;
  return refuse(`${path}/${key}`, `"${key}" must be a list of strings`);
}

function messageAt(path: string, reason: string): string {
  return path === '' ? `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.` : `At ${path}: ${reason}.`;
}

function refuse(path: string, reason: string): never {
  throw new FlotillaError('INVALID_SCHEMA', messageAt(path, reason));
}
