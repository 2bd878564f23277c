/**
 * The values of `document.id.strategy`, which choose a document's `_id`. Where MongoDB's own connector generates a random id, these derive
 * one from the record's offset and timestamp, so that a repeated record gets the same id.
 */
import { createHash } from 'node:crypto';
import { DataError, type SinkRecord } from 'flotilla/connect';
import type { DocumentFields } from '../bson.ts';
import type { MongoDriver } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { buildProcessors, type Processor } from './processors.ts';
import { projection } from './projection.ts';
import { idProjection, strategyOf, type TopicConfig } from './settings.ts';

const UUID = /^[\da-f]{8}(-?)[\da-f]{4}\1[\da-f]{4}\1[\da-f]{4}\1[\da-f]{12}$/i;
/** The subtypes of binary data that are UUIDs. */
const UUID_TYPES = [3, 4];

export class IdStrategy {
  /**
   * For `PartialKeyStrategy` and `PartialValueStrategy`, which build `_id` from some of a record's fields: the allow list's paths that have
   * no wildcard. Undefined for other strategies.
   */
  readonly partialPaths: readonly string[] | undefined;
  readonly #library: MongoDriver;
  readonly #config: TopicConfig;
  readonly #connector: string;
  readonly #documents: DocumentConverter;
  readonly #strategy: string;
  readonly #project: Processor;
  readonly #processKey: Processor;
  /** The hash of the last record's partition. */
  #hashed = { topic: '', partition: -1, hash: 0n };

  constructor(library: MongoDriver, config: TopicConfig, connector: string) {
    this.#library = library;
    this.#config = config;
    this.#connector = connector;
    this.#documents = new DocumentConverter(library);
    this.#strategy = strategyOf(config);
    const { type, list } = idProjection(config, this.#strategy === 'PartialKeyStrategy' ? 'key' : 'value');
    const isAllowList = type === 'allowlist' || type === 'whitelist';
    this.#project = projection(isAllowList, list);
    this.#processKey = buildProcessors(config, 'key').before;
    if (this.#strategy.startsWith('Partial')) this.partialPaths = list.filter((path) => isAllowList && !path.includes('*'));
  }

  /**
   * Returns the `_id` for a record. `value` is the record's document, which is empty for a tombstone.
   * @throws DataError
   */
  of(record: SinkRecord, value: DocumentFields): unknown {
    const { topic, partition, offset } = record.origin;
    switch (this.#strategy) {
      case 'BsonOidStrategy':
        return this.objectIdOf(record);
      case 'UuidStrategy':
        return this.#derivedUuid(record);
      case 'KafkaMetaDataStrategy':
        return `${topic}#${partition}#${offset}`;
      case 'ProvidedInValueStrategy':
        return value.get('_id') ?? refuse('The value has no _id.');
      case 'UuidProvidedInValueStrategy':
        return this.#uuid(value.get('_id'), 'value');
      case 'PartialValueStrategy':
        return this.#part(value, 'value');
    }
    const key = this.keyOf(record);
    if (this.#strategy === 'PartialKeyStrategy') return this.#part(key instanceof Map ? key : new Map(), 'key');
    if (this.#strategy === 'FullKeyStrategy') return key;
    const id = key instanceof Map ? (key.get('_id') ?? refuse('The key has no _id. Use FullKeyStrategy.')) : key;
    return this.#strategy === 'UuidProvidedInKeyStrategy' ? this.#uuid(id, 'key') : id;
  }

  /** Returns the fields of which the strategy makes an id. */
  keyFieldsOf(record: SinkRecord): readonly string[] {
    if (this.#strategy === 'FullKeyStrategy') return Object.keys(record.key ?? {});
    if (this.#strategy !== 'PartialKeyStrategy') return this.partialPaths ?? ['_id'];
    return [...(this.of(record, new Map()) as DocumentFields).keys()];
  }

  /**
   * Returns the record's key as a document or a scalar. MongoDB's own connector refuses scalar keys, although they are common.
   * @throws DataError
   */
  keyOf({ keySchema, key }: SinkRecord): unknown {
    if (key === null) return refuse('The record has no key, which the sink needs to find its document.');
    if (typeof key === 'string' ? !key.trimStart().startsWith('{') : typeof key !== 'object') return this.#documents.value(keySchema, key);
    return this.#processKey(this.#documents.of('key', keySchema, key));
  }

  /**
   * Derives an ObjectId from a record. As usual, its first four bytes are the time in seconds. The other eight are a hash of the connector,
   * topic and partition, plus the offset.
   */
  objectIdOf({ origin: { topic, partition, offset }, timestamp }: SinkRecord): unknown {
    if (this.#hashed.topic !== topic || this.#hashed.partition !== partition) {
      const hash = createHash('sha256').update(`${this.#connector}/${topic}/${partition}`).digest().readBigUInt64BE();
      this.#hashed = { topic, partition, hash };
    }
    const ms = Math.max(0, timestamp);
    const bytes = Buffer.allocUnsafe(12);
    bytes.writeUInt32BE((ms / 1_000) >>> 0);
    // Mix in the milliseconds, so that two clusters with the same connector and topic names do not produce the same ids.
    bytes.writeBigUInt64BE(BigInt.asUintN(64, this.#hashed.hash + (BigInt(ms % 1_000) << 44n) + BigInt(offset)), 4);
    return new this.#library.ObjectId(bytes);
  }

  /** Derives a UUID from a hash of the record's origin. It is marked as version 4, like those of MongoDB's own connector. */
  #derivedUuid({ origin: { topic, partition, offset }, timestamp }: SinkRecord): unknown {
    const bytes = createHash('sha256').update(`${this.#connector}/${topic}/${partition}/${offset}/${timestamp}`).digest();
    bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
    bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
    const uuid = new this.#library.UUID(bytes.subarray(0, 16));
    return this.#config['document.id.strategy.uuid.format'] === 'binary' ? uuid : uuid.toHexString();
  }

  #uuid(id: unknown, part: string): unknown {
    if (id instanceof this.#library.Binary && UUID_TYPES.includes(id.sub_type)) return id;
    return typeof id === 'string' && UUID.test(id) ? new this.#library.UUID(id) : refuse(`The ${part}'s _id is no UUID.`);
  }

  /**
   * Projects a document to its id, and refuses an empty result. MongoDB's own connector would use the id `{}`, so that such records would
   * overwrite each other.
   */
  #part(document: DocumentFields, part: string): DocumentFields {
    const id = this.#project(document);
    return id.size > 0 ? id : refuse(`The ${part} has none of the fields of its id. Check the projection of ${this.#strategy}.`);
  }
}

export function refuse(message: string): never {
  throw new DataError(message);
}
