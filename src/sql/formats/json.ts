/** Reads and writes keys and values in SQL's format JSON, which uses no schema registry. */
import { hasTooManyValues, UNCOUNTED_LENGTH } from '../../base/json/cost.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { type Column, type Struct, structOf, type Value } from '../types.ts';
import { GIVE_UP, JsonInput, NO_BYTES, OPEN_OBJECT } from './json-input.ts';
import { objectScannerOf, scannerOf } from './json-scanner.ts';
import { jsonReaderOf, jsonWriterOf, memberWriters, parseDocument, RECORD_STYLE, type ReadStyle, readStyleOf } from './json-text.ts';
import type { Layout, Reader, Writer } from './layout.ts';
import { spreader, typeOf } from './rows.ts';
import { lenientText } from './scalars.ts';

export function jsonReader(layout: Layout, needed: ReadonlySet<number> | undefined): Reader['read'] {
  if (layout.format.hasEnvelope) return envelopeReader(layout);
  const style = readStyleOf(layout);
  const scan = scanner(layout, needed, style);
  const read = jsonReaderOf(typeOf(layout), style);
  const spread = spreader(layout);
  const input = new JsonInput();
  return (bytes, row, at) => {
    if (bytes.length > UNCOUNTED_LENGTH && hasTooManyValues(lenientText(bytes))) throw new Mismatch('the JSON has too many values');
    input.bytes = bytes;
    input.at = 0;
    try {
      return scan(input, row, at);
    } catch (error) {
      if (error !== GIVE_UP && !(error instanceof Mismatch)) throw error;
      return spread(read(parseDocument(lenientText(bytes))), row, at);
    } finally {
      input.bytes = NO_BYTES;
    }
  };
}

function scanner(
  layout: Layout,
  needed: ReadonlySet<number> | undefined,
  style: ReadStyle | undefined,
): (input: JsonInput, row: Value[], at: number) => boolean {
  const object = layout.isWrapped ? objectScannerOf(layout.columns, (index) => needed?.has(index) ?? true, style) : undefined;
  const bare = scannerOf(layout.isWrapped ? structOf([]) : typeOf(layout), true, style);
  return (input, row, at) => {
    const first = input.peek();
    if (object !== undefined && first === OPEN_OBJECT) {
      object.scan(input, row, at);
      input.end();
      return true;
    }
    // Read a record that is a single bare value. If the layout expects an object, this is reached only when the record is something else,
    // which gives null for JSON's `null` and fails otherwise.
    const value = bare(input, first);
    input.end();
    if (value !== null) row[at] = value;
    return value !== null;
  };
}

function envelopeReader(layout: Layout): Reader['read'] {
  const columns: Column[] = [{ name: 'payload', type: typeOf(layout) }];
  const read = jsonReader({ ...layout, format: { ...layout.format, hasEnvelope: false }, columns, isWrapped: true }, undefined);
  const spread = spreader(layout);
  return (bytes, row, at) => {
    const envelope: Value[] = [null];
    return read(bytes, envelope, 0) && spread(envelope[0] as Struct | null, row, at);
  };
}

export function jsonWriter(layout: Layout): Writer {
  // For Connect's envelope, write `"schema":null`. Connect then reads the payload as plain JSON.
  const before = layout.format.hasEnvelope ? '{"schema":null,"payload":' : '';
  const after = layout.format.hasEnvelope ? '}' : '';
  if (!layout.isWrapped) {
    const write = jsonWriterOf(typeOf(layout), RECORD_STYLE);
    return (values) => (values[0] === null ? null : before + write(values[0] as Value) + after);
  }
  const members = memberWriters(layout.columns, RECORD_STYLE);
  const open = `${before}{`;
  const close = `}${after}`;
  return (values) => {
    let text = open;
    for (const { index, prefix, write } of members) text += prefix + write(values[index] as Value);
    return text + close;
  };
}
