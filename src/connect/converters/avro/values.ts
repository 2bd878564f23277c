/** Connect's data as Avro without a registry, for files and for systems that send the schema themselves. */
import { FlotillaError } from '../../../base/errors.ts';
import { avroFormat, type ParsedAvro } from '../../../schema/avro/format.ts';
import { avroValues } from '../../../values/avro/converter.ts';
import { AvroOutput } from '../../../values/avro/output.ts';
import { avroReader } from '../../../values/avro/reader.ts';
import { AvroTypes } from '../../../values/avro/types.ts';
import { PLAIN } from '../../../values/json/format.ts';
import { toJson } from '../../../values/json/write.ts';
import type { Value as Decoded } from '../../../values/types.ts';
import { DataError } from '../../api/errors.ts';
import type { AvroReader } from '../../api/formats.ts';
import type { Schema, Value } from '../../api/record.ts';
import { dataError } from '../fit.ts';
import type { AvroStyle } from '../registry/keys.ts';
import { ifDescribable } from '../registry/mapping.ts';
import { FromAvro } from './from-avro.ts';
import { ToAvro } from './to-avro.ts';

/** AvroConverter's defaults. */
export const AVRO_STYLE: AvroStyle = {
  'connect.meta.data': true,
  'enhanced.avro.schema.support': false,
  'scrub.invalid.names': false,
  'allow.optional.map.keys': false,
  'ignore.default.for.nullables': true,
};

export function createAvroReader(text: string): AvroReader {
  const root = guarded(() => parseAvroType(text));
  const mapped = ifDescribable(() => new FromAvro(AVRO_STYLE).map(root));
  const types = new AvroTypes(mapped !== undefined);
  const readArray = avroReader(types, { kind: 'array', element: root, properties: new Map() });
  // Decodes consecutive values as an Avro array, by putting a count before them and an end marker after them.
  const read = (bytes: Uint8Array, count: number) => {
    const array = new AvroOutput(bytes.length + 16);
    if (count > 0) array.long(count);
    array.raw(bytes);
    array.long(0);
    return readArray(array.written()) as Decoded[];
  };
  const convert = mapped?.convert ?? ((value) => toJson(types.of(root), value, PLAIN) as Value);
  return { schema: mapped?.schema, read: (bytes, count) => guarded(() => read(bytes, count).map((value) => convert(value))) };
}

/** Returns the Avro schema's text and a writer for its values. This function and `write` throw a `DataError`. */
export function createAvroWriter(schema: Schema, style: AvroStyle): { readonly text: string; write(value: Value): Uint8Array } {
  return guarded(() => {
    const { text } = new ToAvro(style).describe(schema);
    const { write } = avroValues(parseAvroType(text), true);
    const convert = new ToAvro(style).converter(schema);
    return { text, write: (value) => guarded(() => write(convert(value))) };
  });
}

function parseAvroType(text: string) {
  return (avroFormat.parse({ schema: text, references: [] }) as ParsedAvro).root;
}

function guarded<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof FlotillaError && !(error instanceof DataError) ? new DataError(error.message) : dataError(error);
  }
}
