/**
 * The initial copy of existing documents. It reads each collection in `_id` order, as it was when the copy began, and can resume after any
 * page.
 */
import type { Context } from 'flotilla/connect';
import type { Document, Timestamp } from 'mongodb';
import type { Connection } from '../connection.ts';
import { asInsertEvent, compareId, lacksSnapshot } from './pages.ts';
import type { WatchOptions } from './watch.ts';

/** How far the copy has got. */
export interface CopyPosition {
  /** The collection that is being copied, as `DATABASE.COLLECTION`. */
  readonly namespace: string;
  /** The last `_id`, as BSON in base64. */
  readonly after: string;
}

/** One page of a collection's existing documents, and the position of the initial copy after it. */
export interface CopyPage {
  /** The page's documents as insert events, in BSON. */
  readonly events: readonly Buffer[];
  readonly place: CopyPosition;
}

const PAGE = 1_000;
/** The target size of a page. A page is stored in one batch, so it gets fewer documents if they are large. */
const PAGE_BYTES = 4 << 20;
const INTERNAL = ['admin', 'config', 'local'];

/**
 * Reads the pages of the first copy. It starts with a snapshot read at one cluster time, and switches to majority reads for good once the
 * server has discarded that snapshot.
 */
export class InitialCopy {
  readonly #context: Context<unknown>;
  readonly #connection: Connection;
  readonly #watch: WatchOptions;
  #readConcern: Document;

  constructor(context: Context<unknown>, connection: Connection, watch: WatchOptions, atClusterTime: Timestamp) {
    this.#context = context;
    this.#connection = connection;
    this.#watch = watch;
    this.#readConcern = { level: 'snapshot', atClusterTime };
  }

  async *pages(from: CopyPosition | undefined): AsyncGenerator<CopyPage> {
    const { library } = this.#connection;
    for (const namespace of (await listNamespaces(this.#watch, this.#connection)).filter(this.#watch.copies)) {
      if (from !== undefined && namespace < from.namespace) continue;
      const [db = '', coll = ''] = namespace.split(/\.(.*)/s);
      let after = namespace === from?.namespace ? [compareId(library, '$gt', Buffer.from(from.after, 'base64'))] : [];
      for (let size = 1; ;) {
        const ids = [...after, { $sort: { _id: 1 } }, { $limit: size }, { $project: { _id: 1 } }];
        const [last] = await this.#read(db, coll, [...ids, { $sort: { _id: -1 } }, { $limit: 1 }]);
        if (last === undefined) break;
        const events = await this.#read(db, coll, [
          ...after,
          compareId(library, '$lte', last),
          { $sort: { _id: 1 } },
          ...this.#stages({ db, coll }),
        ]);
        yield { events, place: { namespace, after: last.toString('base64') } };
        after = [compareId(library, '$gt', last)];
        const bytes = events.reduce((sum, { length }) => sum + length, 1);
        size = Math.max(1, Math.min(PAGE, 8 * size, Math.floor((size * PAGE_BYTES) / bytes)));
      }
    }
  }

  #stages(ns: { readonly db: string; readonly coll: string }): Document[] {
    const { documents, events } = this.#watch.copyStages(`${ns.db}.${ns.coll}`);
    return [...documents, asInsertEvent(ns), ...events];
  }

  /**
   * Runs an aggregation as of the copy's cluster time. The server keeps old versions for five minutes by default. After that, this reads
   * the documents as they are now.
   */
  async #read(database: string, collection: string, pipeline: readonly Document[]): Promise<Buffer[]> {
    const command = { aggregate: collection, pipeline, cursor: { batchSize: PAGE + 1 }, readConcern: this.#readConcern };
    const cursor = this.#connection.client.db(database).runCursorCommand(command, { raw: true });
    try {
      return await this.#connection.answer(cursor.toArray() as Promise<Buffer[]>);
    } catch (error) {
      if (!lacksSnapshot(error) || this.#readConcern['level'] !== 'snapshot') throw error;
      this.#context.log.warn('mongodb.snapshot-expired', { reason: error.message });
      this.#readConcern = { level: 'majority' };
      return this.#read(database, collection, pipeline);
    }
  }
}

/** Lists the watched collections of one type, sorted by name. Only those of the type `collection` have a change stream. */
export async function listNamespaces(
  { database, collection }: WatchOptions,
  connection: Connection,
  type: 'collection' | 'timeseries' = 'collection',
): Promise<string[]> {
  const own = { nameOnly: true, authorizedCollections: true };
  const listed = database ? [{ name: database }] : (await connection.command('admin', { listDatabases: 1, nameOnly: true }))['databases'];
  const namespaces: string[] = [];
  for (const { name: db } of listed.filter(({ name }: Document) => !INTERNAL.includes(name))) {
    const cursor = connection.client.db(db).listCollections({ type, ...(collection && { name: collection }) }, own);
    for (const { name } of await connection.answer(cursor.toArray())) if (!name.startsWith('system.')) namespaces.push(`${db}.${name}`);
  }
  return namespaces.sort();
}
