/** Takes the columns of a key or a value from its registered schema. */
import { PSEUDO_COLUMNS, WINDOW_BOUNDS } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { arrayOf, type Column, decimalOf, ISO_TIMESTAMP, mapOf, type SqlType, STRING, structOf, TIME_TEXT } from '../types.ts';
import { checkOptions, traitsOf } from './check.ts';
import { isSupported, type StoredType } from './codec.ts';
import type { Layout, Registry } from './layout.ts';
import { chosenCodec, fetchChosenSchema, schemaText } from './schemas.ts';

/**
 * The columns and the format of a key or a value, as inferred instead of declared. `isWrapped` is false if its only column is stored as a
 * bare value.
 */
export type InferredColumns = Pick<Layout, 'columns' | 'isWrapped' | 'format'>;

export const BARE_NAMES = { key: 'ROWKEY', value: 'ROWVAL' } as const;
/**
 * The names of the pseudo columns and window bounds. In an undeclared topic, a field keeps its letter case if upper case would give one of
 * these names, and is left out if it has exactly such a name.
 */
export const RESERVED_NAMES = [...PSEUDO_COLUMNS, ...WINDOW_BOUNDS].map(({ name }) => name);

/**
 * Infers columns from the schema that `schemaId` names, or else from the subject's latest. Returns undefined if the subject has none, or
 * the format uses no registry. A field that SQL has no type for is left out. An inferred key's format names its schema, so that inserted
 * keys get the same bytes as those in the topic.
 * @param wantsBare whether the whole schema is one column, if the format allows that
 * @throws SqlError
 */
export async function inferColumns(
  layout: Omit<Layout, 'columns' | 'isWrapped'>,
  wantsBare: boolean,
  registry: Registry,
  signal: AbortSignal,
): Promise<InferredColumns | undefined> {
  checkOptions(layout);
  const { part, format: given } = layout;
  const { usesRegistry, canUnwrap } = traitsOf(given.name);
  const schema = usesRegistry ? await fetchChosenSchema(layout, registry, signal) : undefined;
  if (schema === undefined) return undefined;
  const codec = await chosenCodec(layout, schema);
  const refusal = (reason: string) => new SqlError(`The ${part} columns cannot be taken from ${schemaText(layout)}, because ${reason}.`);
  if (codec.isRecursive) throw refusal('one of its types holds itself. Declare the columns that you need');
  const names = given.schemaId === undefined ? 'folded' : 'kept';
  const type = isSupported(codec.type)
    ? inferredType(codec.type, { names, fineTimes: layout.isExact ? 'failing' : 'dropping' })
    : undefined;
  const format = part === 'key' ? { ...given, schemaId: schema.id, schemaFullName: given.schemaFullName ?? codec.name } : given;
  if (type !== undefined && wantsBare && canUnwrap) return { columns: [{ name: BARE_NAMES[part], type }], isWrapped: false, format };
  if (type !== undefined && type.kind !== 'STRUCT') throw refusal('it is no record. Set WRAP_SINGLE_VALUE=false to read it as one column');
  if (type === undefined || type.fields.length === 0) throw refusal('it has nothing that SQL has a type for. Declare the columns');
  return { columns: type.fields, isWrapped: true, format };
}

/** How a schema's type becomes a column's. */
interface Inference {
  /** `kept` leaves field names, `folded` converts them to upper case, and `spelled` does that and also records the original spelling. */
  readonly names: 'kept' | 'folded' | 'spelled';
  /** What a time with nanoseconds becomes: a text with all its digits, or SQL's own time, which fails on such digits or drops them. */
  readonly fineTimes: 'text' | 'failing' | 'dropping';
}

/** Converts a schema's type to a plain SQL type. An outermost field is not converted to a `reserved` name. */
export function inferredType(stored: StoredType, inference: Inference, reserved: readonly string[] = []): SqlType {
  const { names, fineTimes } = inference;
  if (stored.form === 'fine' && fineTimes === 'text') return stored.kind === 'TIME' ? TIME_TEXT : ISO_TIMESTAMP;
  if (stored.form === 'fine' && fineTimes === 'failing') return { kind: stored.kind as 'TIME' | 'TIMESTAMP', isFromSchema: true };
  switch (stored.kind) {
    case 'DECIMAL':
      return decimalOf(stored.precision, stored.scale);
    case 'STRING':
      return stored.native === undefined ? STRING : { kind: 'STRING', native: stored.native };
    case 'ARRAY':
      return arrayOf(inferredType(stored.element, inference));
    case 'MAP':
      return mapOf(STRING, inferredType(stored.value, inference));
    case 'STRUCT': {
      const fields = stored.fields.flatMap(({ name, type }) => (isSupported(type) ? { name, type: inferredType(type, inference) } : []));
      return structOf(names === 'kept' ? fields : inUpperCase(names === 'spelled' ? fields.map(withSpelling) : fields, reserved));
    }
    default:
      return { kind: stored.kind };
  }
}

/** Records a field's original name as its `spelling`, which survives folding the name to upper case. */
export function withSpelling(field: Column): Column {
  return { ...field, spelling: field.name };
}

/** Folds field names to upper case. A name keeps its case if it would collide with another field's name or a reserved one. */
export function inUpperCase(fields: readonly Column[], reserved: readonly string[]): Column[] {
  const groups = Map.groupBy([...reserved, ...fields.map(({ name }) => name)], (name) => name.toUpperCase());
  return fields.map((field) => (groups.get(field.name.toUpperCase())?.length === 1 ? { ...field, name: field.name.toUpperCase() } : field));
}
