/** The columns that a clause can name, and their indexes in the row. */
import { firstColumnOf, isReserved, PSEUDO_COLUMNS, type Source, WINDOW_BOUNDS } from '../catalog/source.ts';
import { caseClash, SqlError, suggestion, UnknownName } from '../errors.ts';
import type { Checked, CheckedColumn, Dialect, Scope } from '../expressions/checked.ts';
import { mapColumns } from '../expressions/walk.ts';
import { nameText } from '../syntax/names.ts';
import type { ColumnReference } from '../syntax/tree.ts';
import type { Column, SqlType } from '../types.ts';

/** A column that a query can name, with its source and its index in the row. */
export interface Field extends Column {
  /** The alias or the name of the field's source. Undefined for a key column that the query itself has created, as with PARTITION BY. */
  readonly source: string | undefined;
  readonly index: number;
  /**
   * The kind of field: an ordinary `column`, a `pseudo` column such as ROWTIME or a hidden key, or a window's `bound` (WINDOWSTART or
   * WINDOWEND). `*` leaves out pseudo columns. It includes the bounds, but a persistent query does not store them as columns.
   */
  readonly role: 'column' | 'pseudo' | 'bound';
  /** True if USING has merged this column with the other side's. Only a name qualified with its source then refers to it. */
  readonly isMerged?: boolean;
  /**
   * The name that PostgreSQL would give the column, if it differs. For example, ksqlDB names `o.id` O_ID in a join, and PostgreSQL names it
   * ID. A pull query accepts both.
   */
  readonly standardName?: string | undefined;
  /** Called when the query reads the field, to record that it must be decoded. */
  readonly use?: (() => void) | undefined;
}

export function columnAt(index: number, type: SqlType): CheckedColumn {
  return { kind: 'column', type, index };
}

export function columnOf(field: Field): CheckedColumn {
  field.use?.();
  return columnAt(field.index, field.type);
}

/** Returns a string that is the same for equal expressions, for use as a key in a Map. */
export function idOf(checked: Checked): string {
  return checked.kind === 'column' ? String(checked.index) : JSON.stringify(checked);
}

/** Returns a source's fields in the order of `*`. Whenever the query later reads one of them, its index is added to `needed`. */
export function fieldsOf(source: Source, alias: string, needed: Set<number>): Field[] {
  const field = (role: Field['role'], first: number) => (column: Column, at: number) => {
    const index = first + at;
    return {
      name: column.name,
      type: column.type,
      spelling: column.spelling,
      source: alias,
      index,
      role,
      use: () => void needed.add(index),
    };
  };
  const columns = source.columns.map((column, at) => field(column.isHidden ? 'pseudo' : 'column', firstColumnOf(source))(column, at));
  const bounds = source.window === undefined ? [] : WINDOW_BOUNDS.map(field('bound', PSEUDO_COLUMNS.length));
  const keyCount = source.columns.filter(({ role }) => role === 'key').length;
  // A real column hides the pseudo column of the same name. PARTITION BY ROWTIME makes such a column.
  const pseudo = PSEUDO_COLUMNS.map(field('pseudo', 0)).filter(({ name }) => !columns.some((column) => column.name === name));
  return [...pseudo, ...columns.slice(0, keyCount), ...bounds, ...columns.slice(keyCount)];
}

/** Returns the fields of a subquery in FROM. */
export function selectedFields(columns: readonly Column[], alias: string): Field[] {
  return columns.map(({ name, type }, index) => {
    const role = name === 'WINDOWSTART' || name === 'WINDOWEND' ? 'bound' : isReserved(name) ? 'pseudo' : 'column';
    return { name, type, source: alias, index, role };
  });
}

/** Returns the fields with their indexes increased by `width`, as on the right side of a join. */
export function shiftFields(fields: readonly Field[], width: number): Field[] {
  return fields.map((field) => ({ ...field, index: field.index + width }));
}

/** Returns the expression with the index of each column increased by `by`, which may be negative. */
export function shiftColumns(checked: Checked, by: number): Checked {
  return mapColumns(checked, ({ index, type }) => columnAt(index + by, type));
}

/**
 * Returns a copy of the scope with a different `replace`, the hook that substitutes nodes such as aggregates before they are type-checked.
 */
export function withReplace(scope: Scope, replace: NonNullable<Scope['replace']>): Scope {
  return { dialect: scope.dialect, column: (reference) => scope.column(reference), replace };
}

/** Resolves column names to a list of fields, and explains why a name is unknown or ambiguous. */
export class FieldScope implements Scope {
  readonly dialect: Dialect;
  readonly fields: readonly Field[];
  readonly #byName: ReadonlyMap<string, readonly Field[]>;
  #byUpperCase: ReadonlyMap<string, readonly Field[]> | undefined;
  readonly #aliases: readonly string[];

  /** `aliases` are the names that SELECT defines. They only improve the error message for an unknown column. */
  constructor(dialect: Dialect, fields: readonly Field[], aliases: readonly string[] = []) {
    this.#aliases = aliases;
    this.dialect = dialect;
    this.fields = fields;
    this.#byName = Map.groupBy(fields, ({ name }) => name);
  }

  /** Returns all fields of that name, whatever their source. */
  named(name: string): readonly Field[] {
    return this.#byName.get(name) ?? [];
  }

  /**
   * Returns the fields that the reference may mean. In PostgreSQL's dialect, and for columns inferred from records, letter case is ignored
   * unless two names differ only in case.
   */
  matching({ source, name, spelling = name }: Pick<ColumnReference, 'source' | 'name' | 'spelling'>): Field[] {
    const isReached = (field: Field) => source === undefined || field.source === source;
    const isLenient = (field: Field) => field.role === 'column' && (this.dialect.name === 'postgresql' || field.spelling !== undefined);
    const exact = this.named(name).filter(isReached);
    const typed = spelling === name ? [] : this.named(spelling).filter(isReached).filter(isLenient);
    if (exact.length > 0) return exact.map((field) => (isLenient(field) && typed.find((each) => each.source === field.source)) || field);
    if (typed.length > 0) return typed;
    this.#byUpperCase ??= Map.groupBy(this.fields.filter(isLenient), (field) => field.name.toUpperCase());
    return this.#byUpperCase.get(name.toUpperCase())?.filter(isReached) ?? [];
  }

  /** @throws SqlError */
  field(reference: ColumnReference): Field {
    const { name } = reference;
    const [field, ...others] = this.matching(reference);
    if (field === undefined) throw this.#unknown(reference);
    if (others.length === 0) return field;
    if (others.every((each) => each.source === field.source && each.name !== field.name)) throw caseClash([field, ...others], reference);
    const choices = [field, ...others].map((each) => `${nameText(each.source ?? '')}.${nameText(name)}`).join(' or ');
    throw new SqlError(`Several sources have a column ${nameText(name)}. Write ${choices}.`, reference);
  }

  column(reference: ColumnReference): CheckedColumn & { readonly isTime?: boolean } {
    const field = this.field(reference);
    return field.role === 'bound' || (field.role === 'pseudo' && field.name === 'ROWTIME')
      ? { ...columnOf(field), isTime: true }
      : columnOf(field);
  }

  /** Returns the fields of one source. @throws SqlError */
  of(source: string, place: SqlError['place']): Field[] {
    const fields = this.fields.filter((field) => field.source === source);
    if (fields.length > 0) return fields;
    throw new SqlError(this.#noSourceText(source, []), place);
  }

  #noSourceText(source: string, columns: readonly string[]): string {
    const sources = new Set(this.fields.flatMap((field) => field.source ?? []));
    const advice =
      suggestion(source, sources) || suggestion(source, columns) || ` It has ${[...sources].map(nameText).join(', ') || 'none'}.`;
    return `There is no source ${nameText(source)} at this point of the query.${advice}`;
  }

  #unknown(reference: ColumnReference): SqlError {
    const { source, name } = reference;
    const names = (source === undefined ? this.fields : this.of(source, reference)).map((field) => field.name);
    if (WINDOW_BOUNDS.some((bound) => bound.name === name))
      return new SqlError(
        `${name} needs a windowed source. With a WINDOW clause, it may stand only in SELECT, outside of aggregates.`,
        reference,
      );
    if (reference.isBeforeDot) return new UnknownName(this.#noSourceText(name, names), reference);
    const isAlias = source === undefined && this.#aliases.includes(name);
    const advice = isAlias ? ' Only a later query sees a name of AS. Repeat its expression here.' : suggestion(name, names);
    return new UnknownName(
      `There is no column ${nameText(name)}${source === undefined ? '' : ` in ${nameText(source)}`}.${advice}`,
      reference,
      { isAlias },
    );
  }
}
