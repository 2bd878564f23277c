/** Tests the request that each Admin call sends, and how it converts the response. */
import { getEventListeners } from 'node:events';
import type { DescMethod, JsonValue, MessageShape } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import type { ErrorCode } from '../../../src/base/errors.ts';
import type { Admin } from '../../../src/client/admin/admin.ts';
import { Admin as Service } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { BrokerState } from '../../../src/gen/flotilla/v1/common_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { ScriptedBrokers, type ScriptedMessage } from '../scripted-brokers.ts';
import { base64, collected, failure, ID, refusal, told, topic, topicId } from './fixtures.ts';

const { method } = Service;

const nodes = [
  { brokerId: 1, address: 'b1:9400', rack: 'a', alive: true, controller: true, state: BrokerState.DRAINING },
  { brokerId: 2, address: 'b2:9400', alive: false, state: BrokerState.DECOMMISSIONING },
  { brokerId: 3, address: 'b3:9400', alive: true, state: BrokerState.UNSPECIFIED },
];
const infos = [
  { brokerId: 1, address: 'b1:9400', rack: 'a', alive: true, controller: true, state: 'draining' },
  { brokerId: 2, address: 'b2:9400', rack: undefined, alive: false, controller: false, state: 'decommissioning' },
  { brokerId: 3, address: 'b3:9400', rack: undefined, alive: true, controller: false, state: 'active' },
];

interface Case<M extends DescMethod = DescMethod> {
  readonly call: (admin: Admin) => Promise<unknown>;
  readonly method: M;
  readonly asks: JsonValue;
  readonly answer?: ScriptedMessage<MessageShape<M['output']>>;
  readonly result?: unknown;
}
const given = <M extends DescMethod>(each: Case<M>) => each as unknown as Case;
/** Each request carries the call's remaining time, capped at 10 s per broker. */
const timeoutMs = 10_000;

const cases: Readonly<Record<string, Case>> = {
  'creates a topic with the cluster defaults': given({
    call: (admin) => admin.createTopic({ name: 'orders' }),
    method: method.createTopic,
    asks: { name: 'orders', timeoutMs: 8_000 },
    answer: { topic: told },
    result: topic,
  }),
  'creates a topic with the given options': given({
    call: (admin) => admin.createTopic({ name: 'orders', partitions: 2, replicas: 3, configs: { 'retention.ms': '5' } }),
    method: method.createTopic,
    asks: { name: 'orders', partitions: 2, replicas: 3, configs: [{ key: 'retention.ms', value: '5' }], timeoutMs: 8_000 },
    answer: { topic: told },
    result: topic,
  }),
  'validates a topic without creating it': given({
    call: (admin) => admin.createTopic({ name: 'orders', configs: { 'retention.ms': '5' }, validateOnly: true }),
    method: method.createTopic,
    asks: { name: 'orders', configs: [{ key: 'retention.ms', value: '5' }], validateOnly: true, timeoutMs: 8_000 },
    result: { name: 'orders', topicId: '', partitions: [], configs: { 'retention.ms': '5' } },
  }),
  'deletes a topic': given({
    call: (admin) => admin.deleteTopic('orders'),
    method: method.deleteTopic,
    asks: { name: 'orders', timeoutMs },
  }),
  'sets and removes settings of a topic': given({
    call: (admin) => admin.alterTopicConfigs('orders', { set: { a: '1', b: '2' }, remove: ['c'] }),
    method: method.alterTopicConfigs,
    asks: {
      name: 'orders',
      remove: ['c'],
      timeoutMs,
      set: [
        { key: 'a', value: '1' },
        { key: 'b', value: '2' },
      ],
    },
    answer: { configs: [{ key: 'a', value: '1' }] },
    result: { a: '1' },
  }),
  'validates topic settings without changing them': given({
    call: (admin) => admin.alterTopicConfigs('orders', { validateOnly: true }),
    method: method.alterTopicConfigs,
    asks: { name: 'orders', validateOnly: true, timeoutMs },
    result: {},
  }),
  'sets and removes settings of a broker': given({
    call: (admin) => admin.alterBrokerConfigs(2, { set: { a: '1' }, remove: ['b'] }, { validateOnly: true }),
    method: method.operate,
    asks: { alterBrokerConfigs: { brokerId: 2, set: [{ key: 'a', value: '1' }], remove: ['b'] }, validateOnly: true, timeoutMs },
  }),
  'changes cluster settings if no broker is given': given({
    call: (admin) => admin.alterBrokerConfigs(undefined, {}),
    method: method.operate,
    asks: { alterBrokerConfigs: {}, timeoutMs },
  }),
  'gives a topic more partitions': given({
    call: (admin) => admin.createPartitions('orders', 9, { topicId: ID }),
    method: method.operate,
    asks: { growTopic: { topic: 'orders', topicId: base64, partitions: 9 }, timeoutMs },
  }),
  'gives a topic more replicas': given({
    call: (admin) => admin.setReplicationFactor('orders', 5),
    method: method.operate,
    asks: { setReplicationFactor: { topic: 'orders', replicas: 5 }, timeoutMs },
  }),
  'raises the feature level': given({
    call: (admin) => admin.raiseFeatureLevel(4),
    method: method.operate,
    asks: { raiseFeatureLevel: { level: 4 }, timeoutMs },
  }),
  'drains a broker': given({
    call: (admin) => admin.changeBrokerState(3, 'draining'),
    method: method.operate,
    asks: { changeBrokerState: { brokerId: 3, state: 'BROKER_STATE_DRAINING' }, timeoutMs },
  }),
  'decommissions a broker with force': given({
    call: (admin) => admin.changeBrokerState(3, 'decommissioning', { force: true }),
    method: method.operate,
    asks: { changeBrokerState: { brokerId: 3, state: 'BROKER_STATE_DECOMMISSIONING', force: true }, timeoutMs },
  }),
  'drains a machine': given({
    call: (admin) => admin.changeMachineState('big-1', 'draining', { force: true }),
    method: method.operate,
    asks: { changeMachineState: { machine: 'big-1', state: 'BROKER_STATE_DRAINING', force: true }, timeoutMs },
  }),
  'reactivates a broker': given({
    call: (admin) => admin.changeBrokerState(3, 'active'),
    method: method.operate,
    asks: { changeBrokerState: { brokerId: 3, state: 'BROKER_STATE_ACTIVE' }, timeoutMs },
  }),
  'adds controllers': given({
    call: (admin) => admin.changeControllers({ add: [4, 5] }),
    method: method.operate,
    asks: { changeControllers: { add: [4, 5] }, timeoutMs },
  }),
  'removes controllers': given({
    call: (admin) => admin.changeControllers({ remove: [1] }),
    method: method.operate,
    asks: { changeControllers: { remove: [1] }, timeoutMs },
  }),
  'deletes records below an offset': given({
    call: (admin) => admin.deleteRecords([{ topic: 'orders', partition: 1, before: 40 }]),
    method: method.deleteRecords,
    asks: { topic: 'orders', partition: 1, beforeOffset: '40', timeoutMs },
    answer: { logStartOffset: 41n },
    result: [41],
  }),
  'deletes all records': given({
    call: (admin) => admin.deleteRecords([{ topic: 'orders', partition: 0, before: 'end' }]),
    method: method.deleteRecords,
    asks: { topic: 'orders', beforeOffset: '-1', timeoutMs },
    answer: { logStartOffset: 77n },
    result: [77],
  }),
  'describes a topic': given({
    call: (admin) => admin.describeTopic('orders'),
    method: method.describeTopic,
    asks: { name: 'orders', timeoutMs },
    answer: {
      ...told,
      partitions: [
        { ...told.partitions[0], logStartOffset: 3n, highWatermark: 9n, sizeBytes: 500n, inSync: [2], load: { producedBytes: 8 } },
        { ...told.partitions[1], error: refusal('NETWORK_EXCEPTION', 'gone') },
      ],
    },
    result: {
      ...topic,
      partitions: [
        {
          ...topic.partitions[0],
          // An older broker sends neither of these.
          lastStableOffset: 9,
          openTransactions: [],
          logStartOffset: 3,
          highWatermark: 9,
          sizeBytes: 500,
          inSync: [2],
          error: undefined,
          load: { producedBytes: 8, producedRecords: 0, fetchedBytes: 0, fetchedRecords: 0, leaderWeight: 0, hotKeys: [] },
        },
        {
          ...topic.partitions[1],
          lastStableOffset: 0,
          openTransactions: [],
          logStartOffset: 0,
          highWatermark: 0,
          sizeBytes: 0,
          inSync: [],
          load: undefined,
          error: expect.objectContaining({ code: 'NETWORK_EXCEPTION', message: 'gone' }) as unknown,
        },
      ],
    },
  }),
  'describes the cluster': given({
    call: (admin) => admin.describeCluster(),
    method: method.describeCluster,
    asks: { timeoutMs },
    answer: {
      clusterId: 'c',
      controllerId: 1,
      controllerEpoch: 4n,
      brokers: nodes,
      voters: [1, 2, 3],
      wantedControllers: [1, 2, 4],
      topics: [told],
      quorumRecovery: { brokerId: 1, atMs: 1_000n },
    },
    result: {
      clusterId: 'c',
      controllerId: 1,
      controllerEpoch: 4,
      brokers: infos,
      voters: [1, 2, 3],
      wantedControllers: [1, 2, 4],
      topics: [topic],
      quorumRecovery: { brokerId: 1, at: new Date(1_000) },
    },
  }),
  'describes a cluster without a controller': given({
    call: (admin) => admin.describeCluster(),
    method: method.describeCluster,
    asks: { timeoutMs },
    result: {
      clusterId: '',
      controllerId: undefined,
      controllerEpoch: 0,
      brokers: [],
      voters: [],
      wantedControllers: [],
      topics: [],
      quorumRecovery: undefined,
    },
  }),
  'transfers leadership': given({
    call: (admin) => admin.transferLeader('orders', 1, 3),
    method: method.transferLeader,
    asks: { topic: 'orders', partition: 1, toBroker: 3, timeoutMs },
  }),
  'moves replicas': given({
    call: (admin) => admin.reassignPartitions([{ topic: 'orders', topicId: ID, partition: 1, brokers: [3, 2] }], { validateOnly: true }),
    method: method.reassignPartitions,
    asks: { partitions: [{ topic: 'orders', topicId: base64, partition: 1, brokers: [3, 2] }], validateOnly: true, timeoutMs },
  }),
  'cancels a reassignment': given({
    call: (admin) => admin.cancelReassignments([{ topic: 'orders', partition: 1 }]),
    method: method.reassignPartitions,
    asks: { partitions: [{ topic: 'orders', partition: 1, cancel: true }], timeoutMs },
  }),
  'lists the reassignments of all topics': given({
    call: (admin) => admin.listReassignments(),
    method: method.listReassignments,
    asks: {},
    answer: { partitions: [{ topic: 'orders', topicId, partition: 1, replicas: [1, 2], target: [1, 3] }] },
    result: [{ topic: 'orders', topicId: ID, partition: 1, replicas: [1, 2], target: [1, 3] }],
  }),
  'lists the reassignments of the given topics': given({
    call: (admin) => admin.listReassignments(['orders']),
    method: method.listReassignments,
    asks: { topics: ['orders'] },
    result: [],
  }),
  'describes settings of a topic, and where they come from': given({
    call: (admin) => admin.describeConfigs({ topic: 'orders' }),
    method: method.describeConfigs,
    asks: { topic: 'orders', timeoutMs },
    answer: {
      configs: [1, 2, 3, 4, 5, 6, 7, 8].map((source) => ({ key: `${source}`, source })),
      brokerId: 2,
    },
    result: {
      configs: ['default', 'file', 'environment', 'command line', 'cluster', 'broker', 'topic', 'topic'].map((source, at) => ({
        key: `${at + 1}`,
        source,
        value: undefined,
        sourceKey: undefined,
        dynamic: false,
        doc: '',
        problem: undefined,
      })),
      brokerId: 2,
    },
  }),
  'describes settings of a broker': given({
    call: (admin) => admin.describeConfigs({ brokerId: 3 }),
    method: method.describeConfigs,
    asks: { brokerId: 3, timeoutMs },
    answer: { configs: [{ key: 'a', value: '', source: 2, sourceKey: 'b', dynamic: true, doc: 'what it does', problem: 'not so' }] },
    result: {
      configs: [{ key: 'a', value: '', source: 'file', sourceKey: 'b', dynamic: true, doc: 'what it does', problem: 'not so' }],
      brokerId: undefined,
    },
  }),
  'describes settings of the cluster': given({
    call: (admin) => admin.describeConfigs('cluster'),
    method: method.describeConfigs,
    asks: { cluster: true, timeoutMs },
    result: { configs: [], brokerId: undefined },
  }),
};

describe('the admin', () => {
  it.each(Object.entries(cases))('%s', async (_what, { call, method, asks, answer, result }) => {
    const brokers = new ScriptedBrokers();
    brokers.answer(method, answer ?? {});
    const { admin } = await brokers.client();
    expect(await brokers.settle(call(admin))).toEqual(result);
    expect(brokers.calls(method.name).map(({ request }) => request)).toEqual([asks]);
  });
});

describe('topics', () => {
  it('are listed without topics that are being deleted, and without internal topics unless requested', async () => {
    const gone = { ...told, name: 'gone', error: refusal('UNKNOWN_TOPIC_OR_PARTITION') };
    const brokers = new ScriptedBrokers(3, { topics: [told, { ...told, name: '__consumer_offsets' }, gone] });
    const { admin } = await brokers.client();
    expect(await brokers.settle(admin.listTopics())).toEqual([topic]);
    expect((await brokers.settle(admin.listTopics({ internal: true }))).map(({ name }) => name)).toEqual(['orders', '__consumer_offsets']);
  });

  it('show new partitions immediately to the client that added them', async () => {
    const topics = [{ ...told, partitions: told.partitions.slice(0, 1) }];
    const brokers = new ScriptedBrokers(3, { topics });
    brokers.answer(Data.method.listOffsets, ({ partitions }) => ({ results: partitions.map((each) => ({ ...each, offset: 5n })) }));
    brokers.answer(method.operate, () => {
      topics[0] = { ...told, partitions: [0, 1].map((partition) => ({ partition, leader: 1, leaderEpoch: 9, replicas: [1] })) };
      return {};
    });
    const { admin } = await brokers.client();
    const endOf = (partition: number) => brokers.settle(admin.listOffsets([{ topic: 'orders', partition, at: 'end' }]));
    expect(await endOf(0)).toEqual([5]);
    expect(await failure(endOf(1))).toMatchObject({ message: "Topic 'orders' has partitions 0 to 0, not 1." });
    await brokers.settle(admin.createPartitions('orders', 2));
    expect(await endOf(1)).toEqual([5]);
  });
});

it('metadata() returns the brokers and the controller without fetching topics', async () => {
  const brokers = new ScriptedBrokers(3, { brokers: nodes, controllerId: 0, topics: [told] });
  const { admin } = await brokers.client();
  expect(await brokers.settle(admin.metadata())).toEqual({ clusterId: 'c'.repeat(32), controllerId: undefined, brokers: infos });
  expect(brokers.calls('Metadata').at(-1)?.request).toEqual({ topics: ['__none'] });
});

describe('a call', () => {
  const forPeople = [
    'UNKNOWN_TOPIC_OR_PARTITION',
    'UNKNOWN_TOPIC_ID',
    'REASSIGNMENT_IN_PROGRESS',
    'INELIGIBLE_REPLICA',
    'BROKER_ID_NOT_REGISTERED',
  ] as const;
  it.each(forPeople)('is not retried after %s', async (code) => {
    const brokers = new ScriptedBrokers();
    const calls: readonly [DescMethod, (admin: Admin) => Promise<unknown>][] = [
      [method.deleteTopic, (admin) => admin.deleteTopic('orders')],
      [method.alterTopicConfigs, (admin) => admin.alterTopicConfigs('orders', {})],
      [method.describeConfigs, (admin) => admin.describeConfigs('cluster')],
      [method.deleteRecords, (admin) => admin.deleteRecords([{ topic: 'orders', partition: 0, before: 1 }])],
      [method.describeTopic, (admin) => admin.describeTopic('orders')],
      [method.transferLeader, (admin) => admin.transferLeader('orders', 0, 1)],
      [method.listReassignments, (admin) => admin.listReassignments()],
      [method.reassignPartitions, (admin) => admin.cancelReassignments([])],
      [method.operate, (admin) => admin.raiseFeatureLevel(2)],
    ];
    const { admin } = await brokers.client();
    for (const [method, call] of calls) {
      brokers.answer(method, { error: refusal(code, 'what is wrong') } as never);
      expect(await brokers.settle(failure(call(admin)))).toMatchObject({ code, message: 'what is wrong', retriable: false });
      expect(brokers.calls(method.name)).toHaveLength(1);
    }
  });

  it('is retried after a transient error', async () => {
    const brokers = new ScriptedBrokers();
    let left = 5;
    brokers.answer(method.operate, () => (left-- > 0 ? { error: refusal('NOT_CONTROLLER') } : {}));
    const { admin } = await brokers.client();
    await brokers.settle(admin.raiseFeatureLevel(2));
    expect(brokers.calls('Operate')).toHaveLength(6);
    expect(new Set(brokers.calls('Operate').map(({ broker }) => broker))).toEqual(new Set([1, 2, 3]));
  });

  it('reports the last error when it times out', async () => {
    const brokers = new ScriptedBrokers();
    brokers.answer(method.operate, { error: refusal('NOT_CONTROLLER', 'nobody leads the metadata') });
    const { admin } = await brokers.client();
    const startMs = brokers.time.nowMs;
    const error = await brokers.settle(failure(admin.raiseFeatureLevel(2, { timeoutMs: 700 })));
    expect(error).toMatchObject({
      code: 'REQUEST_TIMED_OUT',
      message: 'No broker answered in time. Last error: nobody leads the metadata.',
    });
    expect(error.cause).toMatchObject({ code: 'NOT_CONTROLLER' });
    expect(brokers.time.nowMs - startMs).toBe(700);
    for (const { timeoutMs } of brokers.calls('Operate')) expect(timeoutMs).toBeLessThanOrEqual(700);
    const short = await brokers.settle(failure(admin.raiseFeatureLevel(2, { timeoutMs: 30 })));
    expect(short.message).toBe('No broker answered in time (timeoutMs is 30 milliseconds). Last error: nobody leads the metadata.');
  });

  it("leaves no listener on the caller's signal, whether it succeeds or fails", async () => {
    const brokers = new ScriptedBrokers(3, { topics: [{ ...told, partitions: [{ partition: 0, leader: 1, replicas: [1] }] }] });
    const { admin } = await brokers.client();
    const { signal } = new AbortController();
    const calls = [
      () => admin.listTopics({ signal }),
      () => admin.listOffsets([{ topic: 'orders', partition: 0, at: 'end' }], { signal }),
      () => admin.describeRaftGroup('orders/0', { signal }),
      () => collected(admin.listRaftGroups({}, { signal })),
      () => admin.groups.delete('g', { signal }),
      () => admin.scrub({ now: false }, { signal }),
    ];
    brokers.answer(Data.method.listOffsets, ({ partitions }) => ({ results: partitions.map((each) => ({ ...each, offset: 1n })) }));
    brokers.answer(Groups.method.findCoordinator, { coordinator: { brokerId: 1, address: 'b1:9400' } });
    brokers.answer(Groups.method.deleteGroup, {});
    brokers.answer(method.describeReplicas, {});
    brokers.answer(method.scrub, {});
    for (const call of calls) await brokers.settle<unknown>(call());
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
    brokers.answer(Groups.method.deleteGroup, { error: refusal('GROUP_ID_NOT_FOUND') });
    await brokers.settle(failure(admin.groups.delete('g', { signal })));
    brokers.answer(method.operate, { error: refusal('INVALID_CONFIG') });
    await brokers.settle(failure(admin.raiseFeatureLevel(2, { signal })));
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  });

  it('ends immediately when aborted, and tries no other broker', async () => {
    const brokers = new ScriptedBrokers();
    for (const each of [method.operate, method.describeReplicas, Groups.method.findCoordinator])
      brokers.answer(each, () => new Promise(() => {}));
    const { admin } = await brokers.client();
    const controller = new AbortController();
    const { signal } = controller;
    const calls = [
      admin.raiseFeatureLevel(2, { signal }),
      admin.describeRaftGroup('metadata', { signal }),
      admin.groups.delete('g', { signal }),
    ].map(failure);
    await brokers.time.run(100);
    const asked = brokers.asked.length;
    controller.abort();
    expect((await Promise.all(calls)).map(({ code }) => code)).toEqual(['ABORTED', 'ABORTED', 'ABORTED']);
    await brokers.time.run(20_000);
    expect(brokers.asked).toHaveLength(asked);
  });

  it("carries the metadata index of the client's latest change for as long as brokers may lag", async () => {
    const brokers = new ScriptedBrokers(3, { topics: [told], metadataIndex: 500n });
    const { admin } = await brokers.client();
    const headers = async () => {
      await brokers.settle(admin.listTopics());
      return brokers.calls('Metadata').at(-1)?.headers;
    };
    expect(await headers()).toBeUndefined();
    for (const metadataIndex of [70n, 60n]) {
      brokers.answer(method.deleteTopic, { metadataIndex });
      await brokers.settle(admin.deleteTopic('x'));
      expect(await headers()).toEqual({ 'flotilla-metadata-index': '70' });
    }
    await brokers.time.run(30_000);
    expect(await headers()).toBeUndefined();
  });
});

describe('argument validation', () => {
  it.each<[string, (admin: Admin) => Promise<unknown>, ErrorCode, string]>([
    [
      'zero partitions',
      (admin) => admin.createTopic({ name: 't', partitions: 0 }),
      'INVALID_PARTITIONS',
      'partitions must be a whole number (1 or more), not 0 (a number).',
    ],
    [
      'a fractional replica count',
      (admin) => admin.createTopic({ name: 't', replicas: 1.5 }),
      'INVALID_REPLICATION_FACTOR',
      'replicas must be a whole number (1 or more), not 1.5 (a number).',
    ],
    [
      'a replica count too large for the wire format',
      (admin) => admin.setReplicationFactor('t', 2 ** 31),
      'INVALID_REPLICATION_FACTOR',
      'replicas must be a whole number (1 or more), not 2147483648 (a number).',
    ],
    [
      'a negative offset',
      (admin) => admin.deleteRecords([{ topic: 't', partition: 0, before: -1 }]),
      'OFFSET_OUT_OF_RANGE',
      "partitions[0].before must be an offset (a whole number, 0 or more; for the ends of the log use 'beginning' or 'end'), not -1 (a number).",
    ],
    [
      'a fractional offset',
      (admin) => admin.deleteRecords([{ topic: 't', partition: 0, before: 0.5 }]),
      'OFFSET_OUT_OF_RANGE',
      "partitions[0].before must be an offset (a whole number, 0 or more; for the ends of the log use 'beginning' or 'end'), not 0.5 (a number).",
    ],
    [
      'an invalid topic id',
      (admin) => admin.createPartitions('t', 2, { topicId: 'orders' }),
      'INVALID_REQUEST',
      "'orders' is not a topic id. A topic id has 32 hex digits.",
    ],
  ])('rejects %s without sending a request', async (_what, call, code, message) => {
    const brokers = new ScriptedBrokers();
    const { admin } = await brokers.client();
    const asked = brokers.asked.length;
    expect(await failure(call(admin))).toMatchObject({ code, message });
    expect(brokers.asked).toHaveLength(asked);
  });

  it('accepts the minimum and maximum values', async () => {
    const brokers = new ScriptedBrokers();
    brokers.answer(method.createTopic, {});
    brokers.answer(method.deleteRecords, {});
    const { admin } = await brokers.client();
    await brokers.settle(admin.createTopic({ name: 't', partitions: 1, replicas: 2 ** 31 - 1 }));
    await brokers.settle(admin.deleteRecords([{ topic: 't', partition: 0, before: 0 }]));
    expect(brokers.asked.slice(-2).map(({ request }) => request)).toEqual([
      { name: 't', partitions: 1, replicas: 2 ** 31 - 1, timeoutMs: 8_000 },
      { topic: 't', timeoutMs },
    ]);
  });
});
