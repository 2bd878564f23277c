/** Converts a message to the plain object that has the same fields, by walking its descriptor. */
import type { DescField, DescMessage, Message } from '@bufbuild/protobuf';

/** A plain type as a message can carry it: a choice of words is a string, an optional field may be absent, and a number may be a bigint. */
type Carried<Plain> = Plain extends string
  ? string
  : Plain extends number
    ? number | bigint
    : Plain extends readonly (infer Item)[]
      ? readonly Carried<Item>[]
      : Plain extends object
        ? { readonly [Key in keyof Plain as undefined extends Plain[Key] ? never : Key]: Carried<Plain[Key]> } & {
            readonly [Key in keyof Plain]?: Carried<Plain[Key]>;
          }
        : Plain;

/**
 * Returns the message without protobuf's own properties, with its fields in the order of the .proto file. A 64-bit integer becomes a
 * number, and an unset field is undefined. The compiler checks that the message has every field that `Plain` requires.
 */
export function plainOf<Plain>(schema: DescMessage, message: Message & NoInfer<Carried<Plain>>): Plain {
  return fieldsOf(schema, message) as Plain;
}

function fieldsOf(schema: DescMessage, message: unknown): object {
  const values = message as Readonly<Record<string, unknown>>;
  return Object.fromEntries(schema.fields.map((field) => [field.localName, fieldOf(field, values[field.localName])]));
}

function fieldOf(field: DescField, value: unknown): unknown {
  if (value === undefined) return undefined;
  if (field.fieldKind === 'list') return (value as unknown[]).map((item) => itemOf(field, item));
  if (field.fieldKind !== 'map') return itemOf(field, value);
  return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, itemOf(field, item)]));
}

function itemOf({ message }: DescField, item: unknown): unknown {
  if (message !== undefined) return fieldsOf(message, item);
  return typeof item === 'bigint' ? Number(item) : item;
}
