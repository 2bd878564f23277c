/** The changes that flow between the steps of a view, and the texts and ids with which they are sent and stored. */
import { utf8Of } from '../../../streams/state/binary.ts';
import { structuredValues } from '../../../streams/state/values.ts';
import type { Identity } from '../../expressions/compare.ts';
import type { Host } from '../../functions/definition.ts';
import { tupleIdentityOf } from '../../pull/identities.ts';
import type { Row, SqlType, Value } from '../../types.ts';

/** Says that a step has `weight` more copies of a row than before. A negative weight deletes copies, and an update is two changes. */
export interface Change {
  readonly row: Row;
  readonly weight: number;
}

/** A change as a step with state receives it. */
export interface KeyedChange {
  /** The id of the row's key. */
  readonly id: string;
  /** The row, as its {@link RowCodec} writes it. Equal rows have equal texts. */
  readonly text: string;
  readonly weight: number;
}

/** Converts between rows and their texts. A text has only some of the row's columns, and no line break or tab. */
export interface RowCodec {
  encode(row: Row): string;
  decode(text: string): Row;
}

/** The longest text of a row. Several of them must fit into one record of a changelog. */
export const MAX_ROW_CHARS = 2 << 20;
/** A text up to this length is its own digest. */
const MAX_PLAIN_CHARS = 48;

const utf8 = new TextEncoder();

/** Returns the codec for rows of `width` values, of which the columns `kept` are written. The others are read as null. */
export function rowCodecOf(kept: readonly number[], width: number): RowCodec {
  if (kept.length === width) return structuredValues as RowCodec;
  const empty: Row = new Array(width).fill(null);
  return {
    encode: (row) => structuredValues.encode(kept.map((column) => row[column])),
    decode(text) {
      const values = structuredValues.decode(text) as Row;
      const row = empty.slice();
      for (let at = 0; at < kept.length; at++) row[kept[at] as number] = values[at] as Value;
      return row;
    },
  };
}

export function hashOf(text: string, host: Host): string {
  return host.md5(utf8.encode(text)).toHex();
}

/** Returns a short binary string that identifies a text of JSON. Such strings are the keys of a view's state stores. */
export function digestOf(text: string, host: Host): string {
  return text.length <= MAX_PLAIN_CHARS ? utf8Of(text) : `#${hashOf(text, host)}`;
}

export function idOfIdentity(identity: Identity, host: Host): string {
  return digestOf(typeof identity === 'string' ? JSON.stringify(identity) : String(identity), host);
}

/** Returns a function that gives the same id to those lists of values that GROUP BY treats as equal. */
export function groupIdOf(types: readonly SqlType[], host: Host): (values: Row) => string {
  const identityOf = tupleIdentityOf(types);
  return (values) => idOfIdentity(identityOf(values), host);
}
