/** Values as text, as CAST to STRING writes them. */
import { doubleText } from '../../java/numbers.ts';
import type { SqlType, Struct, Value } from '../types.ts';
import type { ValueMap } from './compare.ts';
import { hoursText, intervalText } from './intervals.ts';
import { spacedTimestampText } from './iso-times.ts';
import { jsonbText, keyOrderOf, parseJsonTree, unquotedJson } from './json-values.ts';
import { checkLength } from './limits.ts';
import { numericText } from './numerics.ts';
import { dateText, timestampText, timeText } from './times.ts';

/**
 * Returns the function that formats values of a type. Null becomes `null`, and bytes base64. The function throws a RowError if the text
 * would be too long.
 */
export function textOf(type: SqlType): (value: Value) => string {
  const write = writerOf(type);
  return (value) => (value === null ? 'null' : write(value as never));
}

function writerOf(type: SqlType): (value: never) => string {
  switch (type.kind) {
    case 'DOUBLE':
      return doubleText;
    case 'NUMERIC':
      return numericText;
    case 'INTERVAL':
      return intervalText;
    case 'BYTES':
      return (bytes: Uint8Array) => bytes.toBase64();
    case 'DATE':
      return dateText;
    case 'TIME':
      return timeText;
    case 'TIMESTAMP':
      return timestampText;
    case 'ARRAY': {
      const text = textOf(type.element);
      return (items: Value[]) => formatList('[', items, text, ', ', ']');
    }
    case 'MAP': {
      const keyText = textOf(type.key);
      const valueText = textOf(type.value);
      return (map: ValueMap) => formatList('{', map, ([key, value]) => `${keyText(key)}=${valueText(value)}`, ', ', '}');
    }
    case 'STRUCT': {
      const fields = type.fields.map(({ name, type }) => ({ name, text: textOf(type) }));
      return (struct: Struct) => {
        const present = fields.filter(({ name }) => struct[name] !== null);
        return formatList('Struct{', present, ({ name, text }) => `${name}=${text(struct[name] as Value)}`, ',', '}');
      };
    }
    default:
      return String;
  }
}

/** Writes a value as PostgreSQL's cast to text does. */
export function standardTextOf(type: SqlType): (value: Value) => string {
  const write = standardWriterOf(type);
  return (value) => (value === null ? 'null' : write(value as never));
}

function standardWriterOf(type: SqlType): (value: never) => string {
  switch (type.kind) {
    case 'DOUBLE':
      return standardDoubleText;
    case 'BYTES':
      return (bytes: Uint8Array) => {
        checkLength(2 * bytes.length);
        return `\\x${bytes.toHex()}`;
      };
    case 'TIME':
      return hoursText;
    case 'TIMESTAMP':
      return (ms: number) => spacedTimestampText(ms) + (type.isLocal ? '' : '+00');
    case 'JSON':
      return (json: string) => (type.isGuessed ? (unquotedJson(json) ?? json) : jsonbText(parseJsonTree(json), keyOrderOf(type)));
    case 'ARRAY': {
      const { kind } = type.element;
      const text = kind === 'BOOLEAN' ? (truth: Value) => (truth ? 't' : 'f') : standardTextOf(type.element);
      const write = (item: Value) => (item === null ? 'NULL' : kind === 'ARRAY' ? text(item) : itemText(text(item)));
      return (items: Value[]) => formatList('{', items, write, ',', '}');
    }
    default:
      return writerOf(type);
  }
}

function itemText(text: string): string {
  return /^(?:null)?$|[{}",\\ \t-\r]/i.test(text) ? `"${text.replace(/["\\]/g, '\\$&')}"` : text;
}

function standardDoubleText(value: number): string {
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  return Math.abs(value) >= 1e-4 && Math.abs(value) < 1e15 ? String(value) : value.toExponential().replace(/(e.)(\d)$/, '$10$2');
}

export function formatList<Item>(
  open: string,
  items: Iterable<Item>,
  write: (item: Item) => string,
  separator: string,
  close: string,
): string {
  let text = open;
  let before = '';
  for (const item of items) {
    text += before + write(item);
    before = separator;
    checkLength(text.length + close.length);
  }
  return text + close;
}

const SHOWN_CHARS = 60;

/** Quotes a string for a message, and cuts a long one. */
export function quoted(text: string): string {
  return `'${text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}…` : text}'`;
}
