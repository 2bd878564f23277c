/**
 * An expression whose names and types are resolved. It is plain JSON without source locations, so a stored plan can hold it, and two
 * expressions that mean the same have the same JSON.
 */
import type { Functions, Host } from '../functions/definition.ts';
import type { ColumnReference, Expression } from '../syntax/tree.ts';
import type { DialectName, Row, SqlType, Value } from '../types.ts';

export interface CheckedColumn {
  readonly kind: 'column';
  readonly type: SqlType;
  /** The column's index in the row. */
  readonly index: number;
}

export interface CheckedLiteral {
  readonly kind: 'literal';
  readonly type: SqlType;
  /**
   * The value as JSON. Values that JSON cannot hold are strings: a DECIMAL, a BIGINT beyond 2^53, -0.0, NaN and the infinities as their
   * text, and BYTES in base64. Use `valueOfLiteral` to decode it.
   */
  readonly value: null | boolean | number | string;
}

/**
 * A function call. A time unit argument, such as DAYS, is stored as a BIGINT literal of its length in milliseconds. If an argument is
 * itself a call and fails, the failure is reported and the argument becomes null.
 */
export interface CheckedCall {
  readonly kind: 'call';
  readonly type: SqlType;
  readonly name: string;
  readonly signature: string;
  readonly args: readonly Checked[];
  /**
   * True if the call is to PostgreSQL's function. The flag is needed because a ksqlDB or user-defined function may have the same name and
   * signature.
   */
  readonly isStandard?: true;
  readonly clauses?: AggregateClauses;
}

/**
 * The clauses of an aggregate call. The call's `args` hold its own arguments, then one per item of `orderBy`, and then the FILTER
 * condition.
 */
export interface AggregateClauses {
  readonly orderBy?: readonly { readonly isDescending: boolean; readonly areNullsFirst: boolean }[];
  readonly hasFilter?: true;
  /** Set for DISTINCT, but only in a streaming query. A pull query finds the distinct values itself. */
  readonly isDistinct?: true;
}

export type Comparison = '=' | '<>' | '<' | '<=' | '>' | '>=';
export type Arithmetic = '+' | '-' | '*' | '/' | '%';

/**
 * Every other node has its parts in `args`, so that code can walk a tree without knowing its operations. Stored plans hold these, so never
 * change what one means.
 *
 *   and, or       two or more conditions, from the left until one decides; fails on a null
 *   not           fails on a null
 *   = <> < …      two of one type; false with a null
 *   distinct      two of one type; null is a value
 *   between       a value, the low end and the high end, of one type; false with a null. A column gets an `and` of comparisons instead.
 *   in            a value and the items, of one type; null matches nothing
 *   isNull        one of any type
 *   like          a text, a pattern and perhaps a literal with the escape character; fails on a null
 *   + - * / %     two of the node's type, or two decimals of any types; fails on a null. `+` also joins strings.
 *   ||            two strings; a null counts as empty
 *   minus         a number; fails on a null
 *   cast          to the node's type; a failure in it is reported, and becomes null
 *   coerce        a cast that the checker added; a failure passes on
 *   subscript     an array and a position, or a map and a key
 *   field         a struct and a literal with the field's name
 *   case          pairs of a condition and a result, and then the default; a null condition is false
 *   match         `CASE x WHEN`: x, pairs of a value and a result, and then the default; null matches nothing
 *   array         the items; one that fails is reported and becomes null, as in `map` and `struct`
 *   map           pairs of a key and a value; the last of equal keys wins
 *   struct        the fields, in the order of the node's type
 */
export interface CheckedOperation {
  readonly kind:
    | ('and' | 'or' | 'not' | Comparison | 'distinct' | 'between' | 'in' | 'isNull' | 'like')
    | (Arithmetic | '||' | 'minus' | 'cast' | 'coerce')
    | ('subscript' | 'field' | 'case' | 'match' | 'array' | 'map' | 'struct');
  readonly type: SqlType;
  readonly args: readonly Checked[];
}

/**
 * An operator of PostgreSQL. A null operand gives null, unless the list says otherwise. A failure, also of an operand, is reported and
 * becomes null where it happens. Stored plans hold these, so never change what one means.
 *
 *   value               its operand, under the node's type
 *   and, or, not        with three truth values
 *   isTrue, isFalse     never null
 *   = <> < …            two of one type
 *   between, symmetric  a value and the two ends, as the `and` of two comparisons
 *   in                  a value and the items, as the `or` of comparisons
 *   any, all            a value, an array, and a literal with a comparison, `like` or `ilike`
 *   rows                literals with a comparison and the width, and then the rows column by column;
 *                       true if the comparison holds between the first row and any other
 *   like, ilike         a text, a pattern, and a literal with the escape character, which may be empty
 *   + - * / %, minus    numbers of one kind, or times and intervals
 *   & | # << >>         two of the node's type
 *   ||                  two strings
 *   cast, json          to the node's type, and as `to_jsonb`
 *   document            a guessed value as JSON again, as `documents.ts` says
 *   instant             the text of a time, as a NUMERIC of milliseconds with their fraction
 *   -> ->> #> #>>       JSON and the steps into it
 *   canonical           an equal value, spelled as `canonical.ts` says
 *   exact               the text of a captured time or interval, as the node's type; fails if that loses a digit
 *   matchKey            a number as the node's type, or null if no value of that type equals it
 *   widen, narrow       a real as a DOUBLE, and the reverse, as `reals.ts` says
 *   sixDigits           a real as the DOUBLE with the digits that its cast to NUMERIC keeps
 *   without             JSON and a key or a position
 *   position            a position in an array; fails if it is negative
 *   item, slice         an array and a position from 0, or two positions from 1
 */
export interface CheckedStandard {
  readonly kind: 'standard';
  readonly operator:
    | ('value' | 'and' | 'or' | 'not' | 'isTrue' | 'isFalse' | Comparison | 'between' | 'symmetric' | 'in' | 'any' | 'all' | 'rows')
    | ('like' | 'ilike' | Arithmetic | 'minus' | '&' | '|' | '#' | '<<' | '>>' | '||' | 'cast' | 'json' | 'instant' | 'canonical')
    | ('->' | '->>' | '#>' | '#>>' | 'without' | 'position' | 'item' | 'slice' | 'document' | 'exact' | 'widen' | 'narrow' | 'sixDigits')
    | 'matchKey';
  readonly type: SqlType;
  readonly args: readonly Checked[];
}

/** A lambda, which occurs only as an argument of a call. Its one item of `args` is the body, and its type is the body's. */
export interface CheckedLambda {
  readonly kind: 'lambda';
  readonly type: SqlType;
  readonly parameterCount: number;
  readonly args: readonly Checked[];
}

/** A reference to a lambda's parameter, inside the lambda's body. */
export interface CheckedParameter {
  readonly kind: 'parameter';
  readonly type: SqlType;
  /** The index among the parameters of the enclosing lambdas. Those of the innermost lambda come first. */
  readonly index: number;
  /** Always empty. It lets code walk a tree without a special case for parameters. */
  readonly args: readonly Checked[];
}

/** A type-checked expression: any node of the tree that the checker produces and a plan stores. */
export type Checked = CheckedColumn | CheckedLiteral | CheckedCall | CheckedOperation | CheckedStandard | CheckedLambda | CheckedParameter;

/** The dialect, functions, types and settings with which all expressions of a statement are checked. */
export interface Dialect {
  readonly name: DialectName;
  readonly functions: Functions;
  /** The types defined by CREATE TYPE, by name. */
  readonly types: ReadonlyMap<string, SqlType>;
  readonly settings: Readonly<Record<string, string>>;
  /**
   * True if strings are ordered by UTF-16 code units, as in Java, even in PostgreSQL's dialect. A query needs this to resume from state
   * with that order.
   */
  readonly keepsJavaOrder?: boolean;
  /**
   * True for a query that resumes from an older plan and must keep that plan's conversions. There, `->` may give a struct instead of JSON,
   * and a string field that holds times is compared with a computed time in whole milliseconds.
   */
  readonly keepsFirstConversions?: boolean;
  /** True for a query that resumes from a plan whose joins and windows have ksqlDB's defaults. */
  readonly keepsKsqldbTimes?: boolean;
  /** If set, the checker records here the result of checking each expression. */
  readonly checked?: Map<Expression, Checked>;
}

/** Tells the checker what the names in an expression refer to. */
export interface Scope {
  readonly dialect: Dialect;
  /**
   * Resolves a column reference. `isTime` marks ROWTIME and the window bounds, which compare with strings as times.
   * @throws SqlError
   */
  column(reference: ColumnReference): CheckedColumn & { readonly isTime?: boolean };
  /**
   * Lets the planner substitute a node before it is checked; returning undefined leaves it to the checker. It is not called for nodes that
   * use a parameter of an enclosing lambda. The planner handles aggregates, table functions, calls with OVER and subqueries this way, and
   * the checker rejects those that remain.
   */
  replace?(node: Expression): Checked | undefined;
}

/** The functions, settings and callbacks that compiled expressions use at run time. */
export interface Runtime {
  readonly functions: Functions;
  readonly settings: Readonly<Record<string, string>>;
  readonly host: Host;
  /** Called with each failure, and its row if that is known. It must not throw. The expression that failed gives null. */
  report(error: unknown, row?: Row): void;
  /** If set, it is called when a time loses microseconds on which a result may depend. */
  readonly onTruncatedTime?: (() => void) | undefined;
  /**
   * If set, each computed value that may contain strings is passed through this function. It returns an equal value that takes less memory.
   */
  readonly compact?: (value: Value) => Value;
}

/**
 * Computes a compiled expression for one row.
 * @throws RowError
 */
export type Evaluate = (row: Row) => Value;
