/** `consume --schema`: keys and values as JSON, each by the schema that it names. */
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { printable } from '../../base/shown.ts';
import type { ConsumerRecord, SchemaAdmin } from '../../client/index.ts';
import { type RecordPart, subjectOf, unframe } from '../../schema/framing.ts';
import { buffer } from '../records/base64.ts';
import type { DecodedParts } from '../records/json.ts';
import type { Session } from '../session.ts';
import { parseSchema } from './parsing.ts';

/** Schemas that are kept. Damaged records may name any number of them. */
const MAX_KNOWN = 1_000;
/** Records that can't be decoded and are told of. */
const MAX_NOTES = 10;

/** One line of JSON. @throws if the body does not fit, or its schema does not exist */
type Decode = (body: Uint8Array) => string;

export class RecordDecoder {
  readonly #session: Session;
  readonly #schemas: SchemaAdmin;
  readonly #known = new Map<number | string, Decode>();
  #notes = 0;

  constructor(session: Session, schemas: SchemaAdmin) {
    this.#session = session;
    this.#schemas = schemas;
  }

  /** Without the parts that can't be decoded, which are printed as they are. */
  async decode(record: ConsumerRecord): Promise<DecodedParts> {
    return { key: await this.#decode(record, 'key'), value: await this.#decode(record, 'value') };
  }

  async #decode(record: ConsumerRecord, part: RecordPart): Promise<string | undefined> {
    const bytes = record[part];
    if (bytes === null) return undefined;
    const framed = unframe(bytes, part, record.headers);
    if (framed === undefined) return part === 'key' ? undefined : this.#tell(record, part, 'it names no schema');
    const name = 'id' in framed.name ? framed.name.id : framed.name.guid;
    const decode = this.#known.get(name) ?? (await this.#load(name, subjectOf(record.topic, part)));
    try {
      return decode(framed.body);
    } catch (error) {
      return this.#tell(record, part, messageOf(error));
    }
  }

  async #load(name: number | string, subject: string): Promise<Decode> {
    let decode: Decode;
    try {
      const schema = await this.#schemas.byId(name, { ...this.#session.call, subject });
      const codec = (await parseSchema(this.#session, this.#schemas, schema, subject)).codec();
      decode = (body) => {
        const value = codec.toJson(body);
        // JSON keeps its own text, so that numbers keep their digits.
        return schema.type === 'JSON'
          ? buffer(body)
              .toString()
              .trim()
              .replace(/[\r\n\t]/g, '')
          : JSON.stringify(value);
      };
    } catch (error) {
      if (!(error instanceof FlotillaError && ['SCHEMA_NOT_FOUND', 'INVALID_SCHEMA'].includes(error.code))) throw error;
      decode = () => {
        throw error;
      };
    }
    if (this.#known.size >= MAX_KNOWN) this.#known.clear();
    this.#known.set(name, decode);
    return decode;
  }

  #tell({ topic, partition, offset }: ConsumerRecord, part: RecordPart, reason: string): undefined {
    if (++this.#notes > MAX_NOTES) return;
    const more = this.#notes === MAX_NOTES ? '\nfurther records that are printed as they are get no note' : '';
    this.#session.note(`the ${part} in ${topic}/${partition} at offset ${offset} is printed as it is: ${printable(reason)}${more}`);
  }
}
