/** Short ways to make layouts, and to read and write with them. */
import { type JsonObject, parseTree, printJson } from '../../../src/base/json/tree.ts';
import { decodePart, encodePart } from '../../../src/sql/cases/records.ts';
import { MemoryRegistry } from '../../../src/sql/cases/registry.ts';
import { openReader, openWriter, traitsOf } from '../../../src/sql/formats/index.ts';
import type { FormatChoice, FormatName, Layout, Reader, Registry } from '../../../src/sql/formats/layout.ts';
import { type Column, type SqlType, structOf, type Value } from '../../../src/sql/types.ts';
import { Decimal } from '../../../src/values/decimal.ts';
import { utf8Bytes } from '../../../src/values/primitives.ts';

export const signal = new AbortController().signal;

export type Fields = Readonly<Record<string, SqlType>>;

export const columnsOf = (fields: Fields): Column[] => Object.entries(fields).map(([name, type]) => ({ name, type }));
export const struct = (fields: Fields) => structOf(columnsOf(fields));
export const decimal = (text: string) => Decimal.parse(text)!;
export const tree = (text: string) => parseTree(text, 100);

/** A value of the topic `t`, wrapped if it can be. */
export function layoutOf(choice: FormatName | FormatChoice, fields: Fields, more: Partial<Layout> = {}): Layout {
  const format = typeof choice === 'string' ? { name: choice } : choice;
  const columns = columnsOf(fields);
  const isWrapped = columns.length > 1 || traitsOf(format.name).canWrap;
  return { topic: 't', part: 'value', source: 'PAGE_VIEWS', format, columns, isWrapped, ...more };
}

export const BARE: Partial<Layout> = { isWrapped: false };
export const KEY: Partial<Layout> = { part: 'key', isWrapped: false };

/** Each argument is an entry of a case's `topics`, without its name `t`. */
export async function registryWith(...topics: object[]): Promise<MemoryRegistry> {
  const registry = new MemoryRegistry();
  for (const topic of topics) await registry.add(tree(JSON.stringify({ name: 't', ...topic })) as JsonObject);
  return registry;
}

export const avro = (valueSchema: unknown) => ({ valueFormat: 'AVRO', valueSchema });
export const jsonSchema = (valueSchema: unknown) => ({ valueFormat: 'JSON_SR', valueSchema });
export const proto = (text: string) => ({ valueFormat: 'PROTOBUF', valueSchema: `syntax = "proto3"; ${text}` });
export const record = (fields: Record<string, unknown>, name = 'R') => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

export function bytesOf(written: Uint8Array | string): Uint8Array {
  return typeof written === 'string' ? utf8Bytes(written) : written;
}

/** Returns null if the bytes stand for null. */
export async function rowOf(reader: Reader, written: Uint8Array | string): Promise<Value[] | null> {
  const row: Value[] = ['untouched'];
  await reader.load?.(bytesOf(written), signal);
  return reader.read(bytesOf(written), row, 1) ? row.slice(1) : null;
}

export async function read(layout: Layout, written: Uint8Array | string, registry: Registry = new MemoryRegistry()) {
  return rowOf(await openReader(layout, registry, signal), written);
}

export async function write(layout: Layout, values: Value[], registry: Registry = new MemoryRegistry()) {
  return (await openWriter(layout, registry, signal))(values);
}

/** Writes the JSON with the topic's schema, and reads it with the layout. */
export async function readJson(layout: Layout, json: string, registry: Registry) {
  return read(layout, (await encodePart(tree(json), layout, registry))!, registry);
}

/** Writes the values with the layout, and shows them by the schema that they name. */
export async function writtenJson(layout: Layout, values: Value[], registry: Registry = new MemoryRegistry()): Promise<string> {
  const written = await write(layout, values, registry);
  return printJson(await decodePart(written === null ? null : bytesOf(written), layout, registry));
}
