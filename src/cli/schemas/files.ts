/** Reads schemas from files in any supported encoding, and pretty-prints them. */
import { extname } from 'node:path';
import { indented, isJson } from '../../base/json/text.ts';
import type { RegisteredSchema, SchemaAdmin, SchemaReference, SchemaType } from '../../client/index.ts';
import type { ReferenceArgument, TypeWord } from '../arguments/schema-values.ts';
import { Failure, UsageError } from '../failures.ts';
import { fileName, textOf } from '../io.ts';
import type { Session } from '../session.ts';

export interface FileOptions {
  readonly type?: TypeWord | SchemaType | undefined;
  readonly reference?: readonly ReferenceArgument[] | undefined;
}

const byEnding: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.avro': 'AVRO', '.json': 'JSON', '.proto': 'PROTOBUF' };

/** A reference without a version gets the latest one. `inherited` provides the references if the options give none. */
export async function readSchemaFile(
  session: Session,
  schemas: SchemaAdmin,
  file: string,
  options: FileOptions,
  inherited: readonly SchemaReference[] = [],
): Promise<RegisteredSchema> {
  const schema = (await textOf(session.streams, file)).replace(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new Failure(`There is no schema in ${fileName(file)}: it is empty.`);
  const type = (options.type?.toUpperCase() as SchemaType | undefined) ?? typeOf(file, schema);
  const references: SchemaReference[] = [];
  for (const { name, subject, version } of options.reference ?? inherited) {
    references.push({ name, subject, version: version === 'latest' ? (await schemas.get(subject, session.call)).version : version });
  }
  return { type, schema, references };
}

function typeOf(file: string, schema: string): SchemaType {
  const type = byEnding[extname(file).toLowerCase()];
  if (type === undefined) {
    throw new UsageError(
      `The type of the schema in ${fileName(file)} is unknown. Use the extension .avsc, .json or .proto, or register it with --type.`,
    );
  }
  // Avro schemas are often saved as .json. These type names do not exist in JSON Schema.
  return type === 'JSON' && ['record', 'enum', 'fixed'].includes(Object(parsed(schema)).type) ? 'AVRO' : type;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Pretty-prints a schema with one member per line. Numbers keep their digits. */
export function prettyPrint({ type, schema }: RegisteredSchema): string {
  return type === 'PROTOBUF' || !isJson(schema) ? schema.trimEnd() : indented(schema);
}
