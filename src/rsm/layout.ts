/**
 * Declares stored values. One declaration gives the type in memory, the writer and the reader, and is the specification of the format:
 *
 *   const records = { moved: record(7, { topicId: ids.topic, partitions: array(varint) }) };
 *   type Change = RecordOf<typeof records>;
 *   const codec = recordCodec(records, 0);
 *
 * Fields are stored in the order of their declaration, without names or tags. So a released declaration never changes: add a record, or a
 * version. A value with flags or deltas implements {@link Layout} by hand. codec.ts has the frame, and the encoding of integers and
 * strings.
 */
import { assert, must } from '../base/assert.ts';
import { copyOf } from '../base/bytes.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import { ByteReader, ByteWriter, MalformedRecordError, type RecordCodec, UnknownRecordError } from './codec.ts';

/** How values of one type are stored. A layout may write a wider type than it reads, and then ignores what it does not store. */
export interface Layout<Read, Written = Read> {
  /** No value is shorter. A reader checks the length of a list against it, so that corrupt bytes cannot exhaust memory. */
  readonly minBytes: number;
  readonly write: (w: ByteWriter, value: Written) => void;
  /** @throws MalformedRecordError */
  readonly read: (r: ByteReader) => Read;
}

type Fields = Readonly<Record<string, Layout<unknown, never>>>;

/** The type in memory of a layout's values. */
export type ValueOf<L extends Layout<unknown, never>> = ReturnType<L['read']>;
type Struct<F extends Fields> = { readonly [Name in keyof F]: ValueOf<F[Name]> };

export const u8: Layout<number> = { minBytes: 1, write: (w, value) => w.u8(value), read: (r) => r.u8() };
export const u32: Layout<number> = { minBytes: 4, write: (w, value) => w.u32(value), read: (r) => r.u32() };
export const varint: Layout<number> = { minBytes: 1, write: (w, value) => w.varint(value), read: (r) => r.varint() };
/** A number from -1 on, stored as a varint that is one higher. */
export const varintPlusOne: Layout<number> = { minBytes: 1, write: (w, value) => w.varint(value + 1), read: (r) => r.varint() - 1 };
export const string: Layout<string> = { minBytes: 1, write: (w, value) => w.string(value), read: (r) => r.string() };
export const uuid: Layout<string> = { minBytes: 16, write: (w, value) => w.uuid(value), read: (r) => r.uuid() };
/** A u8 that is 0 or 1. */
export const boolean: Layout<boolean> = { minBytes: 1, write: (w, value) => w.u8(Number(value)), read: (r) => r.u8() !== 0 };
/** A varint length and the bytes. The reader copies them, because a view would keep the whole entry, whose buffer may be reused. */
export const blob: Layout<Uint8Array> = {
  minBytes: 1,
  write: (w, value) => w.varint(value.length).bytes(value),
  read: (r) => copyOf(r.bytes(r.varint())),
};

/** Gives a layout a narrower type in memory, such as an id. Nothing is checked. */
export function narrowed<Narrow extends Wide, Wide>(layout: Layout<Wide>): Layout<Narrow> {
  return layout as unknown as Layout<Narrow>;
}

export const ids = {
  cluster: narrowed<ClusterId, string>(uuid),
  topic: narrowed<TopicId, string>(uuid),
  directory: narrowed<DirectoryId, string>(uuid),
  broker: narrowed<BrokerId, number>(varint),
  replica: narrowed<ReplicaId, number>(varint),
};

/** A u8 with the value's position in `values`. `what` names the value in the error about an unknown position. */
export function oneOf<Value>(values: readonly Value[], what: string): Layout<Value> {
  return {
    minBytes: 1,
    write: (w, value) => w.u8(values.indexOf(value)),
    read(r) {
      const position = r.u8();
      const value = values[position];
      if (value === undefined) throw new MalformedRecordError(`The ${what} ${position} is unknown.`);
      return value;
    },
  };
}

/** A u8 0, or a u8 1 and the value. */
export function optional<Value>(layout: Layout<Value>): Layout<Value | undefined> {
  return {
    minBytes: 1,
    write: (w, value) => (value === undefined ? w.u8(0) : layout.write(w.u8(1), value)),
    read: (r) => (r.u8() === 0 ? undefined : layout.read(r)),
  };
}

/** A varint count, and the items. */
export function array<Item>(item: Layout<Item>): Layout<readonly Item[]> {
  return {
    minBytes: 1,
    write(w, items) {
      w.varint(items.length);
      for (const each of items) item.write(w, each);
    },
    read: (r) => Array.from({ length: r.count(item.minBytes) }, () => item.read(r)),
  };
}

/** A varint count, and each key with its value. The keys are sorted, so that equal maps have equal bytes. */
export function map<Key extends string | number, Value>(key: Layout<Key>, value: Layout<Value>): Layout<ReadonlyMap<Key, Value>> {
  return {
    minBytes: 1,
    write(w, entries) {
      w.varint(entries.size);
      for (const entry of [...entries].sort(([a], [b]) => (a < b ? -1 : 1))) {
        key.write(w, entry[0]);
        value.write(w, entry[1]);
      }
    },
    read: (r) => new Map(Array.from({ length: r.count(key.minBytes + value.minBytes) }, () => [key.read(r), value.read(r)])),
  };
}

export const names = array(string);
export const settings = map(string, string);

/** The fields, one after the other. Spread `fields` into another declaration to include them there. */
export function struct<F extends Fields>(fields: F): Layout<Struct<F>> & { readonly fields: F } {
  const entries = Object.entries(fields) as [keyof F, Layout<unknown>][];
  return {
    fields,
    minBytes: entries.reduce((sum, [, field]) => sum + field.minBytes, 0),
    write(w, value) {
      for (const [name, field] of entries) field.write(w, value[name]);
    },
    read(r) {
      const value: Partial<Record<keyof F, unknown>> = {};
      for (const [name, field] of entries) value[name] = field.read(r);
      return value as Struct<F>;
    },
  };
}

/**
 * A value that is stored in another shape than it has in memory. `load` throws MalformedRecordError if it cannot accept what was stored.
 */
export function converted<Value, Stored>(
  stored: Layout<Stored>,
  store: (value: Value) => NoInfer<Stored>,
  load: (stored: Stored) => NoInfer<Value>,
): Layout<Value> {
  return { minBytes: stored.minBytes, write: (w, value) => stored.write(w, store(value)), read: (r) => load(stored.read(r)) };
}

/** Returns the bytes of one value. Equal values have equal bytes, so they can be compared. */
export function bytesOf<Value>(layout: Layout<unknown, Value>, value: Value): Uint8Array {
  const w = new ByteWriter();
  layout.write(w, value);
  return w.finish();
}

/** One type of record in a log: the number in its frame, and its body. */
export interface RecordType<Body extends Layout<unknown, never> = Layout<unknown, never>> {
  readonly number: number;
  readonly body: Body;
}

/** The records of a log, by the names that they have as `type` in memory. */
type RecordTable = Readonly<Record<string, RecordType>>;

/** The type in memory of a table's records, or of the named ones. */
export type RecordOf<Table extends RecordTable, Type extends keyof Table = keyof Table> = {
  [Name in Type]: { readonly type: Name } & ValueOf<Table[Name]['body']>;
}[Type];

/** Declares a record whose body is a {@link struct}. */
export function record<F extends Fields>(number: number, fields: F): RecordType<Layout<Struct<F>>> {
  return { number, body: struct(fields) };
}

/** Builds the codec for a table of records that all have the same version. */
export function recordCodec<Table extends RecordTable>(table: Table, version: number): RecordCodec<RecordOf<Table>> {
  const byType = new Map(Object.entries(table) as [keyof Table, RecordType<Layout<object, unknown>>][]);
  const byNumber = new Map(byType.entries().map(([type, { number, body }]) => [number, { type, body }]));
  assert(byNumber.size === byType.size, 'each type of record has its own number');
  return {
    encode(value) {
      const { number, body } = must(byType.get(value.type), 'record type', value.type);
      return { type: number, version, body: bytesOf(body, value) };
    },
    decode(raw) {
      const known = byNumber.get(raw.type);
      if (known === undefined || raw.version !== version) throw new UnknownRecordError(raw.type, raw.version);
      const r = new ByteReader(raw.body);
      const value = { type: known.type, ...known.body.read(r) };
      r.end();
      return value as RecordOf<Table>;
    },
  };
}
