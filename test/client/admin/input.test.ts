/**
 * Tests invalid Admin input, such as another client's option names or an unset variable. The Admin sends no request, and its error says
 * what is valid.
 */
import { expect, it } from 'vitest';
import type { LogFields } from '../../../src/base/environment.ts';
import type { FlotillaError } from '../../../src/base/errors.ts';
import type { Admin } from '../../../src/client/admin/admin.ts';
import { Admin as Service } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { logLine } from '../log-line.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

/** The Admin without types, as plain JavaScript calls it. */
type Loose = { readonly [Name in Exclude<keyof Admin, 'groups'>]: (...given: unknown[]) => unknown } & {
  readonly groups: { readonly [Name in keyof Admin['groups']]: (...given: unknown[]) => unknown };
};

const place = { topic: 't', partition: 0 };
const plan = { group: 't/0', topicId: 'ab'.repeat(16), replicas: [] };

it.each<[string, (admin: Loose) => unknown, string]>([
  [
    'rejects a string instead of a topic spec',
    (admin) => admin.createTopic('orders'),
    'The options of createTopic must be an object with name, partitions, replicas, …, not',
  ],
  [
    'rejects the kafkajs option for the topic name',
    (admin) => admin.createTopic({ topic: 'orders' }),
    "name must be a topic's name, not undefined. 'topic' is called name here.",
  ],
  [
    'rejects a partition count given as a string',
    (admin) => admin.createTopic({ name: 't', partitions: '3' }),
    "partitions must be a whole number (1 or more), not '3' (a string)",
  ],
  [
    'rejects settings in the kafkajs format',
    (admin) => admin.createTopic({ name: 't', configs: [{}] }),
    "configs must be an object such as { 'retention.ms': '60000' }, not an array of 1",
  ],
  [
    'rejects a setting whose value is undefined',
    (admin) => admin.createTopic({ name: 't', configs: { 'retention.ms': undefined } }),
    "configs['retention.ms'] must be text, not undefined",
  ],
  [
    'rejects settings that are not wrapped in set',
    (admin) => admin.alterTopicConfigs('t', { 'retention.ms': '60000' }),
    "change must be an object such as { set: { 'retention.ms': '60000' } }, not an object with retention.ms",
  ],
  ['rejects a missing topic name', (admin) => admin.deleteTopic(undefined), "name must be a topic's name, not undefined"],
  [
    'rejects validateOnly on a call that does not support it',
    (admin) => admin.deleteTopic('t', { validateOnly: true }),
    "deleteTopic has no option 'validateOnly'. Nothing was done.",
  ],
  [
    'rejects dryRun instead of validateOnly',
    (admin) => admin.createPartitions('t', 9, { dryRun: true }),
    "createPartitions has no option 'dryRun'. Nothing was done.",
  ],
  [
    'rejects a misspelt topicId',
    (admin) => admin.createPartitions('t', 9, { topicID: 'x' }),
    "createPartitions has no option 'topicID'. Nothing was done.",
  ],
  [
    'rejects a misspelt topicId in a list item',
    (admin) => admin.reassignPartitions([{ ...place, topicID: 'x', brokers: [1] }]),
    "reassignPartitions has no option 'topicID'. Nothing was done.",
  ],
  [
    'rejects a timeout given as a string',
    (admin) => admin.listTopics({ timeoutMs: '5' }),
    "timeoutMs must be a number of milliseconds, not '5' (a string)",
  ],
  [
    'rejects a timeout of NaN',
    (admin) => admin.clusterHealth({ timeoutMs: Number.NaN }),
    'timeoutMs must be a number of milliseconds, not NaN (a number)',
  ],
  ['rejects broker id 0', (admin) => admin.alterBrokerConfigs(0, {}), 'brokerId must be a whole number (1 or more), not 0 (a number)'],
  [
    'rejects a bare topic name in describeConfigs',
    (admin) => admin.describeConfigs('orders'),
    "owner must be { topic }, { brokerId } or 'cluster', not 'orders' (a string)",
  ],
  [
    'rejects an unknown broker state',
    (admin) => admin.changeBrokerState(1, 'drain'),
    "state must be 'active' or 'draining' or 'decommissioning', not 'drain' (a string)",
  ],
  [
    'rejects a broker id instead of a list',
    (admin) => admin.changeControllers({ add: 4 }),
    'add must be a list of broker ids, not 4 (a number)',
  ],
  [
    'rejects broker ids given as strings',
    (admin) => admin.reassignPartitions([{ ...place, brokers: ['1'] }]),
    "partitions[0].brokers[0] must be a whole number (1 or more), not '1' (a string)",
  ],
  [
    'rejects a partition instead of a list',
    (admin) => admin.cancelReassignments(place),
    'partitions must be a list of objects with topic, partition, not an object with topic, partition',
  ],
  ['rejects the kafkajs offset option', (admin) => admin.deleteRecords([{ ...place, offset: '5' }]), "'offset' is called before here"],
  [
    'rejects deleting records before the earliest offset',
    (admin) => admin.deleteRecords([{ ...place, before: 'earliest' }]),
    "partitions[0].before must be 'end', an offset or { time }, not 'earliest' (a string)",
  ],
  [
    'rejects an offset as the position in listOffsets',
    (admin) => admin.listOffsets([{ ...place, at: { offset: 5 } }]),
    "queries[0].at must be 'beginning', 'end' or { time }, not an object with offset",
  ],
  [
    'rejects a partition given as a string',
    (admin) => admin.transferLeader('t', '0', 1),
    "partition must be a whole number (0 or more), not '0' (a string)",
  ],
  [
    'rejects a recovery without acceptDataLoss',
    (admin) => admin.recoverPartition(plan),
    "acceptDataLoss must be true, to confirm that you have read the plan's `loss`, not undefined",
  ],
  [
    'rejects a recovery without a plan',
    (admin) => admin.recoverPartition('t/0', { acceptDataLoss: true }),
    "plan must be the result of planRecovery(), not 't/0' (a string)",
  ],
  ['rejects a partition without its topic', (admin) => admin.planRecovery(0), 'partition must be text, not 0 (a number)'],
  [
    'rejects a missing group name',
    (admin) => admin.groups.describe(undefined),
    'group must be the name of a consumer group, not undefined',
  ],
  [
    'rejects a negative offset',
    (admin) => admin.groups.resetOffsets('g', [{ ...place, offset: -1 }]),
    'offsets[0].offset must be an offset (a whole number, 0 or more;',
  ],
  [
    'rejects a topic name instead of a topic id',
    (admin) => admin.groups.deleteOffsets('g', [place]),
    'partitions[0].topicId must be the topic id from groups.describe() (32 hex digits), not undefined',
  ],
])('%s', async (_what, call, message) => {
  const brokers = new ScriptedBrokers();
  const { admin } = await brokers.client();
  const asked = brokers.asked.length;
  const error = await Promise.resolve(call(admin as unknown as Loose)).catch((failure: FlotillaError) => failure);
  expect(error).toMatchObject({ message: expect.stringContaining(message) as string, retriable: false });
  expect(brokers.asked).toHaveLength(asked);
});

it('accepts loosely typed input that is unambiguous', async () => {
  const topic = { name: 't', topicId: new Uint8Array(16), partitions: [{ partition: 0, leader: 1, replicas: [1] }] };
  const brokers = new ScriptedBrokers(1, { topics: [topic] });
  for (const method of [Service.method.createTopic, Service.method.alterTopicConfigs, Service.method.deleteRecords])
    brokers.answer(method, {});
  brokers.answer(Groups.method.findCoordinator, { coordinator: { brokerId: 1, address: 'b1:9400' } });
  brokers.answer(Groups.method.resetOffsets, {});
  brokers.answer(Data.method.listOffsets, ({ partitions }) => ({ results: partitions.map((each) => ({ ...each, offset: 7n })) }));
  const admin = (await brokers.client()).admin as unknown as Loose;
  const request = async (call: unknown) => {
    await brokers.settle(Promise.resolve(call));
    return brokers.asked.at(-1)?.request;
  };
  expect(
    await request(admin.createTopic({ name: 'u', configs: { 'retention.ms': 5, preallocate: false } }, { validateOnly: true })),
  ).toMatchObject({
    validateOnly: true,
    configs: [
      { key: 'retention.ms', value: '5' },
      { key: 'preallocate', value: 'false' },
    ],
  });
  expect(await request(admin.alterTopicConfigs('t', { remove: 'retention.ms' }, { validateOnly: true }))).toMatchObject({
    validateOnly: true,
    remove: ['retention.ms'],
  });
  expect(await request(admin.deleteRecords([{ ...place, before: { time: new Date(5) } }]))).toMatchObject({ beforeOffset: '7' });
  expect(await request(admin.deleteRecords([{ ...place, before: 'latest' }]))).toMatchObject({ beforeOffset: '-1' });
  expect(await request(admin.groups.resetOffsets('g', [{ ...place, offset: 'latest', topicId: 'x' }]))).toMatchObject({
    offsets: [{ offset: '7' }],
  });
  expect(await request(admin.groups.resetOffsets('g', [{ ...place, offset: '3' }]))).toMatchObject({ offsets: [{ offset: '3' }] });
});

it('warns only once about an unknown option', async () => {
  const warnings: string[] = [];
  const logger = {
    debug() {},
    info() {},
    warn: (event: string, fields?: LogFields) => void warnings.push(logLine(event, fields)),
    error() {},
  };
  const admin = (await new ScriptedBrokers().client({ logger })).admin as unknown as Loose;
  for (let call = 0; call < 3; call++) await admin.listTopics({ timeout: 5 });
  expect(warnings).toEqual(["option.ignored: listTopics has no option 'timeout' (did you mean timeoutMs?). It has no effect."]);
});
