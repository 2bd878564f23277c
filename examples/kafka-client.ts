/**
 * A Kafka application that uses kafkajs. Only the broker address is changed. It sends orders to a topic. A consumer group mails each
 * customer, and resumes at its committed offsets on the next run.
 *
 *   node examples/kafka-client.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and ORDERS sets the number of orders (default 30).
 */
import { Kafka, logLevel } from 'kafkajs';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', ORDERS = '30' } = process.env;
const count = Number(ORDERS);
const topic = 'kafka-orders';
const kafka = new Kafka({ clientId: 'shop', brokers: bootstrap.split(','), logLevel: logLevel.ERROR });

const admin = kafka.admin();
await admin.connect();
const exists = (await admin.listTopics()).includes(topic);
if (!exists) await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
await admin.disconnect();

// An idempotent producer must never give up: kafkajs would reuse the sequence number, and the next batch could be dropped as a duplicate.
const producer = kafka.producer({ idempotent: true, retry: { retries: Number.MAX_SAFE_INTEGER } });
await producer.connect();
const customers = ['ada', 'bob', 'cyd'];
const records = Array.from({ length: count }, (_, order) => ({ key: customers[order % 3] ?? '', value: `order ${order}` }));
// Each `send` has one key, and so one partition. If it went to several leaders and one of them changed, kafkajs could lose records.
for (const messages of Map.groupBy(records, ({ key }) => key).values()) await producer.send({ topic, messages });
await producer.disconnect();

// A kafkajs consumer disconnects only after its last fetch request is answered, so keep the wait short.
const consumer = kafka.consumer({ groupId: 'mailer', maxWaitTimeInMs: 500 });
await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
const mails = new Map(customers.map((customer) => [customer, [] as string[]]));
const { promise: done, resolve } = Promise.withResolvers<void>();
let left = count;
await consumer.run({
  eachMessage: async ({ message: { key, value } }) => {
    mails.get(String(key))?.push(String(value));
    if (--left === 0) resolve();
  },
});
await done;
await consumer.disconnect();
for (const [customer, orders] of mails) console.log(`${customer}: ${orders.length} mails, the last about ${orders.at(-1)}`);
