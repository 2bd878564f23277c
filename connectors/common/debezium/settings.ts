/** Shorthand functions that declare the configuration keys of a Debezium connector. */
import { patternProblem, type Settings } from 'flotilla/connect';
import { parseKeyRules, splitPatterns } from './filters.ts';

export const notEmpty = (text: string) => (text === '' || text.includes('\0') ? 'This must be a name.' : undefined);
const firstProblem = (patterns: readonly string[]) => patterns.map(patternProblem).find((problem) => problem !== undefined);
export const topicPart = (text: string) =>
  /^[\w.-]+$/.test(text) ? undefined : 'Use only letters, digits, dots, hyphens and underscores.';
export const text = (doc: string) => ({ type: 'string', default: '', doc }) as const;
export const flag = (value: boolean, doc: string) => ({ type: 'boolean', default: value, doc }) as const;
/** Declares an enum key whose default is the first value. */
export const choice = <const Values extends readonly [string, ...string[]]>(values: Values, doc: string) =>
  ({ type: 'enum', values, default: values[0], doc }) as const;
export const patterns = (doc: string, ...aliases: string[]) =>
  ({ ...text(`${doc} Regular expressions, with commas between them.`), aliases, check: checkPatterns }) as const;
export const unsupported = (doc: string, ...accepts: string[]) => ({ type: 'unsupported', doc, accepts }) as const;
export const retired = () => ({ type: 'retired', doc: 'It has no effect.' }) as const;

function checkPatterns(list: string): string | undefined {
  return firstProblem(splitPatterns(list));
}

export function checkKeyColumns(list: string, form: string): string | undefined {
  const rules = parseKeyRules(list);
  return rules === undefined ? `Expected ${form}:column,column, with semicolons between tables.` : firstProblem(rules);
}

export function grouped<const Declared extends Settings>(group: string, settings: Declared): Declared {
  return Object.fromEntries(Object.entries(settings).map(([key, setting]) => [key, { ...setting, group }])) as Declared;
}

/** Declares keys, separated by white space, that are accepted and ignored. They have no values, so the return type omits them. */
export function ignored(doc: string, keys: string): Record<never, never> {
  return Object.fromEntries(keys.split(/\s+/).map((key) => [key, { type: 'ignored', doc }]));
}
