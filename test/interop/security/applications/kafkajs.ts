/** The application of contract.ts with kafkajs. */
import kafkajs, { type SASLOptions } from 'kafkajs';
import { Application, fail } from './contract.ts';

const application = new Application();
const { bootstrap, topic, group, mechanism, user, password } = application.given;

const sasl = {
  mechanism: mechanism.toLowerCase(),
  ...(mechanism === 'OAUTHBEARER'
    ? { oauthBearerProvider: async () => ({ value: await application.token() }) }
    : { username: user, password }),
} as SASLOptions;
const kafka = new kafkajs.Kafka({
  brokers: bootstrap.split(','),
  ssl: application.tls,
  ...(mechanism !== 'certificate' && { sasl }),
  // The default is one second, which is too short on a busy machine.
  connectionTimeout: 10_000,
  logLevel: kafkajs.logLevel.WARN,
});

async function produce(): Promise<void> {
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  for await (const record of application.records()) await producer.send({ topic, messages: [record] });
  await producer.disconnect();
}

async function consume(): Promise<void> {
  const consumer = kafka.consumer({ groupId: group, maxWaitTimeInMs: 500 });
  consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => {
    // kafkajs forgets each broker that closes a connection. If all did so at once, it restarts, and only then learns the reason.
    if (!restart || error.name !== 'KafkaJSNoBrokerAvailableError') fail(error);
  });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => application.got(String(message.value)) });
  await application.allRead;
  await consumer.disconnect();
}

await application.run(produce, consume);
