/** Converts between a whole key or value and the columns of a row. */
import { Mismatch, within } from '../../schema/mismatch.ts';
import { type SqlType, type Struct, structOf, type Value } from '../types.ts';
import type { Codec } from './codec.ts';
import { fieldReadConversions, readConversion, structWriteConversion, writeConversion } from './coercion.ts';
import { nullCheckerOf } from './exact-layout.ts';
import type { GuessContext, Layout, Reader } from './layout.ts';

/** The type of the whole key or value. */
export function typeOf({ columns, isWrapped }: Layout): SqlType {
  return (isWrapped ? undefined : columns[0]?.type) ?? structOf(columns);
}

/** Returns a function that puts a whole key or value into a row's columns. It returns false, and leaves the row alone, for null. */
export function spreader({ columns, isWrapped }: Layout): (value: Value, row: Value[], at: number) => boolean {
  return (value, row, at) => {
    if (value === null) return false;
    if (isWrapped) for (const [index, { name }] of columns.entries()) row[at + index] = (value as Struct)[name] as Value;
    else row[at] = value;
    return true;
  };
}

/**
 * Creates a reader that decodes with a schema's codec. `guessing` is given for inferred columns. The reader then skips the columns that are
 * not `needed`, and reads a value that does not fit its column as null.
 */
export function rowReader(layout: Layout, { type, read }: Codec, needed?: ReadonlySet<number>, guessing?: GuessContext): Reader['read'] {
  if (!layout.isWrapped || type.kind !== 'STRUCT') {
    const convert = readConversion(type, typeOf(layout));
    const spread = spreader(layout);
    return (body, row, at) => spread(convert(read(body)), row, at);
  }
  const fields = fieldReadConversions(type, layout.columns)
    .map((get, index) => ({ get, index }))
    .filter(({ index }) => guessing === undefined || (needed?.has(index) ?? true));
  return (body, row, at) => {
    const struct = read(body) as Struct | null;
    if (struct === null) return false;
    for (const { get, index } of fields) {
      try {
        row[at + index] = get(struct);
      } catch (error) {
        within(layout.columns[index]?.name ?? index, error);
        if (guessing === undefined || !(error instanceof Mismatch)) throw error;
        guessing.misfit(error.message);
        row[at + index] = null;
      }
    }
    return true;
  };
}

/** Creates a writer that encodes a row's values with a codec. @throws Mismatch if the columns do not fit the codec's type */
export function rowWriter(layout: Layout, { type, write }: Codec, isExact = true): (values: readonly Value[]) => Uint8Array | null {
  if (layout.isWrapped && type.kind === 'STRUCT') {
    const build = structWriteConversion(layout.columns, type, isExact, (_, index) => (values: readonly Value[]) => values[index] as Value);
    const checkNulls = layout.isExact ? nullCheckerOf(type) : undefined;
    return (values) => {
      const struct = build(values);
      checkNulls?.(struct);
      return write(struct);
    };
  }
  const convert = writeConversion(typeOf(layout), type, isExact);
  return (values) => (values[0] === null ? null : write(convert(values[0] as Value)));
}
