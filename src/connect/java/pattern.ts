/** Java's regular expressions. */
import { RE2JS } from 're2js';
import { messageOf } from '../../base/errors.ts';

export interface JavaPattern {
  /** Whether the whole text matches. */
  matches(text: string): boolean;
}

/** @throws if the pattern is wrong. Call {@link patternProblem} in the key's `check`. */
export function compilePattern(pattern: string, options: { readonly ignoreCase?: boolean } = {}): JavaPattern {
  const compiled = RE2JS.compile(pattern, options.ignoreCase ? RE2JS.CASE_INSENSITIVE : 0);
  return { matches: (text) => compiled.matches(text) };
}

/** Returns what is wrong with a pattern, or undefined if it is right. */
export function patternProblem(pattern: string): string | undefined {
  try {
    compilePattern(pattern);
    return undefined;
  } catch (error) {
    return `This is not a regular expression: ${messageOf(error)}.`;
  }
}
