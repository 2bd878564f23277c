/** Parses PostgreSQL's text format of arrays and of hstore. */
import { UnfitValueError } from '../../common/debezium/codec.ts';

/** Parses the quoted string that starts at `start`. Returns its value, and the index after its closing quote. */
function readQuoted(text: string, start: number): [value: string, end: number] {
  let value = '';
  let from = start + 1;
  let at = from;
  for (; at < text.length && text[at] !== '"'; at++) {
    if (text[at] !== '\\') continue;
    value += text.slice(from, at);
    from = ++at;
  }
  return [value + text.slice(from, at), at + 1];
}

/** Reads `{a,"b c",NULL}`. @throws UnfitValueError for what a list cannot hold: several dimensions, or bounds as in `[0:1]={a,b}`. */
export function parseArray(text: string, delimiter = ',', type = 'its type'): (string | null)[] {
  if (text[0] === '[') throw new UnfitValueError(`an array whose first index is not 1. Add ${type} to text.types.`);
  if (text[1] === '{') throw new UnfitValueError(`an array with more than one dimension. Add ${type} to text.types.`);
  const elements: (string | null)[] = [];
  for (let at = 1; at < text.length - 1; at++) {
    if (text[at] === '"') {
      const [value, end] = readQuoted(text, at);
      elements.push(value);
      at = end;
    } else {
      const next = text.indexOf(delimiter, at);
      const value = text.slice(at, next);
      elements.push(value === 'NULL' ? null : value);
      at += value.length;
    }
  }
  return elements;
}

/** Reads `"a"=>"1", "b"=>NULL`. */
export function parseHstore(text: string): Map<string, string | null> {
  const entries = new Map<string, string | null>();
  for (let at = 0; at < text.length;) {
    const [key, arrow] = readQuoted(text, at);
    const [value, end] = text[arrow + 2] === '"' ? readQuoted(text, arrow + 2) : [null, arrow + '=>NULL'.length];
    entries.set(key, value);
    at = end + ', '.length;
  }
  return entries;
}
