/**
 * The patterns of a schema. They run on RE2, or on `Automaton` if RE2 refuses them. Both take linear time. JavaScript's own engine can take
 * exponential time.
 */
import type { RE2JS } from 're2js';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { Automaton } from './pattern-automaton.ts';
import { expandedSize, parsePattern } from './pattern-syntax.ts';

/** The limit for all patterns of one schema, in RE2 instructions. `a{1000}` has a thousand. Compiling takes about 4 µs per instruction. */
const MAX_SIZE = 50_000;
const MAX_LENGTH = 5000;
const TOKEN = /\\[pPu]\{[^{}]*\}|\\.|\[(?:\\.|[^\]\\])*\]?|\{\d+(?:,\d*)?\}|\(\?[=!]|./gs;

/** Loads RE2. It is called only for a schema with patterns, so that the SDK does not need the package for other schemas. */
export type LoadRe2 = () => typeof RE2JS;

/** Tests a text against a compiled pattern. It first reports the cost of the match to `spend`. */
type Matcher = (text: string, spend: (steps: number) => void) => boolean;

/** How many RE2 instructions the patterns of one schema may still use. */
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
    return this.#bySource.getOrInsertComputed(source, () => new Pattern(source, this.#budget, this.#re2()));
  }

  /** Describes the first pattern that cannot run, if there is one. */
  flaw(): string | undefined {
    return [...this.#bySource.values()].find((pattern) => pattern.problem !== undefined)?.problem;
  }

  /** Throws INVALID_SCHEMA if any pattern cannot run. */
  requireRunnable(): void {
    const flaw = this.flaw();
    if (flaw !== undefined) throw new FlotillaError('INVALID_SCHEMA', flaw);
  }
}

/** A regular expression of a schema. It is compiled on first use. */
export class Pattern {
  readonly source: string;
  readonly #re2: typeof RE2JS;
  /** Describes the size limit that the pattern exceeds, if any. */
  readonly #excess: string | undefined;
  #compiled: Matcher | string | undefined;

  constructor(source: string, budget: SizeBudget, re2: typeof RE2JS) {
    this.source = source;
    this.#re2 = re2;
    this.#excess = charge(source, budget);
  }

  /**
   * The reason why the pattern cannot run, or undefined if it can. To save time, this compiles the pattern only if `Automaton` could not
   * run it.
   */
  get problem(): string | undefined {
    if (this.#excess === undefined && typeof parsePattern(this.source) !== 'string') return undefined;
    const matcher = this.#matcher();
    return typeof matcher === 'string' ? `The pattern ${quoted(this.source)} cannot be checked: ${matcher}.` : undefined;
  }

  /** Returns undefined if the pattern cannot run. Before matching, it calls `spend` with the most steps that the match can take. */
  test(text: string, spend: (steps: number) => void): boolean | undefined {
    const matcher = this.#matcher();
    return typeof matcher === 'string' ? undefined : matcher(text, spend);
  }

  #matcher(): Matcher | string {
    this.#compiled ??= this.#excess ?? this.#compile();
    return this.#compiled;
  }

  #compile(): Matcher | string {
    try {
      return re2Matcher(this.#re2, this.source);
    } catch (error) {
      const parsed = parsePattern(this.source);
      if (typeof parsed !== 'string') return automatonMatcher(new Automaton(parsed));
      return isJavaScript(this.source) ? parsed : `${parsed} or of RE2 (${(error as Error).message.slice(0, 200)})`;
    }
  }
}

/** Takes the pattern's size from the budget, or returns which limit it exceeds. */
function charge(source: string, budget: SizeBudget): string | undefined {
  if (source.length > MAX_LENGTH) return `it is longer than ${MAX_LENGTH} characters. Split it with allOf or anyOf`;
  const parsed = parsePattern(source);
  // Estimates the size for both RE2 and `Automaton` and takes the larger, because they read some patterns differently. For example, without
  // the flag `u`, JavaScript reads `\u{9}` as nine letters `u`.
  const expanded = typeof parsed === 'string' ? 0 : expandedSize(parsed.root, MAX_SIZE + 1);
  const size = Math.max(expanded, sizeOf(source.match(TOKEN) ?? [], /\(\?[a-z]*i/.test(source)));
  if (size > budget.left) return 'the patterns of the schema are too large together. Use maxLength instead of large counts';
  budget.left -= size;
  return undefined;
}

/** Compiles the pattern with RE2. Throws if RE2 cannot run it. */
function re2Matcher(re2: typeof RE2JS, pattern: string): Matcher {
  const tokens = pattern.match(TOKEN) ?? [];
  // Refuses a named backreference here, because the translation for RE2 would mistake `\k<name>` for plain letters.
  if (tokens.some((token, at) => token === '\\k' && tokens[at + 1] === '<')) throw new SyntaxError('it has a backreference');
  const programs = withoutLookaheads(tokens).map(({ source, mustMatch }) => ({
    regex: re2.compile(translated(re2, source)),
    mustMatch,
  }));
  return (text, spend) =>
    programs.every(({ regex, mustMatch }) => {
      spend(10 + text.length * (regex.re2().onepass === null ? regex.programSize() : 2));
      // Uses `find`, because `test` would cache up to 8 MB of states for each pattern.
      return regex.matcher(text).find() === mustMatch;
    });
}

function automatonMatcher(automaton: Automaton): Matcher {
  return (text, spend) => {
    spend(10 + (text.length + 1) * automaton.size);
    return automaton.test(text);
  };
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

/** Returns an upper estimate of a pattern's size in RE2 instructions. RE2 reports the size only after it has compiled the pattern. */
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
      size = Math.min(MAX_SIZE, size + (last + counts.length - 1) * Math.min(MAX_SIZE, Math.max(...counts)));
    } else {
      last = 1;
      size += 1;
    }
  }
  return 20 + tables + outer.reduce((sum, each) => sum + each, size);
}

/**
 * Splits leading lookaheads, which RE2 lacks, into patterns of their own: `^(?=a)(?!b)c` matches if `^a` and `^c` do and `^b` does not.
 * Patterns for passwords and addresses often begin with them.
 */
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
