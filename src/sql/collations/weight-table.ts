/**
 * The weights of a collation with one level: two texts compare as the lists of their characters' weights do.
 *
 * A table is a list of runs, which cover the characters from U+0000 on. `5+a.b` is five characters, of which the first has the weights
 * `a` and `b`, and each further one adds 1 to the last weight. With `=`, all have the same weights. Without a count, a run has one
 * character. Numbers are in base 36. Characters beyond the table have the weights of its last one.
 *
 * After the runs come the contractions. `a.b:c` says that the sequence of the characters `a` and `b` has the weight `c`.
 */

const RUN = /(?:(\w+)([+=]))?(\S*)/;
const NOT_ASCII = /[^\0-\x7f]/;
/** The characters below this are looked up only once. */
const CACHED_POINTS = 0x3000;

export class WeightTable {
  /** Each run's first character, its weights as UTF-16 code units, and whether they rise. */
  readonly #runs: { readonly start: number; readonly weights: string; readonly rises: boolean }[] = [];
  readonly #contractions = new Map<string, string>();
  /** Matches the longest contraction, as a group. Undefined if there are none. */
  readonly #contraction: RegExp | undefined;
  readonly #last: number;
  readonly #cached: string[];
  /** The first character with each list of weights, for those characters that {@link fold} has seen. */
  readonly #firstSeen = new Map<string, string>();

  constructor(table: string) {
    let start = 0;
    for (const word of table.trim().split(/\s/)) {
      const [sequence = '', contracted] = word.split(':');
      if (contracted !== undefined) {
        this.#contractions.set(String.fromCodePoint(...numbersOf(sequence)), String.fromCharCode(...numbersOf(contracted)));
        continue;
      }
      const [, count = '1', sign, digits = ''] = RUN.exec(word) ?? [];
      this.#runs.push({ start, weights: String.fromCharCode(...numbersOf(digits)), rises: sign === '+' });
      start += Number.parseInt(count, 36);
    }
    const sequences = [...this.#contractions.keys()].sort((a, b) => b.length - a.length);
    this.#contraction = sequences.length === 0 ? undefined : new RegExp(`(${sequences.join('|')})`);
    this.#last = start - 1;
    this.#cached = Array.from({ length: CACHED_POINTS }, (_, point) => this.#lookUp(point));
  }

  /** Returns the weights of a text, as one UTF-16 code unit each. */
  weightsOf(text: string): string {
    if (this.#contraction === undefined || !NOT_ASCII.test(text)) return this.#weightsOfEach(text);
    const parts = text.split(this.#contraction);
    return parts.map((part) => this.#contractions.get(part) ?? this.#weightsOfEach(part)).join('');
  }

  #weightsOfEach(text: string): string {
    let weights = '';
    for (let at = 0; at < text.length; at++) {
      const point = text.codePointAt(at) as number;
      if (point > 0xffff) at++;
      weights += this.#cached[point] ?? this.#lookUp(point);
    }
    return weights;
  }

  /** Replaces each character by one that stands for all characters with its weights. The choice may differ between processes. */
  fold(text: string): string {
    // The wildcards and the escape character of LIKE stand only for themselves.
    return text.replace(/[^%_\\]/gu, (character) => {
      const weights = this.weightsOf(character);
      const first = this.#firstSeen.get(weights) ?? character;
      this.#firstSeen.set(weights, first);
      return first;
    });
  }

  #lookUp(given: number): string {
    const point = Math.min(given, this.#last);
    const runs = this.#runs;
    let low = 0;
    for (let high = runs.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if ((runs[middle]?.start as number) <= point) low = middle;
      else high = middle - 1;
    }
    const { start, weights, rises } = runs[low] as (typeof runs)[number];
    return rises ? weights.slice(0, -1) + String.fromCharCode(weights.charCodeAt(weights.length - 1) + point - start) : weights;
  }
}

function numbersOf(digits: string): number[] {
  return digits === '' ? [] : digits.split('.').map((each) => Number.parseInt(each, 36));
}
