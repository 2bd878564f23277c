import type { Schema, Value } from 'flotilla/connect';

/** Turns PostgreSQL's text for a type into Debezium's value. */
export interface Codec {
  readonly schema: Schema;
  /** @throws Unfit */
  read(text: string): Value;
  /** The text of the value that stands in for a required column that the server did not send. */
  readonly zero: string;
}

/** The schema cannot hold a value. The message completes "The column has …", and says what to do. */
export class Unfit extends Error {}

/** One of Debezium's logical types, such as `time.Date`. */
export function logical(type: Schema['type'], name: string, more: Partial<Schema> = {}): Schema {
  return { type, name: `io.debezium.${name}`, version: 1, ...more };
}

export function fieldsOf(schemas: Readonly<Record<string, Schema>>): NonNullable<Schema['fields']> {
  return Object.entries(schemas).map(([name, schema]) => ({ name, schema }));
}

export const optional = (type: Schema['type']): Schema => ({ type, optional: true });
