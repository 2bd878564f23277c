/** The syntax tree. Names without quotes are already in upper case. Parentheses leave no node. */
import type { WindowCalendar } from '../../base/period.ts';
import type { Place } from '../errors.ts';
import type { OTHER_OPERATORS } from './keywords.ts';

/** An identifier, with its location in the script. */
export interface Name extends Place {
  readonly name: string;
  /** The name in its original letter case. Set only for a field name without quotes. */
  readonly spelling?: string | undefined;
}

/**
 * A type as written. `named` is a built-in type with its parameters, as in DECIMAL(4, 2), or a type of CREATE TYPE. VARCHAR(STRING) is
 * parsed as STRING.
 */
export type TypeNode = Place &
  (
    | { readonly kind: 'named'; readonly name: string; readonly parameters: readonly number[] }
    | { readonly kind: 'array'; readonly element: TypeNode }
    | { readonly kind: 'map'; readonly key: TypeNode; readonly value: TypeNode }
    | { readonly kind: 'struct'; readonly fields: readonly (Name & { readonly type: TypeNode })[] }
  );

/** A literal. A number keeps its text, including a minus sign directly before it. */
export type Literal = Place &
  (
    | { readonly kind: 'null' }
    | { readonly kind: 'boolean'; readonly value: boolean }
    | { readonly kind: 'string'; readonly value: string }
    | { readonly kind: 'integer' | 'decimal' | 'double'; readonly text: string }
  );

export interface ColumnReference extends Place {
  readonly kind: 'column';
  readonly source: string | undefined;
  readonly name: string;
  /** The name and the source as they were typed, if they had no quotes. */
  readonly spelling?: string | undefined;
  readonly sourceSpelling?: string | undefined;
  /**
   * True on the `a` of an `a.b` that was rewritten to a struct's field access, because no source is named `a`. The user may still have
   * meant a source.
   */
  readonly isBeforeDot?: true;
  /**
   * True if this reference stands for `source.*` in `COUNT(source.*)`, which is parsed as `COUNT(source.ROWTIME)`. That counts the source's
   * rows, because ROWTIME is null only if an outer join found no row.
   */
  readonly isWholeRow?: true;
}

/** A function call. `COUNT(*)` has no arguments. A time unit, as in `DATEADD(DAYS, …)`, and a lambda's parameter are parsed as columns. */
export interface Call extends Place {
  readonly kind: 'call';
  readonly name: string;
  readonly args: readonly (Expression | Lambda)[];
  /** As in `COUNT(DISTINCT x)`. */
  readonly isDistinct: boolean;
  /** `FILTER (WHERE condition)` */
  readonly filter?: Expression | undefined;
  /** As in `STRING_AGG(x, ',' ORDER BY y)`. It is never empty. */
  readonly orderBy?: readonly Ordering[] | undefined;
  /** `WITHIN GROUP (ORDER BY x)`. It is never empty. */
  readonly withinGroup?: readonly Ordering[] | undefined;
  readonly over: Over | undefined;
}

/** The window of a window function: the content of `OVER (…)`. */
export interface Over {
  /** The named window that this one builds on. */
  readonly base?: Name | undefined;
  readonly partitionBy: readonly Expression[];
  readonly orderBy: readonly Ordering[];
  readonly frame?: Frame | undefined;
}

/** The frame of a window function, such as `ROWS BETWEEN 1 PRECEDING AND CURRENT ROW`. */
export interface Frame {
  readonly unit: 'ROWS' | 'RANGE' | 'GROUPS';
  readonly from: FrameBound;
  readonly to: FrameBound;
  readonly exclusion: 'CURRENT' | 'GROUP' | 'TIES' | undefined;
}

/** One end of a window frame. PRECEDING or FOLLOWING without an offset means UNBOUNDED. */
export interface FrameBound {
  readonly side: 'PRECEDING' | 'CURRENT' | 'FOLLOWING';
  readonly offset?: Expression | undefined;
}

export interface Lambda extends Place {
  readonly kind: 'lambda';
  readonly parameters: readonly Name[];
  readonly body: Expression;
}

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '||';
/** The six comparison operators. `!=` is parsed as `<>`. */
export type OrderOperator = '=' | '<>' | '<' | '<=' | '>' | '>=';
export type ComparisonOperator = OrderOperator | 'IS DISTINCT FROM' | 'IS NOT DISTINCT FROM';
/** The binary operators that are neither arithmetic nor comparisons. `->` before a name is parsed as a `field` node instead. */
export type OtherOperator = (typeof OTHER_OPERATORS)[number] | '^' | 'AT TIME ZONE';

/** `left = ANY (right)` or `left LIKE ALL (right)`, where `right` is an array. */
export interface Quantified extends Place {
  readonly kind: 'quantified';
  readonly operator: OrderOperator | 'like' | 'ilike';
  readonly isAll: boolean;
  readonly left: Expression;
  readonly right: Expression;
}

/** An expression. `NOT LIKE`, `NOT IN`, `NOT BETWEEN` and `IS NOT NULL` are parsed as a `not` node around the plain form. */
export type Expression =
  | Literal
  | ColumnReference
  | Call
  | Quantified
  | (Place &
      (
        | { readonly kind: 'arithmetic'; readonly operator: ArithmeticOperator; readonly left: Expression; readonly right: Expression }
        | { readonly kind: 'comparison'; readonly operator: ComparisonOperator; readonly left: Expression; readonly right: Expression }
        | { readonly kind: 'operator'; readonly operator: OtherOperator; readonly left: Expression; readonly right: Expression }
        /** Syntax that stands for a function of PostgreSQL, as `POSITION(a IN b)` does for STRPOS. */
        | { readonly kind: 'special'; readonly name: string; readonly args: readonly Expression[] }
        /** A chain of ANDs or of ORs is one node, however long it is. */
        | { readonly kind: 'and' | 'or'; readonly operands: readonly Expression[] }
        | { readonly kind: 'not' | 'isNull' | 'isTrue' | 'isFalse' | 'minus' | 'plus'; readonly operand: Expression }
        | { readonly kind: 'collate'; readonly operand: Expression; readonly collation: string }
        | { readonly kind: 'between' | 'symmetric'; readonly operand: Expression; readonly low: Expression; readonly high: Expression }
        | { readonly kind: 'in'; readonly operand: Expression; readonly items: readonly Expression[] }
        | {
            readonly kind: 'like' | 'ilike' | 'similar';
            readonly operand: Expression;
            readonly pattern: Expression;
            readonly escape: string | undefined;
          }
        /**
         * A cast. `isStandard` marks `x::type` and typed literals such as `DATE '2020-01-01'`, which follow PostgreSQL's rules even in the
         * ksqlDB dialect.
         */
        | { readonly kind: 'cast'; readonly operand: Expression; readonly type: TypeNode; readonly isStandard?: true }
        | {
            readonly kind: 'slice';
            readonly operand: Expression;
            readonly from: Expression | undefined;
            readonly to: Expression | undefined;
          }
        | { readonly kind: 'row'; readonly items: readonly Expression[] }
        | { readonly kind: 'subscript'; readonly operand: Expression; readonly index: Expression }
        | { readonly kind: 'field'; readonly operand: Expression; readonly field: Name }
        | {
            readonly kind: 'case';
            /** The `x` of `CASE x WHEN`. Undefined for a CASE with conditions. */
            readonly operand: Expression | undefined;
            readonly branches: readonly { readonly when: Expression; readonly result: Expression }[];
            readonly otherwise: Expression | undefined;
          }
        | { readonly kind: 'array'; readonly items: readonly Expression[] }
        | { readonly kind: 'map'; readonly entries: readonly { readonly key: Expression; readonly value: Expression }[] }
        | { readonly kind: 'struct'; readonly fields: readonly (Name & { readonly value: Expression })[] }
        /** A comparison with the rows of a subquery: `x > ALL (SELECT …)`, or without a quantifier `x IN (SELECT …)`. */
        | { readonly kind: 'inQuery'; readonly operand: Expression; readonly query: Query; readonly quantifier?: Quantifier }
        /** A subquery that gives one value, or EXISTS. `isArray` marks `ARRAY(SELECT …)`, whose value is an array of all rows. */
        | { readonly kind: 'subquery' | 'exists'; readonly query: Query; readonly isArray?: true }
      ));

/** The operator and the quantifier of a comparison such as `> ALL` or `= ANY`. */
export interface Quantifier {
  readonly operator: OrderOperator;
  readonly isAll: boolean;
}

/** One item of ORDER BY. */
export interface Ordering {
  readonly expression: Expression;
  readonly isDescending: boolean;
  /** Undefined if the query has no NULLS FIRST or NULLS LAST. The dialect then decides. */
  readonly areNullsFirst: boolean | undefined;
}

/** One item of a SELECT list. */
export type SelectItem = Place &
  (
    | { readonly kind: 'expression'; readonly expression: Expression; readonly alias: Name | undefined }
    /** `*` or `source.*` */
    | { readonly kind: 'columns'; readonly source: Name | undefined }
    /** `expression->*` */
    | { readonly kind: 'fields'; readonly expression: Expression }
  );

/** The alias of a source in FROM, or the name of a query in WITH. */
export interface Alias extends Name {
  /** New names for the first columns, as in `AS t (a, b)`. */
  readonly columns?: readonly Name[] | undefined;
}

/** The call of TUMBLE, HOP or SESSION around a source in FROM. */
export interface WindowTable extends Place {
  readonly kind: 'TUMBLE' | 'HOP' | 'SESSION';
  /** The keys of SESSION. */
  readonly partitionBy: readonly Expression[];
  readonly time: Expression;
  /** The remaining arguments, such as the size. */
  readonly intervals: readonly Expression[];
}

export type SetOperator = 'UNION' | 'INTERSECT' | 'EXCEPT';

/**
 * A source in FROM. The parser wraps VALUES and set operations in a `SELECT *`, which has them as its only source and holds their ORDER BY
 * and LIMIT.
 */
export type FromItem = Place & { readonly alias: Alias | undefined; readonly windows?: WindowTable } & (
    | {
        readonly kind: 'source';
        readonly name: string;
        /** The name as it was typed, without quotes. It is needed because topic names are case-sensitive. */
        readonly spelling: string;
      }
    | { readonly kind: 'subquery'; readonly query: Query; readonly isLateral?: true }
    /** Joins in parentheses or after a comma. The query has only FROM and JOIN. */
    | { readonly kind: 'joined'; readonly query: Query }
    | { readonly kind: 'function'; readonly call: Call; readonly hasOrdinality: boolean }
    | { readonly kind: 'values'; readonly rows: readonly (readonly Expression[])[] }
    /** A set operation, which is applied to its operands from left to right. */
    | { readonly kind: 'set'; readonly operator: SetOperator; readonly isAll: boolean; readonly operands: readonly Query[] }
  );
/** The variant of {@link FromItem} that has the given `kind`. */
export type FromItemOf<Kind extends FromItem['kind']> = FromItem & { readonly kind: Kind };

export type JoinType = 'inner' | 'left' | 'right' | 'outer';

export interface Join extends Place {
  readonly type: JoinType;
  readonly right: FromItem;
  /** The time bounds of WITHIN. With a single duration, `beforeMs` and `afterMs` are equal. */
  readonly within: { readonly beforeMs: number; readonly afterMs: number; readonly graceMs: number | undefined } | undefined;
  /** The ON condition, or the literal TRUE if the join has a `form`. */
  readonly on: Expression;
  /** How the join was written, if it has no ON. A comma between two sources counts as CROSS. */
  readonly form?: 'CROSS' | 'NATURAL' | 'USING';
  /** The columns of USING. */
  readonly using?: readonly ColumnReference[];
}

export interface WindowClause extends Place {
  readonly kind: 'TUMBLING' | 'HOPPING' | 'SESSION';
  /** The window's size, or for SESSION the gap. */
  readonly sizeMs: number;
  /** Set for HOPPING. */
  readonly advanceMs: number | undefined;
  /**
   * The window's definition in calendar units. Set for weeks, for months, and with TIME ZONE. `sizeMs` and `advanceMs` are then only
   * approximate.
   */
  readonly calendar: WindowCalendar | undefined;
  readonly retentionMs: number | undefined;
  readonly graceMs: number | undefined;
}

/** A SELECT with its clauses. A clause that is left out is undefined or empty. */
export interface Query extends Place {
  readonly with: readonly (Alias & { readonly query: Query })[];
  readonly isDistinct: boolean;
  readonly distinctOn?: readonly Expression[] | undefined;
  readonly items: readonly SelectItem[];
  readonly from: FromItem | undefined;
  readonly joins: readonly Join[];
  readonly window: WindowClause | undefined;
  readonly where: Expression | undefined;
  /**
   * The items of GROUP BY. ROLLUP, CUBE and GROUPING SETS are parsed as calls with those names, and a list in parentheses as a `row` node.
   */
  readonly groupBy: readonly Expression[];
  readonly partitionBy: readonly Expression[];
  readonly having: Expression | undefined;
  /** The windows defined by `WINDOW name AS (…)`. */
  readonly namedWindows?: readonly (Name & { readonly over: Over })[] | undefined;
  readonly qualify: Expression | undefined;
  readonly orderBy: readonly Ordering[];
  readonly emit: 'CHANGES' | 'FINAL' | undefined;
  readonly limit: number | undefined;
  readonly offset: number | undefined;
}

export type SourceKind = 'STREAM' | 'TABLE';

/** A column as CREATE or ALTER declares it. `role` says which part of a record holds it: the value, the key, all headers or one header. */
export interface ColumnDefinition extends Name {
  readonly type: TypeNode;
  readonly role: 'value' | 'KEY' | 'PRIMARY KEY' | 'HEADERS' | { readonly header: string };
}

/** An entry of WITH. A name in single quotes, as a connector's keys have, keeps its case. */
export interface Property extends Name {
  readonly value: Literal;
}

/** What CREATE STREAM and CREATE TABLE have in common, with or without AS SELECT. */
interface CreateSourceFields {
  readonly sourceKind: SourceKind;
  readonly target: Name;
  readonly orReplace: boolean;
  readonly ifNotExists: boolean;
  readonly properties: readonly Property[];
}

export type ShowTarget = 'STREAMS' | 'TABLES' | 'QUERIES' | 'TOPICS' | 'TYPES' | 'FUNCTIONS' | 'PROPERTIES' | 'VARIABLES' | 'CONNECTORS';

/** A statement without its location and text. The name of a topic or a subject keeps its letter case, even without quotes. */
export type StatementBody =
  | ({ readonly kind: 'create'; readonly isReadOnly: boolean; readonly columns: readonly ColumnDefinition[] } & CreateSourceFields)
  | ({ readonly kind: 'createAs'; readonly query: Query } & CreateSourceFields)
  | ({ readonly kind: 'createView'; readonly query: Query } & Omit<CreateSourceFields, 'sourceKind'>)
  | { readonly kind: 'insertSelect'; readonly target: Name; readonly properties: readonly Property[]; readonly query: Query }
  | {
      readonly kind: 'insertValues';
      readonly target: Name;
      readonly columns: readonly Name[];
      readonly rows: readonly (readonly Expression[])[];
    }
  | { readonly kind: 'delete'; readonly target: Name; readonly where: Expression | undefined }
  | {
      readonly kind: 'drop';
      readonly sourceKind: SourceKind;
      /** True for DROP MATERIALIZED VIEW, whose `sourceKind` is TABLE. */
      readonly isView?: true;
      readonly target: Name;
      readonly ifExists: boolean;
      readonly deletesTopic: boolean;
    }
  | { readonly kind: 'alter'; readonly sourceKind: SourceKind; readonly target: Name; readonly columns: readonly ColumnDefinition[] }
  | { readonly kind: 'createType'; readonly target: Name; readonly ifNotExists: boolean; readonly type: TypeNode }
  | { readonly kind: 'dropType'; readonly target: Name; readonly ifExists: boolean }
  | { readonly kind: 'query'; readonly query: Query }
  /** TERMINATE, PAUSE or RESUME. `queryId` is undefined for ALL. Only RESUME of one query can have `properties`. */
  | {
      readonly kind: 'control';
      readonly action: 'TERMINATE' | 'PAUSE' | 'RESUME';
      readonly queryId: Name | undefined;
      readonly properties?: readonly Property[];
    }
  | {
      readonly kind: 'show';
      readonly what: ShowTarget | 'CONNECTOR PLUGINS' | 'MATERIALIZED VIEWS';
      readonly isExtended: boolean;
      /** The word after SHOW that narrows or widens the list: ALL for topics, and SOURCE or SINK for connectors. */
      readonly scope: 'ALL' | 'SOURCE' | 'SINK' | undefined;
    }
  | { readonly kind: 'describe'; readonly target: Name; readonly isExtended: boolean }
  | { readonly kind: 'describeAll'; readonly sourceKind: SourceKind; readonly isExtended: boolean }
  | { readonly kind: 'describeFunction' | 'describeConnector' | 'explainQuery'; readonly target: Name }
  | { readonly kind: 'explain'; readonly statement: Statement }
  | {
      readonly kind: 'print';
      readonly topic: Name;
      readonly isFromBeginning: boolean;
      readonly interval: number | undefined;
      readonly limit: number | undefined;
    }
  | { readonly kind: 'set' | 'define'; readonly name: string; readonly value: string }
  | { readonly kind: 'unset' | 'undefine'; readonly name: string }
  | {
      readonly kind: 'assertTopic';
      readonly topic: Name;
      readonly exists: boolean;
      readonly properties: readonly Property[];
      readonly timeoutMs: number | undefined;
    }
  | {
      readonly kind: 'assertSchema';
      readonly subject: string | undefined;
      readonly id: number | undefined;
      readonly exists: boolean;
      readonly timeoutMs: number | undefined;
    }
  | {
      readonly kind: 'createConnector';
      readonly connectorType: 'source' | 'sink';
      readonly target: Name;
      readonly ifNotExists: boolean;
      readonly properties: readonly Property[];
    }
  | { readonly kind: 'dropConnector'; readonly target: Name; readonly ifExists: boolean };

/** A parsed statement. `text` includes its semicolon and the values of its variables. Locations count from the start of the script. */
export type Statement = StatementBody & Place & { readonly text: string };
/** The variant of {@link Statement} that has the given `kind`. */
export type StatementOf<Kind extends Statement['kind']> = Statement & { readonly kind: Kind };
