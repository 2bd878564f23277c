/** What somebody gave, as messages show it: the value as it was written, and what it is. */

const LONGEST = 60;
const MOST_NAMES = 5;
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u00a0]/gu;

/** `'paid' (a string)`, `5 (a number)`, `an object with vaule, kye`, `a Promise: await it first`. Never longer than a line, whatever was given. */
export function shown(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'string') return `${quoted(value)} (a string)`;
  if (typeof value === 'number' || typeof value === 'boolean') return `${value} (a ${typeof value})`;
  if (typeof value === 'bigint') return `${value}n (a bigint)`;
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return value.length === 0 ? 'an empty array' : `an array of ${value.length}`;
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (value instanceof Date) return `${Number.isNaN(value.getTime()) ? 'an invalid date' : value.toISOString()} (a Date)`;
  if (value instanceof Promise) return 'a Promise: await it first';
  return objectShown(value);
}

function objectShown(value: object): string {
  const { constructor: made } = value;
  const name = typeof made === 'function' && made !== Object && made.name !== '' ? made.name : undefined;
  const what = name === undefined ? 'an object' : `${/^[AEIOU]/.test(name) ? 'an' : 'a'} ${name}`;
  const fields = Object.keys(value);
  if (fields.length === 0) return name === undefined ? 'an empty object' : what;
  const names = fields.slice(0, MOST_NAMES).map((field) => field.slice(0, LONGEST));
  return `${what} with ${names.join(', ')}${fields.length > MOST_NAMES ? ', …' : ''}`;
}

/** The text between quotes, cut where it is long, with what can't be seen written out: `'\ufeffa\r'`. */
export function quoted(text: string): string {
  const cut = text.length > LONGEST ? `${text.slice(0, LONGEST)}…` : text;
  // A byte order mark or a carriage return is often the very reason why something was refused.
  return `'${printable(cut)}'`;
}

/** The whole text with what can't be seen written out, so that a terminal takes none of it for a command. */
export function printable(text: string): string {
  return text.replace(UNSEEN, visible);
}

/** Without the blanks and the one pair of quotes that docker's --env-file, a .env with Windows' line ends or another shell leave in a value. */
export function unquoted(text: string): string {
  const trimmed = text.trim();
  return /^(["'])((?!\1).)*\1$/s.test(trimmed) ? trimmed.slice(1, -1) : trimmed;
}

function visible(character: string): string {
  const known = { '\t': '\\t', '\n': '\\n', '\r': '\\r' }[character];
  return known ?? `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
}

/** Somebody else's text as the last argument of a command that is shown: no option, and with what can't be seen written as bash and zsh read it. */
export function shellArgument(text: string): string {
  const escaped = text.replace(/[\\']/g, '\\$&').replace(UNSEEN, (character) => encodeURIComponent(character).replaceAll('%', '\\x'));
  const word = printable(text) === text ? shellWord(text) : `$'${escaped}'`;
  return text.startsWith('-') ? `-- ${word}` : word;
}

/** The text as one word of a command that somebody pastes into a shell. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
