/** Turns the records of a stream or a table into rows. `encoder.ts` does the reverse. */

import { copyOf, isSameBytes } from '../../base/bytes.ts';
import type { RecordHeader } from '../../client/index.ts';
import type { Loader, SourceRecord } from '../../streams/topology/node.ts';
import { columnsIn, firstColumnOf, layoutOf, type Source, type TimestampColumn } from '../catalog/source.ts';
import { isSuperseded } from '../catalog/view-records.ts';
import { RowError } from '../errors.ts';
import { parseIsoTime } from '../expressions/iso-times.ts';
import { withNullBytes } from '../formats/absent-bytes.ts';
import { changeKeyReader } from '../formats/changes/keys.ts';
import { changeValueReader, withoutChangeEvents } from '../formats/changes/values.ts';
import { openGuessedReader, openReader } from '../formats/index.ts';
import { JsonNulls } from '../formats/json-nulls.ts';
import type { FieldListener, Reader, Registry } from '../formats/layout.ts';
import { timestampParser } from '../functions/times/index.ts';
import type { DialectName, Row, Value } from '../types.ts';
import { type Key, keyOf, NULL_GROUP, nullKeyIn, splitWindow } from './keys.ts';

/** A decoded record. Its key and time are separate from the row, because a tombstone has them too. */
export interface DecodedRecord {
  readonly key: Key;
  /** Null for a tombstone. */
  readonly row: Row | null;
  readonly timestamp: number;
  /**
   * Set if a value was replaced by null because it does not fit its column's type, which was inferred from sample records. The error names
   * the record and the first such field. With `defersFailures`, it is also set if the whole value is unreadable, and the row is then null.
   */
  readonly misfit: RowError | undefined;
}

/**
 * Holds the description of the first value in a record that does not fit its column's type. Used only for sources whose types were inferred
 * from sample records.
 */
interface MisfitSlot {
  first: string | undefined;
  /** A column that the schema of a captured table's event lacks. */
  missingColumn: string | undefined;
}

/** Is told when the records of an undeclared topic may no longer fit the plan that reads them. */
export interface SchemaListener {
  /** Called at the first record of a topic that was empty, and for each schema of a captured table. */
  onNewSchema(): void;
  /** Called when a record has a field that the query names, and that no record had when it was planned. */
  readonly onNewField: () => void;
  /** Called for a change event that lacks a column. It throws if the column was dropped, and returns if it was added after the event. */
  onMissingColumn(topic: string, partition: number, offset: number, column: string): void;
}

export interface DecoderOptions {
  /** See `Plan.rules`. */
  readonly hasFirstRules?: boolean;
  /** With `ksqldb`, a value that does not fit its declared column is changed until it does. Default: `postgresql`. */
  readonly dialect?: DialectName;
  readonly listener?: FieldListener | undefined;
  readonly schemas?: SchemaListener | undefined;
  /** If true, a record with a key and an unreadable value is returned with a `misfit`, because a table's next record may replace it. */
  readonly defersFailures?: boolean;
}

/** A row error that says that the record's time is missing, unreadable or negative. */
export class TimestampError extends RowError {}

/** Returns a function that reads a time from a column's value. @throws SyntaxError */
export function timeReaderOf({ column, format, isJson }: TimestampColumn): (value: Value) => number {
  const parse = format === undefined ? parseIsoTimeOrThrow : timestampParser(format);
  return (value) => {
    let time = isJson && value !== null ? (JSON.parse(value as string) as Value) : value;
    try {
      if (typeof time === 'string') time = parse(time);
    } catch (error) {
      throw new TimestampError(`The time in ${column} cannot be read. ${(error as Error).message}`);
    }
    if (typeof time === 'number' && time >= 0 && time <= Number.MAX_SAFE_INTEGER) return Math.floor(time);
    throw new TimestampError(`The time in ${column} is ${time === null ? 'null' : 'before 1970, or too large'}.`);
  };
}

function parseIsoTimeOrThrow(text: string): number {
  const time = parseIsoTime(text);
  if (time === undefined) throw new RowError('It is no ISO time.');
  return time;
}

const EVENT_WITHOUT_KEY = 'The change event has no key, so it does not say which row it changes.';
const NO_KEY: Reader = { load: undefined, read: () => false };

/**
 * Decodes the records of one source into rows. It fills in the pseudo columns, and decodes only the needed value and header columns. If
 * `load` is set, it must have finished for a record before `decode` is called.
 */
export class RowDecoder {
  readonly source: Source;
  readonly keyReader: Reader;
  /** Fetches the schemas that the given records refer to. Set only for formats whose records carry a schema id. */
  readonly load: Loader | undefined;
  readonly #valueReader: Reader;
  readonly #misfits: MisfitSlot;
  readonly #schemas: SchemaListener | undefined;
  readonly #defersFailures: boolean;
  readonly #first: number;
  readonly #keyCount: number;
  readonly #nullKey: Uint8Array | undefined;
  readonly #empty: Row;
  /**
   * The position of each value column in the row. Set only if a header column lies between value columns: the value reader fills
   * consecutive positions, so the values must then be moved to these.
   */
  readonly #scattered: readonly number[] | undefined;
  readonly #headers: readonly (readonly [index: number, name: string | undefined])[];
  readonly #jsonNulls: JsonNulls | undefined;
  readonly #time: { readonly index: number; readonly read: (value: Value) => number } | undefined;

  /** Opens a decoder. `needed` has the indexes of the columns that will be read, and defaults to all. */
  static async open(
    source: Source,
    needed: readonly number[] | undefined,
    registry: Registry,
    signal: AbortSignal,
    options: DecoderOptions = {},
  ): Promise<RowDecoder> {
    const { hasFirstRules = false, dialect = 'postgresql', listener, schemas } = options;
    const places = columnIndexesOf(source, 'value');
    const wanted = new Set([...(needed ?? places), timeIndexOf(source)]);
    const columns = new Set([...places.keys()].filter((at) => wanted.has(places[at] as number)));
    const { guess, capture } = source;
    const misfits: MisfitSlot = { first: undefined, missingColumn: undefined };
    const misfit = (reason: string) => {
      misfits.first ??= reason;
    };
    if (capture !== undefined && guess !== undefined) {
      const onNewSchema = () => schemas?.onNewSchema();
      const onMissingColumn = (column: string) => {
        misfits.missingColumn = column;
      };
      const guessing = { guess, listener, misfit, onNewSchema, onMissingColumn };
      const value = changeValueReader(layoutOf(source, 'value'), capture, registry, columns, guessing);
      return new RowDecoder(source, changeKeyReader(layoutOf(source, 'key'), registry, onNewSchema), value, needed, misfits, options);
    }
    const readerOf = (part: 'key' | 'value', used: ReadonlySet<number> | undefined) => {
      const layout = { ...layoutOf(source, part), isExact: dialect === 'postgresql' };
      return guess === undefined
        ? openReader(layout, registry, signal, used)
        : openGuessedReader(layout, registry, signal, used, { guess, listener, misfit });
    };
    const isKeyUnused = guess !== undefined && source.kind === 'STREAM' && needed?.includes(firstColumnOf(source)) === false;
    const key = isKeyUnused ? NO_KEY : await readerOf('key', undefined);
    const anyValue = await readerOf('value', columns);
    const value = guess?.refusesChangeEvents ? withoutChangeEvents(anyValue) : anyValue;
    return new RowDecoder(source, key, hasFirstRules ? value : withNullBytes(value, layoutOf(source, 'value')), needed, misfits, options);
  }

  private constructor(
    source: Source,
    key: Reader,
    value: Reader,
    needed: readonly number[] | undefined,
    misfits: MisfitSlot,
    { schemas, defersFailures = false }: DecoderOptions,
  ) {
    const places = columnIndexesOf(source, 'value');
    this.source = source;
    this.keyReader = key;
    this.#valueReader = value;
    this.#misfits = misfits;
    this.#schemas = schemas;
    this.#defersFailures = defersFailures;
    this.#first = firstColumnOf(source);
    this.#keyCount = columnsIn(source, 'key').length;
    this.#nullKey = nullKeyIn(source);
    this.#empty = Array.from({ length: this.#first + source.columns.length }, () => null);
    this.#scattered = places.every((place, at) => place === this.#first + this.#keyCount + at) ? undefined : places;
    const headers = columnIndexesOf(source, 'header').filter((place) => needed?.includes(place) ?? true);
    this.#headers = headers.map((place) => [place, source.columns[place - this.#first]?.header]);
    this.#jsonNulls = JsonNulls.of(layoutOf(source, 'value'), (at) => places[at] as number);
    this.#time = source.timestamp && { index: timeIndexOf(source), read: timeReaderOf(source.timestamp) };
    this.load = key.load === undefined && value.load === undefined ? undefined : this.#load.bind(this);
  }

  /** @throws RowError */
  decode(record: SourceRecord, partition: number): DecodedRecord {
    const row = this.#empty.slice();
    this.#misfits.first = undefined;
    this.#misfits.missingColumn = undefined;
    let key: Key;
    try {
      key = record.key === null || this.#keyCount === 0 ? null : this.#readKey(record.key, row);
    } catch (error) {
      throw markAsKeyError(error);
    }
    const { generation } = this.source;
    // A row of a view's earlier version may not fit the present columns, so it counts as deleted until the view has rewritten it.
    const isOutdated = generation !== undefined && isSuperseded(record.headers, generation);
    let hasRow: boolean;
    try {
      hasRow = record.value !== null && !isOutdated && this.#readValue(record.value, row);
    } catch (error) {
      if (!this.#defersFailures || key === null || !(error instanceof RowError)) throw error;
      const misfit = new RowError(`${recordText(this.source, partition, record.offset)} cannot be read: ${error.message}`);
      return { key, row: null, timestamp: record.timestamp, misfit };
    }
    if (key === null && record.value !== null && this.source.capture !== undefined) throw markAsKeyError(new RowError(EVENT_WITHOUT_KEY));
    if (hasRow) this.#jsonNulls?.restore(row, record.headers);
    const { missingColumn } = this.#misfits;
    if (missingColumn !== undefined) this.#schemas?.onMissingColumn(this.source.topic, partition, record.offset, missingColumn);
    for (const [index, name] of this.#headers) row[index] = headerValueOf(record.headers, name);
    const time = this.#time;
    const timestamp = time !== undefined && (hasRow || row[time.index] !== null) ? time.read(row[time.index] as Value) : record.timestamp;
    if (timestamp < 0) throw new TimestampError('The record has no timestamp.');
    row[0] = timestamp;
    row[1] = partition;
    row[2] = record.offset;
    return { key, row: hasRow ? row : null, timestamp, misfit: this.#misfitOf(record, partition) };
  }

  #misfitOf({ offset }: SourceRecord, partition: number): RowError | undefined {
    const { first } = this.#misfits;
    if (first === undefined) return undefined;
    return new RowError(`${recordText(this.source, partition, offset)} does not fit its columns. ${first}`);
  }

  #readKey(bytes: Uint8Array, row: Row): Key {
    const { window } = this.source;
    const first = this.#first;
    const windowed = window && splitWindow(bytes, window);
    const inner = windowed?.key ?? bytes;
    const isNull = this.#nullKey !== undefined && isSameBytes(inner, this.#nullKey);
    if (!isNull && !this.keyReader.read(inner, row, first)) return null;
    const key = isNull ? NULL_GROUP : this.#keyCount === 1 ? (row[first] as Value) : keyOf(row.slice(first, first + this.#keyCount));
    if (windowed === undefined || key === null) return key;
    row[first - 2] = windowed.start;
    row[first - 1] = windowed.end;
    return { key, start: windowed.start, end: windowed.end };
  }

  #readValue(bytes: Uint8Array, row: Row): boolean {
    const places = this.#scattered;
    if (places === undefined) return this.#valueReader.read(bytes, row, this.#first + this.#keyCount);
    const values: Row = places.map(() => null);
    const isPresent = this.#valueReader.read(bytes, values, 0);
    for (const [at, place] of places.entries()) row[place] = values[at] as Value;
    return isPresent;
  }

  /**
   * Loads the schemas of the records. A windowed key needs no splitting first, because the window comes after the schema id and the key.
   */
  #load(records: readonly SourceRecord[], signal: AbortSignal, from = 0): Promise<unknown> | undefined {
    for (let at = from; at < records.length; at++) {
      const { key, value } = records[at] as SourceRecord;
      const loading = (key && this.keyReader.load?.(key, signal)) || (value && this.#valueReader.load?.(value, signal));
      if (loading)
        return loading.then(() => value && this.#valueReader.load?.(value, signal)).then(() => this.#load(records, signal, at + 1));
    }
    return undefined;
  }
}

/** Names a record, as the subject of a sentence. */
export function recordText({ topic }: Source, partition: number, offset: number): string {
  return `The record at offset ${offset} of partition ${partition} of ${topic}`;
}

export function markAsKeyError(error: unknown): unknown {
  if (error instanceof RowError) error.isOfKey = true;
  return error;
}

function columnIndexesOf(source: Source, role: 'value' | 'header'): number[] {
  return source.columns.flatMap((column, at) => (column.role === role ? firstColumnOf(source) + at : []));
}

function timeIndexOf(source: Source): number {
  return firstColumnOf(source) + source.columns.findIndex(({ name }) => name === source.timestamp?.column);
}

/**
 * Returns the value of a header column: one header, or all if `name` is undefined. The bytes are copied, so that a retained row does not
 * keep its whole fetch in memory.
 */
function headerValueOf(headers: readonly RecordHeader[], name: string | undefined): Value {
  const bytesOf = (header: RecordHeader | undefined) => (header?.value ? copyOf(header.value) : null);
  if (name !== undefined) return bytesOf(headers.findLast(({ key }) => key === name));
  return headers.map((header) => ({ KEY: header.key, VALUE: bytesOf(header) }));
}
