/** Short ways to make Protobuf schemas in tests. */
import { createFileRegistry, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { protobufFormat } from '../../../src/schema/protobuf/format.ts';
import type { ParsedSchema, SchemaSource } from '../../../src/schema/types.ts';

export const P2 = 'syntax = "proto2"; ';
export const P3 = 'syntax = "proto3"; ';

export type References = Readonly<Record<string, string | SchemaSource>>;

export function source(schema: string, references: References = {}): SchemaSource {
  return {
    schema,
    references: Object.entries(references).map(([name, given]) => ({ name, source: typeof given === 'string' ? source(given) : given })),
  };
}

export function parse(schema: string, references: References = {}): ParsedSchema {
  return protobufFormat.parse(source(schema, references));
}

/** The code and the message of what `act` throws. */
export function refusal(act: () => unknown): string {
  try {
    act();
    return 'accepted';
  } catch (error) {
    return `${(error as { code?: string }).code}: ${(error as Error).message}`;
  }
}

export function base64Of(proto: FileDescriptorProto): string {
  return Buffer.from(toBinary(FileDescriptorProtoSchema, proto)).toString('base64');
}

export function descriptorOf(schema: ParsedSchema): FileDescriptorProto {
  return fromBinary(FileDescriptorProtoSchema, Buffer.from(schema.formatted('serialized')!, 'base64'));
}

/** Loads a schema without imports as Confluent's JavaScript client does. */
export function loaded(schema: ParsedSchema) {
  return createFileRegistry(descriptorOf(schema), () => undefined);
}

/** How many cases each property test tries. */
export const RUNS = Number(process.env['PROTOBUF_RUNS'] ?? 20);
