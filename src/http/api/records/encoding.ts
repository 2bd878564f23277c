/** Converts keys and values from JSON to bytes: as text, JSON, base64 or a number, or with a schema. */
import { fromLenientBase64 } from '../../../base/base64.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { formatValue, quoted } from '../../../base/format-value.ts';
import { loadFormat } from '../../../schema/formats.ts';
import { frame, type RecordPart, subjectOf } from '../../../schema/framing.ts';
import type { ParsedSchema } from '../../../schema/types.ts';
import { converterOf } from '../../../values/converters.ts';
import type { Form } from '../../../values/json/forms.ts';
import { fromJson } from '../../../values/json/read.ts';
import { numberFormats } from '../../../values/primitives.ts';
import type { Format, Type } from '../../../values/types.ts';
import type { Gateway } from './gateway.ts';
import type { SchemaToSend, SendFormat } from './shapes.ts';

export interface Encoder {
  /** Accepts any JSON from `parseBody` except null. Throws INVALID_RECORD with the reason. */
  encode(json: unknown, form?: Form): Uint8Array;
  /** The type that a cell or a parameter is read as. Default: text. */
  readonly type?: Type;
  /** Set if it encodes with a schema. A bare schema has no id. */
  readonly schema?: { readonly id: number | undefined; readonly parsed: ParsedSchema };
}

const jsonBytes = (json: unknown) => Buffer.from(JSON.stringify(json));
const numeric = ({ type, write }: Format): Encoder => ({ type, encode: (json) => write(fromJson(type, json)) });

export const encoders: Readonly<Record<SendFormat, Encoder>> = {
  auto: { encode: (json) => (typeof json === 'string' ? fromText(json) : jsonBytes(json)) },
  text: { encode: (json) => fromText(stringOf(json, 'text')) },
  json: { encode: jsonBytes },
  base64: { encode: (json) => base64Bytes(stringOf(json, 'base64')) },
  int16: numeric(numberFormats.int16),
  int32: numeric(numberFormats.int32),
  int64: numeric(numberFormats.int64),
  float32: numeric(numberFormats.float32),
  float64: numeric(numberFormats.float64),
};

function stringOf(value: unknown, format: SendFormat): string {
  if (typeof value === 'string') return value;
  throw new FlotillaError('INVALID_RECORD', `The format ${format} takes a string, not ${formatValue(value)}.`);
}

function fromText(text: string): Uint8Array {
  if (text.isWellFormed()) return Buffer.from(text);
  throw new FlotillaError('INVALID_RECORD', 'The text has a lone surrogate, which UTF-8 cannot encode.');
}

function base64Bytes(text: string): Uint8Array {
  const bytes = fromLenientBase64(text);
  if (bytes !== undefined) return bytes;
  throw new FlotillaError('INVALID_RECORD', `${quoted(text)} is not base64.`);
}

/** Throws INVALID_REQUEST, SCHEMA_NOT_FOUND, INVALID_SCHEMA, INCOMPATIBLE_SCHEMA, or a registry error. */
export async function schemaEncoder(gateway: Gateway, topic: string, part: RecordPart, choice: SchemaToSend): Promise<Encoder> {
  const schema = await chosenSchema(gateway, topic, part, choice);
  const { id, parsed } = schema;
  const converter = await converterOf(parsed, choice.message);
  const prefixBytes = id === undefined ? (parsed.codec().prefixOf?.(choice.message).length ?? 0) : 0;
  return {
    schema,
    get type() {
      return converter.type;
    },
    encode(json, form) {
      const body = converter.fromJson(json, form);
      return id === undefined ? body.subarray(prefixBytes) : frame(id, body);
    },
  };
}

async function chosenSchema(gateway: Gateway, topic: string, part: RecordPart, choice: SchemaToSend) {
  const { subject = subjectOf(topic, part), type = 'AVRO', schema, isBare = false } = choice;
  if ([choice.id, choice.version, schema].filter((given) => given !== undefined).length > 1)
    throw new FlotillaError('INVALID_REQUEST', `${part}Schema has more than one of id, version and schema. Give one.`);
  if (isBare) {
    if (schema === undefined || choice.references !== undefined)
      throw new FlotillaError('INVALID_REQUEST', `${part}Schema has isBare, so it needs a schema without references.`);
    return { id: undefined, parsed: (await loadFormat(type)).parse({ schema, references: [] }) };
  }
  const id = choice.id ?? (await idOf(gateway, subject, choice));
  const found = await gateway.asCaller.findSchema({ id }, subject, gateway.signal);
  if (found === undefined) throw new FlotillaError('SCHEMA_NOT_FOUND', `The registry has no schema with the id ${id} that you may read.`);
  return { id, parsed: found.parsed };
}

async function idOf({ client, signal }: Gateway, subject: string, { version, type, schema, references }: SchemaToSend): Promise<number> {
  const { schemas } = client.admin;
  const found =
    schema === undefined ? schemas.get(subject, { version, signal }) : schemas.register(subject, { type, schema, references }, { signal });
  return (await found).id;
}

/** Reads `latest`, `version:N` or `id:N`. */
export function choiceOf(text = 'latest'): Pick<SchemaToSend, 'id' | 'version'> {
  const [kind, number] = text.split(':');
  return { ...(kind === 'id' && { id: Number(number) }), ...(kind === 'version' && { version: Number(number) }) };
}
