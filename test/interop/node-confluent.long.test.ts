/** Tests @confluentinc/kafka-javascript, which is librdkafka for Node. The first run on a machine builds it from source. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../processes.ts';
import { brokers, endCluster, fresh, startCluster } from './cluster.ts';
import { loadPackage, PACKAGE } from './confluent/install.ts';

interface Connection {
  connect(): Promise<void>;
  disconnect(): Promise<void>;
}

interface Sender {
  send(record: { topic: string; messages: { key?: string; value: string | null }[] }): Promise<unknown>;
}

/** The part of the library that the tests use. It has the calls of kafkajs, but takes their options when the client is created. */
interface Kafka {
  admin(): Connection & {
    createTopics(options: { topics: { topic: string; numPartitions: number }[] }): Promise<boolean>;
    listTopics(): Promise<string[]>;
    deleteTopics(options: { topics: string[] }): Promise<void>;
  };
  producer(options: { kafkaJS: object }): Connection &
    Sender & {
      transaction(): Promise<Sender & { commit(): Promise<void>; abort(): Promise<void> }>;
    };
  consumer(options: { kafkaJS: object }): Connection & {
    subscribe(options: { topics: string[] }): Promise<void>;
    run(options: { eachMessage(payload: { message: { value: Buffer | null } }): Promise<void> }): Promise<void>;
  };
}

type Library = { readonly KafkaJS: { readonly Kafka: new (options: { kafkaJS: object }) => Kafka } };

let library: Library['KafkaJS'];

beforeAll(async () => {
  library = ((await loadPackage()) as Library).KafkaJS;
}, 3_600_000);
beforeAll(startCluster, 60_000);
afterAll(endCluster, 60_000);

const kafka = () => new library.Kafka({ kafkaJS: { clientId: 'interop', brokers: brokers() } });

async function connected<C extends Connection, T>(client: C, use: (client: C) => Promise<T>): Promise<T> {
  await client.connect();
  try {
    return await use(client);
  } finally {
    await client.disconnect();
  }
}

async function read(topic: string, count: number): Promise<string[]> {
  const received: string[] = [];
  await connected(kafka().consumer({ kafkaJS: { groupId: fresh('group'), fromBeginning: true } }), async (consumer) => {
    await consumer.subscribe({ topics: [topic] });
    await consumer.run({ eachMessage: async ({ message }) => void received.push(String(message.value)) });
    await until(() => received.length >= count);
  });
  return received;
}

describe.concurrent(PACKAGE, () => {
  it.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'])(
    'produces idempotently with compression %s, and consumes in a group',
    async (compression) => {
      const topic = fresh('confluent');
      const values = Array.from({ length: 100 }, (_, at) => `again and again ${at}`);
      await connected(kafka().admin(), async (admin) => {
        expect(await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })).toBe(true);
        await connected(kafka().producer({ kafkaJS: { compression, idempotent: true } }), (producer) =>
          producer.send({ topic, messages: values.map((value) => ({ value })) }),
        );
        expect(await read(topic, values.length)).toEqual(values);
        await admin.deleteTopics({ topics: [topic] });
        await until(async () => !(await admin.listTopics()).includes(topic));
      });
    },
  );

  it('aborts a transaction, and commits the next', async () => {
    const topic = fresh('confluent');
    await connected(kafka().producer({ kafkaJS: { transactionalId: topic } }), async (producer) => {
      for (const end of ['abort', 'commit'] as const) {
        const transaction = await producer.transaction();
        await transaction.send({ topic, messages: [{ key: 'k', value: end }] });
        await transaction[end]();
      }
    });
    expect(await read(topic, 1)).toEqual(['commit']);
  });
});
