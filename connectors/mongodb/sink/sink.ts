/** MongoDB's own MongoSinkConnector. */
import { convertEach, DataError, defineSink, OutageError, type SinkContext } from 'flotilla/connect';
import { Connection, checkOn, isPassing } from '../connection.ts';
import { SINK, type SinkConfig, sinkProblems } from './settings.ts';
import { type Write, Writes } from './writes.ts';

const BATCH_SIZE = 2_000;

export const mongodbSink = defineSink<typeof SINK, { connection: Connection; writes: Writes }>({
  name: 'mongodb-sink',
  classes: ['com.mongodb.kafka.connect.MongoSinkConnector'],
  doc: "Writes each record's value to MongoDB, as the document with its `_id`.",
  config: SINK,
  guarantee: 'exactly-once',
  check: sinkProblems,
  validate(context) {
    const { database, collection, 'delete.on.null.values': deletes } = context.config;
    return checkOn(context, (connection) =>
      connection.requireActions(database, collection, ['insert', 'update', ...(deletes ? ['remove'] : [])]),
    );
  },
  batchSize: (config) => config['max.batch.size'] || BATCH_SIZE,
  async open(context) {
    const connection = await Connection.open(context);
    return { connection, writes: new Writes(connection.library, context.config, context.name) };
  },
  async write(records, context, { connection, writes }) {
    const all = convertEach(records, context, (record) => writes.of(record));
    for (const [collection, own] of Map.groupBy(all, (write) => write.collection)) await writeAll(context, connection, collection, own);
  },
  close: ({ connection }) => connection.close(),
});

/** An ordered write stops at a bad document. The rest is then sent again. */
async function writeAll(context: SinkContext<SinkConfig>, connection: Connection, name: string, writes: readonly Write[]): Promise<void> {
  const { MongoBulkWriteError, BSON } = connection.library;
  const collection = connection.client.db(context.config.database).collection(name);
  for (let rest = writes; rest.length > 0; ) {
    try {
      await connection.answer(collection.bulkWrite(rest.map(({ operation }) => operation)));
      return;
    } catch (error) {
      if (error instanceof MongoBulkWriteError) {
        const { index = 0, code, errmsg = '' } = error.result.getWriteErrorAt(0) ?? {};
        // The message about a duplicate ends with the document's values.
        const text = `${connection.place} refused a document: ${errmsg.replace(/ dup key: .*/s, '').slice(0, 500)} (code ${code}).`;
        if (isPassing(code)) throw new OutageError(text);
        context.reject((rest[index] as Write).record, new DataError(text));
        rest = rest.slice(index + 1);
        continue;
      }
      // The driver does not say which document is too large.
      const tooLarge = new Set(rest.filter(({ operation }) => BSON.calculateObjectSize(operation) >= 16 << 20));
      if (tooLarge.size === 0) throw error;
      for (const { record } of tooLarge) context.reject(record, new DataError('The document is larger than 16 MiB.'));
      rest = rest.filter((write) => !tooLarge.has(write));
    }
  }
}
