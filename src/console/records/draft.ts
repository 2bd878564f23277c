/** A record that is being written or edited, and the request that produces it. */
import { fromHex, toHex } from '../../base/hex-text.ts';
import { compact, indented, jsonProblem, objectOf } from '../../base/json/text.ts';
import type { GivenSchema } from '../../http/api/records/shapes.ts';
import type { Command } from '../parts/command-text.ts';
import { isNumberFormat, type NumberFormat, numberJson } from './number-formats.ts';
import { bytesOf, type Header, type KeyOrValue, type PartName, partNames } from './record.ts';

/** How a draft's key or value is encoded. `schema` uses a version of the topic's subject, and `same` the original record's schema. */
export type DraftFormat = 'none' | 'text' | 'json' | 'hex' | 'schema' | 'same' | NumberFormat;

/** The key or the value of a record, as the user is editing it. */
export interface PartDraft {
  readonly format: DraftFormat;
  readonly text: string;
  /** The Protobuf message name. Empty means the first message. */
  readonly message: string;
  /** The subject's version to encode with if the format is `schema`. Default: the latest. */
  readonly version?: number | undefined;
  /** The example value, generated from the schema, that was last put into `text`. It shows whether the user has edited the text since. */
  readonly example?: string;
  /** The existing key or value that the draft was copied from. Its exact bytes are sent as long as the format and text are unchanged. */
  readonly original?: { readonly format: DraftFormat; readonly text: string; readonly part: KeyOrValue };
  /** The schema that the user supplied to decode the original. The format `same` encodes with it if the original has no schema id. */
  readonly decoder?: GivenSchema | undefined;
}

/** A record as the user has typed it into a form. */
export interface Draft {
  readonly topic: string;
  readonly partition: string;
  readonly key: PartDraft;
  readonly value: PartDraft;
  /** The record's headers. If a header has a `format`, its value is base64. */
  readonly headers: readonly Header[];
  readonly jobId?: string | undefined;
  /** How long queues wait before they deliver the record. */
  readonly delayMs?: number | undefined;
}

/** The size of the largest key or value that can be edited, in base64 characters. A longer text area makes typing slow. */
const MAX_EDITED = 200_000;

export const isTooLarge = ({ original }: PartDraft): boolean => (original?.part.base64?.length ?? 0) > MAX_EDITED;

/** Starts a draft from an existing key or value. `part` must include its bytes. */
export function partDraftOf(part: KeyOrValue, decoder: GivenSchema | undefined): PartDraft {
  if (isNumberFormat(part.format)) {
    const shown = { format: part.format, text: part.text };
    return { ...shown, message: '', original: { ...shown, part } };
  }
  const format = ({ null: 'none', text: 'text', json: 'json', base64: 'hex' } as Record<string, DraftFormat>)[part.format] ?? 'same';
  const isShown = (part.base64?.length ?? 0) <= MAX_EDITED;
  const text = !isShown ? '' : part.isJson ? indented(part.text) : format === 'hex' ? toHex(bytesOf(part.text)) : part.text;
  return { format, text, message: part.message ?? '', original: { format, text, part }, decoder };
}

export const isUnchanged = ({ format, text, original }: PartDraft): boolean => format === original?.format && text === original.text;

/** Puts a schema's example value into the draft. It only replaces an empty text or an earlier example that was not edited. */
export function withExample(draft: PartDraft, example: string): PartDraft {
  return draft.format === 'schema' && (draft.text === '' || draft.text === draft.example) ? { ...draft, text: example, example } : draft;
}

/** Changes a draft's format. A schema's example is dropped with the schema, unless the user has edited it. */
export function withFormat(draft: PartDraft, format: DraftFormat): PartDraft {
  return { ...draft, format, text: format !== 'schema' && draft.text === draft.example ? '' : draft.text };
}

/** Returns why a key or value cannot be sent, or undefined if it can. */
export function problemOf(draft: PartDraft): string | undefined {
  const { format, text } = draft;
  if (isUnchanged(draft) || format === 'none' || format === 'text') return undefined;
  if (format === 'hex') return fromHex(text) ? undefined : 'Enter two hex digits for each byte, such as 00 ff 1a.';
  if (isNumberFormat(format))
    return numberJson(format, text)
      ? undefined
      : `Enter ${format.startsWith('int') ? 'a whole number, such as 42' : 'a number, such as 1.5'}.`;
  const problem = jsonProblem(text);
  return problem && `This is not JSON. ${problem}`;
}

/** Normalizes the fields: an empty key becomes no key, and empty headers are dropped. */
export function normalizeDraft({ topic, key, value, headers, ...rest }: Draft): Draft {
  // Drop the schema id header of an edited key or value. The header implies that the bytes do not begin with a schema id, but newly encoded
  // bytes may.
  const stale = Object.entries({ __key_schema_id: key, __value_schema_id: value }).flatMap(([name, part]) =>
    part.original && !isUnchanged(part) ? [name] : [],
  );
  return {
    ...rest,
    topic: topic.trim(),
    value,
    key: key.format === 'text' && key.text === '' && !isUnchanged(key) ? { ...key, format: 'none' } : key,
    headers: headers.filter((header) => (header.key !== '' || header.value !== '') && !stale.includes(header.key)),
  };
}

/** A key or a value as it is sent, in a request or with the command line. */
interface EncodedPart {
  /** The fields that this key or value adds to the record's JSON object, each as JSON text. */
  readonly members: Record<string, string>;
  readonly schema?: object;
  /** The value for `--schema`. If it is undefined and `schema` is set, the CLI cannot encode this part. */
  readonly choice?: string;
  /** True for a number format, which rules out showing an equivalent CLI command. */
  readonly isNumber?: boolean;
}

function encodePart(name: PartName, draft: PartDraft): EncodedPart {
  const { format, text, original, decoder } = draft;
  const bytes = (base64: string | null | undefined) => ({ members: { [`${name}Base64`]: JSON.stringify(base64 ?? null) } });
  if (isUnchanged(draft)) return bytes(original?.part.base64);
  if (format === 'hex') return bytes((fromHex(text) ?? new Uint8Array()).toBase64());
  if (format === 'none') return { members: { [name]: 'null' } };
  if (isNumberFormat(format))
    return { members: { [name]: numberJson(format, text) ?? '', [`${name}Format`]: `"${format}"` }, isNumber: true };
  // JSON is sent as a string, so that it keeps its exact text and `null` is not a tombstone.
  if (format === 'text' || format === 'json') return { members: { [name]: JSON.stringify(format === 'json' ? compact(text) : text) } };
  const members = { [name]: compact(text) };
  const message = draft.message || undefined;
  const id = original?.part.schemaId;
  const { version } = draft;
  if (format === 'schema')
    return { members, schema: { version, message }, choice: version === undefined ? 'latest' : `version:${version}` };
  return id === undefined
    ? { members, schema: { ...decoder, message, isBare: true } }
    : { members, schema: { id, message }, choice: `id:${id}` };
}

/** Returns the JSON of a produce request. Both parts must pass `problemOf`. */
export function bodyOf(draft: Draft): string {
  const key = encodePart('key', draft.key);
  const value = encodePart('value', draft.value);
  const partition = draft.partition === '' ? undefined : String(Number(draft.partition));
  const form = (key.schema ?? value.schema) && '"readable"';
  const job = { jobId: JSON.stringify(draft.jobId), delay: JSON.stringify(draft.delayMs) };
  const record = objectOf({ ...key.members, ...value.members, headers: JSON.stringify(draft.headers), partition, form, ...job });
  return objectOf({ records: `[${record}]`, keySchema: JSON.stringify(key.schema), valueSchema: JSON.stringify(value.schema) });
}

/** The longest record that is shown in a command line, in characters. */
const MAX_INPUT = 20_000;

/**
 * Returns the equivalent `flotilla produce` command, or undefined if the record is too long for a command line or cannot be expressed as
 * one. Both parts must pass `problemOf`.
 */
export function produceCommand(draft: Draft): Command | undefined {
  // `flotilla produce` has no options for a job id or a delay.
  if (draft.jobId !== undefined || draft.delayMs !== undefined) return undefined;
  const [key, value] = partNames.map((name) => encodePart(name, draft[name])) as [EncodedPart, EncodedPart];
  const inBase64 = ({ key, value, format }: Header) => ({
    key,
    value: format || value === null ? value : new TextEncoder().encode(value).toBase64(),
  });
  const headers = draft.headers.some(({ format }) => format)
    ? { headersBase64: JSON.stringify(draft.headers.map(inBase64)) }
    : { headers: draft.headers.length > 0 ? JSON.stringify(draft.headers) : undefined };
  const input = objectOf({ ...key.members, ...value.members, ...headers });
  const isPossible =
    [key, value].every(({ schema, choice, isNumber }) => !isNumber && (!schema || choice)) && !(key.schema && draft.key.message);
  const schemas = {
    'key-schema': key.choice,
    schema: value.choice,
    message: value.schema && draft.value.message,
    form: (key.schema ?? value.schema) && 'readable',
  };
  if (!isPossible || input.length > MAX_INPUT) return undefined;
  return { words: 'produce', args: [draft.topic], options: { format: 'json', partition: draft.partition, ...schemas }, input };
}
