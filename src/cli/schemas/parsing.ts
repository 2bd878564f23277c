/** Fetches schemas from the registry, and parses them with their references. */
import { FlotillaError } from '../../base/errors.ts';
import type { RegisteredSchema, SchemaAdmin } from '../../client/index.ts';
import { loadFormat } from '../../schema/formats.ts';
import { sourceOf } from '../../schema/sources.ts';
import type { ParsedSchema } from '../../schema/types.ts';
import type { SchemaChoice } from '../arguments/schema-values.ts';
import type { Session } from '../session.ts';

/** Fetches a registered schema by version or id, and returns it with its id. */
export async function fetchSchema(
  session: Session,
  schemas: SchemaAdmin,
  subject: string | undefined,
  choice: Exclude<SchemaChoice, { file: string }>,
): Promise<RegisteredSchema & { readonly id: number; readonly version?: number }> {
  if ('version' in choice) return schemas.get(subject ?? '', { ...session.call, version: choice.version });
  return { id: choice.id, ...(await schemas.byId(choice.id, { ...session.call, subject })) };
}

export async function parseSchema(
  session: Session,
  schemas: SchemaAdmin,
  schema: RegisteredSchema,
  subject: string,
): Promise<ParsedSchema> {
  const resolving = sourceOf(schema, subject, (name, which) => schemas.get(name, { ...session.call, ...which }));
  const [format, source] = await Promise.all([loadFormat(schema.type), resolving]);
  return format.parse(source);
}

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'SCHEMA_NOT_FOUND') return undefined;
    throw error;
  }
}
