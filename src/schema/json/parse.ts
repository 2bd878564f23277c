/** Builds the graph of schemas from the documents. As in Confluent's registry, only the parts reachable from the root are read. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { type JsonNode, JsonNumber, type JsonObject, plainOf, printJson } from '../../base/json/tree.ts';
import { MAX_DEPTH } from '../types.ts';
import { type Documents, type Draft, pointerStep } from './documents.ts';
import { ANY_TYPE, conditionalsOf, conjunctsOf, EVERYTHING, LIMITS, type Limit, NOTHING, type Schema, TYPES } from './model.ts';
import type { Patterns } from './pattern.ts';
import { stringFormats } from './string-formats.ts';
import { keyOf } from './values.ts';

/** The first draft of each keyword that draft 4 lacks. In an earlier draft, the keyword is only an annotation. */
const SINCE: ReadonlyMap<string, Draft> = new Map([
  ...['const', 'contains', 'propertyNames'].map((keyword) => [keyword, 6] as const),
  ...['if', 'then', 'else'].map((keyword) => [keyword, 7] as const),
  ...['dependentRequired', 'dependentSchemas', 'minContains', 'maxContains'].map((keyword) => [keyword, 2019] as const),
  ...['unevaluatedProperties', 'unevaluatedItems', '$recursiveRef'].map((keyword) => [keyword, 2019] as const),
  ...['prefixItems', '$dynamicRef'].map((keyword) => [keyword, 2020] as const),
]);

/**
 * The last id given to a subschema. Ids are unique in the process, because a comparison keeps the subschemas of two schemas in one table.
 */
let lastId = 0;

/** A schema's JSON object and its location, with the schema that is built from it. */
interface SubschemaSource {
  readonly node: JsonObject;
  readonly draft: Draft;
  readonly path: string;
  readonly schema: Schema;
}

/** Builds the graph, and returns its root. Throws INVALID_SCHEMA. */
export function parseSchema(documents: Documents, patterns: Patterns): Schema {
  return new SchemaParser(documents, patterns).run();
}

class SchemaParser {
  readonly #documents: Documents;
  readonly #patterns: Patterns;
  /**
   * The subschemas found so far. It also serves as the work queue, because references can chain schemas deeply enough to overflow the
   * stack.
   */
  readonly #sites = new Map<JsonObject, SubschemaSource>();

  constructor(documents: Documents, patterns: Patterns) {
    this.#documents = documents;
    this.#patterns = patterns;
  }

  run(): Schema {
    const root = this.#schema(this.#documents.root, '#');
    for (const site of this.#sites.values()) {
      if (site.node.has('default')) site.schema.hasDefault = true;
      // Up to draft 7, the keywords beside a `$ref` don't count.
      const isOnlyRef = site.draft <= 7 && site.node.has('$ref');
      for (const [keyword, value] of site.node)
        if (isOnlyRef ? keyword === '$ref' : site.draft >= (SINCE.get(keyword) ?? 4)) this.#keyword(site, keyword, value);
    }
    const heights = new Map<Schema, number>();
    for (const { schema, path } of this.#sites.values()) heightOf(schema, path, heights, 0);
    return root;
  }

  #schema(node: JsonNode, path: string): Schema {
    if (typeof node === 'boolean') return node ? EVERYTHING : NOTHING;
    const draft = node instanceof Map ? this.#documents.draftAt(node) : undefined;
    if (!(node instanceof Map) || draft === undefined) return expected(path, 'a schema: an object, true or false', node);
    const site = this.#sites.getOrInsertComputed(node, () => ({ node, draft, path, schema: { id: ++lastId, types: ANY_TYPE } }));
    return site.schema;
  }

  #keyword(site: SubschemaSource, keyword: string, value: JsonNode): void {
    const { schema, node } = site;
    const path = `${site.path}/${keyword}`;
    if (Object.hasOwn(LIMITS, keyword)) readLimit(site, keyword as Limit, value, path);
    else if (keyword === 'type') schema.types = typesOf(value, path);
    else if (keyword === 'enum' || keyword === 'const') readValues(schema, keyword === 'const' ? [value] : listOf(value, path), keyword);
    else if (keyword === 'multipleOf') schema.multipleOf = numberOf(value, path, 'a number above 0', (number) => number > 0);
    else if (keyword === 'minContains' || keyword === 'maxContains') schema[keyword] = countOf(value, path);
    else if (keyword === 'pattern') schema.pattern = this.#patterns.of(textOf(value, path));
    else if (keyword === 'format' && stringFormats.has(textOf(value, path))) schema.format = textOf(value, path);
    else if (keyword === 'uniqueItems' && value !== false) schema.uniqueItems = value === true || expected(path, 'true or false', value);
    else if (keyword === 'required') schema.required = new Set(textsOf(value, path));
    else if (keyword === '$ref' || keyword === '$dynamicRef' || keyword === '$recursiveRef') this.#ref(site, keyword, textOf(value, path));
    else if (keyword === 'prefixItems' || (keyword === 'items' && Array.isArray(value))) {
      schema.prefixItems = this.#list(value, path);
      if (keyword === 'items') schema.isOldTuple = true;
    } else if (keyword === 'items' || (keyword === 'additionalItems' && Array.isArray(node.get('items'))))
      schema.items = this.#schema(value, path);
    else this.#applicator(schema, keyword, value, path);
  }

  #applicator(schema: Schema, keyword: string, value: JsonNode, path: string): void {
    switch (keyword) {
      case 'additionalProperties':
      case 'unevaluatedProperties':
      case 'unevaluatedItems':
      case 'propertyNames':
      case 'contains':
      case 'not':
      case 'if':
        schema[keyword] = this.#schema(value, path);
        break;
      case 'then':
      case 'else':
        schema[keyword === 'then' ? 'ifTrue' : 'ifFalse'] = this.#schema(value, path);
        break;
      case 'allOf':
        schema.allOf = this.#list(value, path);
        break;
      case 'anyOf':
      case 'oneOf':
        schema.unions = [...(schema.unions ?? []), { id: ++lastId, keyword, branches: this.#list(value, path) }];
        break;
      case 'properties':
        schema.properties = new Map(this.#members(membersOf(value, path), path));
        break;
      case 'patternProperties':
        schema.patternProperties = new Map(
          this.#members(membersOf(value, path), path).map(([key, each]) => [this.#patterns.of(key), each]),
        );
        break;
      case 'dependencies':
      case 'dependentRequired':
      case 'dependentSchemas':
        this.#dependencies(schema, membersOf(value, path), path);
    }
  }

  #dependencies(schema: Schema, members: readonly [string, JsonNode][], path: string): void {
    const lists = members.filter(([, node]) => Array.isArray(node)).map(([key, node]) => [key, textsOf(node, path)] as const);
    const others = members.filter(([, node]) => !Array.isArray(node));
    if (lists.length > 0) schema.dependentRequired = new Map([...(schema.dependentRequired ?? []), ...lists]);
    if (others.length > 0) schema.dependentSchemas = new Map([...(schema.dependentSchemas ?? []), ...this.#members(others, path)]);
  }

  #ref({ schema, node, path }: SubschemaSource, keyword: string, ref: string): void {
    if (keyword !== '$ref' && this.#documents.isAmbiguous(ref))
      refuse(path, `${keyword} is supported only if a single anchor has its name. Use $ref`);
    const target = this.#documents.target(ref, node);
    if (target === undefined) {
      const advice = ref.startsWith('#')
        ? 'in this schema'
        : 'among the references. Schemas are not fetched, so register it and add a reference with this name';
      refuse(path, `the ${keyword} ${quoted(ref)} points at nothing ${advice}`);
    }
    schema.refs = [...(schema.refs ?? []), this.#schema(target, ref.includes('#') ? ref : `${ref}#`)];
  }

  #list(value: JsonNode, path: string): Schema[] {
    return listOf(value, path).map((node, at) => this.#schema(node, `${path}/${at}`));
  }

  #members(members: readonly [string, JsonNode][], path: string): [string, Schema][] {
    return members.map(([key, node]) => [key, this.#schema(node, `${path}/${pointerStep(key)}`)]);
  }
}

/**
 * Returns the length of the longest chain of subschemas (through `$ref`, `allOf`, `not` and so on) that all apply to the same value. Throws
 * if a chain is too long, or is a cycle, on which validation would never end.
 */
function heightOf(schema: Schema, path: string, heights: Map<Schema, number>, depth: number): number {
  let height = heights.get(schema);
  if (height === undefined && depth <= MAX_DEPTH) {
    const next = [...conjunctsOf(schema), ...conditionalsOf(schema), ...(schema.not === undefined ? [] : [schema.not])];
    height = next.reduce((most, each) => Math.max(most, 1 + heightOf(each, path, heights, depth + 1)), 0);
    heights.set(schema, height);
  }
  if (height !== undefined && height <= MAX_DEPTH) return height;
  return refuse(path, `its references form a cycle, or go deeper than ${MAX_DEPTH} levels, without entering a property or an item`);
}

function readLimit({ schema, node }: SubschemaSource, limit: Limit, value: JsonNode, path: string): void {
  if (LIMITS[limit] !== TYPES.number) schema[limit] = countOf(value, path);
  else if (limit === 'minimum' || limit === 'maximum') {
    // In draft 4, `exclusiveMinimum` is a flag on `minimum`.
    const exclusive = limit === 'minimum' ? 'exclusiveMinimum' : 'exclusiveMaximum';
    schema[node.get(exclusive) === true ? exclusive : limit] = numberOf(value, path);
  } else if (typeof value !== 'boolean') schema[limit] = numberOf(value, path);
}

function readValues(schema: Schema, nodes: readonly JsonNode[], keyword: 'enum' | 'const'): void {
  const values = nodes.map((node) => plainOf(node)).map((value) => [keyOf(value), value] as const);
  schema.values = new Map(values.filter(([key]) => schema.values?.has(key) ?? true));
  if (keyword === 'const') schema.isConst = true;
}

function typesOf(value: JsonNode, path: string): number {
  let types = 0;
  for (const name of Array.isArray(value) ? value : [value]) {
    if (name === 'record') refuse(path, `JSON Schema has no type 'record'. If this is an Avro schema, give it the schema type AVRO`);
    if (typeof name !== 'string' || !Object.hasOwn(TYPES, name)) expected(path, `one of "${Object.keys(TYPES).join('", "')}"`, name);
    types |= TYPES[name as keyof typeof TYPES];
  }
  return types;
}

function numberOf(value: JsonNode, path: string, what = 'a number', fits: (number: number) => boolean = () => true): number {
  const number = value instanceof JsonNumber ? Number(value.text) : Number.NaN;
  return Number.isFinite(number) && fits(number) ? number : expected(path, what, value);
}

function countOf(value: JsonNode, path: string): number {
  return numberOf(value, path, 'a whole number, 0 or more', (number) => Number.isInteger(number) && number >= 0);
}

function textOf(value: JsonNode, path: string): string {
  return typeof value === 'string' ? value : expected(path, 'a string', value);
}

function textsOf(value: JsonNode, path: string): string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
    ? value
    : expected(path, 'a list of property names', value);
}

function listOf(value: JsonNode, path: string): JsonNode[] {
  return Array.isArray(value) ? value : expected(path, 'a list', value);
}

function membersOf(value: JsonNode, path: string): [string, JsonNode][] {
  return value instanceof Map ? [...value] : expected(path, 'an object', value);
}

function expected(path: string, what: string, found: JsonNode): never {
  return refuse(path, `expected ${what}, found ${quoted(printJson(found))}`);
}

function refuse(path: string, reason: string): never {
  throw new FlotillaError('INVALID_SCHEMA', `At ${path}: ${reason}.`);
}
