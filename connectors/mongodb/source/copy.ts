/** The first copy. It reads each collection in the order of `_id`, as it was when the copy began, and can go on after any page. */
import { compilePattern, type SourceContext } from 'flotilla/connect';
import type { Document, Timestamp } from 'mongodb';
import { type Connection, Refusal } from '../connection.ts';
import { Documents } from '../documents.ts';
import type { SourceConfig } from './settings.ts';

/** Each number keeps its type, and a pattern its options. */
export const EXACT = { promoteValues: false, bsonRegExp: true } as const;

/** How far the copy has got. */
export interface Place {
  /** `DATABASE.COLLECTION` */
  readonly namespace: string;
  /** The last `_id`, as BSON in base64. */
  readonly after: string;
}

export interface Page {
  readonly events: readonly Document[];
  readonly place: Place;
}

const PAGE = 1_000;
/** A page is stored as a whole, so it shrinks if its documents are large. */
const PAGE_BYTES = 4 << 20;
/** SnapshotTooOld and SnapshotUnavailable. */
const NO_SNAPSHOT = [239, 246];
const INTERNAL = ['admin', 'config', 'local'];

export class Copy {
  readonly #context: SourceContext<SourceConfig>;
  readonly #connection: Connection;
  #readConcern: Document;

  constructor(context: SourceContext<SourceConfig>, connection: Connection, atClusterTime: Timestamp) {
    this.#context = context;
    this.#connection = connection;
    this.#readConcern = { level: 'snapshot', atClusterTime };
  }

  async *pages(from: Place | undefined): AsyncGenerator<Page> {
    const { BSON } = this.#connection.library;
    for (const namespace of await this.#namespaces()) {
      if (from !== undefined && namespace < from.namespace) continue;
      const [db = '', coll = ''] = namespace.split(/\.(.*)/s);
      let last = namespace === from?.namespace ? BSON.deserialize(Buffer.from(from.after, 'base64'), EXACT) : undefined;
      for (let size = 1; ; ) {
        // Unlike `$gt`, `min` passes from one type of id to the next. It includes its own id, which may have been deleted since.
        const query = {
          find: coll,
          projection: { _id: 1 },
          sort: { _id: 1 },
          hint: { _id: 1 },
          limit: size + 1,
          ...(last && { min: last }),
        };
        const found = await this.#read(db, query);
        const ids = last && found[0] && Buffer.from(BSON.serialize(last)).equals(BSON.serialize(found[0])) ? found.slice(1) : found;
        if (ids.length === 0) break;
        const events = await this.#read(db, {
          aggregate: coll,
          pipeline: this.#pipeline({ db, coll }, ids),
          cursor: { batchSize: PAGE + 2 },
        });
        last = ids.at(-1) as Document;
        yield { events, place: { namespace, after: Buffer.from(BSON.serialize(last)).toString('base64') } };
        const bytes = BSON.calculateObjectSize({ events });
        size = Math.max(1, Math.min(PAGE, 8 * size, Math.floor((ids.length * PAGE_BYTES) / bytes)));
      }
    }
  }

  #pipeline(ns: Document, ids: readonly Document[]): Document[] {
    const { config } = this.#context;
    const documents = new Documents(this.#connection.library);
    const event = {
      ...{ _id: { _id: '$_id', copyingData: true }, operationType: 'insert', ns: { $literal: ns } },
      ...{ documentKey: { _id: '$_id' }, fullDocument: '$$ROOT' },
    };
    return [
      { $match: { _id: { $in: ids.map(({ _id }) => _id) } } },
      { $sort: { _id: 1 } },
      ...(documents.parse(config['startup.mode.copy.existing.pipeline'] || '[]') as Document[]),
      { $replaceRoot: { newRoot: event } },
      ...(documents.parse(config.pipeline || '[]') as Document[]),
    ];
  }

  /** A server keeps old versions for five minutes by default. After that, the copy reads the documents as they are now. */
  async #read(database: string, command: Document): Promise<Document[]> {
    const cursor = this.#connection.client.db(database).runCursorCommand({ ...command, readConcern: this.#readConcern }, EXACT);
    try {
      return await this.#connection.answer(cursor.toArray());
    } catch (error) {
      if (!(error instanceof Refusal && NO_SNAPSHOT.includes(error.serverCode)) || this.#readConcern['level'] !== 'snapshot') throw error;
      this.#context.log.warn('mongodb.snapshot-expired', { reason: error.message });
      this.#readConcern = { level: 'majority' };
      return this.#read(database, command);
    }
  }

  /** In the order of their names. Views and time series have no change stream, and are left out. */
  async #namespaces(): Promise<string[]> {
    const { database, collection, 'startup.mode.copy.existing.namespace.regex': regex } = this.#context.config;
    const pattern = compilePattern(`.*(?:${regex}).*`);
    const own = { nameOnly: true, authorizedCollections: true };
    const listed = database
      ? [{ name: database }]
      : (await this.#connection.command('admin', { listDatabases: 1, nameOnly: true }))['databases'];
    const namespaces: string[] = [];
    for (const { name: db } of listed.filter(({ name }: Document) => !INTERNAL.includes(name))) {
      const cursor = this.#connection.client.db(db).listCollections({ type: 'collection', ...(collection && { name: collection }) }, own);
      for (const { name } of await this.#connection.answer(cursor.toArray()))
        if (!name.startsWith('system.')) namespaces.push(`${db}.${name}`);
    }
    return namespaces.filter((each) => pattern.matches(each)).sort();
  }
}
