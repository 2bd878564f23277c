import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTopics } from '../../src/kafka/api/create-topics.ts';
import { deleteTopics } from '../../src/kafka/api/delete-topics.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import { NO_UUID } from '../../src/kafka/wire/primitives.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

const TOPIC_ALREADY_EXISTS = 36;
const INVALID_REQUEST = 42;

let world: SimWorld;
/** Connections to brokers 1 to 3. One of them leads the metadata quorum, and all must give the same responses. */
let callers: readonly KafkaCaller[];

beforeAll(async () => {
  world = await SimWorld.start();
  callers = [await KafkaCaller.connect(world, 1), await KafkaCaller.connect(world, 2), await KafkaCaller.connect(world, 3)];
});
afterAll(() => world[Symbol.asyncDispose]());

const callerOf = (version: number) => callers[version % callers.length] as KafkaCaller;
const plain = (name: string) => ({ name, numPartitions: 2, replicationFactor: 3, assignments: [], configs: [] });
const namesOf = async () => (await callerOf(0).ask(metadata, 1, { topics: null })).topics.map(({ name }) => name);

describe('CreateTopics and DeleteTopics', () => {
  test('create and delete a topic in every version, through every broker', async () => {
    for (let version = createTopics.versions[0]; version <= createTopics.versions[1]; version++) {
      const name = `made-${version}`;
      const made = await callerOf(version).ask(createTopics, version, { topics: [plain(name)], timeoutMs: 5000, validateOnly: false });
      expect(made.topics).toMatchObject([{ name, errorCode: 0, errorMessage: null }]);
      if (version >= 5) expect(made.topics).toMatchObject([{ numPartitions: 2, replicationFactor: 3 }]);
      expect(made.topics[0]?.topicId === NO_UUID).toBe(version < 7);
    }
    for (let version = deleteTopics.versions[0]; version <= deleteTopics.versions[1]; version++) {
      const name = `made-${version + 1}`;
      const asked = version < 6 ? { topicNames: [name] } : { topics: [{ name, topicId: NO_UUID }] };
      const gone = await callerOf(version).ask(deleteTopics, version, { ...asked, timeoutMs: 5000 });
      expect(gone.responses).toMatchObject([{ name, errorCode: 0, errorMessage: null }]);
    }
    expect(await namesOf()).toEqual([]);
  });

  test('a refused topic does not affect the others, and a topic that is named twice is not created', async () => {
    const topics = [plain('orders'), plain('twice'), plain('a b'), plain('twice')];
    const { topics: made } = await callerOf(1).ask(createTopics, 7, { topics, timeoutMs: 5000, validateOnly: false });
    expect(made.map(({ name, errorCode }) => [name, errorCode])).toEqual([
      ['orders', 0],
      ['twice', INVALID_REQUEST],
      ['a b', 17],
    ]);
    const again = await callerOf(2).ask(createTopics, 7, { topics: [plain('orders')], timeoutMs: 5000, validateOnly: true });
    expect(again.topics).toMatchObject([{ errorCode: TOPIC_ALREADY_EXISTS, errorMessage: expect.stringContaining('orders') }]);
    expect(await namesOf()).toEqual(['orders']);
  });

  test('a topic can be deleted by id, and ambiguous requests are refused', async () => {
    const { topics: made } = await callerOf(1).ask(createTopics, 7, { topics: [plain('by-id')], timeoutMs: 5000, validateOnly: false });
    const topicId = made[0]?.topicId ?? '';
    const asked = async (topics: readonly { readonly name: string | null; readonly topicId: string }[]) =>
      (await callerOf(2).ask(deleteTopics, 6, { topics, timeoutMs: 5000 })).responses.map(({ name, errorCode }) => [name, errorCode]);
    expect(await asked([{ name: 'by-id', topicId }])).toEqual([['by-id', INVALID_REQUEST]]);
    expect(await asked([{ name: null, topicId: NO_UUID }])).toEqual([[null, INVALID_REQUEST]]);
    expect(
      await asked([
        { name: null, topicId },
        { name: null, topicId },
      ]),
    ).toEqual([[null, INVALID_REQUEST]]);
    expect(await asked([{ name: null, topicId }])).toEqual([['by-id', 0]]);
    expect(await asked([{ name: null, topicId }])).toEqual([[null, 100]]);
    expect(await asked([{ name: 'never', topicId: NO_UUID }])).toEqual([['never', 3]]);
  });
});

test('a topic with three replicas can be created and written while one of three brokers is down, which gets its replicas later', async () => {
  await using three = await SimWorld.start();
  const { admin } = three.client;
  three.cluster.kill(3);
  await three.cluster.time.run(6_000);
  const topic = await three.createTopic('chosen');
  expect(await three.send(topic, 'first')).toEqual([0]);
  const asked = await KafkaCaller.connect(three, 1);
  const given = (name: string, brokerIds: number[]) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    configs: [],
    assignments: [{ partitionIndex: 0, brokerIds }],
  });
  const topics = [given('given', [3, 1, 2]), given('no-majority', [1, 3])];
  const created = await asked.ask(createTopics, 7, { topics, timeoutMs: 10_000, validateOnly: false });
  expect(created.topics.map(({ errorCode }) => errorCode)).toEqual([0, 39]);
  await three.refused(admin.createTopic({ name: 'wide', replicas: 4 }), 'INVALID_REPLICATION_FACTOR', /2 live brokers/);

  await three.settle(three.cluster.start(3));
  await three.cluster.time.run(10_000);
  for (const name of ['chosen', 'given'])
    expect([...(await three.settle(admin.describeTopic(name))).partitions[0]!.inSync].sort()).toEqual([1, 2, 3]);
});
