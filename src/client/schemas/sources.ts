import type { NamedSource, SchemaSource } from '../../schema/types.ts';
import type { RegisteredSchema, SchemaAdmin, SchemaOptions } from '../admin/schemas.ts';

/**
 * Resolves a registered schema with all its references, fetching each once. The registry allows no circular references.
 * @param subject the schema's subject. References that name no context belong to its context.
 */
export async function sourceOf(
  schemas: SchemaAdmin,
  root: RegisteredSchema,
  subject: string,
  options: Pick<SchemaOptions, 'format' | 'signal' | 'timeoutMs'>,
): Promise<SchemaSource> {
  const known = new Map<string, SchemaSource>();
  const resolve = async ({ schema, references }: RegisteredSchema, referrer: string): Promise<SchemaSource> => {
    const named: NamedSource[] = [];
    for (const { name, subject: given, version } of references) {
      const whole = referencedSubject(given, referrer);
      const key = `${version} ${whole}`;
      const source = known.get(key) ?? (await resolve(await schemas.get(whole, { ...options, version, deleted: true }), whole));
      known.set(key, source);
      named.push({ name, source });
    }
    return { schema, references: named };
  };
  return resolve(root, subject);
}

/** A reference that names no context is in the context of the subject that has the reference. */
export function referencedSubject(given: string, referrer: string): string {
  return given.startsWith(':.') ? given : `${/^:\.[^:]*:/.exec(referrer)?.[0] ?? ''}${given}`;
}
