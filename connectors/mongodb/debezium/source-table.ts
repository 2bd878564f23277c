/** Reads a captured collection for `flotilla connect verify`. */
import type { SourceRecord, SourceTable, SourceTableContext } from 'flotilla/connect';
import { chooseTable, storedTopicNames } from '../../common/debezium/source-table.ts';
import { type DocumentFields, decode } from '../bson.ts';
import { fetchClusterTime } from '../capture/capture.ts';
import { listNamespaces } from '../capture/copy.ts';
import { Connection } from '../connection.ts';
import { offsetProblem, parseOffset } from './offsets.ts';
import { DocumentRecords, splitNamespace } from './records.ts';
import { accessOf, type Config } from './settings.ts';
import { withStoredDocument } from './stored-document.ts';
import { buildWatchOptions } from './watch.ts';

/** The server also ends a batch at 16 MiB. */
const BATCH_DOCUMENTS = 1_000;

export async function openTable(context: SourceTableContext<Config>, given: string): Promise<SourceTable> {
  using failed = new DisposableStack();
  const { config } = context;
  const connection = failed.adopt(await Connection.open(context, accessOf(config)), (each) => each.close());
  const { client, library } = connection;
  const watch = buildWatchOptions(library, config);
  const namespace = chooseTable((await listNamespaces(watch, connection)).filter(watch.captures), String, given);
  const { schema: db, name: coll } = splitNamespace(namespace);
  const records = new DocumentRecords(library, context, watch, storedTopicNames(context));
  const hasFieldRules = config['field.exclude.list'].length > 0 || config['field.renames'].length > 0;
  const withoutRules = { ...context, config: { ...config, 'field.exclude.list': [], 'field.renames': [] } };
  const wholeRecords = new DocumentRecords(library, withoutRules, watch, storedTopicNames(context));
  const ns = new Map(Object.entries({ db, coll }));

  const recordsOf = (documents: readonly DocumentFields[], maker = records): SourceRecord[] => {
    const eventOf = (document: DocumentFields): DocumentFields =>
      new Map(Object.entries({ operationType: 'insert', ns, documentKey: document, fullDocument: document }));
    return maker.reads(documents.map(eventOf), 0n, false);
  };

  /** Reads by the index of `_id`, in which a document never moves. So one that changes meanwhile is still read exactly once. */
  async function* read(limit: number): AsyncGenerator<SourceRecord[]> {
    const options = { raw: true, limit, batchSize: BATCH_DOCUMENTS, readConcern: 'majority', readPreference: 'primary' } as const;
    const cursor = client.db(db).collection(coll).find({}, options).sort({ _id: 1 });
    while (await connection.answer(cursor.hasNext())) {
      const raw = cursor.readBufferedDocuments() as unknown as Buffer[];
      const documents = raw.map((bytes) => decode(library, bytes));
      const whole = recordsOf(documents, wholeRecords);
      const wanted = hasFieldRules ? recordsOf(documents) : whole;
      // The whole document is checked. Its fields are excluded and renamed only if the connector reads it rightly.
      yield whole.map((record, at) => {
        const checked = withStoredDocument(library, record, raw[at] as Buffer);
        return checked === record ? (wanted[at] as SourceRecord) : checked;
      });
    }
  }

  failed.move();
  return {
    name: namespace,
    problems: [],
    async sample() {
      for await (const [first] of read(1)) if (first !== undefined) return first;
      return recordsOf([new Map([['_id', new library.ObjectId()]])])[0] as SourceRecord;
    },
    scan: () => read(0),
    async position() {
      const time = config['snapshot.mode'] === 'initial_only' ? 0n : BigInt(await fetchClusterTime(connection));
      return (offsets) => {
        const stored = offsets.find(({ partition }) => partition['server_id'] === config['topic.prefix'])?.offset;
        const position = stored === undefined || offsetProblem(stored) !== undefined ? undefined : parseOffset(stored);
        // The events of one transaction have the same time, so only a later time shows that all of them are stored.
        return position !== undefined && !position['copy'] && BigInt(String(position['time'])) > time;
      };
    },
    [Symbol.dispose]: () => connection.close(),
  };
}
