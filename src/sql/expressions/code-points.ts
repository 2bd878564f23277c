/** Compares strings by code points, which is also the order of their UTF-8 bytes. JavaScript and Java compare UTF-16 code units instead. */

/**
 * Matches the characters that can sort differently by code point than by UTF-16 code unit. That happens only if both strings contain one.
 */
export const SORTED_APART = /[\ud800-\uffff]/;
const ALL_SORTED_APART = new RegExp(SORTED_APART, 'g');

/**
 * Maps a UTF-16 code unit to a rank that sorts in code point order, by moving surrogates above all other units. The mapping must not
 * change, because state stores hold these ranks.
 */
export function rankOfUnit(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

/** Returns a string whose UTF-16 code units sort as the text's code points do. */
export function rankedText(text: string): string {
  return text.replace(ALL_SORTED_APART, (unit) => String.fromCharCode(rankOfUnit(unit.charCodeAt(0))));
}

/** JavaScript's own order, in which texts go by their code units. */
export function comparePrimitives<T extends number | bigint | string>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

export function compareCodePoints(a: string, b: string): number {
  if (!SORTED_APART.test(a) || !SORTED_APART.test(b)) return comparePrimitives(a, b);
  const shared = Math.min(a.length, b.length);
  let at = 0;
  while (at < shared && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return Math.sign(at === shared ? a.length - b.length : rankOfUnit(a.charCodeAt(at)) - rankOfUnit(b.charCodeAt(at)));
}
