/**
 * MongoDB's part of the incremental snapshots. A chunk is read as of the change stream's position, so it never has to wait for the stream.
 * If the server no longer has that state, the chunk shows a newer one, and the events that follow lead to it again.
 */
import { ConnectorError, type SourceRecord } from 'flotilla/connect';
import type { Document } from 'mongodb';
import {
  type Chunk,
  type KeyCursor,
  NOT_CAPTURED,
  type RowEdit,
  type RowValues,
  type SnapshotDatabase,
  type TableReader,
  type TableRequest,
} from '../../common/debezium/incremental/reader.ts';
import type { Correction } from '../../common/debezium/resync/corrections.ts';
import type { TopicNames } from '../../common/debezium/topic-names.ts';
import { type DocumentFields, decode } from '../bson.ts';
import { fetchClusterTime } from '../capture/capture.ts';
import { listNamespaces } from '../capture/copy.ts';
import { asInsertEvent, compareId, lacksSnapshot } from '../capture/pages.ts';
import { namespaceOf, type Stage, type WatchOptions } from '../capture/watch.ts';
import type { Connection } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { tryParseJson } from '../settings.ts';
import { type DocumentRecords, splitNamespace } from './records.ts';
import type { Config } from './settings.ts';
import type { TwinIds } from './twins.ts';

/** A chunk's row has one value: the document as an insert event. A change is reported as the edit of such a row. */
export type DocumentEdit = RowEdit<DocumentFields>;

export interface CollectionChunksOptions {
  readonly config: Config;
  readonly connection: Connection;
  readonly watch: WatchOptions;
  readonly topics: TopicNames;
  readonly records: DocumentRecords;
  readonly twins: TwinIds;
}

const MAX_CHUNK_BYTES = 8 << 20;

/** Lists the captured collections, and reads them for the shared engine of incremental snapshots. */
export class CollectionChunks implements SnapshotDatabase<DocumentFields, DocumentEdit> {
  /** The cluster time of the stream's position, which the stream updates. */
  time = 0n;
  readonly corrections: readonly Correction[] = [
    {
      revision: 1,
      reason: 'Its ids have several types, and an earlier release let a table keep one row for ids such as 1 and "1".',
      affectedTables: async () => this.#options.twins.findMixed(await this.tables()),
    },
  ];
  readonly #options: CollectionChunksOptions;
  /** The latest cluster time that the server has reported. */
  #serverTime = 0n;

  constructor(options: CollectionChunksOptions) {
    this.#options = options;
  }

  async tables(): Promise<string[]> {
    const { watch, connection } = this.#options;
    return (await listNamespaces(watch, connection)).filter(watch.captures);
  }

  topicOf(namespace: string): string {
    return this.#options.topics.topicOf(splitNamespace(namespace));
  }

  async open(request: TableRequest): Promise<TableReader<DocumentFields, DocumentEdit>> {
    const { name, surrogateKey } = request;
    const { records } = this.#options;
    if (surrogateKey !== undefined && surrogateKey !== '_id')
      throw new ConnectorError('A collection is read by _id. Give no surrogate-key.');
    if (!(await this.tables()).includes(name)) throw new ConnectorError(NOT_CAPTURED);
    const filters = this.#filtersOf(request);
    return {
      order: '_id',
      read: (cursor, limit) => this.#readChunk(name, filters, cursor, limit),
      see: (edit) => edit,
      idOf: (row) => records.idOf(eventOf(row)),
      recordsOf: (rows): SourceRecord[] => records.incrementalReads(rows.map(eventOf), this.time),
      [Symbol.dispose]() {},
    };
  }

  /**
   * Returns what a batch of events does to the documents of one collection. An update may have only the changed fields, and a chunk needs
   * whole documents. So those are read again, as of {@link time}, which must be the position after the batch.
   */
  async editsOf(namespace: string, events: readonly DocumentFields[]): Promise<DocumentEdit[]> {
    const { records, connection } = this.#options;
    const changes = events.filter((event) => namespaceOf(event.get('ns')) === namespace && event.get('documentKey') instanceof Map);
    const isWhole = (event: DocumentFields) => event.get('fullDocument') instanceof Map;
    const partial = changes.filter((event) => !isWhole(event) && event.get('operationType') !== 'delete');
    const ids = partial.map((event) => (event.get('documentKey') as DocumentFields).get('_id'));
    const current = new Map<string, DocumentFields>();
    if (ids.length > 0)
      for (const raw of await this.#aggregate(namespace, [{ $match: { _id: { $in: ids } } }, asEvent(namespace)], ids.length, Infinity)) {
        const event = decode(connection.library, raw);
        current.set(records.idOf(event), event);
      }
    return changes.map((event) => {
      const after = isWhole(event) ? event : current.get(records.idOf(event));
      return { before: [event], after: after && [after], isFullyRecorded: after === event && records.isRecorded(event) };
    });
  }

  /** If `cursor.pipeline` filters the changes, a resync takes the snapshot's filter, so that it adds no document that both leave out. */
  #filtersOf({ name, filter, isResync }: TableRequest): readonly Stage[] {
    const { config, watch, connection } = this.#options;
    if (isResync) return config['cursor.pipeline'] === '' ? [] : watch.copyStages(name).documents;
    if (filter === undefined) return [];
    const parsed = tryParseJson(filter);
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
      throw new ConnectorError('Its condition must be a query in JSON, such as {"status": "open"}.');
    return [{ $match: new DocumentConverter(connection.library).parse(filter) }];
  }

  async #readChunk(
    namespace: string,
    filters: readonly Stage[],
    cursor: KeyCursor | undefined,
    limit: number,
  ): Promise<Chunk<DocumentFields>> {
    const { connection, twins } = this.#options;
    const { library } = connection;
    const isReached = () => true;
    const until = cursor?.until[0] ?? (await this.#greatestId(namespace));
    if (until === undefined) return { rows: [], next: undefined, isReached };
    const range = [
      ...(cursor?.after ?? []).map((id) => compareId(library, '$gt', Buffer.from(id, 'base64'))),
      compareId(library, '$lte', Buffer.from(until, 'base64')),
    ];
    const stages = [...range, ...filters, { $sort: { _id: 1 } }, { $limit: limit }, asEvent(namespace)];
    const events = await this.#aggregate(namespace, stages, limit, MAX_CHUNK_BYTES);
    const last = events.at(-1);
    const isLast = last === undefined || (events.length < limit && sizeOf(events) < MAX_CHUNK_BYTES);
    const next = isLast ? undefined : { after: [this.#documentKeyOf(last)], until: [until] };
    const decoded = events.map((event) => decode(library, event));
    await twins.mark(decoded);
    return { rows: decoded.map((event) => [event]), next, isReached };
  }

  /** Returns `{_id}` of the last document as BSON in base64, or undefined if the collection is empty. */
  async #greatestId(namespace: string): Promise<string | undefined> {
    const [last] = await this.#aggregate(namespace, [{ $sort: { _id: -1 } }, { $limit: 1 }, { $project: { _id: 1 } }], 1, Infinity);
    return last?.toString('base64');
  }

  /** Returns the bytes of an event's `documentKey` in base64. They are not decoded, because that may change an unusual id. */
  #documentKeyOf(event: Buffer): string {
    for (const [, nameAt, nameLength, at, length] of this.#options.connection.library.BSON.onDemand.parseToElements(event, 0))
      if (event.toString('utf8', nameAt, nameAt + nameLength) === 'documentKey') return event.toString('base64', at, at + length);
    throw new ConnectorError('MongoDB has returned a document without its key.');
  }

  /** Returns the cluster time to read at. A new stream's token lies just after the server's time, and the server refuses to read there. */
  async #readTime(): Promise<bigint> {
    const { time } = this;
    if (time > this.#serverTime) this.#serverTime = BigInt(await fetchClusterTime(this.#options.connection));
    return time < this.#serverTime ? time : this.#serverTime;
  }

  /** Returns the results of a pipeline, but none after the one that reaches `maxBytes`. It sees all that the stream has delivered. */
  async #aggregate(namespace: string, pipeline: readonly Stage[], count: number, maxBytes: number): Promise<Buffer[]> {
    const { connection } = this.#options;
    const { schema: database, name: collection } = splitNamespace(namespace);
    const time = new connection.library.Timestamp(await this.#readTime());
    const read = async (readConcern: Document) => {
      const command = { aggregate: collection, pipeline, cursor: { batchSize: count + 1 }, readConcern };
      const results: Buffer[] = [];
      let bytes = 0;
      for await (const result of connection.client.db(database).runCursorCommand(command, { raw: true })) {
        results.push(result as Buffer);
        bytes += (result as Buffer).length;
        if (bytes >= maxBytes) break;
      }
      return results;
    };
    try {
      return await connection.answer(read({ level: 'snapshot', atClusterTime: time }));
    } catch (error) {
      if (!lacksSnapshot(error)) throw error;
      return connection.answer(read({ level: 'majority', afterClusterTime: time }));
    }
  }
}

const eventOf = ([event]: RowValues<DocumentFields>) => event as DocumentFields;
const sizeOf = (documents: readonly Buffer[]) => documents.reduce((sum, { length }) => sum + length, 0);

function asEvent(namespace: string): Document {
  const { schema: db, name: coll } = splitNamespace(namespace);
  return asInsertEvent({ db, coll });
}
