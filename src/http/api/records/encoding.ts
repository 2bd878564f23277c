/** Converts keys and values from JSON to bytes: as text, JSON or base64, or with a schema. */
import { fromLenientBase64 } from '../../../base/base64.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { formatValue, quoted } from '../../../base/format-value.ts';
import { loadFormat } from '../../../schema/formats.ts';
import { frame, type RecordPart, subjectOf } from '../../../schema/framing.ts';
import type { ParsedSchema } from '../../../schema/types.ts';
import { withNumbers } from './exact-json.ts';
import type { Gateway } from './gateway.ts';
import type { SchemaToSend, SendFormat } from './shapes.ts';

/** Accepts any JSON from `parseExact` except null. Throws INVALID_RECORD with the reason. */
export type Encode = (value: unknown) => Uint8Array;

export const encoders: Readonly<Record<SendFormat, Encode>> = {
  auto: (value) => (typeof value === 'string' ? fromText(value) : encoders.json(value)),
  text: (value) => fromText(stringOf(value, 'text')),
  json: (value) => Buffer.from(JSON.stringify(value)),
  base64: (value) => base64Bytes(stringOf(value, 'base64')),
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
export async function schemaEncoder(gateway: Gateway, topic: string, part: RecordPart, choice: SchemaToSend): Promise<Encode> {
  const { subject = subjectOf(topic, part), message, type = 'AVRO', schema, isBare = false } = choice;
  if ([choice.id, choice.version, schema].filter((given) => given !== undefined).length > 1)
    throw new FlotillaError('INVALID_REQUEST', `${part}Schema has more than one of id, version and schema. Give one.`);
  if (isBare) {
    if (schema === undefined || choice.references !== undefined)
      throw new FlotillaError('INVALID_REQUEST', `${part}Schema has isBare, so it needs a schema without references.`);
    return bareEncoder((await loadFormat(type)).parse({ schema, references: [] }), message);
  }
  const id = choice.id ?? (await idOf(gateway, subject, choice));
  const found = await gateway.asCaller.findSchema({ id }, subject, gateway.signal);
  if (found === undefined) throw new FlotillaError('SCHEMA_NOT_FOUND', `The registry has no schema with the id ${id} that you may read.`);
  const encode = bodyEncoder(found.parsed, message);
  return (value) => frame(id, encode(value));
}

async function idOf({ client, signal }: Gateway, subject: string, { version, type, schema, references }: SchemaToSend): Promise<number> {
  const { schemas } = client.admin;
  const found =
    schema === undefined ? schemas.get(subject, { version, signal }) : schemas.register(subject, { type, schema, references }, { signal });
  return (await found).id;
}

function bareEncoder(parsed: ParsedSchema, message: string | undefined): Encode {
  const encode = bodyEncoder(parsed, message);
  const prefixBytes = parsed.codec().prefixOf?.(message).length ?? 0;
  return (value) => encode(value).subarray(prefixBytes);
}

function bodyEncoder(parsed: ParsedSchema, message: string | undefined): Encode {
  const codec = parsed.codec();
  if (parsed.type === 'PROTOBUF') return (value) => codec.fromJson(withNumbers(value, String), { message });
  if (parsed.type === 'AVRO') return (value) => codec.fromJson(withNumbers(value, avroNumber));
  return (value) => {
    const body = encoders.json(value);
    const mismatch = codec.mismatch(body);
    if (mismatch !== undefined) throw new FlotillaError('INVALID_RECORD', mismatch);
    return body;
  };
}

/** A long has at most 19 digits. Anything else can only be meant for a float or a double. */
function avroNumber(digits: string): bigint | number {
  return /^-?\d{1,19}$/.test(digits) ? BigInt(digits) : Number(digits);
}
