/** Short forms of trees and refusals, for tables of cases. */
import { type Place, SqlError } from '../../../src/sql/errors.ts';
import type { Expression, Query } from '../../../src/sql/syntax/tree.ts';
import { partsOf } from '../../../src/sql/syntax/walk.ts';

/** Returns the tree without its places and undefined fields. */
export function withoutPlaces(tree: unknown): unknown {
  return JSON.parse(JSON.stringify(tree, (key, value) => (key === 'start' || key === 'end' ? undefined : value)));
}

/** Writes a tree in prefix form, as `(+ A (* B 2))`. */
export function outline(node: Expression | Query): string {
  const parts = partsOf(node).map(outline);
  if (!('kind' in node)) return `(query ${parts.join(' ')})`;
  if (node.kind === 'column') return node.source === undefined ? node.name : `${node.source}.${node.name}`;
  if (node.kind === 'null') return 'null';
  if ('text' in node) return node.text;
  if ('value' in node) return JSON.stringify(node.value);
  if (node.kind === 'field') parts.push(node.field.name);
  return `(${['operator' in node ? node.operator : node.kind === 'call' ? node.name : node.kind, ...parts].join(' ')})`;
}

export function textAt(text: string, { start, end }: Place): string {
  return text.slice(start, end);
}

/** Returns the message of the refusal, and the text that it marks. */
export function refusalOf(text: string, parse: (text: string) => unknown): { message: string; marked: string | undefined } {
  try {
    parse(text);
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    return { message: error.message, marked: error.place && textAt(text, error.place) };
  }
  throw new Error('The text was accepted.');
}
