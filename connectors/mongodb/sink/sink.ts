/** MongoDB's own MongoSinkConnector. */
import { type Context, convertEach, defineSink, type Findings, type Problem } from 'flotilla/connect';
import { dropTruncations, isTruncation } from '../../common/table-records.ts';
import { Connection, checkOn } from '../connection.ts';
import { accessOf, simpleName } from '../settings.ts';
import { writeAll } from './bulk.ts';
import { isRepeatable, SINK, type SinkConfig, type TopicConfig, topicProblems, topicWarnings } from './settings.ts';
import { TopicConfigs } from './topics.ts';
import { noDatabase, WriteBuilder } from './writes.ts';

const BATCH_SIZE = 2_000;
const TRUNCATED = "Empty the collection, and move the sink's offsets past this event.";

export const mongodbSink = defineSink<typeof SINK, { connection: Connection; writes: WriteBuilder }>({
  name: 'mongodb-sink',
  classes: ['com.mongodb.kafka.connect.MongoSinkConnector'],
  doc: "Writes each record's value to MongoDB as a document, or applies it as a change event.",
  config: SINK,
  keepsTables: true,
  guarantee: (config) => (new TopicConfigs(config).all.every(isRepeatable) ? 'exactly-once' : 'at-least-once'),
  check(config) {
    const topics = new TopicConfigs(config);
    if (topics.problems.length > 0) return topics.problems;
    if (topics.all.every(({ database }) => database === '')) return [{ key: 'database', message: 'This key is required. The database.' }];
    return topics.findings(topicProblems);
  },
  validate,
  batchSize(config) {
    const limits = new TopicConfigs(config).all.flatMap((each) => each['max.batch.size'] || []);
    return limits.length === 0 ? BATCH_SIZE : Math.min(...limits);
  },
  async open(context) {
    const connection = await Connection.open(context, accessOf(context.config));
    return { connection, writes: new WriteBuilder(connection.library, context) };
  },
  async write(records, context, { connection, writes }) {
    const truncations = records.filter((record) => isTruncation(record) && writes.appliesEvents(record.topic));
    await dropTruncations(truncations, context, TRUNCATED);
    const all = convertEach(records, context, (record) => writes.of(record)).flat();
    for (const [namespace, own] of Map.groupBy(all, (write) => write.namespace)) await writeAll(context, connection, namespace, own);
  },
  close: ({ connection }) => connection.close(),
});

async function validate(context: Context<SinkConfig>): Promise<Findings> {
  const topics = new TopicConfigs(context.config);
  const homeless = context.topics.find((topic) => topics.of(topic).database === '');
  if (homeless !== undefined) return { problems: [{ key: 'database', message: noDatabase(homeless) }] };
  // Check every configuration if the topics are not known in advance, as with a pattern.
  const used = context.topics.length === 0 ? topics.all : new Set(context.topics.map((topic) => topics.of(topic)));
  return checkOn(context, accessOf(context.config), async (connection) => {
    for (const config of used)
      if (config.database !== '') await connection.requireActions(config.database, config.collection, actionsOf(config));
    return [...sinkWarnings(context, topics), ...topics.findings(topicWarnings)];
  });
}

function actionsOf(config: TopicConfig): string[] {
  if (config['change.data.capture.handler'] !== undefined) return ['insert', 'update', 'remove'];
  const model = simpleName(config['writemodel.strategy']);
  if (model.startsWith('Delete')) return ['remove'];
  return ['insert', model.startsWith('Insert') ? 'find' : 'update', ...(config['delete.on.null.values'] ? ['remove'] : [])];
}

function sinkWarnings({ config, topics: read }: Context<SinkConfig>, topics: TopicConfigs): Problem[] {
  const unread = read.length === 0 ? [] : topics.names.filter((topic) => !read.includes(topic));
  const isUnsafe = /[?&]w=1(?:&|$)/i.test(config['connection.uri']);
  return [
    ...(isUnsafe ? [{ key: 'connection.uri', message: 'With w=1, a failover can undo writes. Use w=majority.' }] : []),
    ...unread.map((topic) => ({
      key: 'topics',
      message: `topic.override.${topic} has no effect, because the sink does not read ${topic}.`,
    })),
  ];
}
