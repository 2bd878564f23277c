/** Numbered lines of one length, so that a file's size tells how many it holds. */

export const LINE_BYTES = 100;
const DIGITS = 10;
const WORDS = 'GET POST /orders /users /cart /search 200 404 302 berlin lagos lima osaka mobile web ok retry cached'.split(' ');
/** More text than a batch holds, so that compression finds no line twice. */
const TEXTS = 20_000;

let state = 1;
function random(bound: number): number {
  state = (state * 48_271) % 0x7fff_ffff;
  return state % bound;
}

function text(): string {
  const words = Array.from({ length: 14 }, () => ` ${WORDS[random(WORDS.length)]} ${random(1000)}`);
  return `${'0'.repeat(DIGITS)}${words.join('').slice(0, LINE_BYTES - DIGITS - 1)}\n`;
}

const texts = Buffer.from(Array.from({ length: TEXTS }, text).join(''));

/** Returns `count` lines, from the line with the number `first`. */
export function lines(first: number, count: number): Buffer {
  const bytes = Buffer.allocUnsafe(count * LINE_BYTES);
  for (let at = 0; at < count; at++) {
    const from = ((first + at) % TEXTS) * LINE_BYTES;
    texts.copy(bytes, at * LINE_BYTES, from, from + LINE_BYTES);
    for (let rest = first + at, digit = DIGITS - 1; rest > 0; rest = Math.floor(rest / 10))
      bytes[at * LINE_BYTES + digit--] = 0x30 + (rest % 10);
  }
  return bytes;
}

/** Returns the number of the first line that `copy` lacks. It may have repeats, and lines that a crash has cut. */
export function firstMissing(copy: string): number {
  const found = new Set(copy.split('\n'));
  let number = 0;
  while (found.has(lines(number, 1).toString('latin1', 0, LINE_BYTES - 1))) number++;
  return number;
}
