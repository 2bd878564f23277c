/** The rules by which a database compares the texts of a type or a collation. */
import { byIdentity } from '../../base/cache.ts';
import type { NativeText } from '../../values/native-text.ts';
import { RowError } from '../errors.ts';
import { rankedText } from '../expressions/code-points.ts';
import type { SqlType } from '../types.ts';
import { addressKey } from './addresses.ts';
import { clockKey, clockText, intervalKey, parseClock } from './durations.ts';
import { mysqlCollation, withoutPadding } from './mysql.ts';
import type { TextRules } from './text-rules.ts';

export const MYSQL = 'mysql:';
const PLAIN: TextRules = {};

/** The types that have no collation. Any other type without rules is one that SQL cannot compare. */
const OF_TYPES = new Map<string | undefined, TextRules>([
  ['uuid', { literal: (text) => hexGroups(text.replace(/^\{(.*)\}$/, '$1'), [8, 4, 4, 4, 12], '-') }],
  ['macaddr', { literal: (text) => hexGroups(text, [2, 2, 2, 2, 2, 2], ':') }],
  ['macaddr8', { literal: (text) => hexGroups(text, [2, 2, 2, 2, 2, 2, 2, 2], ':') }],
  ['mariadb-uuid', { literal: (text) => hexGroups(text, [8, 4, 4, 4, 12], '-'), lacks: 'order' }],
  ['inet', keyedBy(addressKey)],
  ['interval', keyedBy(intervalKey)],
  ['time', { sortKey: keyedBy(clockKey).sortKey, literal: (text) => clockKey(text) && clockText(parseClock(text) as bigint) }],
  ['ltree', { lacks: 'order' }],
]);

/** PostgreSQL's types that change a text before its collation compares it. */
const PREPARATIONS = new Map<string | undefined, Pick<TextRules, 'fold'> & { readonly identity: (text: string) => string }>([
  ['bpchar', { identity: (text) => withoutPadding(text) }],
  ['citext', { identity: lowerCase, fold: lowerCase }],
  ['ascii-citext', { identity: asciiLowerCase, fold: asciiLowerCase }],
]);

export function nativeOf(type: SqlType): NativeText | undefined {
  return type.kind === 'STRING' ? type.native : undefined;
}

export function rulesOf(type: SqlType): TextRules {
  const native = nativeOf(type);
  return native === undefined ? PLAIN : rulesOfNative(native);
}

/** Whether values of the type, or their parts, can be equal although their texts differ. */
export function hasSpellings(type: SqlType): boolean {
  if (type.kind === 'ARRAY') return hasSpellings(type.element);
  return type.kind === 'STRUCT' ? type.fields.some((field) => hasSpellings(field.type)) : rulesOf(type).identity !== undefined;
}

/** Whether a collation applies to the type. */
export function takesCollation(type: string | undefined): boolean {
  return type === undefined || PREPARATIONS.has(type);
}

/** Returns a text without the labels of MySQL's enum or set. They order only the column itself, in ORDER BY. */
export function withoutMysqlLabels(native: NativeText): NativeText {
  return native.labels !== undefined && native.collation?.startsWith(MYSQL) ? { collation: native.collation } : native;
}

/** Returns the rules of a value that may come from either of two texts, or is compared with both. */
export function commonNative(a: NativeText | undefined, b: NativeText | undefined): NativeText | undefined {
  if (a === undefined || b === undefined) {
    const only = a ?? b;
    return only && withoutMysqlLabels(only);
  }
  const one = withoutMysqlLabels(a);
  const other = withoutMysqlLabels(b);
  const collation = commonCollation(one.collation, other.collation);
  if (one.type !== undefined && other.type !== undefined && one.type !== other.type) return { collation };
  // An enum only gains labels, so the longer list is the newer one.
  const labels = (other.labels?.length ?? 0) > (one.labels?.length ?? 0) ? other.labels : one.labels;
  return { type: one.type ?? other.type, labels, collation };
}

function commonCollation(a: string | undefined, b: string | undefined): string | undefined {
  if (a === undefined || b === undefined || a === b) return a ?? b;
  // As in MySQL, a binary collation wins. PostgreSQL's deterministic ones have no equality of their own, so they lose.
  const rankOf = (name: string) => (name === 'C' ? 3 : name.endsWith('_bin') ? 2 : name.startsWith('postgresql:') ? 0 : 1);
  if (rankOf(a) !== rankOf(b)) return rankOf(a) > rankOf(b) ? a : b;
  return rankOf(a) !== 1 || rulesOfCollation(a) === rulesOfCollation(b) ? a : `mixed:${collationName(a)} and ${collationName(b)}`;
}

export function collationName(collation: string): string {
  return collation.slice(collation.indexOf(':') + 1);
}

const rulesOfNative = byIdentity(({ type, labels, collation }: NativeText): TextRules => {
  const collated = rulesOfCollation(collation);
  if (labels !== undefined) {
    const isMysql = collation?.startsWith(MYSQL) === true;
    return { ...(isMysql && collated), sortKey: type === 'set' ? setKeyOf(labels) : labelKeyOf(isMysql ? ['', ...labels] : labels) };
  }
  if (type === undefined) return collated;
  const prepared = PREPARATIONS.get(type);
  if (prepared === undefined) return OF_TYPES.get(type) ?? { lacks: 'equality' };
  const { identity = String, sortKey = rankedText, lacks } = collated;
  return {
    identity: collated.identity === undefined ? prepared.identity : (text) => identity(prepared.identity(text)),
    sortKey: (text) => sortKey(prepared.identity(text)),
    fold: collated.fold ?? prepared.fold,
    lacks,
  };
});

export function rulesOfCollation(collation: string | undefined): TextRules {
  if (collation === undefined || collation === 'C') return PLAIN;
  // The order of a locale depends on the server's C library and on its version.
  if (collation.startsWith('postgresql:')) return { lacks: 'order' };
  return (collation.startsWith(MYSQL) ? mysqlCollation(collationName(collation)) : undefined) ?? { lacks: 'equality' };
}

function labelKeyOf(labels: readonly string[]): (text: string) => string {
  const keys = new Map(labels.map((label, at) => [label, String.fromCharCode(at)]));
  return (text) => keys.get(text) ?? unknownLabel();
}

/** A set sorts as the number that has one bit for each label, with the first label as the lowest. */
function setKeyOf(labels: readonly string[]): (text: string) => string {
  const fromHighest = labels.toReversed();
  return (text) => {
    const members = text === '' ? [] : text.split(',');
    if (!members.every((member) => labels.includes(member))) unknownLabel();
    return fromHighest.map((label) => Number(members.includes(label))).join('');
  };
}

function unknownLabel(): never {
  throw new RowError('A value is none of the labels that its enum had when the query was planned. Run the statement again.');
}

/** Returns the rules of a type whose values have a key that says both which are equal and how they sort. */
function keyedBy(keyOf: (text: string) => string | undefined): TextRules {
  return {
    identity: (text) => keyOf(text) ?? `?${text}`,
    sortKey(text) {
      const key = keyOf(text);
      if (key === undefined) throw new RowError('A value cannot be ordered, because SQL cannot read it as its type.');
      return key;
    },
    literal: (text) => keyOf(text) && text,
  };
}

/** Rewrites hexadecimal digits in lower case, in groups of the given lengths. */
function hexGroups(text: string, lengths: readonly number[], separator: string): string | undefined {
  const groups = new RegExp(`^${lengths.map((length) => `([\\da-f]{${length}})`).join('')}$`);
  return groups.exec(text.toLowerCase().replace(/[-:.]/g, ''))?.slice(1).join(separator);
}

/** Lowers each character by itself, as the C library does. `toLowerCase` alone has other results for these two. */
function lowerCase(text: string): string {
  return text.replaceAll('Σ', 'σ').replaceAll('İ', 'i').toLowerCase();
}

function asciiLowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
