/**
 * An expression whose names and types are resolved. It is plain JSON and has no places, so a stored plan can hold it, and two expressions
 * that mean the same have the same JSON.
 */
import type { Functions, Host } from '../functions/definition.ts';
import type { ColumnReference, Expression } from '../syntax/tree.ts';
import type { Row, SqlType, Value } from '../types.ts';

export interface CheckedColumn {
  readonly kind: 'column';
  readonly type: SqlType;
  /** The place in the row. */
  readonly index: number;
}

export interface CheckedLiteral {
  readonly kind: 'literal';
  readonly type: SqlType;
  /** A DECIMAL, a BIGINT beyond 2^53 and a DOUBLE that is not finite are their text. `valueOfLiteral` reads it. */
  readonly value: null | boolean | number | string;
}

export interface CheckedCall {
  readonly kind: 'call';
  readonly type: SqlType;
  readonly name: string;
  readonly signature: string;
  readonly args: readonly Checked[];
}

/** Every other node has its parts in `args`, so that code can walk a tree without knowing its operations. */
export interface CheckedOperation {
  readonly kind: 'and' | 'or' | 'not' | '=' | '<>' | '<' | '<=' | '>' | '>=' | 'in';
  readonly type: SqlType;
  readonly args: readonly Checked[];
}

export type Checked = CheckedColumn | CheckedLiteral | CheckedCall | CheckedOperation;

/** What is the same for all expressions of a statement. */
export interface Dialect {
  readonly functions: Functions;
  /** The types of CREATE TYPE. */
  readonly types: ReadonlyMap<string, SqlType>;
  readonly settings: Readonly<Record<string, string>>;
}

export interface Scope {
  readonly dialect: Dialect;
  /** `isTime` marks ROWTIME and the window bounds, which compare with strings as times. @throws SqlError */
  column(reference: ColumnReference): CheckedColumn & { readonly isTime?: boolean };
  /**
   * Sees each node before it is checked, except those that use a parameter of a lambda around them. What it returns stands for the node.
   * The planner takes aggregates, table functions, calls with OVER and subqueries this way. The checker refuses those that are left.
   */
  replace?(node: Expression): Checked | undefined;
}

/** What compiled expressions run with. */
export interface Runtime {
  readonly functions: Functions;
  readonly settings: Readonly<Record<string, string>>;
  readonly host: Host;
  /** Gets each failure that becomes a null. */
  report(error: unknown): void;
}

/** @throws RowError */
export type Evaluate = (row: Row) => Value;
