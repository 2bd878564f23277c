/** SQL's formats: what each can hold, and the readers and writers of keys and values. */

import { throwIfAborted } from '../../base/abort.ts';
import { withNullForMisfits } from './carriers.ts';
import { checkLayout, traitsOf } from './check.ts';
import { guessedPayloadReader, withDeclaredPayloads } from './connect/payloads.ts';
import { delimitedReader, delimitedWriter } from './delimited.ts';
import { declareSubject, framedReader, framedWriter, unframedCodec } from './framed.ts';
import { jsonReader, jsonWriter } from './json.ts';
import { guessedJsonReader } from './json-guessed.ts';
import { kafkaReader, kafkaWriter } from './kafka.ts';
import type { GuessContext, Layout, Reader, Registry, Writer } from './layout.ts';
import { guardedReader, guardedWriter, lenientReader } from './row-errors.ts';
import { rowReader, rowWriter } from './rows.ts';

export { checkLayout, type FormatTraits, traitsOf } from './check.ts';
export { type InferredColumns, inferColumns } from './infer-columns.ts';
export { inferTopic, type Sample } from './infer-topic.ts';

/**
 * Opens the reader for a layout. If there are no columns, it reads nothing and returns true.
 * @param needed the positions of the columns that are used. The others may stay null, but the same records fail. Default: all.
 */
export async function openReader(layout: Layout, registry: Registry, signal: AbortSignal, needed?: ReadonlySet<number>): Promise<Reader> {
  checkLayout(layout);
  throwIfAborted(signal);
  if (layout.columns.length === 0) return { load: undefined, read: () => true };
  if (traitsOf(layout.format.name).usesRegistry) return framedReader(layout, registry, needed);
  return { load: undefined, read: guardedReader(await plainReader(layout, needed)) };
}

/**
 * Opens the reader for a topic whose columns were inferred from a sample. Unlike with {@link openReader}, `read` never fails: a needed
 * value that cannot be read becomes null, and is reported to `guessing.misfit`.
 */
export async function openGuessedReader(
  layout: Layout,
  registry: Registry,
  signal: AbortSignal,
  needed: ReadonlySet<number> | undefined,
  guessing: GuessContext,
): Promise<Reader> {
  const { name } = layout.format;
  const lenient = ({ load, read }: Reader): Reader => ({
    load,
    read: lenientReader(read, layout.columns.length, needed?.size === 0 ? undefined : guessing.misfit),
  });
  if (name === 'JSON') {
    const read = guessedPayloadReader(layout, (each, stored) => guessedJsonReader(each, needed, guessing, stored));
    return lenient({ load: undefined, read });
  }
  return traitsOf(name).usesRegistry ? lenient(framedReader(layout, registry, needed, guessing)) : openReader(layout, registry, signal);
}

/**
 * Opens the writer for a layout, and registers the columns' schema, or the one that `schemaId` names. If the subject rejects the columns'
 * schema but its latest one can hold them, that one is used. If there are no columns, the writer returns null.
 * @param report if given, a NUMERIC that the schema cannot hold is written as null, and the reason is passed to this function
 * @throws SqlError
 */
export async function openWriter(
  layout: Layout,
  registry: Registry,
  signal: AbortSignal,
  report?: (error: Error) => void,
): Promise<Writer> {
  checkLayout(layout);
  if (layout.columns.length === 0) return () => null;
  const write = await (traitsOf(layout.format.name).usesRegistry ? framedWriter(layout, registry, signal) : plainWriter(layout));
  return guardedWriter(report === undefined ? write : withNullForMisfits(write, layout, report));
}

/** Registers the schema of a declared stream or table, if its subject has none. @throws SqlError */
export async function declareSchema(layout: Layout, registry: Registry, signal: AbortSignal): Promise<void> {
  checkLayout(layout);
  if (layout.columns.length > 0 && traitsOf(layout.format.name).usesRegistry) await declareSubject(layout, registry, signal);
}

async function plainReader(layout: Layout, needed: ReadonlySet<number> | undefined): Promise<Reader['read']> {
  const { name } = layout.format;
  if (name === 'PROTOBUF_NOSR') return rowReader(layout, await unframedCodec(layout));
  if (name === 'JSON') return withDeclaredPayloads(jsonReader(layout, needed), layout);
  return name === 'KAFKA' ? kafkaReader(layout) : delimitedReader(layout);
}

async function plainWriter(layout: Layout): Promise<Writer> {
  const { name } = layout.format;
  if (name === 'PROTOBUF_NOSR') return rowWriter(layout, await unframedCodec(layout));
  return name === 'JSON' ? jsonWriter(layout) : name === 'KAFKA' ? kafkaWriter(layout) : delimitedWriter(layout);
}
