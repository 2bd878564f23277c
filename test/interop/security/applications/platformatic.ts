/** The application of contract.ts with @platformatic/kafka. */
import { Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka';
import { Application, fail } from './contract.ts';

const application = new Application();
const { bootstrap, topic, group, mechanism, user, password } = application.given;

const secret = mechanism === 'OAUTHBEARER' ? { token: () => application.token() } : { username: user, password };
const settings = {
  clientId: 'platformatic',
  bootstrapBrokers: bootstrap.split(','),
  tls: application.tls,
  ...(mechanism !== 'certificate' && { sasl: { mechanism, ...secret } }),
};

async function produce(): Promise<void> {
  const producer = new Producer({ ...settings, serializers: stringSerializers });
  for await (const record of application.records()) await producer.send({ messages: [{ topic, ...record }] });
  await producer.close();
}

async function consume(): Promise<void> {
  const consumer = new Consumer({ ...settings, groupId: group, deserializers: stringDeserializers, maxWaitTime: 500 });
  const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' });
  stream.on('data', ({ value }) => application.got(value)).on('error', fail);
  await application.allRead;
  await stream.close();
  await consumer.close();
}

await application.run(produce, consume);
