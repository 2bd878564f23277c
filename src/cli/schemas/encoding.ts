/**
 * `produce --schema`: encodes JSON input with a schema, in Confluent's wire format. With `--key-format` or `--value-format`, it instead
 * writes a binary number, as Kafka's serializers such as LongSerializer do.
 */

import { isUtf8 } from 'node:buffer';
import { sentenceOf } from '../../base/errors.ts';
import type { SchemaAdmin } from '../../client/index.ts';
import { frame, type RecordPart, subjectOf } from '../../schema/framing.ts';
import { converterOf } from '../../values/converters.ts';
import type { ValueError } from '../../values/errors.ts';
import { parseText } from '../../values/json/format.ts';
import type { Form } from '../../values/json/forms.ts';
import { fromJson } from '../../values/json/read.ts';
import { type NumberFormatName, numberFormats } from '../../values/primitives.ts';
import type { SchemaChoice } from '../arguments/schema-values.ts';
import { Failure, UsageError } from '../failures.ts';
import { buffer } from '../records/base64.ts';
import type { LineRecord } from '../records/json.ts';
import { ONE_PER_LINE } from '../records/json.ts';
import type { Session } from '../session.ts';
import { fetchSchema, parseSchema } from './parsing.ts';
import { registerFile } from './registration.ts';

/** The flags that say that keys or values are binary numbers, such as `int64` for Kafka's LongSerializer. */
export interface NumberOptions {
  readonly keyFormat?: NumberFormatName;
  readonly valueFormat?: NumberFormatName;
}

export interface EncodingOptions extends NumberOptions {
  /** The schema with which values are encoded. `true` means the latest version of the topic's subject. */
  readonly schema?: SchemaChoice | true;
  readonly keySchema?: SchemaChoice | true;
  /** The message type of the values, for a Protobuf schema. Default: the first. */
  readonly message?: string;
  readonly form?: Form;
  readonly includePath?: readonly string[];
}

/** Converts the JSON text of a key or value to the bytes that are sent. */
type Encode = (json: Uint8Array) => Uint8Array;

/** Returns a function that encodes a record. The function throws a {@link Failure} for a key or value that does not match its schema. */
export async function recordEncoder(
  session: Session,
  schemas: SchemaAdmin,
  topic: string,
  { schema, keySchema, message, form, includePath, keyFormat, valueFormat }: EncodingOptions,
): Promise<(record: LineRecord) => LineRecord> {
  const key = keySchema
    ? await createEncoder(session, schemas, { topic, part: 'key', choice: keySchema, form, includePath })
    : keyFormat && numberEncoder(keyFormat, 'key');
  const value = schema
    ? await createEncoder(session, schemas, { topic, part: 'value', choice: schema, message, form, includePath })
    : valueFormat && numberEncoder(valueFormat, 'value');
  return (record) => ({
    ...record,
    ...(key && record.key && { key: key(record.key) }),
    ...(value && record.value && { value: value(record.value) }),
    // Drop a copied record's old schema id header, which would take precedence over the new id.
    headers: (record.headers ?? []).filter(
      ({ key: name }) => !(key && name === '__key_schema_id') && !(value && name === '__value_schema_id'),
    ),
  });
}

function numberEncoder(name: NumberFormatName, part: RecordPart): Encode {
  const { type, write } = numberFormats[name];
  return (json) => {
    const value = parsePart(json, part);
    try {
      return write(fromJson(type, value));
    } catch (error) {
      throw new Failure(`The ${part} is no ${name}: ${sentenceOf((error as ValueError).reason)}`);
    }
  };
}

/** Selects the schema for a topic's keys or values. A `choice` of `true` means the latest version of the topic's subject. */
interface EncoderRequest {
  readonly topic: string;
  readonly part: RecordPart;
  readonly choice: SchemaChoice | true;
  readonly message?: string | undefined;
  readonly form: Form | undefined;
  readonly includePath: readonly string[] | undefined;
}

async function createEncoder(
  session: Session,
  schemas: SchemaAdmin,
  { topic, part, choice, message, form, includePath }: EncoderRequest,
): Promise<Encode> {
  const subject = subjectOf(topic, part);
  const found = await loadChosenSchema(session, schemas, subject, choice === true ? { version: 'latest' } : choice, includePath);
  if (message !== undefined && found.type !== 'PROTOBUF')
    throw new UsageError(`--message requires a Protobuf schema, but this one is ${found.type}.`);
  const schema = await parseSchema(session, schemas, found, subject);
  const converter = await converterOf(schema, message);
  const bodyOf = (json: Uint8Array, value: unknown) => {
    if (found.type !== 'JSON') return converter.fromJson(value, form);
    // Validate the JSON against the schema, but send its original text instead of encoding it again.
    const mismatch = schema.codec().mismatch(json);
    if (mismatch !== undefined) throw new Failure(mismatch);
    return json;
  };
  return (json) => {
    const value = parsePart(json, part);
    try {
      return frame(found.id, bodyOf(json, value));
    } catch (error) {
      throw new Failure(`The ${part} does not match schema ${found.id} of ${subject}: ${sentenceOf(error)}`);
    }
  };
}

async function loadChosenSchema(
  session: Session,
  schemas: SchemaAdmin,
  subject: string,
  choice: SchemaChoice,
  includePath: EncoderRequest['includePath'],
) {
  if (!('file' in choice)) return fetchSchema(session, schemas, subject, choice);
  return registerFile({ session, schemas }, subject, choice.file, { includePath });
}

function parsePart(json: Uint8Array, part: RecordPart): unknown {
  if (!isUtf8(json)) throw new Failure('The line is not UTF-8 text. Save the file as UTF-8.');
  const text = buffer(json).toString();
  try {
    return parseText(text);
  } catch (error) {
    if (text.trim() === '[') throw new Failure(`The input is an indented JSON array. ${ONE_PER_LINE}`);
    const reason = (error as ValueError).reason.replace(/^the \w+/, `The ${part}`);
    throw new Failure(`${sentenceOf(reason)} Write one record per line, and put quotes around strings.`);
  }
}
