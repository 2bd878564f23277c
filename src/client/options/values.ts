/**
 * Validates the options that applications pass to the SDK. Plain JavaScript has no type checks, so every value is checked at run time. An
 * invalid value is rejected at once, with a message that gives its name, the value and what was expected.
 */

import { type ErrorCode, FlotillaError, sentenceOf } from '../../base/errors.ts';
import { wordSpelled } from '../../base/nearest.ts';
import { quoted, shown } from '../../base/shown.ts';
import type { Observer } from '../telemetry/observer.ts';
import { callWith, meantBy, warnOfUnknownOptions } from './names.ts';

/** Validates a value and returns it. `name` identifies it in messages. Throws INVALID_REQUEST, unless documented otherwise. */
export type Read<T> = (value: unknown, name: string) => T;

/** One reader for each option, so that none is forgotten. */
export type Reads<Options> = { readonly [Name in keyof Options]-?: Read<Options[Name]> };

/** Returns the error for an invalid value. `right` completes the sentence "NAME must be …". */
export function refused(name: string, right: string, value: unknown, code: ErrorCode = 'INVALID_REQUEST'): FlotillaError {
  return new FlotillaError(code, `${name} must be ${right}, not ${shown(value)}.`);
}

/** Like {@link refused}, for a value that may be a secret. The message gives only its type. */
export function refusedSecret(name: string, right: string, value: unknown): FlotillaError {
  const isShown = value === '' || !['string', 'number', 'bigint'].includes(typeof value);
  return new FlotillaError('INVALID_REQUEST', `${name} must be ${right}, not ${isShown ? shown(value) : `a ${typeof value}`}.`);
}

/** `within` is the prefix of option names in messages, for nested options. */
interface About<Name> {
  readonly required?: readonly Name[];
  readonly within?: string;
}

/**
 * Reads the options of a call. `undefined` and `null` count as not set. Unknown options cause a warning.
 * @param call the name of the call in messages, such as `subscribe`
 */
export function readOptions<Options extends object, Required extends keyof Options & string = never>(
  observer: Pick<Observer, 'warnOnce'>,
  call: string,
  options: unknown,
  reads: Reads<Options>,
  { required = [], within = '' }: About<Required> = {},
): Partial<Options> & Pick<Options, Required> {
  const names = Object.keys(reads) as (keyof Options & string)[];
  if (options !== undefined && options !== null && (typeof options !== 'object' || Array.isArray(options))) {
    const some = names.length > 3 ? `${names.slice(0, 3).join(', ')}, …` : names.join(', ');
    throw refused(within === '' ? `The options of ${call}` : within.replace(/\.$/, ''), `an object with ${some}`, options);
  }
  const given = Object(options) as { readonly [Name in keyof Options]?: unknown };
  const read: Partial<Options> = {};
  for (const name of names) {
    const value = given[name] ?? undefined;
    if (value !== undefined) read[name] = reads[name](value, `${within}${name}`);
    else if ((required as readonly string[]).includes(name)) read[name] = readMissing(reads[name], `${within}${name}`, name, given);
  }
  warnOfUnknownOptions(observer, call, given, names);
  return read as Partial<Options> & Pick<Options, Required>;
}

/**
 * Throws the reader's error for `undefined`. Adds a hint if the caller used another client's name for the option, or meant another call.
 */
function readMissing<T>(read: Read<T>, path: string, name: string, given: object): T {
  try {
    return read(undefined, path);
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    const names = Object.keys(given).filter((each) => each !== name);
    const other = names.find((each) => meantBy(each, [name]) !== undefined);
    const elsewhere = names.find((each) => callWith(each) !== undefined);
    if (other !== undefined) throw new FlotillaError(error.code, `${sentenceOf(error)} ${quoted(other)} is called ${name} here.`);
    if (elsewhere === undefined) throw error;
    throw new FlotillaError(error.code, `${sentenceOf(error)} ${quoted(elsewhere)} is an option of ${callWith(elsewhere)}.`);
  }
}

export const text: Read<string> = (value, name) => {
  if (typeof value === 'string') return value;
  throw refused(name, 'text', value);
};

export const filledText: Read<string> = (value, name) => {
  if (typeof value === 'string' && value !== '') return value;
  throw refused(name, 'text that is not empty', value);
};

export const A_TOPIC = "a topic's name (letters, digits, '.', '_' and '-')";

/** Accepts any string. Whether it is a valid topic name is checked elsewhere. */
export const topicName: Read<string> = (value, name) => {
  if (typeof value === 'string') return value;
  throw refused(name, "a topic's name", value);
};

export const flag: Read<boolean> = (value, name) => {
  if (typeof value === 'boolean') return value;
  throw refused(name, 'true or false', value);
};

/** A duration in milliseconds, with no upper limit. */
export const duration: Read<number> = (value, name) => {
  if (typeof value === 'number' && value >= 0) return value;
  throw refused(name, 'a number of milliseconds', value);
};

/** A whole number from `least` to `most`. The default maximum fits an int32. `of` names the unit in messages. */
export function whole(least: number, most = 2 ** 31 - 1, of = ''): Read<number> {
  return (value, name) => {
    if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value;
    throw refused(name, `a whole number${of} ${Number(value) > most ? `from ${least} to ${most}` : `(${least} or more)`}`, value);
  };
}

export const partitionNumber = whole(0);
/** Broker ids start at 1, because 0 means none on the wire. */
export const brokerId = whole(1);

/** One of these words, in any letter case. */
export function oneOf<const Word extends string>(...words: readonly Word[]): Read<Word> {
  return (value, name) => {
    const found = typeof value === 'string' ? words.find((word) => word === value.trim().toLowerCase()) : undefined;
    if (found !== undefined) return found;
    throw refused(name, words.map((word) => `'${word}'`).join(' or '), value);
  };
}

/** One of these words, matched by {@link wordSpelled}. */
export function spelledAnyhow<const Word extends string>(words: readonly Word[]): Read<Word> {
  return (value, name) => {
    const found = typeof value === 'string' ? wordSpelled(words, value) : undefined;
    if (found !== undefined) return found;
    throw refused(name, `one of ${words.join(', ')}`, value);
  };
}

export function listOf<Item>(read: Read<Item>, what: string): Read<readonly Item[]> {
  return (value, name) => {
    if (!Array.isArray(value)) throw refused(name, `a list of ${what}`, value);
    return value.map((item, at) => read(item, `${name}[${at}]`));
  };
}

/** Checks that the value is an object. The caller reads its fields. `like` is an example for the message. */
export function objectLike(value: unknown, name: string, like: string): { readonly [field: string]: unknown } {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as { readonly [field: string]: unknown };
  throw refused(name, `an object such as ${like}`, value);
}

export function callback<T extends (...given: never[]) => unknown>(value: unknown, name: string): T {
  if (typeof value === 'function') return value as T;
  throw refused(name, 'a function', value);
}

export const bytes: Read<Uint8Array> = (value, name) => {
  if (value instanceof Uint8Array) return value;
  throw refused(name, 'a Uint8Array', value);
};

export const abortSignal: Read<AbortSignal> = (value, name) => {
  const { aborted, addEventListener, signal } = Object(value) as Partial<AbortSignal & AbortController>;
  if (typeof aborted === 'boolean' && typeof addEventListener === 'function') return value as AbortSignal;
  throw refused(name, signal === undefined ? 'an AbortSignal' : "an AbortSignal (the controller's `signal`)", value);
};

/** Warns that an option in milliseconds is so small that it was probably meant as seconds. */
export function questionDuration(observer: Pick<Observer, 'warnOnce'>, option: string, valueMs: number): void {
  const advice = `${option} is ${valueMs} milliseconds. If you meant seconds, use ${valueMs * 1_000}.`;
  observer.warnOnce('duration.questioned', { option, advice });
}
