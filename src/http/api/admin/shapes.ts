/** The valibot schemas ("shapes") that several admin endpoints share. */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import * as v from 'valibot';
import { FlotillaError } from '../../../base/errors.ts';
import { type NormalizedOffsetSpec, normalizeOffsetSpec } from '../../../client/index.ts';
import { readTime } from '../records/times.ts';

/** Adds a note to a valibot schema, which appears as its description in the OpenAPI document. */
export function noted<Shape extends v.GenericSchema>(shape: Shape, note: string) {
  return v.pipe(shape, v.description<v.InferOutput<Shape>, string>(note));
}

export function integer(min: number, max = 2 ** 31 - 1) {
  return v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
}

/** The most items in a list of a request. */
export const MAX_ITEMS = 10_000;

export function listOf<Item extends v.GenericSchema>(item: Item, max = MAX_ITEMS) {
  return v.pipe(v.array(item), v.maxLength(max));
}

export const offset = integer(0, Number.MAX_SAFE_INTEGER);
export const brokerId = integer(1);
export const numbers = v.array(v.number());
export const strings = v.array(v.string());
export const maybeNumber = v.optional(v.number());
export const maybeString = v.optional(v.string());
export const flag = v.optional(v.boolean(), false);
export const validateOnly = noted(flag, 'Checks everything and changes nothing.');
export const topicId = noted(maybeString, 'Refuses a topic that was created again under the same name.');

export const settings = v.record(v.string(), v.string());
export const givenSettings = v.record(v.string(), v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String)));

/**
 * The shape of the plain object that the SDK makes of a message (client/admin/plain.ts). `details` gives a field a note, or a narrower
 * shape. A field that it leaves out is described by its type alone.
 */
export function ofMessage<Plain>(schema: DescMessage, details: { readonly [Key in keyof Plain]?: string | v.GenericSchema } = {}) {
  const entries = schema.fields.map((field) => {
    const detail = details[field.localName as keyof Plain];
    return [field.localName, typeof detail === 'string' ? noted(ofField(field), detail) : (detail ?? ofField(field))];
  });
  return v.object(Object.fromEntries(entries)) as v.GenericSchema as v.GenericSchema<Plain>;
}

function ofField(field: DescField): v.GenericSchema {
  const item = ofItem(field);
  if (field.fieldKind === 'list') return v.array(item);
  if (field.fieldKind === 'map') return v.record(v.string(), item);
  return field.fieldKind === 'message' || field.proto.proto3Optional ? v.optional(item) : item;
}

function ofItem({ message, scalar }: DescField): v.GenericSchema {
  if (message !== undefined) return ofMessage(message);
  if (scalar === ScalarType.STRING) return v.string();
  return scalar === ScalarType.BOOL ? v.boolean() : v.number();
}

/** The reason why one part of a response is missing. */
export const failure = v.object({ code: v.string(), message: v.string(), retriable: v.boolean() });

export function failureJson({ code, message, retriable }: FlotillaError): v.InferOutput<typeof failure> {
  return { code, message, retriable };
}

export const offsetSpec = noted(
  v.union([v.string(), offset, v.strictObject({ offset }), v.strictObject({ time: v.union([v.number(), v.string()]) })]),
  '`beginning` (or `earliest`), `end` (or `latest`), an offset, or `{ "time": … }` in milliseconds since the epoch or as ISO 8601 with a zone.',
);

/** Converts a request's offset, time or keyword to the SDK's form. @throws FlotillaError INVALID_REQUEST */
export function whereOf(given: v.InferOutput<typeof offsetSpec>, name: string): NormalizedOffsetSpec {
  if (typeof given === 'number') return { offset: given };
  // Refuse numbers in quotes. "-1" is Kafka's name for the end, but may come from a subtraction, and would delete or skip everything.
  if (typeof given === 'string' && /\d/.test(given))
    throw new FlotillaError('INVALID_REQUEST', `${name} is text with digits. Give an offset as a number, and a time as { "time": … }.`);
  return normalizeOffsetSpec(typeof given === 'object' && 'time' in given ? { time: readTime(given.time, name) } : given, name);
}

/** The parameters of a list that may be long. */
export const paging = {
  search: noted(v.optional(v.string(), ''), 'Only names that contain this text, ignoring case.'),
  offset: noted(v.optional(integer(0), 0), 'The number of items to skip.'),
  limit: noted(v.optional(integer(1)), 'The maximum number of items to return. Default: all.'),
};

export const total = noted(v.number(), 'The number of matches on all pages.');

/** Filters the items by `search`, sorts them by name, and returns one page with the total count. */
export function pageOf<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
  { search, offset: from, limit = items.length }: { readonly search: string; readonly offset: number; readonly limit?: number | undefined },
): { readonly page: Item[]; readonly total: number } {
  const wanted = search.trim().toLowerCase();
  const found = items.filter((item) => nameOf(item).toLowerCase().includes(wanted)).sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  return { page: found.slice(from, from + limit), total: found.length };
}
