/** These tests run against moto, which is an imitation of SQS. With `SQS_TEST_REGION`, they run against your own account. */
import type { Message } from '@aws-sdk/client-sqs';
import { expect, it } from 'vitest';
import { sqsSink, sqsSource } from '../../../connectors/sqs/index.ts';
import { startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { withSqs } from './service.ts';

const { createQueue, allowedHosts } = withSqs(process.env['SQS_TEST_REGION']);

async function start(attributes: Readonly<Record<string, string>> = {}) {
  const queue = await createQueue(attributes);
  const worker = await startConnect({ plugins: [sqsSource, sqsSink], allowedHosts: allowedHosts() });
  const received = async (count: number) => {
    const messages: Message[] = [];
    await worker.until(async () => messages.push(...(await queue.drain())) >= count);
    return messages;
  };
  return { ...queue, ...worker, received };
}

it("the manual's source stores a message with its attributes, and then deletes it", async () => {
  const { sqs, QueueUrl, config, connect, cluster, until } = await start();
  const MessageAttributes = { total: { DataType: 'Number', StringValue: '12345678901234567890.12' } };
  await sqs.sendMessage({ QueueUrl, MessageBody: '{"name":"Zoë 🚢"}', MessageAttributes });
  await connect.create('c', { ...exampleOf('sqs.md', 'SqsSourceConnector'), ...config });
  await until(async () => expect(await cluster.records('orders')).toHaveLength(1));
  expect(await cluster.records('orders')).toMatchObject([{ value: '{"name":"Zoë 🚢"}', headers: { total: '12345678901234567890.12' } }]);
  const counts = () =>
    sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'] });
  await cluster.until(async () => expect(Object.values((await counts()).Attributes ?? {})).toEqual(['0', '0']), '2m');
});

it("the manual's sink keeps each key's order in a FIFO queue, and the queue drops its repeats", async () => {
  const { config, connect, send, done, received, setState } = await start({ FifoQueue: 'true' });
  const records = Array.from({ length: 12 }, (_, at) => ({ key: ['plain', 'with space'][at % 2] as string, value: String(at) }));
  await send('orders', records);
  await connect.create('c', { ...exampleOf('sqs.md', 'sqs-sink'), ...config });
  await done({ records: 12 });
  await setState('STOPPED');
  await connect.ask((connectors, call) => connectors.alterOffsets('c', undefined, call));
  await send('orders', [{ key: 'plain', value: '12' }]);
  await setState('RUNNING');
  await done({ records: 13 });
  const groups = Object.groupBy(await received(13), ({ Attributes }) => (Attributes?.MessageGroupId === 'plain' ? 'plain' : 'hashed'));
  expect([groups.plain, groups.hashed].map((group) => group?.map(({ Body }) => Body).join())).toEqual(['0,2,4,6,8,10,12', '1,3,5,7,9,11']);
});

it("headers become attributes, and a record beyond the queue's limits becomes a dead letter", async () => {
  const { config, connect, send, done, received } = await start({ MaximumMessageSize: '1024' });
  const many = Object.fromEntries(Array.from({ length: 11 }, (_, at) => [`h${at}`, 'x']));
  const good = [{ value: 'a'.repeat(900), headers: { trace: 'abc', empty: '' } }, { value: 'b'.repeat(1_024) }];
  await send('records', [...good, 'c'.repeat(1_025), { value: 'd', headers: many }, { value: 'e', headers: { 'AWS.own': 'x' } }]);
  const keys = { 'value.converter': 'StringConverter', 'sqs.message.attributes.enabled': true };
  await connect.create('c', { 'connector.class': 'sqs-sink', topics: 'records', ...config, ...keys, ...TOLERANT });
  await done({ records: 2, deadLetters: 3 });
  const messages = (await received(2)).sort((a, b) => String(a.Body).localeCompare(String(b.Body)));
  expect(messages).toMatchObject([
    { Body: good[0]?.value, MessageAttributes: { trace: { StringValue: 'abc' } } },
    { Body: good[1]?.value },
  ]);
});

it('validation names a queue that does not exist', async () => {
  const { config, problems } = await start();
  const absent = { ...config, 'sqs.url': `${config['sqs.url']}-absent` };
  expect(await problems({ 'connector.class': 'sqs-sink', topics: 'records', ...absent })).toMatch(/^sqs.url: .*does not exist/);
});
