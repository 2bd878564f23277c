/** MongoDB's own MongoSinkConnector. */
import { ConnectorError, convertEach, DataError, defineSink, OutageError, type SinkContext } from 'flotilla/connect';
import { Connection, checkOn, isPassing } from '../connection.ts';
import { SINK, type SinkConfig, sinkProblems, sinkWarnings } from './settings.ts';
import { type Write, Writes } from './writes.ts';

const TOMBSTONE = 'The record is a tombstone, and delete.on.null.values is false.';
const BATCH_SIZE = 2_000;
/** The codes that blame the document. Any other may hit good documents too, so it must not be tolerated. */
const BAD_DOCUMENT = new Set(
  Object.values({
    badValue: [2, 9, 14, 15, 22],
    badField: [28, 40, 52, 53, 54, 55, 56, 57, 66],
    noShardKey: [61],
    failedValidation: [121],
    duplicateKey: [11000],
    cannotBeIndexed: [171, 201, 13026, 13027, 16755, 16766, 16804, 17261, 17262],
    tooLarge: [116, 10334, 17419, 17420],
  }).flat(),
);

export const mongodbSink = defineSink<typeof SINK, { connection: Connection; writes: Writes }>({
  name: 'mongodb-sink',
  classes: ['com.mongodb.kafka.connect.MongoSinkConnector'],
  doc: "Writes each record's value to MongoDB, as the document with its `_id`.",
  config: SINK,
  guarantee: 'exactly-once',
  check: sinkProblems,
  validate(context) {
    const { database, collection, 'delete.on.null.values': deletes } = context.config;
    return checkOn(context, async (connection) => {
      await connection.requireActions(database, collection, ['insert', 'update', ...(deletes ? ['remove'] : [])]);
      return sinkWarnings(context.config);
    });
  },
  batchSize: (config) => config['max.batch.size'] || BATCH_SIZE,
  async open(context) {
    const connection = await Connection.open(context);
    return { connection, writes: new Writes(connection.library, context.config, context.name) };
  },
  async write(records, context, { connection, writes }) {
    const all = convertEach(records, context, (record) => writes.of(record) ?? void context.ignore(record, TOMBSTONE));
    for (const [collection, own] of Map.groupBy(all, (write) => write.collection)) await writeAll(context, connection, collection, own);
  },
  close: ({ connection }) => connection.close(),
});

/** An ordered write stops at a bad document. The next is then small, so that many bad ones do not each make it send all the rest. */
async function writeAll(context: SinkContext<SinkConfig>, connection: Connection, name: string, writes: readonly Write[]): Promise<void> {
  for (let at = 0, size = writes.length; at < writes.length; ) {
    const done = await writeSome(context, connection, name, writes.slice(at, at + size));
    at += done;
    size = 2 * done;
  }
}

/** Returns how many are written or rejected, which is at least one. */
async function writeSome(
  context: SinkContext<SinkConfig>,
  connection: Connection,
  name: string,
  writes: readonly Write[],
): Promise<number> {
  const { MongoBulkWriteError, BSON } = connection.library;
  const collection = connection.client.db(context.config.database).collection(name);
  try {
    await connection.answer(collection.bulkWrite(writes.map(({ operation }) => operation)));
    return writes.length;
  } catch (error) {
    if (error instanceof MongoBulkWriteError) {
      const { index = 0, code, errmsg = '' } = error.result.getWriteErrorAt(0) ?? {};
      // The message about a duplicate ends with the document's values.
      const text = `${connection.place} refused a document: ${errmsg.replace(/ dup key: .*/s, '').slice(0, 500)} (code ${code}).`;
      if (isPassing(code)) throw new OutageError(text);
      if (!BAD_DOCUMENT.has(Number(code))) throw new ConnectorError(`${text} Check the collection, and restart the task.`);
      context.reject((writes[index] as Write).record, new DataError(text));
      return index + 1;
    }
    // The driver sends nothing if a document is too large, and does not say which.
    const large = writes.findIndex(({ operation }) => BSON.calculateObjectSize(operation) >= 16 << 20);
    if (large < 0) throw error;
    if (large > 0) return writeSome(context, connection, name, writes.slice(0, large));
    context.reject((writes[0] as Write).record, new DataError('The document is larger than 16 MiB.'));
    return 1;
  }
}
