/** Reads the keys of one configuration by their declarations, and collects all that is wrong with them. */
import { sentenceOf } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { nearest } from '../../base/nearest.ts';
import { Secret } from '../../base/secret.ts';
import type { ConfigOf, Problem, RawConfig, Setting, Settings } from '../api/settings.ts';

export interface DeclaredKey {
  /** The full key, including its prefix. */
  readonly key: string;
  readonly setting: Setting;
  readonly group: string;
}

/** Thrown for a value that does not fit its setting. The message becomes a `Problem`. */
class InvalidValueError extends Error {}

const INT32_MAX = 2 ** 31 - 1;
/** Longer unknown keys get no suggestion, because the search for the nearest name takes time in proportion to the length. */
const MAX_SUGGESTED_LENGTH = 200;

/** Reads one configuration. Call {@link read} for each plugin's settings, and then {@link finish} to warn about the keys that are left. */
export class ConfigReader {
  readonly declared: DeclaredKey[] = [];
  readonly problems: Problem[] = [];
  readonly warnings: Problem[] = [];
  /** The given keys whose values are passwords. */
  readonly secretKeys = new Set<string>();
  readonly #given: ReadonlyMap<string, string>;
  readonly #unread: Set<string>;

  constructor(given: RawConfig) {
    this.#given = new Map(Object.entries(given));
    this.#unread = new Set(this.#given.keys());
  }

  /** Parses and checks the keys of `settings`. A value is undefined if its key has a problem. */
  read<Declared extends Settings>(settings: Declared, group: string, prefix = ''): ConfigOf<Declared> {
    // Reads the longest names first, because a setting that ends in a dot consumes all remaining keys with that prefix.
    const byLength = Object.entries(settings).sort(([a], [b]) => b.length - a.length);
    const values = byLength.map(([name, setting]) => [name, this.#read(prefix, name, setting)]);
    for (const [name, setting] of Object.entries(settings))
      if (setting.type !== 'retired') this.declared.push({ key: prefix + name, setting, group: setting.group ?? group });
    return Object.fromEntries(values);
  }

  /** Marks all keys with this prefix as read, so that they cause no warning about unknown keys. Call it for a plugin that was not found. */
  skip(prefix: string): void {
    this.#take(prefix);
  }

  /** Warns about the keys that nobody has declared. */
  finish(): void {
    const known = this.declared.filter(({ key, setting }) => !key.endsWith('.') && setting.type !== 'unsupported').map(({ key }) => key);
    for (const key of this.#unread) {
      const near = key.length > MAX_SUGGESTED_LENGTH ? undefined : nearest(key.toLowerCase(), known);
      const hint =
        near !== undefined && near.distance <= Math.max(2, key.length / 3) && key !== '' ? ` Did you mean ${near.candidate}?` : '';
      this.warnings.push({ key, message: `The key ${quoted(key)} is not known, and has no effect.${hint}` });
    }
  }

  #read(prefix: string, name: string, setting: Setting): unknown {
    const given = name.endsWith('.') ? this.#take(prefix + name) : this.#takeNamed(prefix, [name, ...(setting.aliases ?? [])]);
    if (setting.type === 'prefix') return Object.fromEntries(given.map(([key, text]) => [key.slice(prefix.length + name.length), text]));
    if (setting.type === 'unsupported') for (const [key, text] of given) this.#refuse(key, text.trim(), setting);
    if (setting.type === 'password') for (const [key] of given) this.secretKeys.add(key);
    const [key = prefix + name, text] = given[0] ?? [];
    try {
      return checkedValue(setting, text);
    } catch (error) {
      // An error from a plugin's own check becomes a problem too. Its message may quote the value, and problems are redacted later.
      this.problems.push({ key, message: error instanceof InvalidValueError ? error.message : sentenceOf(error) });
      return undefined;
    }
  }

  #refuse(key: string, text: string, { accepts = [], doc }: Extract<Setting, { type: 'unsupported' }>): void {
    if (text === '' || accepts.some((each) => each.toLowerCase() === text.toLowerCase())) return;
    const what = accepts.length === 0 ? 'This key is not supported.' : `Only ${accepts.join(' or ')} is supported.`;
    this.problems.push({ key, message: `${what} ${doc}` });
  }

  #takeNamed(prefix: string, names: readonly string[]): [string, string][] {
    return this.#marked(names.map((name) => prefix + name).filter((key) => this.#given.has(key)));
  }

  #take(prefix: string): [string, string][] {
    return this.#marked([...this.#unread].filter((key) => key.startsWith(prefix)));
  }

  #marked(keys: readonly string[]): [string, string][] {
    for (const key of keys) this.#unread.delete(key);
    return keys.map((key) => [key, this.#given.get(key) ?? '']);
  }
}

/**
 * Reads keys that a plugin has collected under a `prefix`, as the worker reads the plugin's own. A key that `settings` lacks is a problem.
 * A value is undefined if its key has a problem.
 */
export function readKeys<Declared extends Settings>(settings: Declared, given: RawConfig) {
  const reader = new ConfigReader(given);
  const config = reader.read(settings, '');
  reader.finish();
  return { config, problems: [...reader.problems, ...reader.warnings] };
}

export function isRequired(setting: Setting): boolean {
  return !['prefix', 'ignored', 'retired', 'unsupported'].includes(setting.type) && !('default' in setting);
}

function checkedValue(setting: Setting, given: string | undefined): unknown {
  if (setting.type === 'prefix' || setting.type === 'ignored' || setting.type === 'unsupported') return undefined;
  if (setting.type === 'retired') return given?.trim();
  const { default: fallback, check } = setting as { default?: unknown; check?: (value: unknown) => string | undefined };
  // Kafka trims every value. A form sends an empty text for a field that was left alone.
  const text = given?.trim();
  const isUnset = text === undefined || (text === '' && !['string', 'password', 'list'].includes(setting.type));
  if (isUnset && fallback === undefined) throw new InvalidValueError(`This key is required. ${setting.doc}`);
  const value = isUnset ? (fallback ?? undefined) : parseValue(setting, text);
  const problem = isUnset ? undefined : check?.(value);
  if (problem !== undefined) throw new InvalidValueError(problem);
  return setting.type === 'password' && value !== undefined ? new Secret(value as string) : value;
}

function parseValue(setting: Setting, text: string): unknown {
  switch (setting.type) {
    case 'boolean':
      return choice(['true', 'false'], text) === 'true';
    case 'enum':
      return choice(setting.values, text);
    case 'list':
      return text.split(',').flatMap((each) => each.trim() || []);
    case 'int':
    case 'long':
    case 'double':
      return parseNumber(setting, text);
    default:
      return text;
  }
}

function choice(values: readonly string[], text: string): string {
  const found = values.find((each) => each.toLowerCase() === text.toLowerCase());
  if (found === undefined) throw new InvalidValueError(`Expected one of ${values.join(', ')}, not ${quoted(text)}.`);
  return found;
}

function parseNumber({ type, min, max }: Extract<Setting, { min?: number }>, text: string): number {
  const isNumber = type === 'double' ? /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text) : /^[+-]?\d+$/.test(text);
  if (!isNumber) throw new InvalidValueError(`Expected ${type === 'double' ? 'a number' : 'a whole number'}, not ${quoted(text)}.`);
  // A long is clamped to the largest safe integer, because people write Java's Long.MAX_VALUE for "no limit".
  const value = type === 'long' ? Math.min(Number(text), Number.MAX_SAFE_INTEGER) : Number(text);
  const bound = type === 'int' ? INT32_MAX : type === 'long' ? Number.MAX_SAFE_INTEGER : Number.MAX_VALUE;
  if (value < (min ?? -bound - 1)) throw new InvalidValueError(`Expected at least ${min ?? -bound - 1}, not ${quoted(text)}.`);
  if (value > (max ?? bound)) throw new InvalidValueError(`Expected at most ${max ?? bound}, not ${quoted(text)}.`);
  return value;
}
