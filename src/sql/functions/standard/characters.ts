/** PostgreSQL counts the code points of a text, where JavaScript counts UTF-16 units. */

const SURROGATE = /[\ud800-\udbff]/;
const widthAt = (text: string, at: number) => ((text.codePointAt(at) as number) > 0xffff ? 2 : 1);

export function characterCount(text: string): number {
  if (!SURROGATE.test(text)) return text.length;
  let count = 0;
  for (let at = 0; at < text.length; at += widthAt(text, at)) count++;
  return count;
}

/** Returns how many UTF-16 units the first characters have. */
export function unitsOf(text: string, characters: number): number {
  let at = 0;
  for (let left = characters; left > 0 && at < text.length; left--) at += widthAt(text, at);
  return at;
}

/** The positions count from 0. What lies outside the text is left out. */
export function charactersBetween(text: string, start: number, end?: number): string {
  return text.slice(unitsOf(text, start), end === undefined ? end : unitsOf(text, end));
}

/** Maps each character by itself to one other, as the locale C.UTF-8 does. So `ß` stays. */
export function upperCase(text: string): string {
  const upper = text.toUpperCase();
  if (upper.length === text.length) return upper;
  return text.replace(/\p{CWU}/gu, (each) => (each.toUpperCase().length === each.length ? each.toUpperCase() : each));
}

/** See {@link upperCase}. JavaScript treats only these two characters otherwise. */
export function lowerCase(text: string): string {
  return text.replace(/[İΣ]/g, (each) => (each === 'Σ' ? 'σ' : 'i')).toLowerCase();
}
