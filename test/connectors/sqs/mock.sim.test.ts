/** What the imitation never does, played by a mock that follows the API reference of SQS. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { sqsSink } from '../../../connectors/sqs/index.ts';
import { regionOf } from '../../../connectors/sqs/queue.ts';
import { mockServer, startConnect, TOLERANT } from '../kit.ts';

const LOGIN = { 'aws.access.key.id': 'test', 'aws.secret.access.key': 'test-secret' };

it('the sink waits out throttling, sends again only what has failed, and gives up what is its own fault', async () => {
  const taken: string[] = [];
  let calls = 0;
  const { url } = await mockServer(({ body }, response) => {
    const answer = (status: number, json: object) =>
      response.writeHead(status, { 'content-type': 'application/x-amz-json-1.0' }).end(JSON.stringify(json));
    const entries: { Id: string; MessageBody: string }[] | undefined = JSON.parse(body).Entries;
    if (entries === undefined) return answer(200, { Attributes: { MaximumMessageSize: '262144' } });
    if (++calls === 1) return answer(400, { __type: 'com.amazonaws.sqs#RequestThrottled', message: 'Rate exceeded' });
    const { failed = [], fine = [] } = Object.groupBy(entries, ({ MessageBody }) =>
      calls === 2 && MessageBody !== 'fine' ? 'failed' : 'fine',
    );
    taken.push(...fine.map(({ MessageBody }) => MessageBody));
    return answer(200, {
      Successful: fine.map(({ Id, MessageBody }) => ({
        Id,
        MessageId: Id,
        MD5OfMessageBody: createHash('md5').update(MessageBody).digest('hex'),
      })),
      Failed: failed.map(({ Id, MessageBody }) => ({
        Id,
        SenderFault: MessageBody === 'bad',
        Code: MessageBody === 'bad' ? 'InvalidMessageContents' : 'InternalError',
      })),
    });
  });
  const { connect, send, done, values } = await startConnect({ plugins: [sqsSink] });
  await send('records', ['late', 'bad', 'fine']);
  const config = { 'sqs.url': `${url}/123456789012/queue`, ...LOGIN, 'value.converter': 'StringConverter' };
  await connect.create('c', { 'connector.class': 'sqs-sink', topics: 'records', ...config, ...TOLERANT });
  await done({ records: 2, deadLetters: 1 });
  expect([taken, await values('dead')]).toEqual([['fine', 'late'], ['bad']]);
});

it("a request goes only to an allowed host, and the worker's own login is not used by default", async () => {
  const { url, port, requests } = await mockServer((_, response) => response.end('{}'));
  const { problems } = await startConnect({ plugins: [sqsSink], allowedHosts: [`127.0.0.1:${port === 65_535 ? 1 : port + 1}`] });
  const config = { 'connector.class': 'sqs-sink', topics: 'records', 'sqs.url': `${url}/123456789012/queue` };
  expect(await problems({ ...config, ...LOGIN })).toContain('flotilla.connect.allowed.hosts');
  expect(await problems(config)).toMatch(/^aws.access.key.id: .*flotilla.connect.aws.allow.identity/);
  expect(await problems({ ...config, 'aws.access.key.id': 'half' })).toContain('aws.secret.access.key: This key is required');
  expect(requests).toEqual([]);
});

it.each([
  ['https://sqs.eu-central-1.amazonaws.com/1/q', 'eu-central-1'],
  ['https://us-gov-west-1.queue.amazonaws.com/1/q', 'us-gov-west-1'],
  ['https://vpce-1a-2b.sqs.ap-south-1.vpce.amazonaws.com/1/q', 'ap-south-1'],
  ['http://localhost:4566/1/q', 'us-east-1'],
])('the region of %s is %s', (url, region) => expect(regionOf(url)).toBe(region));

it('the sink sends again what is not confirmed, and fails at a refusal that does not blame the message', async () => {
  const answers = [{}, { Failed: [{ Id: '0', SenderFault: true, Code: 'AccessDenied' }] }];
  const { url } = await mockServer(({ body }, response) => response.end(JSON.stringify(JSON.parse(body).Entries ? answers.shift() : {})));
  const { connect, send } = await startConnect({ plugins: [sqsSink] });
  await send('records', ['good']);
  const config = { 'sqs.url': `${url}/123456789012/queue`, ...LOGIN, 'value.converter': 'StringConverter' };
  await connect.create('c', { 'connector.class': 'sqs-sink', topics: 'records', ...config, ...TOLERANT });
  expect(await connect.failure('c')).toContain('did not take a message (AccessDenied)');
});

it('a FIFO queue cannot take the record of a topic that was created again for a repeat', async () => {
  const ids = new Set<string>();
  const { url } = await mockServer(({ body }, response) => {
    for (const { MessageDeduplicationId } of JSON.parse(body).Entries ?? []) ids.add(MessageDeduplicationId);
    response.end(JSON.stringify({ Successful: [{ Id: '0', MD5OfMessageBody: createHash('md5').update('a').digest('hex') }] }));
  });
  const { connect, cluster, until, setState } = await startConnect({ plugins: [sqsSink] });
  const client = await cluster.client();
  const config = { 'sqs.url': `${url}/123456789012/queue.fifo`, ...LOGIN, 'value.converter': 'StringConverter' };
  const record = { value: 'a', timestamp: Date.now() };
  for (const count of [1, 2]) {
    await client.admin.createTopic({ name: 'records', partitions: 1 });
    await client.producer().send('records', record);
    await connect.create('c', { 'connector.class': 'sqs-sink', topics: 'records', ...config });
    await setState('RUNNING');
    await until(() => expect(ids.size).toBe(count));
    await setState('STOPPED');
    await client.admin.deleteTopic('records');
  }
});
