import type { ParsedAvro } from '../../src/schema/avro/format.ts';
import type { ParsedJsonSchema } from '../../src/schema/json/parsed-schema.ts';
import type { ProtobufSchema } from '../../src/schema/protobuf/format.ts';
import type { ParsedSchema } from '../../src/schema/types.ts';
import { avroConverter } from '../../src/values/avro/converter.ts';
import type { Converter } from '../../src/values/json/forms.ts';
import { jsonSchemaConverter } from '../../src/values/json/schema.ts';
import { protobufConverter } from '../../src/values/protobuf/converter.ts';

/** Like `converterOf`, but it does not wait for a module. */
export function converting(schema: ParsedSchema, message?: string): Converter {
  if (schema.type === 'AVRO') return avroConverter((schema as ParsedAvro).root);
  return schema.type === 'JSON'
    ? jsonSchemaConverter(schema as ParsedJsonSchema)
    : protobufConverter((schema as ProtobufSchema).codec(), message);
}
