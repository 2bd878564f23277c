/**
 * How a function is declared.
 *
 * A signature is a text such as `(ARRAY<T>, (T) => U) => ARRAY<U>`. Besides SQL's types it may have:
 *
 *   T U V W   any type, the same wherever the letter stands
 *   ANY       any type
 *   DECIMAL   any decimal, and STRUCT any struct
 *   UNIT      a unit of time such as DAYS, which the function gets as its milliseconds
 *   X...      none or more of X, once in a signature
 *
 * A result of `?` is computed by `resultOf`. The first overload that fits without widening is chosen, and otherwise the first of
 * those whose conversions risk the least.
 * Arguments are widened before the function gets them. A stored plan names an overload by its signature, so never change or remove one.
 *
 * Where ksqlDB and PostgreSQL have a function of one name, the dialect says whose overloads are tried first.
 */
import type { SqlType, Value } from '../types.ts';

/** What functions need from outside. */
export interface Host {
  wallMs(): number;
  /** A random number. */
  uint32(): number;
  md5(bytes: Uint8Array): Uint8Array;
}

/** One call in a query. */
export interface CallSite {
  /** After widening. A lambda has the type of its result. */
  readonly types: readonly SqlType[];
  /** The value of each argument that is a literal, and undefined for the others. */
  readonly constants: readonly (Value | undefined)[];
  /** The settings with which the query was made, such as `ksql.functions.collect_list.limit`. */
  readonly settings: Readonly<Record<string, string>>;
}

export interface BoundSite extends CallSite {
  readonly result: SqlType;
  readonly host: Host;
}

export interface Overload<Body> {
  readonly signature: string;
  /**
   * It may throw a RowError or a SqlError without a place, to refuse the call. Without `?` in the signature, it only checks,
   * and marks a TIMESTAMP as local.
   */
  readonly resultOf?: ((site: CallSite) => SqlType | undefined) | undefined;
  /** Whether it leaves a call that fits its signature to another overload, or to the function of ksqlDB. */
  readonly declines?: (site: CallSite) => boolean;
  /** Called once for each call in a query. */
  create(site: BoundSite): Body;
}

/** It throws a RowError if it fails on a row. A lambda arrives as a function of values. */
export type ScalarBody = (...args: never[]) => Value;

export interface ScalarOverload extends Overload<ScalarBody> {
  /** Default: a null argument gives null, and the function is not called. */
  readonly takesNulls?: boolean | undefined;
}

/** A state is stored, so it is plain data or values, and never undefined. `add`, `subtract` and `merge` may change their first. */
export interface AggregateBody<State = unknown> {
  initial(): State;
  add(state: State, args: readonly Value[]): State;
  /** Only aggregates that work on tables have it. */
  subtract?(state: State, args: readonly Value[]): State;
  merge(earlier: State, later: State): State;
  /** The result shares nothing with the state that a later call changes. */
  result(state: State): Value;
}

/** The signature's result is the type of one item. */
export type TableBody = (...args: never[]) => readonly Value[];

interface Described {
  /** In upper case. */
  readonly name: string;
  /** One or two sentences for DESCRIBE FUNCTION and the manual. */
  readonly doc: string;
  /** The heading under which the manual lists it. */
  readonly category: string;
  /** True for a function of PostgreSQL. */
  readonly isStandard?: boolean;
  /** PostgreSQL's function of the same name, if this one is ksqlDB's or an operator's. */
  readonly namesake?: SqlFunction | undefined;
  /** True for an operator's function. It hides its namesake from calls by name. */
  readonly isOwn?: boolean;
}

export type SqlFunction = Described &
  (
    | { readonly kind: 'scalar'; readonly overloads: readonly ScalarOverload[] }
    | {
        readonly kind: 'aggregate';
        readonly overloads: readonly Overload<AggregateBody>[];
        readonly worksOnTables: boolean;
        /** True if it needs WITHIN GROUP. Its signatures then end with the sorted value, and with whether the order is descending. */
        readonly isOrderedSet?: boolean;
        /** True if DISTINCT also sorts its values, as it does in PostgreSQL. */
        readonly sortsDistinct?: boolean;
      }
    | {
        readonly kind: 'table';
        readonly overloads: readonly Overload<TableBody>[];
        /** The names of its columns in FROM. With several, an item is a struct of them. Default: one with the function's name. */
        readonly columns?: readonly string[];
      }
  );

/** By name. */
export type Functions = ReadonlyMap<string, SqlFunction>;

/** Returns the functions that a call of this one's name may mean. */
export function meaningsOf(fn: SqlFunction): SqlFunction[] {
  return fn.namesake === undefined || fn.isOwn ? [fn] : [fn, fn.namesake];
}

/** Returns what the function's name means in FROM. */
export function tableFunctionOf(fn: SqlFunction): (SqlFunction & { readonly kind: 'table' }) | undefined {
  return meaningsOf(fn).find((each) => each.kind === 'table');
}
