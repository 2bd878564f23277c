import { expect, it } from 'vitest';
import { rabbitmqSink, rabbitmqSource } from '../../../connectors/rabbitmq/index.ts';
import { testCertificates } from '../../security/certificates.ts';
import { describeSinkFaults, describeSourceFaults, idsOf, rowsFrom } from '../faults.ts';
import { startConnect } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { LOGIN } from './server.ts';
import { withRabbitmq } from './subjects.ts';

const { source, sink, port, declare, prepareSource, sinkConfig, sourceConfig } = withRabbitmq();

describeSourceFaults(source);
describeSinkFaults(sink);

it("the manual's examples carry a message from a quorum queue to a topic and on to an exchange, and acknowledge it", async () => {
  const { channel } = await declare('orders', { arguments: { 'x-queue-type': 'quorum' } });
  const { queue, drain } = await declare();
  await channel.assertExchange('shipping', 'direct');
  await channel.bindQueue(queue, 'shipping', 'new');
  const headers = { text: 'ü', nested: { list: [1, 'a'] }, price: { '!': 'decimal', value: { places: 2, digits: 1999 } } };
  channel.sendToQueue('orders', Buffer.from('{"id":1}'), { correlationId: 'order-1', contentType: 'application/json', headers });
  const provided = { 'env:RABBITMQ_PASSWORD': LOGIN.password };
  const { connect, cluster, until, setState } = await startConnect({ plugins: [rabbitmqSource, rabbitmqSink], provided });
  const place = { 'rabbitmq.host': 'localhost', 'rabbitmq.port': port() };
  await connect.create('c', { ...exampleOf('rabbitmq.md', 'RabbitMQSourceConnector'), ...place });
  const expected = {
    text: 'ü',
    nested: '{"list":[1,"a"]}',
    price: '19.99',
    'rabbitmq.content.type': 'application/json',
    'rabbitmq.routing.key': 'orders',
  };
  expect(await cluster.records('orders', { count: 1 })).toMatchObject([{ key: 'order-1', value: '{"id":1}', headers: expected }]);
  const forwards = { 'rabbitmq.forward.kafka.headers': true, 'rabbitmq.forward.kafka.metadata': true };
  await connect.create('out', { ...exampleOf('rabbitmq.md', 'RabbitMQSinkConnector'), ...place, ...forwards });
  await until(async () => expect(await channel.checkQueue(queue)).toMatchObject({ messageCount: 1 }));
  const properties = { correlationId: 'order-1', deliveryMode: 2, headers: { ...expected, KAFKA_TOPIC: 'orders', KAFKA_OFFSET: 0 } };
  expect(await drain()).toMatchObject([{ content: Buffer.from('{"id":1}'), properties }]);
  await setState('STOPPED');
  await until(async () => expect(await channel.checkQueue('orders')).toMatchObject({ consumerCount: 0 }));
  expect(await channel.get('orders')).toBe(false);
});

it('the sink waits while no queue is bound, and while the queue is full, and repeats nothing that the queue has taken', async () => {
  const { channel, queue, drain } = await declare(undefined, { maxLength: 2, arguments: { 'x-overflow': 'reject-publish' } });
  const { connect, send, until, task, done } = await startConnect({ plugins: [rabbitmqSink] });
  await send('records', ['1', '2', '3']);
  await connect.create('c', { ...sinkConfig(queue), 'rabbitmq.exchange': 'amq.direct', 'errors.retry.delay.max.ms': 300 });
  await until(async () => expect((await task())?.waiting).toContain('has no queue'));
  await channel.bindQueue(queue, 'amq.direct', queue);
  await until(async () => expect((await task())?.waiting).toContain('may be full'));
  const first = await drain();
  await done({ records: 3 });
  expect([...first, ...(await drain())].map(({ content }) => String(content))).toEqual(['1', '2', '3']);
});

it('the source fails with the reason if its queue is deleted', async () => {
  const { channel, queue } = await declare();
  const { connect, until } = await startConnect({ plugins: [rabbitmqSource] });
  await connect.create('c', sourceConfig(queue));
  await until(async () => expect(await channel.checkQueue(queue)).toMatchObject({ consumerCount: 1 }));
  await channel.deleteQueue(queue);
  expect(await connect.failure('c')).toContain(`no queue '${queue}'`);
});

it('validation names a missing queue, permission, exchange or virtual host, and checks TLS', async () => {
  const { ca, foreignCa } = await testCertificates();
  const { queue } = await declare();
  const { problems } = await startConnect({ plugins: [rabbitmqSource, rabbitmqSink] });
  expect(await problems(sourceConfig(`${queue},absent`))).toMatch(/^rabbitmq.queue: .*no queue 'absent'/);
  expect(await problems({ ...sourceConfig(queue), 'rabbitmq.username': 'writer' })).toMatch(/^rabbitmq.queue: .*permissions/);
  expect(await problems(sinkConfig('absent'))).toMatch(/^rabbitmq.routing.key: .*no queue 'absent'/);
  expect(await problems({ ...sinkConfig(queue), 'rabbitmq.exchange': 'absent' })).toMatch(/^rabbitmq.exchange: .*no exchange 'absent'/);
  expect(await problems({ ...sinkConfig(queue), 'rabbitmq.virtual.host': 'absent' })).toMatch(/^rabbitmq.virtual.host: /);
  const secure = { ...sinkConfig(queue, port() + 1), 'rabbitmq.host': 'localhost', 'rabbitmq.security.protocol': 'SSL' };
  expect(await problems({ ...secure, 'rabbitmq.https.ssl.truststore.certificates': ca })).toBe('');
  expect(await problems({ ...secure, 'rabbitmq.https.ssl.truststore.certificates': foreignCa })).toContain('TLS with RabbitMQ');
});

/** Starts a source of two quorum queues, which fails at one message that is too large for its topic. */
async function startFailing(deliveryLimit: number) {
  const options = { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit } };
  const first = await prepareSource(port(), options);
  const second = await prepareSource(port(), options);
  await first.add([...rowsFrom(0, 10), { id: -1, more: 'x'.repeat(60_000) }, ...rowsFrom(10, 40)]);
  await second.add(rowsFrom(50, 50));
  let starts = 0;
  const read: typeof rabbitmqSource.read = (context) => {
    starts++;
    return rabbitmqSource.read(context);
  };
  const worker = await startConnect({ plugins: [{ ...rabbitmqSource, read }] });
  const { connect, cluster, until, values } = worker;
  await (await cluster.client()).admin.createTopic({ name: 'messages', partitions: 1, configs: { 'max.message.bytes': '50000' } });
  const config = sourceConfig(`${first.queue},${second.queue}`);
  await connect.create('c', config);
  const restart = async () => {
    const trace = await connect.failure('c');
    const before = starts;
    await connect.ask((all, call) => all.restartTask('c', 0, call));
    await until(() => starts > before);
    return trace;
  };
  const ids = async () => idsOf((await values('messages')).map((value) => JSON.parse(value ?? '')));
  const hasAll = () => until(async () => expect(await ids()).toEqual(idsOf(rowsFrom(0, 100))));
  return { ...worker, config, restart, hasAll };
}

it('restarts of a failing task use up the delivery limit of the bad message alone, and the status says so', async () => {
  const { restart, hasAll, until, task, losses } = await startFailing(3);
  await restart();
  for (let returns = 1; returns <= 3; returns++) expect(await restart()).toContain('max.message.bytes');
  await hasAll();
  await until(async () => expect(await task()).toMatchObject({ state: 'RUNNING', warnings: [expect.stringContaining('delivery limit')] }));
  await losses('lost 1 record');
});

it('no warning stays if the message that failed the task comes again and is dealt with', async () => {
  const { connect, config, restart, hasAll, until, task, losses } = await startFailing(20);
  for (let returns = 0; returns < 2; returns++) await restart();
  await connect.failure('c');
  expect(await connect.offsets('c')).toHaveLength(1);
  await connect.create('c', { ...config, 'errors.tolerance': 'all' });
  await hasAll();
  await until(async () => expect(await task()).toMatchObject({ skipped: 1 }));
  expect([(await task())?.warnings, await connect.offsets('c')]).toEqual([undefined, []]);
  await losses('skipped 1 record');
});

it.each(['classic', 'quorum'])('two tasks read a %s queue with a single active consumer', async (type) => {
  const { config, add } = await prepareSource(port(), { arguments: { 'x-queue-type': type, 'x-single-active-consumer': true } });
  const { connect, until, values } = await startConnect({ plugins: [rabbitmqSource] });
  await add(rowsFrom(0, 100));
  await connect.create('c', { ...config, 'tasks.max': 2 });
  await until(async () => expect((await values('messages')).map((value) => JSON.parse(value ?? ''))).toEqual(rowsFrom(0, 100)));
});
