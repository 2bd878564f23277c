/** Writes a JSON object or array with sorted properties and no spaces. These texts are keys of stored state, so they must never change. */
import { type JsonNode, JsonNumber, parseTree, printJson } from '../../base/json/tree.ts';
import { bytesOf, isAscii, textOf, utf8Of } from './binary.ts';

const CONTAINER = /^\s*[[{]/;
/** Matches a property's name with its colon, or a value that is not an object or an array. */
const TOKEN = /"(?:[^"\\]|\\.)*"(\s*:)?|[\w.+-]+/g;
const ESCAPED_STRING = /^"[^\\]*\\/;
const MAX_DEPTH = 100;
/** Numbers up to this length are normalized through a double, which represents them without loss. Longer ones stay as they are. */
const EXACT_CHARS = 15;
/** Matches the strings, integers and literals that are already in canonical form. */
const PLAIN_VALUE = /("[ !#-[\]-~]*"|-?[1-9]\d*|0|true|false|null)/.source;
const MAX_TEMPLATES = 8;
const MAX_TEMPLATE_CHARS = 200;

export function isContainer(spelling: string): boolean {
  return CONTAINER.test(spelling);
}

/** Replaces each string, number and literal value in a JSON text. Property names stay. */
export function withValues(spelling: string, replace: (value: string) => string): string {
  return spelling.replace(TOKEN, (token, colon) => (colon === undefined ? replace(token) : token));
}

/**
 * Returns the canonical form of a JSON text: sorted properties and no spaces. Input and result are binary strings, with one character for
 * each byte. Anything but a JSON object, array or string is returned unchanged.
 */
export function canonicalJson(spelling: string): string {
  if (!CONTAINER.test(spelling) && !ESCAPED_STRING.test(spelling)) return spelling;
  try {
    return utf8Of(printJson(sorted(parseTree(isAscii(spelling) ? spelling : textOf(bytesOf(spelling)), MAX_DEPTH))));
  } catch {
    return spelling;
  }
}

function sorted(node: JsonNode): JsonNode {
  if (Array.isArray(node)) return node.map(sorted);
  if (node instanceof Map) return new Map([...node.keys()].sort().map((name) => [name, sorted(node.get(name) as JsonNode)]));
  const isExact = node instanceof JsonNumber && node.text.length <= EXACT_CHARS && Number.isFinite(Number(node.text));
  return isExact ? new JsonNumber(String(Number(node.text))) : node;
}

/**
 * A faster {@link canonicalJson}. The keys of a topic mostly differ only in their values, so it learns a regular expression for each
 * layout, and rearranges the matched values without parsing.
 */
export class JsonTemplates {
  readonly #templates: { readonly shape: string; readonly pattern: RegExp; readonly parts: readonly string[] }[] = [];

  canonical(spelling: string): string {
    for (const { pattern, parts } of this.#templates) {
      const match = pattern.exec(spelling);
      if (match === null) continue;
      let text = parts[0] as string;
      for (let at = 1; at < parts.length; at += 2) text += (match[Number(parts[at])] as string) + parts[at + 1];
      return text;
    }
    if (!isContainer(spelling)) return canonicalJson(spelling);
    if (this.#templates.length < MAX_TEMPLATES && spelling.length < MAX_TEMPLATE_CHARS && !spelling.includes('\0')) this.#learn(spelling);
    return canonicalJson(spelling);
  }

  /** Returns true only if the text matches a learned template, and so differs from an earlier text only in its values. */
  knows(spelling: string): boolean {
    return this.#templates.some(({ pattern }) => pattern.test(spelling));
  }

  #learn(spelling: string): void {
    const shape = withValues(spelling, () => '\0');
    if (this.#templates.some((known) => known.shape === shape)) return;
    let count = 0;
    const numbered = withValues(spelling, () => String(++count));
    try {
      JSON.parse(numbered);
    } catch {
      return;
    }
    const pattern = new RegExp(`^${shape.split('\0').map(RegExp.escape).join(PLAIN_VALUE)}$`);
    // `parts` alternates between literal text and the number of the pattern's group to insert.
    this.#templates.push({ shape, pattern, parts: withValues(canonicalJson(numbered), (group) => `\0${group}\0`).split('\0') });
  }
}
