/** Describes the rows that one step of a streaming query's plan produces: their columns, their key, and how they are partitioned. */

import { columnAt, type Field, type FieldScope, fieldsOf, idOf } from '../../binding/fields.ts';
import { columnsIn, firstColumnOf, type KeyWindow, type Source } from '../../catalog/source.ts';
import type { Checked, Dialect, Scope } from '../../expressions/checked.ts';
import type { FromItem } from '../../syntax/tree.ts';
import { isSameType, type SqlType } from '../../types.ts';
import type { Step } from './steps.ts';

export interface KeyColumn {
  readonly type: SqlType;
  /**
   * The expressions over the row that are known to equal this key column, perhaps in another type. After `a JOIN b ON a.id = b.id`, these
   * are `a.id` and `b.id`. The first of them that a persistent query selects becomes its result's key.
   */
  readonly equals: readonly Checked[];
  /** The name of the key column in error messages. */
  readonly label: string;
  /** True if the query need not select it, as with the constant key of an aggregate without GROUP BY. */
  readonly isImplicit?: boolean;
}

/** How records are distributed over partitions. Two sides with the same placement can be joined without a repartition. */
export interface Placement {
  /** Names the serialization of the key. Two placements have the same name if equal keys are written as the same bytes. */
  readonly bytes: string;
  /** The number of partitions. Undefined for the query's internal topics, which get as many as their readers need. */
  readonly partitions: number | undefined;
}

export const OWN_PLACEMENT: Placement = { bytes: 'own', partitions: undefined };

/** The rows that leave a step: their fields, their key, and how they are partitioned. */
export interface Relation {
  readonly step: Step;
  readonly width: number;
  readonly fields: readonly Field[];
  readonly key: readonly KeyColumn[];
  readonly window: KeyWindow | undefined;
  /** Undefined if equal keys may lie in different partitions. */
  readonly placement: Placement | undefined;
}

/** A stream or table that FROM names, with the number of partitions of its topic. */
export interface ResolvedSource {
  readonly source: Source;
  readonly partitions: number;
}

/** The services that all clauses of one streaming query share while it is planned. */
export interface Planner {
  readonly dialect: Dialect;
  readonly isPersistent: boolean;
  /** @throws SqlError */
  resolve(item: FromItem & { readonly kind: 'source' }): ResolvedSource;
  /** Returns a new name for a stateful step of this kind, such as `aggregate-1`. */
  nameOf(kind: string): string;
  /** Defers a task until the whole query is planned. */
  later(task: () => void): void;
}

/**
 * Plans the step that reads a source. If `isPruned` is true, only the columns that the query uses are decoded. Pass false if the rows are
 * kept in a state store, because CREATE OR REPLACE may later select more columns from them.
 */
export function sourceRelation(
  { source, partitions }: ResolvedSource,
  alias: string,
  planner: Pick<Planner, 'nameOf' | 'later'>,
  isPruned: boolean,
): Relation {
  const used = new Set<number>();
  const needed: number[] = [];
  planner.later(() => needed.push(...[...used].sort((a, b) => a - b)));
  const first = firstColumnOf(source);
  const key = columnsIn(source, 'key').map(({ name, type }, at) => ({ type, label: name, equals: [columnAt(first + at, type)] }));
  const bytes = keyBytesOf(source);
  const isTable = source.kind === 'TABLE';
  const name = isTable ? planner.nameOf('table') : '';
  return {
    step: { kind: 'source', source, name, needed: isPruned ? needed : undefined, isPlaced: bytes !== undefined },
    width: first + source.columns.length,
    fields: fieldsOf(source, alias, used),
    key,
    window: source.window,
    placement: bytes === undefined ? (isTable ? OWN_PLACEMENT : undefined) : { bytes, partitions },
  };
}

/**
 * Returns a name for the serialization of a source's key (see `Placement.bytes`), or undefined if equal keys may have different bytes. Only
 * a key that is one plain value is safe. The fields of a JSON object may come in any order and case, and a schema id changes with the
 * schema.
 */
function keyBytesOf(source: Source): string | undefined {
  const [column, other] = columnsIn(source, 'key');
  if (column === undefined || other !== undefined || source.window !== undefined || source.capture !== undefined) return undefined;
  const format = source.key.format.name;
  const { kind } = column.type;
  if (kind === 'JSON') return undefined;
  if (format === 'KAFKA' && column.type.kind === 'NUMERIC' && column.type.sampled === 'fractions') return 'KAFKA NUMERIC as DOUBLE';
  if (format === 'KAFKA' && kind === 'STRING') return OWN_PLACEMENT.bytes;
  return format === 'KAFKA' || (format === 'JSON' && ['STRING', 'INTEGER', 'BIGINT'].includes(kind)) ? `${format} ${kind}` : undefined;
}

export function isEqualTo({ type, equals }: KeyColumn, checked: Checked): boolean {
  const id = idOf(checked);
  return isSameType(type, checked.type) && equals.some((each) => idOf(each) === id);
}

/** Whether the expressions are the relation's key, in its order. */
export function hasKey({ key }: Relation, keys: readonly Checked[]): boolean {
  return keys.length === key.length && keys.every((checked, at) => isEqualTo(key[at] as KeyColumn, checked));
}

/**
 * The planned clauses between WHERE and the SELECT list, such as GROUP BY or PARTITION BY, with the scopes in which the items are checked.
 */
export interface SelectStage {
  readonly scope: FieldScope;
  readonly itemScope: Scope;
  /** What `*` gives. */
  readonly star: readonly Field[];
  /**
   * Adds the stage's steps and returns the result. Call it after the SELECT items are checked, because checking them collects the
   * aggregates and table functions to compute.
   */
  finish(): Relation;
}
