/** Gives parsed settings the types of their rows, so that a setting is declared only in its table. */
import type { ConfigKey, ConfigValue } from './value.ts';

/** The parsed value of each setting, by its key. */
export type ParsedSettings = ReadonlyMap<string, ConfigValue>;

type Choice<Row> = Row extends { readonly values: readonly (infer Value)[] } ? Value : string;

interface ValueByType<Row> {
  boolean: boolean;
  int: number;
  number: number;
  bytes: number;
  duration: number;
  /** An empty text counts as not set. */
  string: string | undefined;
  enum: Choice<Row>;
  list: readonly Choice<Row>[];
}

/** The type of a row's value. It may be undefined if the row has no default. */
export type ValueOf<Row extends ConfigKey> = ValueByType<Row>[Row['type']] | (Row['default'] & undefined);

/** Returns the value of any of these rows by its key. */
export type ReadSetting<Row extends ConfigKey> = <Key extends Row['key']>(key: Key) => ValueOf<Extract<Row, { readonly key: Key }>>;

type NameIn<Field, Section extends string> = Field extends `${Section}${infer Name}` ? Exclude<Name, `${string}.${string}`> : never;

/** An object with the values of the rows whose `field` is the section and a name. */
export type Fields<Row extends ConfigKey, Section extends string = ''> = {
  readonly [Each in Row as Each extends { readonly field: infer Field } ? NameIn<Field, Section> : never]: ValueOf<Each>;
};

export function readerOf<Row extends ConfigKey>(_rows: readonly Row[], parsed: ParsedSettings): ReadSetting<Row> {
  return ((key: string) => parsed.get(key)) as ReadSetting<Row>;
}

/** Collects the rows that name a field. `section` ends with a dot, such as `topic.`. Default: the fields without one. */
export function fieldsOf<Row extends ConfigKey, Section extends string = ''>(
  rows: readonly Row[],
  parsed: ParsedSettings,
  section?: Section,
): Fields<Row, Section> {
  const fields: Record<string, ConfigValue> = {};
  for (const { key, field } of rows) {
    const nameAt = (field ?? '').lastIndexOf('.') + 1;
    if (field?.slice(0, nameAt) === (section ?? '')) fields[field.slice(nameAt)] = parsed.get(key);
  }
  return fields as Fields<Row, Section>;
}
