/** Derives SQL types from a JSON Schema. It reads the schema's JSON itself, because the parsed schema lacks titles and annotations. */

import { type JsonNode, JsonNumber, type JsonObject } from '../../base/json/tree.ts';
import { parseJson } from '../../schema/json-text.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { referencedSources } from '../../schema/references.ts';
import type { SchemaSource } from '../../schema/types.ts';
import { arrayOf, BIGINT, BOOLEAN, BYTES, type Column, DOUBLE, INTEGER, mapOf, STRING, structOf } from '../types.ts';
import { CONNECT_NAMES, type StoredType, storedDecimal } from './codec.ts';
import { withConnectNames } from './connect/native-texts.ts';
import { storedStyle } from './json-forms.ts';
import { jsonReaderOf } from './json-text.ts';
import { SchemaWalk } from './schema-walk.ts';

const ANY: StoredType = { kind: 'NULL', form: 'json' };
const BRANCH = 'io.confluent.connect.json.OneOf.field.';

/** The SQL types of scalars. A key is the schema's `type`, followed by its `title` or `connect.type` if it has one. */
const SCALARS = new Map<string, StoredType>([
  ...Object.entries({ boolean: BOOLEAN, string: STRING, integer: BIGINT, number: DOUBLE, 'string bytes': BYTES }),
  ...['int8', 'int16', 'int32'].map((type) => [`integer ${type}`, INTEGER] as const),
  ...(['DATE', 'TIME', 'TIMESTAMP'] as const).map((kind) => [`integer ${CONNECT_NAMES[kind]}`, { kind }] as const),
]);

/** Computes the SQL type of one JSON Schema, following `$ref` into the documents that it references. */
export class JsonSchemaTypes {
  readonly walk = new SchemaWalk();
  readonly #root: JsonNode;
  /** The referenced schemas, by the name of the reference. */
  readonly #documents: ReadonlyMap<string, JsonNode>;

  constructor(source: SchemaSource) {
    this.#root = parseJson(source.schema);
    this.#documents = new Map(referencedSources(source).map((each) => [each.name, parseJson(each.source.schema)]));
  }

  root(): StoredType {
    return this.#type(this.#root, this.#root);
  }

  #type(json: JsonNode | undefined, document: JsonNode): StoredType {
    if (!(json instanceof Map)) return ANY;
    const type = this.walk.enter(json, () => this.#composed(json, document) ?? this.#single(json, document)) ?? ANY;
    const fallback = json.get('default') ?? undefined;
    return type.isRequired && fallback !== undefined && fits(type, fallback) ? { ...type, isRequired: false, default: fallback } : type;
  }

  #composed(json: JsonObject, document: JsonNode): StoredType | undefined {
    const reference = json.get('$ref');
    const types = json.get('type');
    const parts = json.get('allOf');
    const choices = json.get('oneOf') ?? json.get('anyOf');
    const changed = (key: string, value: JsonNode): JsonObject => new Map([...json, [key, value], ['default', null]]);
    if (typeof reference === 'string') return this.#referenced(reference, document);
    if (Array.isArray(parts)) return this.#merged([...parts, changed('allOf', null)], document);
    if (Array.isArray(types))
      return this.#union(
        types.map((type) => changed('type', type)),
        document,
      );
    // Ignore oneOf and anyOf next to `properties`, where they only add constraints to the object.
    return Array.isArray(choices) && !json.has('properties') ? this.#union(choices, document) : undefined;
  }

  #single(json: JsonObject, document: JsonNode): StoredType {
    const name = json.get('type');
    const constant = json.get('const');
    const symbols = json.get('enum') ?? (constant === undefined ? undefined : [constant]);
    if (name === undefined && Array.isArray(symbols) && symbols.every((each) => typeof each === 'string' || each === null))
      return { kind: 'STRING', isRequired: !symbols.includes(null) };
    const isObject = name === 'object' || (name === undefined && json.has('properties'));
    const type = isObject ? this.#object(json, document) : name === 'array' ? this.#array(json, document) : scalarOf(json);
    return type === ANY ? ANY : { ...type, isRequired: true };
  }

  #referenced(reference: string, current: JsonNode): StoredType {
    const [name = '', pointer = ''] = reference.split('#');
    const document = name === '' ? current : this.#documents.get(name);
    if (document === undefined || (pointer !== '' && !pointer.startsWith('/'))) return ANY;
    let target: JsonNode | undefined = document;
    for (const step of pointer.split('/').slice(1)) {
      const key = step.replaceAll('~1', '/').replaceAll('~0', '~');
      target = target instanceof Map ? target.get(key) : Array.isArray(target) ? target[Number(key)] : undefined;
    }
    return this.#type(target, document);
  }

  #merged(parts: readonly JsonNode[], document: JsonNode): StoredType {
    const types = parts.map((part) => this.#type(part, document)).filter(({ kind }) => kind !== 'NULL');
    const structs = types.filter((type) => type.kind === 'STRUCT' && type.form === undefined);
    if (structs.length < 2) return types[0] ?? ANY;
    const fields = structs.flatMap((type) => (type.kind === 'STRUCT' ? type.fields : []));
    return { ...structOf([...new Map(fields.map((field) => [field.name, field])).values()]), isRequired: true };
  }

  #union(choices: readonly JsonNode[], document: JsonNode): StoredType {
    const others = choices
      .filter((each) => !(each instanceof Map && each.get('type') === 'null'))
      .map((each) => this.#type(each, document));
    const isRequired = others.length === choices.length;
    if (others.length <= 1) return isRequired ? (others[0] ?? ANY) : { ...(others[0] ?? ANY), isRequired, default: undefined };
    const fields = others.map((type, at) => ({ name: BRANCH + at, type: { ...type, isRequired: false, default: undefined } }));
    return { ...structOf(fields), form: 'union', isRequired };
  }

  #array(json: JsonObject, document: JsonNode): StoredType {
    const items = json.has('prefixItems') ? undefined : json.get('items');
    const entry = json.get('connect.type') === 'map' && items instanceof Map ? items.get('properties') : undefined;
    if (!(entry instanceof Map)) return arrayOf(this.#type(items, document));
    return { ...mapOf(this.#type(entry.get('key'), document), this.#type(entry.get('value'), document)), form: 'entries' };
  }

  #object(json: JsonObject, document: JsonNode): StoredType {
    const properties = json.get('properties');
    const others = json.get('additionalProperties');
    if (!(properties instanceof Map)) return others instanceof Map ? mapOf(STRING, this.#type(others, document)) : ANY;
    const required = new Set<unknown>([json.get('required')].flat());
    const members = Array.from(properties, ([name, inner], at) => {
      const index = inner instanceof Map ? inner.get('connect.index') : undefined;
      const type: StoredType = { ...this.#type(inner, document), isOmissible: !required.has(name) };
      const field: Column = { name, type };
      return { field, index: index instanceof JsonNumber ? Number(index.text) : at };
    });
    return structOf(members.sort((one, other) => one.index - other.index).map(({ field }) => field));
  }
}

/** Whether JSON is a valid value of the type. Defaults must be checked, because JSON Schema allows invalid ones. */
function fits(type: StoredType, json: JsonNode): boolean {
  try {
    jsonReaderOf(type, storedStyle)(json);
    return true;
  } catch (error) {
    if (error instanceof Mismatch) return false;
    throw error;
  }
}

function scalarOf(json: JsonObject): StoredType {
  const name = json.get('type');
  const title = json.get('title');
  const parameters = json.get('connect.parameters');
  if (title === CONNECT_NAMES.DECIMAL && parameters instanceof Map) {
    const type = storedDecimal(parameters.get('connect.decimal.precision'), parameters.get('scale'));
    if (type !== undefined) return name === 'string' ? { ...type, form: 'base64' } : type;
  }
  const logical = Object.values(CONNECT_NAMES).includes(title as string) ? SCALARS.get(`${name} ${title}`) : undefined;
  const scalar = logical ?? SCALARS.get(`${name} ${json.get('connect.type')}`) ?? SCALARS.get(`${name}`);
  if (scalar === undefined) return ANY;
  return withConnectNames(scalar, title, parameters);
}
