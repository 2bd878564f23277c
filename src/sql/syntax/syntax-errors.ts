/** Says what is wrong when the parser meets a token that it cannot use. */
import { SqlError, suggestion } from '../errors.ts';
import { decodeEscapes } from './escapes.ts';
import { RESERVED_WORDS } from './keywords.ts';
import type { Token } from './lexer.ts';

/** Where the parser stands, and what it has tried there: keywords, symbols and phrases such as "a name". */
export interface ParseAttempt {
  readonly token: Token;
  readonly expected: readonly string[];
}

export const END_OF_TEXT = 'the end of the statement';

export const PSQL_ADVICE =
  "A backslash starts no command here. For psql's \\dt write SHOW TOPICS; SHOW STREAMS; or SHOW TABLES; and for \\d name write DESCRIBE name;";

/** Maps words and symbols of other SQL dialects to an error message that says what to write instead. */
const ALTERNATIVES = new Map([
  ['UPDATE', 'There is no UPDATE. To replace a row of a table, use INSERT INTO … VALUES with the same key.'],
  ['MERGE', 'There is no MERGE. INSERT INTO … VALUES adds a row to a table, or replaces the row with the same key.'],
  ['TRUNCATE', 'There is no TRUNCATE. Use DELETE FROM for the rows of a table.'],
  ['REFRESH', 'There is no REFRESH, because a view stays up to date. To change it, use CREATE OR REPLACE MATERIALIZED VIEW.'],
  ['TABLESAMPLE', 'There is no TABLESAMPLE. Write WHERE RANDOM() < 0.01.'],
  ['TOP', 'There is no TOP. Put LIMIT at the end of the query.'],
  ['SPOOL', 'SPOOL is a command of the shell. Type it in `flotilla sql`, or redirect the output to a file.'],
  ['==', 'There is no == operator. Compare with a single =.'],
  ['=>', 'A lambda can only be the argument of a function, as in TRANSFORM(items, x => x + 1). To compare, write >=.'],
]);

/**
 * Keyword operators to suggest for a misspelled word. The parser does not list them among the expected tokens, because they may follow any
 * value.
 */
const OPERATOR_WORDS = ['AND', 'BETWEEN', 'LIKE'];
const SHOWN_CHARS = 40;

/**
 * Builds the error for an unexpected token. `alias` is the previous token, if the parser took it for an alias without AS. That may be the
 * real mistake, as in `SELECT a FORM b`.
 */
export function unexpectedTokenError(attempt: ParseAttempt, alias: ParseAttempt | undefined): SqlError {
  const suspects = alias === undefined ? [attempt] : [alias, attempt];
  for (const { token } of suspects) {
    const alternative = token.kind === 'word' || token.kind === 'symbol' ? ALTERNATIVES.get(token.value) : undefined;
    if (alternative !== undefined) return new SqlError(alternative, token);
  }
  const { token, expected } = suspects.find((each) => nearestKeyword(each) !== '') ?? attempt;
  const advice = nearestKeyword({ token, expected }) || adviceFor(attempt);
  const wanted = [...new Set(expected)].map((each) => (/^\w/.test(each) ? each : `"${each}"`));
  const list = wanted.length > 1 ? `${wanted.slice(0, -1).join(', ')} or ${wanted.at(-1)}` : wanted.join('');
  return new SqlError(`Expected ${list}, but found ${describeToken(token)}.${advice}`, token);
}

function nearestKeyword({ token, expected }: ParseAttempt): string {
  if (token.kind !== 'word' || token.value.length < 3 || RESERVED_WORDS.has(token.value)) return '';
  const keywords = expected.filter((each) => /^[A-Z]/.test(each)).map((each) => each.replace(/ .*/, ''));
  if (keywords.includes(token.value)) return '';
  return suggestion(token.value, keywords) || (token.value.length > 3 ? suggestion(token.value, OPERATOR_WORDS) : '');
}

function adviceFor({ token, expected }: ParseAttempt): string {
  const wantsName = expected.some((each) => / (?:name|alias|expression)$/.test(each));
  if (token.kind === 'word' && RESERVED_WORDS.has(token.value) && wantsName) {
    return ` It is a reserved word. To use it as a name, put it in backticks: \`${token.value}\`.`;
  }
  if (token.kind === 'string' && wantsName) return ' Single quotes make a string. A name goes in backticks.';
  const wantsString = expected.some((each) => each === 'a string' || each === 'a literal');
  return wantsString && (token.kind === 'word' || token.kind === 'quoted') ? ' A string goes in single quotes.' : '';
}

function describeToken({ kind, text }: Token): string {
  if (text === '') return END_OF_TEXT;
  if (kind === 'symbol') return `"${text}"`;
  return (text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}…` : text).replace(/\p{Cc}/gu, ' ');
}

/** Returns the error message for a token that is invalid in any statement, or undefined for a valid token. */
export function describeFlaw({ kind, text, value, isUnfinished }: Token): string | undefined {
  if (isUnfinished && kind === 'comment') return 'This comment does not end. Close it with */.';
  if (isUnfinished && kind === 'string') return "This string does not end. Close it with ', and write a quote inside it as ''.";
  if (isUnfinished) return `This name does not end. Close it with ${text.charAt(0)}.`;
  if (kind === 'quoted' && value === '') return "A name cannot be empty. An empty string is written ''.";
  if (kind === 'string' && !text.startsWith("'") && decodeEscapes(text.slice(2, -1)) === undefined)
    return 'An escape in this string is no character. Write one beyond ASCII with four digits, as in \\u00e9.';
  if (kind !== 'invalid') return undefined;
  if (/[‘’‚‛“”„‟´«»]/.test(text)) return `${text} is a typographic quote. Use the straight ' for a string, and a backtick for a name.`;
  if (text === '\\') return PSQL_ADVICE;
  const code = `U+${(text.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
  const character = /\p{C}/u.test(text) ? code : `${text} (${code})`;
  return `The character ${character} has no meaning here. If it is part of a name, put the name in backticks.`;
}
