/**
 * Keeps JSON's `null` apart from SQL's NULL. The format JSON writes both as `null`, so a record that has the former names its places in a
 * header. The other formats write a JSON value as a string, and need none.
 */
import type { RecordHeader } from '../../client/index.ts';
import { JSON_NULLS_HEADER, type JsonPath, parseJsonNulls } from '../../contracts/json-nulls.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import { RowError } from '../errors.ts';
import { isGuessedJson, type Row, type SqlType, type Struct, type Value } from '../types.ts';
import type { Layout } from './layout.ts';
import { lenientText } from './scalars.ts';

/** Returns the replacement of a value of the type JSON, which may be NULL. */
type Visit = (value: Value, path: JsonPath) => Value;

interface PlacedColumn {
  readonly name: string;
  readonly type: SqlType;
  /** The column's index in a row. */
  readonly place: number;
}

/** Whether a type has JSON that is no guess. Only there can JSON's `null` differ from NULL. */
export function holdsJson(type: SqlType): boolean {
  if (type.kind === 'ARRAY') return holdsJson(type.element);
  if (type.kind === 'MAP') return holdsJson(type.value);
  if (type.kind === 'STRUCT') return type.fields.some((field) => holdsJson(field.type));
  return type.kind === 'JSON' && !isGuessedJson(type);
}

/** The columns of a record's value that can hold JSON's `null`. */
export class JsonNulls {
  readonly #columns: readonly PlacedColumn[];

  /**
   * Returns undefined if the layout's records never need the header.
   * @param placeOf returns a column's index in the rows, from its index in the layout.
   */
  static of({ format, columns }: Layout, placeOf = (at: number) => at): JsonNulls | undefined {
    const placed = columns.map(({ name, type }, at) => ({ name, type, place: placeOf(at) })).filter(({ type }) => holdsJson(type));
    return format.name === 'JSON' && placed.length > 0 ? new JsonNulls(placed) : undefined;
  }

  private constructor(columns: readonly PlacedColumn[]) {
    this.#columns = columns;
  }

  /** Returns `others`, plus a header that lists where the row has JSON's `null`. Readers could not tell that from SQL's NULL. */
  headersOf(row: Row, others: readonly RecordHeader[]): readonly RecordHeader[] {
    const paths: JsonPath[] = [];
    const collect: Visit = (value, path) => {
      if (value === 'null') paths.push(path);
      return value;
    };
    for (const { name, type, place } of this.#columns) mapJson(row[place] as Value, type, [name], collect);
    return paths.length === 0 ? others : [...others, { key: JSON_NULLS_HEADER, value: utf8Bytes(JSON.stringify(paths)) }];
  }

  /** Puts JSON's nulls back into a row that was just read from a record with these headers. @throws RowError */
  restore(row: Row, headers: readonly RecordHeader[]): void {
    const header = headers.findLast(({ key }) => key === JSON_NULLS_HEADER)?.value;
    if (!header) return;
    const isNamed = parseJsonNulls(lenientText(header));
    if (isNamed === undefined) throw new RowError(`The header ${JSON_NULLS_HEADER} is no list of paths.`);
    const restore: Visit = (value, path) => value ?? (isNamed(path) ? 'null' : null);
    for (const { name, type, place } of this.#columns) row[place] = mapJson(row[place] as Value, type, [name], restore);
  }
}

/** Returns a copy of a value in which `visit` has replaced each part of the type JSON. */
function mapJson(value: Value, type: SqlType, path: JsonPath, visit: Visit): Value {
  if (type.kind === 'JSON') return visit(value, path);
  if (value === null || !holdsJson(type)) return value;
  const mapPart = (part: Value, partType: SqlType, step: string | number) => mapJson(part, partType, [...path, step], visit);
  if (type.kind === 'ARRAY') return (value as Value[]).map((item, at) => mapPart(item, type.element, at));
  if (type.kind === 'MAP')
    return new Map(Array.from(value as Map<Value, Value>, ([key, item]) => [key, mapPart(item, type.value, String(key))]));
  const fields = type.kind === 'STRUCT' ? type.fields : [];
  return Object.fromEntries(fields.map(({ name, type }) => [name, mapPart((value as Struct)[name] as Value, type, name)]));
}
