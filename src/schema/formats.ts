/** The formats, each loaded with its library when it is first needed: a broker without schemas pays for none. */
import type { SchemaFormat, SchemaType } from './types.ts';

const loaders: Readonly<Record<SchemaType, () => Promise<SchemaFormat>>> = {
  AVRO: async () => (await import('./avro/format.ts')).avroFormat,
  JSON: async () => (await import('./json/format.ts')).jsonFormat,
  PROTOBUF: async () => (await import('./protobuf/format.ts')).protobufFormat,
};

export function loadFormat(type: SchemaType): Promise<SchemaFormat> {
  return loaders[type]();
}
