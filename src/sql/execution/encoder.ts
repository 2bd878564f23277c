/** Turns rows into the records of a stream or a table. */

import { partitionForKey } from '../../client/index.ts';
import type { Windowed } from '../../streams/state/keys.ts';
import { columnsIn, layoutOf, type Source } from '../catalog/source.ts';
import { exactLayoutOf } from '../formats/exact-layout.ts';
import { openWriter } from '../formats/index.ts';
import type { Registry, Writer } from '../formats/layout.ts';
import type { DialectName, Row, Value } from '../types.ts';
import { type Key, nullKeyIn, valuesOfKey, withWindow } from './keys.ts';
import { markAsKeyError } from './records.ts';

export interface EncodedRecord {
  readonly key: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  /** The partition for a windowed key, which is chosen without the window so that all windows of a key share a partition. */
  readonly partition: number | undefined;
}

/**
 * Serializes a key and a row into a record. `row` has the columns of the stream or table, except its header columns.
 * @throws RowError
 */
export type RowEncoder = (key: Key, row: Row | null, partitions: number) => EncodedRecord;

const utf8 = new TextEncoder();

/** Registers the source's schemas, and returns its encoder. For `report`, see {@link openWriter}. @throws SqlError */
export async function openEncoder(
  source: Source,
  dialect: DialectName,
  registry: Registry,
  signal: AbortSignal,
  report?: (error: Error) => void,
): Promise<RowEncoder> {
  const keyWriter = await openWriter(layoutOf(source, 'key'), registry, signal);
  const nullKey = nullKeyIn(source);
  const writeKey: Writer = (values) => {
    if (nullKey !== undefined && values[0] === null) return nullKey;
    try {
      return keyWriter(values);
    } catch (error) {
      throw markAsKeyError(error);
    }
  };
  // A stream without value columns writes an empty value, because null would be a tombstone.
  const emptyValue = () => (source.value.format.name === 'JSON' ? '{}' : '');
  const isKeyOnly = source.kind === 'STREAM' && columnsIn(source, 'value').length === 0;
  const layout = layoutOf(source, 'value');
  const writeValue = isKeyOnly
    ? emptyValue
    : await openWriter(dialect === 'ksqldb' ? layout : exactLayoutOf(layout), registry, signal, report);
  const count = columnsIn(source, 'key').length;
  const { window } = source;
  return (key, row, partitions) => {
    const value = row && writeValue(count === 0 ? row : row.slice(count));
    if (key === null || count === 0) return { key: null, value, partition: undefined };
    if (window === undefined) return { key: writeKey(valuesOfKey(key as Value, count)), value, partition: undefined };
    const written = writeKey(valuesOfKey((key as Windowed<Value>).key, count));
    if (written === null) return { key: null, value, partition: undefined };
    const inner = typeof written === 'string' ? utf8.encode(written) : written;
    return { key: withWindow(inner, key as Windowed<Value>, window), value, partition: partitionForKey(inner, partitions) };
  };
}
