/** Resolves a `$ref`, first in its own document and then in the references. Nothing is fetched, and no two schemas share a lookup table. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import type { JsonNode, JsonObject } from '../../base/json/tree.ts';
import { parseJson } from '../json-text.ts';
import { referencedSources, withinReference } from '../references.ts';
import { MAX_DEPTH, type SchemaSource } from '../types.ts';

/** A version of the JSON Schema specification, by its draft number or its year. */
export type Draft = 4 | 6 | 7 | 2019 | 2020;

/** One JSON Schema text: the schema itself, or one of its references. */
interface Document {
  readonly draft: Draft;
  /** The `$ref` targets that this document knows, by URI: its own parts that have an `$id`, and the references that it declares. */
  readonly known: Map<string, Resource>;
}

/** A document, or a part of one that has an `$id`. */
interface Resource {
  readonly node: JsonNode;
  readonly base: string;
  readonly anchors: Map<string, JsonObject>;
  readonly document: Document;
}

const NO_BASE = 'schema://registry/';
const MAX_SUBSCHEMAS = 50_000;
const MAX_ADDRESS_LENGTH = 1000;
const DATA_KEYWORDS = new Set(['enum', 'const', 'default', 'examples']);
const MAP_KEYWORDS = new Set(['properties', 'patternProperties', 'definitions', '$defs', 'dependencies', 'dependentSchemas']);
const DRAFT = /^https?:\/\/json-schema\.org\/draft(?:-0([467])|\/(2019|2020)-\d\d)\/schema#?$/;

export class Documents {
  readonly root: JsonNode;
  readonly #resources = new Map<JsonObject, Resource>();
  /** The `$ref` targets of all documents, by URI. It resolves a `$ref` to a document that is referenced only through another reference. */
  readonly #known = new Map<string, Resource>();
  readonly #dynamicAnchors = new Map<string, number>();

  constructor(source: SchemaSource) {
    this.root = parseJson(source.schema);
    const draft = draftOf(this.root) ?? 7;
    const added = new Map<SchemaSource, Resource>();
    const add = (each: SchemaSource, node: JsonNode, base: string): void => {
      const resource = this.#add(node, base, draft);
      added.set(each, resource);
      const { known } = resource.document;
      for (const { name, source: target } of each.references) {
        const [address] = split(name);
        for (const key of [address, resolved(address, resource.base)])
          if (!known.has(key)) known.set(key, must(added.get(target), 'a reference is read before its users'));
      }
      for (const [key, value] of known) this.#known.set(key, value);
    };
    for (const { name, source: each } of referencedSources(source))
      withinReference(name, () => add(each, parseJson(each.schema), resolved(split(name)[0], NO_BASE)));
    add(source, this.root, NO_BASE);
  }

  /** Returns the draft that applies to a schema object, or undefined if the object is data, such as a value of an `enum`. */
  draftAt(node: JsonObject): Draft | undefined {
    return this.#resources.get(node)?.document.draft;
  }

  /** Resolves a `$ref` in the schema `from`. Returns undefined if the target does not exist. */
  target(ref: string, from: JsonObject): JsonNode | undefined {
    const own = must(this.#resources.get(from), 'a schema belongs to a document');
    const [address, fragment] = split(ref);
    const resource = address === '' ? own : this.#find(address, own);
    // A reference to a draft's meta-schema becomes a schema that checks only the type: an object or a boolean.
    if (resource === undefined) return DRAFT.test(address) ? this.#anySchema(own) : undefined;
    if (fragment !== '' && !fragment.startsWith('/')) return resource.anchors.get(fragment);
    const steps = fragment.split('/').slice(1);
    // Confluent's registry finds `#/$defs/x` under `definitions` too.
    return follow(resource.node, steps) ?? (steps[0] === '$defs' ? follow(resource.node, steps.with(0, 'definitions')) : undefined);
  }

  /** Whether a dynamic reference could resolve to several places, depending on the path to it. */
  isAmbiguous(dynamicRef: string): boolean {
    return (this.#dynamicAnchors.get(split(dynamicRef)[1]) ?? 0) > 1;
  }

  #find(address: string, own: Resource): Resource | undefined {
    const absolute = resolved(address, own.base);
    const { known } = own.document;
    return known.get(absolute) ?? known.get(address) ?? this.#known.get(absolute) ?? this.#known.get(resolved(address, NO_BASE));
  }

  #anySchema(resource: Resource): JsonObject {
    const node: JsonObject = new Map([['type', ['object', 'boolean']]]);
    this.#resources.set(node, resource);
    return node;
  }

  #add(node: JsonNode, base: string, inherited: Draft): Resource {
    const resource: Resource = { node, base, anchors: new Map(), document: { draft: draftOf(node) ?? inherited, known: new Map() } };
    this.#index(node, resource, 0);
    const identified = (node instanceof Map ? this.#resources.get(node) : undefined) ?? resource;
    resource.document.known.getOrInsert(base, identified);
    return identified;
  }

  /**
   * Records for each subschema the resource (the document, or the part with an `$id`) that contains it. It also walks unknown keywords,
   * because a `$ref` may point into them.
   */
  #index(node: JsonNode, outer: Resource, depth: number): void {
    if (Array.isArray(node)) for (const item of node) this.#index(item, outer, depth);
    if (!(node instanceof Map)) return;
    if (depth > MAX_DEPTH) throw new FlotillaError('INVALID_SCHEMA', `The schema is nested deeper than ${MAX_DEPTH} levels.`);
    if (this.#resources.size >= MAX_SUBSCHEMAS)
      throw new FlotillaError('INVALID_SCHEMA', `The schema and its references have more than ${MAX_SUBSCHEMAS} subschemas.`);
    const resource = this.#identify(node, outer);
    this.#resources.set(node, resource);
    for (const [keyword, value] of node) {
      if (MAP_KEYWORDS.has(keyword) && value instanceof Map) this.#index([...value.values()], resource, depth + 1);
      else if (!DATA_KEYWORDS.has(keyword)) this.#index(value, resource, depth + 1);
    }
  }

  #identify(node: JsonObject, outer: Resource): Resource {
    const { document } = outer;
    const id = node.get(document.draft === 4 ? 'id' : '$id');
    const isIgnored = document.draft <= 7 && node.has('$ref') && node !== outer.node;
    const [address, fragment] = typeof id === 'string' && !isIgnored ? split(id) : ['', ''];
    const base = address === '' ? outer.base : resolved(address, outer.base);
    const resource = base === outer.base ? outer : { node, base, anchors: new Map(), document };
    if (!document.known.has(base) && resource !== outer) document.known.set(base, resource);
    const dynamic = node.get('$recursiveAnchor') === true ? '' : node.get('$dynamicAnchor');
    for (const anchor of [fragment, node.get('$anchor'), dynamic]) if (typeof anchor === 'string') resource.anchors.set(anchor, node);
    if (typeof dynamic === 'string') this.#dynamicAnchors.set(dynamic, (this.#dynamicAnchors.get(dynamic) ?? 0) + 1);
    return resource;
  }
}

function draftOf(node: JsonNode): Draft | undefined {
  const address = node instanceof Map ? node.get('$schema') : undefined;
  const match = typeof address === 'string' ? DRAFT.exec(address) : null;
  return match === null ? undefined : (Number(match[1] ?? match[2]) as Draft);
}

function split(ref: string): [address: string, fragment: string] {
  const hash = ref.indexOf('#');
  if (hash < 0) return [ref, ''];
  const address = ref.slice(0, hash);
  const fragment = ref.slice(hash + 1);
  try {
    return [address, decodeURIComponent(fragment)];
  } catch {
    return [address, fragment];
  }
}

function resolved(address: string, base: string): string {
  const absolute = URL.canParse(address, base) ? new URL(address, base).href : address;
  if (absolute.length <= MAX_ADDRESS_LENGTH) return absolute;
  throw new FlotillaError('INVALID_SCHEMA', `The address ${quoted(absolute)} is longer than ${MAX_ADDRESS_LENGTH} characters.`);
}

function follow(root: JsonNode, steps: readonly string[]): JsonNode | undefined {
  let node: JsonNode | undefined = root;
  for (const step of steps) {
    if (Array.isArray(node)) node = /^\d+$/.test(step) ? node[Number(step)] : undefined;
    else node = node instanceof Map ? node.get(step.replaceAll('~1', '/').replaceAll('~0', '~')) : undefined;
  }
  return node;
}

/** A key as a step of a JSON pointer. */
export function pointerStep(key: string): string {
  return key.replaceAll('~', '~0').replaceAll('/', '~1');
}
