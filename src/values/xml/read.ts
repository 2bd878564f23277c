/** Reads an XML document as a type. Namespace prefixes are ignored, and a field may be an attribute or an element. */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { parseXml, XmlElement, XmlError, XmlText } from '@rgrove/parse-xml';
import { quoted } from '../../base/format-value.ts';
import { Mismatch, type PathStep, within } from '../../schema/mismatch.ts';
import { MAX_DEPTH } from '../../schema/types.ts';
import { CellReader, fieldFinder } from '../cells.ts';
import { publicError, tooDeep, unexpected } from '../errors.ts';
import { PLAIN, parseText } from '../json/format.ts';
import { fromJson } from '../json/read.ts';
import { acceptsNull, JSON_TYPE, type MapType, put, required, type StructType, type Type, type UnionType, type Value } from '../types.ts';

/** An element, or an attribute as an element that has only text. */
interface XmlNode {
  readonly name: string;
  readonly text: string;
  readonly children: readonly XmlNode[];
  readonly isAttribute?: boolean;
  readonly isNil?: boolean;
  /** Whether the text is JSON. */
  readonly isJson?: boolean;
}

const XSI = /^(?:xmlns(?::|$)|xsi:|xml:)/;

/** Reads a whole document as one value. @throws ValueError */
export function readXml(type: Type, bytes: Uint8Array): Value {
  try {
    return fromJson(type, new NodeReader().read(type, toXmlNode(parseRoot(decodeDocument(bytes)), 0)), PLAIN);
  } catch (error) {
    throw publicError(error);
  }
}

/** Reads each element with this name that is not within another of that name. @throws ValueError */
export function readXmlElements(type: Type, bytes: Uint8Array, name: string): Value[] {
  const found = (node: XmlNode): XmlNode[] => (node.name === name && !node.isAttribute ? [node] : node.children.flatMap(found));
  try {
    const reader = new NodeReader();
    return found(toXmlNode(parseRoot(decodeDocument(bytes)), 0)).map((node, at) =>
      withPathStep(at, () => fromJson(type, reader.read(type, node), PLAIN)),
    );
  } catch (error) {
    throw publicError(error);
  }
}

/** Decodes a document. The encoding comes from the byte order mark, or else from the XML declaration, and defaults to UTF-8. */
function decodeDocument(bytes: Uint8Array): string {
  const start = String.fromCharCode(...bytes.subarray(0, 100));
  // Ignore a declaration of UTF-16 without a byte order mark. It is left over from before the text was saved in another encoding.
  const encoding = getBOMEncoding(bytes) ?? /^\s*<\?xml[^>]*encoding=["'](?!utf-16)([\w-]+)/i.exec(start)?.[1] ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Mismatch(`the text is not ${quoted(encoding)}. Save it as UTF-8`);
  }
}

function parseRoot(text: string): XmlElement {
  try {
    return parseXml(text.trimStart()).root as XmlElement;
  } catch (error) {
    if (error instanceof XmlError) throw new Mismatch(`the text is not XML: ${error.message.split('\n')[0]}`);
    // A RangeError is a stack overflow in the library, which recurses into each element.
    throw error instanceof RangeError ? tooDeep() : error;
  }
}

function toXmlNode({ name, attributes, children }: XmlElement, depth: number): XmlNode {
  if (depth > 3 * MAX_DEPTH) throw tooDeep();
  const local = (whole: string) => whole.slice(whole.indexOf(':') + 1);
  const isJson = attributes['xsi:type'] === 'json';
  const own = Object.entries(attributes).flatMap(([key, text]) =>
    XSI.test(key) ? [] : { name: local(key), text, children: [], isAttribute: true },
  );
  const elements = children.flatMap((child) => (child instanceof XmlElement ? toXmlNode(child, depth + 1) : []));
  const text = children.map((child) => (child instanceof XmlText ? child.text : '')).join('');
  return { name: local(name), text, children: [...own, ...elements], isNil: /^(?:true|1)$/.test(attributes['xsi:nil'] ?? ''), isJson };
}

/** Turns nodes into JSON for `fromJson`. Throws a `Mismatch`. */
class NodeReader {
  readonly #cells = new CellReader();

  read(declared: Type, node: XmlNode): unknown {
    const type = required(declared);
    if (node.isNil) return null;
    if (node.isJson) return parseText(node.text);
    if (type.kind === 'union' && node.children.length > 0) return this.#variant(type, node);
    if (type.kind === 'struct') return this.#struct(type, node);
    if (type.kind === 'array') return this.#items(type.element, onlyChildren(type, node));
    if (type.kind === 'map') return this.#map(type, node);
    if (node.children.length > 0) {
      if (type.kind !== 'json') throw unexpected(type, `<${node.children[0]?.name}>`);
      return this.#members(
        byName(membersOf(node), (name) => name),
        (nodes) => (nodes.length === 1 ? this.read(type, nodes[0] as XmlNode) : this.#items(type, nodes)),
      );
    }
    const json = this.#cells.read(declared, node.text);
    if (json instanceof Mismatch) throw json;
    return json;
  }

  #struct(type: StructType, node: XmlNode): unknown {
    const find = fieldFinder(type.fields);
    const members = byName(membersOf(node), (name) => find(name)?.name ?? name);
    const json = this.#members(members, (nodes, name) => this.#field(type.fields.get(name)?.type ?? JSON_TYPE, nodes));
    for (const field of type.fields.values()) {
      if (members.has(field.name) || field.default !== undefined) continue;
      if (acceptsNull(field.type) || field.type.kind === 'array') put(json, field.name, field.type.kind === 'array' ? [] : null);
    }
    return json;
  }

  /** Reads a field from the nodes with its name. An array may be one such element per item, or one wrapper element around all items. */
  #field(declared: Type, nodes: readonly XmlNode[]): unknown {
    const type = required(declared);
    const [first, second] = nodes as [XmlNode, XmlNode?];
    if (type.kind === 'array' && (second !== undefined || !(first.isNil || isWrapper(required(type.element), first))))
      return this.#items(type.element, nodes);
    if (second !== undefined && type.kind !== 'json') throw new Mismatch(`the element occurs ${nodes.length} times, but is no array`);
    return second === undefined ? this.read(declared, first) : this.#items(type, nodes);
  }

  #map(type: MapType, node: XmlNode): unknown {
    const children = onlyChildren(type, node);
    const hasEntries = children.every((child) => child.name === 'entry' && child.children.map(({ name }) => name).join() === 'key,value');
    const pairs = children.map((child, at) => {
      const [key, value] = (hasEntries ? child.children : [{ name: 'key', text: child.name, children: [] }, child]) as [XmlNode, XmlNode];
      return withPathStep(type.key.kind === 'string' ? key.text : at, () => [this.read(type.key, key), this.read(type.value, value)]);
    });
    if (type.key.kind !== 'string') return pairs;
    if (new Set(pairs.map(([key]) => key)).size < pairs.length) throw new Mismatch('the map has a key twice');
    return Object.fromEntries(pairs);
  }

  #variant(union: UnionType, node: XmlNode): unknown {
    const [child, another] = onlyChildren(union, node) as [XmlNode, XmlNode?];
    const branch = another === undefined ? union.branches.find(({ name }) => name === child.name) : undefined;
    if (branch === undefined) throw unexpected(union, `<${child.name}>`);
    return { [branch.name]: withPathStep(branch.name, () => this.read(branch.type, child)) };
  }

  #items(element: Type, nodes: readonly XmlNode[]): unknown[] {
    return nodes.map((node, at) => withPathStep(at, () => this.read(element, node)));
  }

  #members(members: ReadonlyMap<string, readonly XmlNode[]>, read: (nodes: readonly XmlNode[], name: string) => unknown): object {
    return Object.fromEntries(Array.from(members, ([name, nodes]) => [name, withPathStep(name, () => read(nodes, name))]));
  }
}

function isWrapper(element: Type, { text, children }: XmlNode): boolean {
  if (text.trim() !== '') return false;
  const find = element.kind === 'struct' ? fieldFinder(element.fields) : () => undefined;
  return children.every(({ name }) => find(name) === undefined && name === children[0]?.name);
}

/** Returns a node's children, plus its own text as the member `value`, as in `<price currency="EUR">9.90</price>`. */
function membersOf({ text, children }: XmlNode): readonly XmlNode[] {
  return text.trim() === '' ? children : [...children, { name: 'value', text, children: [] }];
}

function onlyChildren(type: Type, { text, children }: XmlNode): readonly XmlNode[] {
  if (text.trim() !== '') throw unexpected(type, text.trim());
  return children;
}

function byName(nodes: readonly XmlNode[], nameOf: (name: string) => string): Map<string, XmlNode[]> {
  const groups = new Map<string, XmlNode[]>();
  for (const node of nodes) {
    const name = nameOf(node.name);
    groups.getOrInsert(name, []).push(node);
  }
  return groups;
}

function withPathStep<Result>(step: PathStep, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw within(step, error);
  }
}
