/** Turns a record into a write of one document. Each write names its `_id`, so a repeat changes nothing. */
import { createHash } from 'node:crypto';
import { DataError, type SinkRecord } from 'flotilla/connect';
import type { AnyBulkWriteOperation, Document } from 'mongodb';
import type { Library } from '../connection.ts';
import { Documents } from '../documents.ts';
import { simpleName } from '../settings.ts';
import type { SinkConfig } from './settings.ts';

export interface Write {
  readonly record: SinkRecord;
  readonly collection: string;
  readonly operation: AnyBulkWriteOperation;
}

export class Writes {
  readonly #library: Library;
  readonly #config: SinkConfig;
  readonly #connector: string;
  readonly #documents: Documents;
  readonly #idStrategy: string;
  readonly #isUpdate: boolean;
  /** The hash of the last record's partition. */
  #hashed = { topic: '', partition: -1, hash: 0n };

  constructor(library: Library, config: SinkConfig, connector: string) {
    this.#library = library;
    this.#config = config;
    this.#connector = connector;
    this.#documents = new Documents(library);
    this.#idStrategy = simpleName(config['document.id.strategy']);
    this.#isUpdate = simpleName(config['writemodel.strategy']) === 'UpdateOneDefaultStrategy';
  }

  /** Returns undefined for a tombstone that deletes nothing. @throws DataError */
  of(record: SinkRecord): Write | undefined {
    if (record.value === null && !this.#config['delete.on.null.values']) return undefined;
    const collection = this.#config.collection || record.topic;
    if (/^$|^system\.|^\.|\.$|\.\.|[$\0]/.test(collection)) throw new DataError(`A collection cannot be called ${collection}.`);
    return { record, collection, operation: this.#operationOf(record) };
  }

  #operationOf(record: SinkRecord): AnyBulkWriteOperation {
    if (record.value === null) return { deleteOne: { filter: filterOf(this.#idOf(record, undefined)) } };
    const fields = this.#documents.of('value', record.valueSchema, record.value);
    const own = fields.get('_id');
    fields.delete('_id');
    const keepsOwn = own !== undefined && own !== null && !this.#config['document.id.strategy.overwrite.existing'];
    const filter = filterOf(keepsOwn ? own : this.#idOf(record, own));
    const names = [...fields.keys()];
    // In an update, a dot would reach into another field.
    if (names.some((name) => name.startsWith('$') || (this.#isUpdate && name.includes('.'))))
      throw new DataError(`A field's name begins with $${this.#isUpdate ? ' or has a dot' : ''}. Rename it with ReplaceField.`);
    if (this.#isUpdate) return { updateOne: { filter, update: { $set: fields }, upsert: true } };
    return { replaceOne: { filter, replacement: fields, upsert: true } };
  }

  #idOf(record: SinkRecord, own: unknown): unknown {
    const { keySchema, key, origin } = record;
    if (this.#idStrategy === 'BsonOidStrategy') return this.#objectIdOf(record);
    if (this.#idStrategy === 'KafkaMetaDataStrategy') return `${origin.topic}#${origin.partition}#${origin.offset}`;
    if (this.#idStrategy === 'ProvidedInValueStrategy') return own ?? refuse('The value has no _id.');
    if (key === null) return refuse(`The record has no key, which ${this.#idStrategy} needs.`);
    // The original refuses a key without fields, which is the most usual kind.
    if (typeof key === 'string' ? !key.trimStart().startsWith('{') : typeof key !== 'object') return this.#documents.value(keySchema, key);
    const document = this.#documents.of('key', keySchema, key);
    return this.#idStrategy === 'FullKeyStrategy' ? document : (document.get('_id') ?? refuse('The key has no _id. Use FullKeyStrategy.'));
  }

  /** As in any ObjectId, four bytes are the time in seconds. The other eight add the offset to a hash of the partition. */
  #objectIdOf({ origin: { topic, partition, offset }, timestamp }: SinkRecord): unknown {
    if (this.#hashed.topic !== topic || this.#hashed.partition !== partition) {
      const hash = createHash('sha256').update(`${this.#connector}/${topic}/${partition}`).digest().readBigUInt64BE();
      this.#hashed = { topic, partition, hash };
    }
    const ms = Math.max(0, timestamp);
    const bytes = Buffer.allocUnsafe(12);
    bytes.writeUInt32BE((ms / 1_000) >>> 0);
    // The milliseconds keep apart two clusters whose connectors and topics have the same names.
    bytes.writeBigUInt64BE(BigInt.asUintN(64, this.#hashed.hash + (BigInt(ms % 1_000) << 44n) + BigInt(offset)), 4);
    return new this.#library.ObjectId(bytes);
  }
}

/** Without `$eq`, an id such as `{ "$gt": 0 }` would be a query. With it, the server plans each write, which takes twice as long. */
function filterOf(id: unknown): Document {
  const isPlain = typeof id !== 'object' || /^(?:ObjectId|Int32|Long|Double)$/.test((id as { _bsontype?: string } | null)?._bsontype ?? '');
  return { _id: isPlain ? id : { $eq: id } };
}

function refuse(message: string): never {
  throw new DataError(message);
}
