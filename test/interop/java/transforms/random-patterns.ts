/** Random regular expressions and date patterns. */
import type { SeededRandom } from '../../../../src/testing/world/random.ts';

const ATOMS =
  String.raw`a a a b b . . A - \. \w \W \d \S \h \v [ab] [^a] [a-c] []a] [a-] [\w-.] [^\W1] [a-z&&[^b]] [^a[b]] [\Q.-\E] [A-b] ] }
  \Qa.\E \x61 \u0062 \0141 \n \cJ \x{1F600} é \p{Lower} \P{Upper} \p{Punct} \p{Alnum} \p{L} \pL \p{Lu} \p{IsLatin}`.split(/\s+/);
const PLACES = String.raw`^ $ $ \A \z \Z \b \B (?i) (?s) (?m) (?d) (?iu) (?-i)`.split(' ');
const MISTAKES = String.raw`( ) [ [b-a] \y a{2,1} (?<a_b>x) (?P<n>x) (?z) \p{Nothing} a{,2} (* \k<none>`.split(' ');
const REPEATS = ['*', '*', '+', '?', '?', '{2}', '{0,2}', '{1,}'];

const several = (random: SeededRandom, most: number, make: () => string) => Array.from({ length: random.below(most + 1) }, make);

export function randomMatch(random: SeededRandom) {
  let groups = 0;
  // A backreference shows that Java does not set a repeated group that can match only the empty text.
  const unrepeated: number[] = [];
  // Java keeps what a group captured in an attempt that then failed, if the group is repeated, atomic or in a lookaround.
  const sequence = (depth: number, mayCapture: boolean): string => several(random, 3, () => piece(depth, mayCapture)).join('');
  const piece = (depth: number, mayCapture: boolean): string => {
    if (random.chance(0.12)) return random.pick(PLACES);
    if (random.chance(0.05)) return `${random.pick(['(?<=', '(?<!'])}${random.pick(ATOMS)}${random.pick(['', 'a?', '|ab', '.{0,2}'])})`;
    if (unrepeated.length > 0 && random.chance(0.1)) return `\\${random.pick(unrepeated)}`;
    const repeat = random.chance(0.5) ? random.pick(REPEATS) + random.pick(['', '', '', '?', '+']) : '';
    if (depth > 2 || random.chance(0.65)) return random.pick(ATOMS) + repeat;
    const opening = random.pick([
      ...(mayCapture && !/.\+/.test(repeat) ? ['(', '(', '(', `(?<g${groups + 1}>`] : []),
      '(?:',
      '(?i:',
      '(?>',
      '(?=',
      '(?!',
    ]);
    const isCapturing = opening === '(' || opening.startsWith('(?<');
    if (isCapturing) groups++;
    if (isCapturing && repeat === '') unrepeated.push(groups);
    const inner = () => sequence(depth + 1, mayCapture && repeat === '' && (isCapturing || opening.endsWith(':')));
    return `${opening}${[inner(), ...several(random, 1, inner)].join('|')})${repeat}`;
  };
  const pattern = sequence(0, true) + random.pick(['', '.*', '.*?', '(?s).*']) + (random.chance(0.03) ? random.pick(MISTAKES) : '');
  const letters = /\\b/i.test(pattern) ? [...'aaabbA.-1 \n\r'] : [...'aaaabbbA.-1 \n\réÉ😀'];
  const replacement = `<${Array.from({ length: groups + 1 }, (_, group) => `$${group}`).join('|')}>`;
  return Array.from({ length: 4 }, () => ({ pattern, replacement, text: several(random, 5, () => random.pick(letters)).join('') }));
}

const USUAL_DATES = [
  "yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
  "yyyy-MM-dd'T'HH:mm:ss.SSSSSS'Z'",
  'yyyyMMddHHmmss',
  'EEE, d MMM yyyy HH:mm:ss Z',
  'EEE MMM dd HH:mm:ss zzz yyyy',
  "h 'o''clock' a, M/d/yy",
  "YYYY-'W'ww-u",
  'YYYY-MM-dd',
  'yyyy.DDD G',
];

export function randomDatePattern(random: SeededRandom): string {
  if (random.chance(0.3)) return random.pick(USUAL_DATES);
  const field = () => random.pick([...'GyyyYMMMLwWDddFEEuaHHkKhmsSzZX']).repeat(random.pick([1, 2, 2, 3, 4]));
  const literal = () =>
    random.chance(0.02) ? random.pick(["'", 'T']) : random.pick(['-', '-', ' ', ' ', ':', '/', '', "'T'", "''", "'a''b'", 'é']);
  return field() + several(random, 6, () => literal() + field()).join('');
}

/** Near the end of a year, near the start of the Gregorian calendar, or anywhere. */
export function randomTime(random: SeededRandom): number {
  const yearEnd = Date.UTC(1940 + random.below(120), 0, 1) + random.between(-7e8, 7e8);
  const reform = Date.UTC(1582, 9, 15) + random.between(-3e10, 1e10);
  return Math.floor(random.pick([yearEnd, yearEnd, random.between(0, 2e12), random.between(0, 2e12), reform, random.between(-1e14, 4e14)]));
}

/** Changes some numbers, zones or characters of a date, as wrong data does. */
export function damaged(random: SeededRandom, text: string): string {
  const zones = ['+0530', '-08:00', '-03', 'GMT', 'gmt+1:30', 'GMT+2', 'Z', '+2400', 'utc'];
  const changed = text
    .replace(/\+0000|UTC|Z/g, (zone) => (random.chance(0.5) ? random.pick(zones) : zone))
    .replace(/AD|BC/g, (era) => random.pick([era, 'Anno Domini', 'Before Christ']))
    .replace(/\d+/g, (digits) => (random.chance(0.15) ? random.pick(['0', '00', '46', '61', '-1', '-3', '400', ` ${digits}`]) : digits));
  return random.pick([changed, changed, changed, changed.toUpperCase(), `${changed} x`, changed.slice(0, -1), changed.replace(' ', '  ')]);
}
