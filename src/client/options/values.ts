/**
 * What applications give the SDK, option by option. Plain JavaScript has no compiler, so each value is looked at: it is as it should be, or refused at once with its name,
 * what came, and what would be right.
 */
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import { quoted, shown } from '../../base/shown.ts';
import type { Observer } from '../telemetry/observer.ts';
import { callWith, meantBy, warnOfUnknownOptions } from './names.ts';

/** Takes a value, or refuses it. `name`: how messages call it. Errors: INVALID_REQUEST, unless it says otherwise. */
export type Read<T> = (value: unknown, name: string) => T;

/** One for each option, so that none is forgotten. */
export type Reads<Options> = { readonly [Name in keyof Options]-?: Read<Options[Name]> };

/** `right` goes on after "NAME is …". */
export function refused(name: string, right: string, value: unknown, code: ErrorCode = 'INVALID_REQUEST'): FlotillaError {
  return new FlotillaError(code, `${name} is ${right}, not ${shown(value)}`);
}

/** As {@link refused}, for a value that may be a secret: it says only what kind of value came. */
export function refusedSecret(name: string, right: string, value: unknown): FlotillaError {
  const isShown = value === '' || !['string', 'number', 'bigint'].includes(typeof value);
  return new FlotillaError('INVALID_REQUEST', `${name} is ${right}, not ${isShown ? shown(value) : `a ${typeof value}`}`);
}

/** `within`: what comes before the names in messages, where the options are part of something. */
interface About<Name> {
  readonly required?: readonly Name[];
  readonly within?: string;
}

/**
 * The options of a call, read one by one. `undefined` and `null` are as good as left out. Options that there are not get a warning.
 * @param call how messages call what took them, such as `subscribe`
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
    throw refused(within === '' ? `what ${call} takes as its options` : within.replace(/\.$/, ''), `an object with ${some}`, options);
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

/** Throws what is said of `undefined`. The option may be there under the name that another client has for it, or another call be meant. */
function readMissing<T>(read: Read<T>, path: string, name: string, given: object): T {
  try {
    return read(undefined, path);
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    const names = Object.keys(given).filter((each) => each !== name);
    const other = names.find((each) => meantBy(each, [name]) !== undefined);
    const elsewhere = names.find((each) => callWith(each) !== undefined);
    if (other !== undefined) throw new FlotillaError(error.code, `${error.message}: ${quoted(other)} is called ${name} here`);
    if (elsewhere === undefined) throw error;
    throw new FlotillaError(error.code, `${error.message}: ${quoted(elsewhere)} is for ${callWith(elsewhere)}`);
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

/** Of any topic: whether there could be one of this name, others say. */
export const topicName: Read<string> = (value, name) => {
  if (typeof value === 'string') return value;
  throw refused(name, "a topic's name", value);
};

export const flag: Read<boolean> = (value, name) => {
  if (typeof value === 'boolean') return value;
  throw refused(name, 'true or false', value);
};

/** Milliseconds to wait; as many as one likes. */
export const duration: Read<number> = (value, name) => {
  if (typeof value === 'number' && value >= 0) return value;
  throw refused(name, 'a number of milliseconds', value);
};

/** A whole number from `least` on that fits a wire. `of`: what it counts, for messages. */
export function whole(least: number, most = 2 ** 31 - 1, of = ''): Read<number> {
  return (value, name) => {
    if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value;
    throw refused(name, `a whole number${of} from ${least} ${Number(value) > most ? `to ${most}` : 'on'}`, value);
  };
}

export const partitionNumber = whole(0);
/** 0 is none on the wire. */
export const brokerId = whole(1);

/** One of these words, in any letter case. */
export function oneOf<const Word extends string>(...words: readonly Word[]): Read<Word> {
  return (value, name) => {
    const found = typeof value === 'string' ? words.find((word) => word === value.trim().toLowerCase()) : undefined;
    if (found !== undefined) return found;
    throw refused(name, words.map((word) => `'${word}'`).join(' or '), value);
  };
}

/** The word that the text spells in any case, with `-`, `_`, `.` or nothing between its parts: `DESCRIBE_CONFIGS` is `describe-configs`. */
export function wordSpelled<const Word extends string>(words: readonly Word[], text: string): Word | undefined {
  const plain = (each: string) => each.toLowerCase().replace(/[\s._-]/g, '');
  return words.find((word) => plain(word) === plain(text));
}

/** One of these words, by {@link wordSpelled}. */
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

/** An object whose fields the caller reads. `like`: what one looks like. */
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
  throw refused(name, signal === undefined ? 'an AbortSignal' : "an AbortSignal: take the controller's `signal`", value);
};
