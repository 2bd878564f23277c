/** A plugin declares its keys once. That gives the type of its configuration, its validation, its form and its page of the manual. */
import type { Secret } from '../../base/secret.ts';

/** The documentation that every declaration of a configuration key has. */
interface Described {
  /** One or two sentences for the manual and the form, with the unit. */
  readonly doc: string;
  /** The heading under which a form shows the key. Default: the plugin's name. */
  readonly group?: string;
  /** A form shows the important keys first. Default: `high` if the key is required, and otherwise `low`. */
  readonly importance?: 'high' | 'medium' | 'low';
  /** Earlier names of the key. */
  readonly aliases?: readonly string[];
}

/** The declaration of a configuration key that has a value, with its type, default and check. */
interface Valued<Type extends string, Value> extends Described {
  readonly type: Type;
  /** With null, the key is optional and its value is undefined. Without a default, the key is required. */
  readonly default?: Value | null;
  /** Returns a sentence that says what is wrong with the value, or undefined if it is right. */
  readonly check?: (value: Value) => string | undefined;
}

/**
 * - `password` is a string that no answer and no log shows.
 * - `list` is split at commas.
 * - `enum` ignores the letter case, and gives the spelling in `values`.
 * - `prefix` collects all keys that begin with its name, which ends in a dot.
 * - `ignored` accepts a key of the original connector that makes no difference here.
 * - `retired` accepts a key that only an earlier version of the plugin had. No form or page shows it, and its value is the given text.
 * - `unsupported` refuses a key whose effect is missing, unless its value is in `accepts`. `doc` says what to do instead.
 *
 * The name of an ignored or unsupported key may end in a dot too. It then stands for all other keys that begin with it.
 */
export type Setting =
  | Valued<'string' | 'password', string>
  | Valued<'boolean', boolean>
  | (Valued<'int' | 'long' | 'double', number> & { readonly min?: number; readonly max?: number })
  | Valued<'list', readonly string[]>
  | (Valued<'enum', string> & { readonly values: readonly string[] })
  | (Described & { readonly type: 'prefix' | 'ignored' | 'retired' })
  | (Described & { readonly type: 'unsupported'; readonly accepts?: readonly string[] });

/** A plugin's settings, by key. */
export type Settings = Readonly<Record<string, Setting>>;

/** The TypeScript type of a checked value, for each type of configuration key. */
interface ValueByType {
  string: string;
  password: Secret;
  boolean: boolean;
  int: number;
  long: number;
  double: number;
  list: readonly string[];
  prefix: Readonly<Record<string, string>>;
  retired: string | undefined;
}

/** The TypeScript type of one declared key's value. For an enum, it is the union of the choices. */
type ValueOf<Declared extends Setting> = Declared extends { readonly values: readonly (infer Choice)[] }
  ? Choice
  : ValueByType[Declared['type'] & keyof ValueByType];

/** The checked values of a plugin's keys. */
export type ConfigOf<Declared extends Settings> = {
  readonly [Key in keyof Declared as Declared[Key]['type'] extends 'ignored' | 'unsupported' ? never : Key]:
    | ValueOf<Declared[Key]>
    | (Declared[Key] extends { readonly default: null } ? undefined : never);
};

/** Keys and values as the user gave them. */
export type RawConfig = Readonly<Record<string, string>>;

/** A mistake in a configuration. */
export interface Problem {
  readonly key: string;
  /** What is wrong, and what to do. */
  readonly message: string;
}

/** What a connector's `validate` has found. */
export interface Findings {
  /** Any of these refuses the configuration. Default: none. */
  readonly problems?: readonly Problem[] | undefined;
  /** The user sees these, and the configuration is accepted. Default: none. */
  readonly warnings?: readonly Problem[] | undefined;
}
