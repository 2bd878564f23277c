/** The patterns of a schema. They run on RE2, which takes linear time. JavaScript's own engine can take exponential time. */
import type { RE2JS } from 're2js';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';

/** The limit for all patterns of one schema, in RE2 instructions. `a{1000}` has a thousand. Compiling takes about 4 µs per instruction. */
const MAX_SIZE = 50_000;
const MAX_LENGTH = 5000;
const TOKEN = /\\[pPu]\{[^{}]*\}|\\.|\[(?:\\.|[^\]\\])*\]?|\{\d+(?:,\d*)?\}|\(\?[=!]|./gs;

/** Called only for a schema with patterns, so that the SDK does not need the package for other schemas. */
export type LoadRe2 = () => typeof RE2JS;

interface Program {
  readonly regex: RE2JS;
  readonly mustMatch: boolean;
}

interface SizeBudget {
  left: number;
}

/** Holds each pattern of a schema once. */
export class Patterns {
  readonly #bySource = new Map<string, Pattern>();
  readonly #budget: SizeBudget = { left: MAX_SIZE };
  readonly #re2: LoadRe2;

  constructor(re2: LoadRe2) {
    this.#re2 = re2;
  }

  of(source: string): Pattern {
    const pattern = this.#bySource.get(source) ?? new Pattern(source, this.#budget, this.#re2());
    this.#bySource.set(source, pattern);
    return pattern;
  }

  /** Describes the first pattern that is invalid in both JavaScript and RE2, if there is one. */
  flaw(): string | undefined {
    return [...this.#bySource.values()].find((pattern) => !isJavaScript(pattern.source) && pattern.problem !== undefined)?.problem;
  }

  /** Throws INVALID_SCHEMA. */
  compileAll(): void {
    for (const { problem } of this.#bySource.values()) if (problem !== undefined) throw new FlotillaError('INVALID_SCHEMA', problem);
  }
}

/** Compiled on first use. */
export class Pattern {
  readonly source: string;
  readonly #budget: SizeBudget;
  readonly #re2: typeof RE2JS;
  #compiled: readonly Program[] | string | undefined;

  constructor(source: string, budget: SizeBudget, re2: typeof RE2JS) {
    this.source = source;
    this.#re2 = re2;
    this.#budget = budget;
  }

  /** The reason why the pattern cannot run, if there is one. */
  get problem(): string | undefined {
    const programs = this.#programs();
    return typeof programs === 'string' ? `The pattern ${quoted(this.source)} cannot be checked: ${programs}.` : undefined;
  }

  /** Returns undefined if the pattern cannot run. Before matching, it calls `spend` with the most steps that the match can take. */
  test(text: string, spend: (steps: number) => void): boolean | undefined {
    const programs = this.#programs();
    if (typeof programs === 'string') return undefined;
    return programs.every(({ regex, mustMatch }) => {
      spend(10 + text.length * (regex.re2().onepass === null ? regex.programSize() : 2));
      // `test` would keep up to 8 MB of states for each pattern.
      return regex.matcher(text).find() === mustMatch;
    });
  }

  #programs(): readonly Program[] | string {
    this.#compiled ??= this.#compile();
    return this.#compiled;
  }

  #compile(): readonly Program[] | string {
    if (this.source.length > MAX_LENGTH) return `it is longer than ${MAX_LENGTH} characters`;
    const tokens = this.source.match(TOKEN) ?? [];
    const size = sizeOf(tokens, /\(\?[a-z]*i/.test(this.source));
    if (size > this.#budget.left) return 'the patterns of the schema are too large together. Use maxLength instead of large counts';
    this.#budget.left -= size;
    try {
      return withoutLookaheads(tokens).map(({ source, mustMatch }) => ({
        regex: this.#re2.compile(translated(this.#re2, source)),
        mustMatch,
      }));
    } catch (error) {
      return `${(error as Error).message.slice(0, 200)} (RE2 has no backreference, no lookbehind, and lookahead only right after a leading ^)`;
    }
  }
}

function translated(re2: typeof RE2JS, source: string): string {
  return re2.translateRegExp(source.replaceAll('\\p{Letter}', '\\p{L}'));
}

function isJavaScript(source: string): boolean {
  try {
    new RegExp(source);
    return true;
  } catch {
    return false;
  }
}

/** Returns an upper estimate, because RE2 reports the size only after it has compiled the pattern. */
function sizeOf(tokens: readonly string[], ignoresCase: boolean): number {
  const outer: number[] = [];
  let size = 0;
  let last = 0;
  let tables = 0;
  for (const token of tokens) {
    tables += 20 * (token.match(/\\[pP]/g)?.length ?? 0);
    if (ignoresCase && token.startsWith('[')) tables += 2000 * (token.match(/-(?:\\[xu]|[\u0080-\uffff])/g)?.length ?? 0);
    if (token.startsWith('(')) {
      outer.push(size);
      size = 0;
    } else if (token === ')') {
      last = size + 2;
      size = (outer.pop() ?? 0) + last;
    } else if (/^\{\d/.test(token)) {
      const counts = token.slice(1, -1).split(',').map(Number);
      size += (last + counts.length - 1) * Math.min(1000, Math.max(...counts));
    } else {
      last = 1;
      size += 1;
    }
  }
  return 20 + tables + outer.reduce((sum, each) => sum + each, size);
}

/** `^(?=a)(?!b)c` matches if `^a` and `^c` do and `^b` does not. Patterns for passwords and addresses often begin so. */
function withoutLookaheads(tokens: readonly string[]): { readonly source: string; readonly mustMatch: boolean }[] {
  const whole = [{ source: tokens.join(''), mustMatch: true }];
  if (tokens[0] !== '^') return whole;
  const parts = [];
  let start = 1;
  let depth = 0;
  for (const [at, token] of tokens.entries()) {
    if (token === '|' && depth === 0) return whole;
    if (token.startsWith('(')) depth++;
    if (token !== ')' || --depth > 0 || (tokens[start] !== '(?=' && tokens[start] !== '(?!')) continue;
    if (/^[?*+{]/.test(tokens[at + 1] ?? '')) return whole;
    parts.push({ source: `^(?:${tokens.slice(start + 1, at).join('')})`, mustMatch: tokens[start] === '(?=' });
    start = at + 1;
  }
  return [...parts, { source: `^${tokens.slice(start).join('')}`, mustMatch: true }];
}
