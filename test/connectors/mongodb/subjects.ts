import type { Document } from 'mongodb';
import { mongodbSink, mongodbSource } from '../../../connectors/mongodb/index.ts';
import type { Row, SinkSubject, SourceSubject } from '../faults.ts';
import type { SourcePlace } from '../questions.ts';
import { PASSWORD, PLAIN_LOGIN, uriOf, type withMongodb } from './server.ts';

type Mongodb = ReturnType<typeof withMongodb>;

const command = (mongodb: Mongodb, body: Document) => mongodb.client().db('admin').command(body);

/** The user is replaced by another, as one with a lease is. */
async function leasedLogin(mongodb: Mongodb) {
  const lease = async (user: string) => {
    await command(mongodb, { createUser: user, pwd: PASSWORD, roles: ['readWriteAnyDatabase'] });
    return uriOf(mongodb.port(), `${user}:${PASSWORD}`);
  };
  const change = () => command(mongodb, { dropUser: 'leased' }).then(() => lease('renewed'));
  return { key: 'connection.uri', config: { 'connection.uri': await lease('leased') }, change };
}

export function sinkOn(mongodb: Mongodb) {
  function prepare(through = mongodb.port()) {
    const database = mongodb.newDatabase();
    const config = {
      'connector.class': 'mongodb-sink',
      topics: 'records',
      'connection.uri': uriOf(through, PLAIN_LOGIN),
      database: database.databaseName,
    };
    const collection = database.collection<Document & { _id: never }>('records');
    return { database, config, collection, all: () => collection.find({}, { promoteValues: false }).sort({ _id: 1 }).toArray() };
  }

  const subject: SinkSubject = {
    sink: mongodbSink,
    ...mongodb,
    badRecords: [{ value: '[1]' }, { value: '{"_id":[1]}' }, { value: '{"$set":{"a":1}}' }],
    async prepare(through) {
      const { config, collection } = prepare(through);
      return { config, written: () => collection.find().project<Row>({ _id: 0 }).toArray() };
    },
    questions: {
      proof: { after: { 'document.id.strategy': 'KafkaMetaDataStrategy', 'max.batch.size': 3 }, sameKey: 'all' },
      refusal: {
        async begin() {
          await command(mongodb, { setUserWriteBlockMode: 1, global: true });
          return () => command(mongodb, { setUserWriteBlockMode: 1, global: false });
        },
      },
      history: true,
      neighbour: () => subject.prepare(mongodb.port()),
      values: {},
      login: () => leasedLogin(mongodb),
    },
  };

  return { subject, prepare };
}

export function sourceOn(mongodb: Mongodb) {
  function prepare(through = mongodb.port()) {
    const database = mongodb.newDatabase();
    const config = {
      'connector.class': 'mongodb-source',
      'connection.uri': uriOf(through, PLAIN_LOGIN),
      database: database.databaseName,
      collection: 'rows',
      'value.converter': 'StringConverter',
    };
    // biome-ignore lint/suspicious/noExplicitAny: the ids have all types
    return { database, config, topic: `${database.databaseName}.rows`, rows: database.collection<any>('rows') };
  }

  const subject: SourceSubject = {
    source: mongodbSource,
    ...mongodb,
    backlog: { rows: 8_000, bytes: 8_000 },
    async prepare(through) {
      const { config, topic, rows } = prepare(through);
      const add = (all: readonly Row[]) => rows.insertMany(all.map((row) => ({ ...row })));
      return { config: { ...config, 'publish.full.document.only': true }, topic, add };
    },
    questions: {
      proof: { after: { pipeline: '[{"$changeStreamSplitLargeEvent": {}}]', 'startup.mode': 'latest' } },
      refusal: {
        async begin() {
          await command(mongodb, { updateUser: 'plain', roles: [] });
          return () => command(mongodb, { updateUser: 'plain', roles: ['readWriteAnyDatabase'] });
        },
        fails: /Check the login in connection.uri, and its roles/,
      },
      // history.long.test.ts replaces the whole server.
      history: { replace: ({ config }: SourcePlace) => mongodb.client().db(String(config['database'])).dropDatabase() },
      neighbour: (first) => ({ ...first, topic: `second.${first.topic}`, config: { ...first.config, 'topic.prefix': 'second' } }),
      values: {},
      login: () => leasedLogin(mongodb),
    },
  };

  return { subject, prepare };
}
