/** Turns a record into MongoDB write operations, according to the configuration for its topic. */
import { ConnectorError, DataError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import type { MongoDriver } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { HANDLERS, type HandlerResult, type HandlerTools } from './handlers.ts';
import { IdStrategy } from './ids.ts';
import { Mirror } from './mirror.ts';
import { buildWriteModel } from './models.ts';
import type { Operation } from './operations.ts';
import { mirrorsTables, type SinkConfig, type TopicConfig } from './settings.ts';
import { TopicConfigs } from './topics.ts';

export interface Write {
  readonly record: SinkRecord;
  /** `DATABASE.COLLECTION` */
  readonly namespace: string;
  readonly operation: Operation;
}

/** Turns the records of one configuration into writes. Each method throws DataError for a bad record. */
interface Writer {
  write(record: SinkRecord): HandlerResult;
  erase(tombstone: SinkRecord): HandlerResult;
}

const TOMBSTONE = 'The record is a tombstone, and delete.on.null.values is false.';
const NO_ID = 'The record is a tombstone, and its key is not the id of a document under document.id.strategy.';
const NO_DOCUMENT = 'The change event is about no document, so change.data.capture.handler leaves it out.';

export class WriteBuilder {
  readonly #library: MongoDriver;
  readonly #context: SinkContext<SinkConfig>;
  readonly #topics: TopicConfigs;
  readonly #writers = new Map<TopicConfig, Writer>();

  constructor(library: MongoDriver, context: SinkContext<SinkConfig>) {
    this.#library = library;
    this.#context = context;
    this.#topics = new TopicConfigs(context.config);
  }

  /**
   * Returns a record's writes. A record without any is reported as ignored.
   * @throws DataError, or ConnectorError if the record's topic has no database.
   */
  of(record: SinkRecord): Write[] {
    const { topic } = record;
    const config = this.#topics.of(topic);
    const isTombstone = record.value === null;
    const deletes = config['delete.on.null.values'];
    if (isTombstone && deletes === false) return this.#ignore(record, TOMBSTONE);
    if (isTombstone && deletes === undefined && record.key === null) return this.#ignore(record, NO_ID);
    const collection = config.collection || topic;
    if (config.database === '') throw new ConnectorError(noDatabase(topic), { key: 'database' });
    if (/^$|^system\.|^\.|\.$|\.\.|[$\0]/.test(collection)) throw new DataError(`A collection cannot be called ${collection}.`);
    const writer = this.#writers.get(config) ?? this.#newWriter(config);
    this.#writers.set(config, writer);
    const outcome = isTombstone ? writer.erase(record) : writer.write(record);
    if (outcome === 'other') return this.#ignore(record, NO_DOCUMENT);
    if (isTombstone && outcome.length === 0) return this.#ignore(record, NO_ID);
    const namespace = `${config.database}.${collection}`;
    return outcome.map((operation) => ({ record, namespace, operation }));
  }

  /** Whether the sink applies the change events of a topic, and does not store them as they are. */
  appliesEvents(topic: string): boolean {
    const config = this.#topics.of(topic);
    return config['change.data.capture.handler'] !== undefined || mirrorsTables(config);
  }

  #ignore(record: SinkRecord, cause: string): Write[] {
    this.#context.ignore(record, cause);
    return [];
  }

  #newWriter(config: TopicConfig): Writer {
    const documents = new DocumentConverter(this.#library);
    const ids = new IdStrategy(this.#library, { ...config, 'post.processor.chain': [] }, this.#context.name);
    const tools: HandlerTools = { documents, keyOf: (record) => ids.keyOf(record), objectIdOf: (record) => ids.objectIdOf(record) };
    const handler = HANDLERS[config['change.data.capture.handler'] ?? ''];
    if (handler !== undefined)
      return {
        write: (record) => handler(record, documents.of('value', record.valueSchema, record.value), tools),
        erase: (record) => handler(record, undefined, tools),
      };
    const model = buildWriteModel(this.#library, config, this.#context);
    return mirrorsTables(config) ? new Mirror(config, tools, model) : { write: (record) => [model.write(record)], erase: model.erase };
  }
}

export function noDatabase(topic: string): string {
  return `The topic ${topic} has no database. Set database, or topic.override.${topic}.database.`;
}
