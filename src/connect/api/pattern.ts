/** Java's regular expressions. No pattern can hang a thread: see `src/java/pattern-program.ts`. */
import { messageOf } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { Program, TooManySteps } from '../../java/pattern-program.ts';
import { parsePattern, type Syntax } from '../../java/pattern-syntax.ts';
import { ConnectorError } from './errors.ts';

export interface JavaPattern {
  /** Whether the whole text matches. @throws ConnectorError if that takes more than two million steps */
  matches(text: string): boolean;
}

/** @throws if the pattern is wrong. Call {@link patternProblem} in the key's `check`. */
export function compilePattern(pattern: string, options: { readonly ignoreCase?: boolean } = {}): JavaPattern {
  const match = matcherOf(pattern, parsePattern(pattern, options.ignoreCase ?? false));
  return { matches: (text) => match(text, true) !== undefined };
}

/** Returns what is wrong with a pattern, or undefined if it is right. */
export function patternProblem(pattern: string): string | undefined {
  try {
    compilePattern(pattern);
    return undefined;
  } catch (error) {
    return `This is not a regular expression that Flotilla can run. ${messageOf(error)}`;
  }
}

/**
 * Returns a function that applies Java's `replaceFirst` to a text that matches as a whole, and leaves any other text alone.
 * In the replacement, `$1` and `${name}` stand for groups, and a backslash quotes the next character.
 * @throws SyntaxError with a sentence, if the pattern or the replacement is wrong
 */
export function compileRenaming(pattern: string, replacement: string): (text: string) => string {
  const syntax = parsePattern(pattern, false);
  const match = matcherOf(pattern, syntax);
  const parts = partsOf(replacement, syntax);
  return (text) => {
    // The first match can be shorter than the whole one, as with a lazy group at the end.
    const bounds = match(text, true) && match(text, false);
    if (bounds === undefined) return text;
    const characters = Array.from(text);
    const filled = parts.map((part) => (typeof part === 'string' ? part : characters.slice(bounds[2 * part], bounds[2 * part + 1])));
    return [...filled, characters.slice(bounds[1])].flat().join('');
  };
}

function matcherOf(pattern: string, syntax: Syntax): (text: string, isWhole: boolean) => Int32Array | undefined {
  const program = new Program(syntax);
  return (text, isWhole) => {
    const codes = Array.from(text, (each) => each.codePointAt(0) as number);
    try {
      return program.match(codes, isWhole);
    } catch (error) {
      if (!(error instanceof TooManySteps)) throw error;
      throw new ConnectorError(`The pattern ${quoted(pattern)} takes too many steps on ${quoted(text)}. Use a simpler pattern.`);
    }
  };
}

/** A number stands for a group. */
function partsOf(replacement: string, { groups, names }: Syntax): (string | number)[] {
  return [...replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|./gs)].flatMap(([whole, escaped, name, digits]) => {
    if (whole === '\\' || whole === '$')
      throw new SyntaxError(`A '${whole}' stands alone. Write $1 or \${name} for a group, and \\${whole} for the character.`);
    if (name === undefined && digits === undefined) return [escaped ?? whole];
    // Java takes as many digits as name a group.
    let length = 1;
    while (length < (digits?.length ?? 0) && Number(digits?.slice(0, length + 1)) <= groups) length++;
    const group = name === undefined ? Number(digits?.slice(0, length)) : names.get(name);
    if (group === undefined || group > groups) throw new SyntaxError(`The pattern has no group for ${quoted(whole)}.`);
    return [group, digits?.slice(length) ?? ''];
  });
}
