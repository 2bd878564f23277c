/** Formats user input for messages, showing both the value and its type. */
import { isDate } from './realms.ts';

const MAX_LENGTH = 60;
const MAX_NAMES = 5;
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u00a0]/gu;

/**
 * Describes any value in at most one line. Examples: `'paid' (a string)`, `5 (a number)`, `an object with vaule, kye`,
 * `a Promise: await it first`.
 */
export function formatValue(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'string') return `${quoted(value)} (a string)`;
  if (typeof value === 'number' || typeof value === 'boolean') return `${value} (a ${typeof value})`;
  if (typeof value === 'bigint') return `${value}n (a bigint)`;
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return value.length === 0 ? 'an empty array' : `an array of ${value.length}`;
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (isDate(value)) return `${Number.isNaN(value.getTime()) ? 'an invalid date' : value.toISOString()} (a Date)`;
  if (value instanceof Promise) return 'a Promise: await it first';
  return formatObject(value);
}

function formatObject(value: object): string {
  const { constructor: made } = value;
  const name = typeof made === 'function' && made !== Object && made.name !== '' ? made.name : undefined;
  const what = name === undefined ? 'an object' : `${/^[AEIOU]/.test(name) ? 'an' : 'a'} ${name}`;
  const fields = Object.keys(value);
  if (fields.length === 0) return name === undefined ? 'an empty object' : what;
  const names = fields.slice(0, MAX_NAMES).map((field) => field.slice(0, MAX_LENGTH));
  return `${what} with ${names.join(', ')}${fields.length > MAX_NAMES ? ', …' : ''}`;
}

/** Quotes the text, truncates it if it is long, and escapes invisible characters: `'\ufeffa\r'`. */
export function quoted(text: string): string {
  const cut = text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text;
  // A byte order mark or a carriage return is often the reason why the value was refused.
  return `'${printable(cut)}'`;
}

/** Escapes invisible characters, so that a terminal does not interpret them as commands. Does not truncate. */
export function printable(text: string): string {
  return text.replace(INVISIBLE, visible);
}

/**
 * Strips surrounding whitespace and one pair of quotes. Docker's --env-file, a .env file with Windows line endings, or another shell can
 * leave them in a value.
 */
export function unquoted(text: string): string {
  const trimmed = text.trim();
  return /^(["'])((?!\1).)*\1$/s.test(trimmed) ? trimmed.slice(1, -1) : trimmed;
}

function visible(character: string): string {
  const known = { '\t': '\\t', '\n': '\\n', '\r': '\\r' }[character];
  return known ?? `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
}

/** Formats untrusted text as the last argument of a suggested command: quoted, and after `--` if it looks like an option. */
export function shellArgument(text: string): string {
  return text.startsWith('-') ? `-- ${shellWord(text)}` : shellWord(text);
}

/**
 * Quotes the text as a single word for bash and zsh, for a command that the user may paste. The result has no invisible character, and no
 * backtick, which would end the command in a message.
 */
export function shellWord(text: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text)) return text;
  if (printable(text) === text && !text.includes('`')) return `'${text.replaceAll("'", "'\\''")}'`;
  const bytesOf = (character: string) => encodeURIComponent(character).replaceAll('%', '\\x');
  return `$'${text.replace(/[\\']/g, '\\$&').replace(INVISIBLE, bytesOf).replaceAll('`', bytesOf)}'`;
}

/** Formats a count with its noun in the singular or plural: `1 partition`, `2 partitions`. */
export function many(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a share from 0 to 1 as a percentage. */
export function percent(share: number): string {
  return `${Math.round(100 * share)}%`;
}

/** Names a few items in a sentence. */
export function listFew(items: readonly string[], shown = 5): string {
  const rest = items.length - shown;
  return rest > 0 ? `${items.slice(0, shown).join(', ')} and ${rest} more` : items.join(', ');
}

export function isOrAre(count: number): string {
  return count === 1 ? 'is' : 'are';
}
