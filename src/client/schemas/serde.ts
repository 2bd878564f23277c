/** The parts that the serdes of all three formats share: subjects, registration and framing. */
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { frame, subjectOf, unframe } from '../../schema/framing.ts';
import { referencedSubject, sourceOf } from '../../schema/sources.ts';
import type { SchemaSource, SchemaType } from '../../schema/types.ts';
import { readStrictly } from '../admin/input.ts';
import { SchemaAdmin, type SchemaReference, type SchemaVersion, schemaText } from '../admin/schemas.ts';
import { IncompatibleSchemaError, type SchemaDifference } from '../cluster/registry.ts';
import { flag, invalidOption, listOf, nonEmptyText, type OptionReader, type OptionReaders } from '../options/values.ts';
import type { BodyReader, SerdeContext } from '../topics/registry-link.ts';
import { requireBytes, type Serde } from '../topics/serdes.ts';

export interface SchemaSerdeOptions {
  /** If false, the subject must already have the schema, or `send` throws SCHEMA_NOT_FOUND. Default: true. */
  readonly autoRegister?: boolean | undefined;
  /** The registry's subject for the schema. Default: `TOPIC-key` or `TOPIC-value`. */
  readonly subject?: string | undefined;
  /** Schemas that differ only in order or spelling count as the same. Default: false. */
  readonly normalize?: boolean | undefined;
}

/** A schema that another schema refers to. It is registered or looked up first, under its own subject. */
export interface ReferencedSchema {
  /** Avro: the type's full name. JSON Schema: the value of `$ref`. */
  readonly name: string;
  /** The text, or the parsed JSON. */
  readonly schema: string | object;
  /** The subject that the referenced schema is registered under. Default: `name`. */
  readonly subject?: string | undefined;
  readonly references?: readonly ReferencedSchema[] | undefined;
}

/** The schema that a serde was created with, as opposed to a writer's schema from the registry. It includes its references. */
export interface OwnSchema extends SchemaSource {
  readonly references: readonly { readonly name: string; readonly subject: string; readonly source: OwnSchema }[];
}

/** The format-specific part of a serde. */
export interface SerdeFormat {
  readonly type: SchemaType;
  readonly own: OwnSchema;
  /**
   * The same schema written differently, such as a Protobuf descriptor in another order. It is looked up if the subject does not have
   * `own`, but is never registered.
   */
  readonly equivalent?: OwnSchema | undefined;
  /** The `format` in which writers' schemas are fetched. Default: their text. */
  readonly fetchedAs?: string;
  /**
   * Returns the bytes that follow the schema id in each record, such as Protobuf's message indexes. `schema` is the registered schema in
   * the `fetchedAs` format. Set only if those bytes depend on how the registry stores the schema.
   */
  readonly prefixFor?: ((schema: string) => Uint8Array) | undefined;
  /** Encodes a value, without the frame that holds the schema id. */
  encode(value: unknown): Uint8Array;
  /**
   * Returns a decoder for records of this writer's schema. @throws IncompatibleSchemaError. Any other error is reported as INVALID_SCHEMA.
   */
  reader(writer: SchemaSource): BodyReader;
}

export const serdeReads: OptionReaders<SchemaSerdeOptions> = { autoRegister: flag, subject: nonEmptyText, normalize: flag };

const referencedSchema: OptionReader<ReferencedSchema> = (value, name) => {
  if (Object(value).schema === undefined)
    throw invalidOption(name, '{ name, schema } (the serde needs the schema itself, and looks up its version)', value);
  const reads = { name: nonEmptyText, schema: schemaText, subject: nonEmptyText, references: referenceList };
  return readStrictly<ReferencedSchema, 'name' | 'schema'>(name, value, reads, ['name', 'schema']);
};

export const referenceList: OptionReader<readonly ReferencedSchema[]> = listOf(referencedSchema, '{ name, schema }');

/** Builds a schema with its references. A schema that is referenced several times becomes one shared object. */
export function ownSchema(schema: unknown, references: readonly ReferencedSchema[] = [], known = new Map<string, OwnSchema>()): OwnSchema {
  const named = references.map(({ name, subject = name, ...rest }) => {
    const key = JSON.stringify([subject, rest]);
    const source = known.get(key) ?? ownSchema(rest.schema, rest.references, known);
    known.set(key, source);
    return { name, subject, source };
  });
  return { schema: schemaText(schema, 'The schema'), references: named };
}

/** Runs `parse`, and converts a library's errors to INVALID_SCHEMA. */
function withSchemaErrors<T>(parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw cause instanceof FlotillaError ? cause : new FlotillaError('INVALID_SCHEMA', messageOf(cause), { cause });
  }
}

export function unreadable(differences: readonly Omit<SchemaDifference, 'direction'>[]): IncompatibleSchemaError {
  const reasons = differences.map(({ path, reason }) => (path === '' ? reason : `${path}: ${reason}`)).join(' ');
  const backward = differences.map((each) => ({ ...each, direction: 'backward' as const }));
  return new IncompatibleSchemaError(`It was written with a schema that this schema cannot read. ${reasons}`, backward);
}

export function registrySerde<Output, Input>(format: SerdeFormat, options: SchemaSerdeOptions): Serde<Output, Input> {
  const subjectAt = ({ topic, part }: SerdeContext) => options.subject ?? subjectOf(topic, part);
  const alone = () => new TypeError('A registry serde needs a client. Pass it to defineTopic directly, or inside nullable().');
  return {
    encode() {
      throw alone();
    },
    decode(bytes) {
      if (unframe(requireBytes(bytes)) !== undefined) throw alone();
      throw new TypeError('It has no schema id, so it was not written by a registry serializer.');
    },
    registry: {
      encode(value) {
        return frame(0, format.encode(value));
      },
      async identify(place) {
        const subject = subjectAt(place);
        const schemas = new SchemaAdmin(place.cluster);
        const { id } = await ensureRegistered(schemas, format, subject, options);
        const prefix = format.prefixFor?.((await schemas.byId(id, { format: format.fetchedAs, subject })).schema);
        return frame(id, prefix ?? new Uint8Array());
      },
      async reader(place, writer) {
        const subject = subjectAt(place);
        const schemas = new SchemaAdmin(place.cluster);
        const fetched = { format: format.fetchedAs };
        const found = await schemas.byId(writer, { ...fetched, subject });
        if (found.type !== format.type)
          throw unreadable([
            { kind: 'SCHEMA_TYPE_CHANGED', path: '', reason: `The reader has ${format.type}, and the writer ${found.type}.` },
          ]);
        const source = await sourceOf(found, subject, (name, which) => schemas.get(name, { ...fetched, ...which }));
        return withSchemaErrors(() => format.reader(source));
      },
    },
  };
}

/** Registers or looks up the references first, and then the schema. A schema that is referenced several times is registered once. */
function ensureRegistered(
  schemas: SchemaAdmin,
  { type, own, equivalent }: SerdeFormat,
  rootSubject: string,
  { autoRegister = true, normalize }: SchemaSerdeOptions,
): Promise<SchemaVersion> {
  const done = new Map<string, Map<OwnSchema, SchemaVersion>>();
  const register = async (source: OwnSchema, subject: string): Promise<SchemaVersion> => {
    const references: SchemaReference[] = [];
    for (const each of source.references) {
      const whole = referencedSubject(each.subject, subject);
      const versions = done.get(whole) ?? new Map<OwnSchema, SchemaVersion>();
      done.set(whole, versions);
      const found = versions.get(each.source) ?? (await register(each.source, whole));
      versions.set(each.source, found);
      references.push({ name: each.name, subject: each.subject, version: found.version });
    }
    const spec = { type, schema: source.schema, references };
    try {
      // Try a lookup first, because it needs no write permission.
      return await schemas.lookUp(subject, spec, { normalize }).catch((error: unknown) => {
        if (source !== own || equivalent === undefined || !isNotFound(error)) throw error;
        return schemas.lookUp(subject, { ...spec, schema: equivalent.schema }, { normalize });
      });
    } catch (cause) {
      if (!isNotFound(cause)) throw cause;
      if (autoRegister) return schemas.register(subject, spec, { normalize });
      throw new FlotillaError(
        cause.code,
        `Subject '${subject}' does not have this schema, and autoRegister is false. Register the schema first.`,
        {
          cause,
        },
      );
    }
  };
  return register(own, rootSubject);
}

function isNotFound(error: unknown): error is FlotillaError {
  return error instanceof FlotillaError && error.code === 'SCHEMA_NOT_FOUND';
}
