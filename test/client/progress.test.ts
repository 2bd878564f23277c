/** Tests that a long-lived client gets on with every partition, whatever it has cached or waited for before. The brokers are fakes. */
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import type { Client } from '../../src/client/client.ts';
import { Admin } from '../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../src/gen/flotilla/v1/data_pb.ts';
import type { Connect } from '../../src/rpc/types.ts';
import { FakeCluster, type FakePartition } from './fake-cluster.ts';
import { ScriptedBrokers } from './scripted-brokers.ts';

let cluster: FakeCluster;
let client: Client;
let logged: string[];
beforeEach(async () => {
  cluster = new FakeCluster();
  logged = [];
  const keep = (event: string, fields?: Readonly<Record<string, unknown>>) => void logged.push(`${event}: ${fields?.['advice'] ?? ''}`);
  client = await cluster.client({ logger: { debug() {}, info: keep, warn: keep, error: keep } });
});

/** Creates the topic `t` with all leaders on broker 1. */
function ledByOne(count: number): FakePartition[] {
  const partitions = cluster.createTopic('t', count);
  for (const partition of partitions) partition.leader = 1;
  return partitions;
}

describe('a producer', () => {
  it('sends to the new leader what was waiting its turn at the old one, which falls silent', async () => {
    const partitions = ledByOne(20);
    const producer = client.producer();
    const sendToAll = (value: string) => Promise.all(partitions.map(({ partition }) => producer.send('t', { partition, value })));
    await cluster.settle(sendToAll('a'));
    cluster.commitMs = undefined;
    const inFlight = sendToAll('b');
    await cluster.time.run(50);
    const lingering = sendToAll('c');
    cluster.commitMs = 1;
    for (const partition of partitions.slice(0, 10)) partition.moveTo(2);
    cluster.brokers[0]!.mute = true;
    for (const partition of partitions.slice(10)) partition.moveTo(2);
    await cluster.settle(Promise.all([inFlight, lingering]), 5_000);
    await cluster.settle(sendToAll('d'), 100);
    for (const partition of partitions) expect(partition.values().join('')).toBe('abcd');
  });

  it('takes an idle partition to its new leader without trying the silent old one', async () => {
    const [busy, idle] = ledByOne(2);
    const producer = client.producer();
    await cluster.settle(producer.send('t', { partition: 0, value: 'a' }));
    cluster.brokers[0]!.mute = true;
    for (const partition of [busy, idle]) partition?.moveTo(2);
    await cluster.settle(client.admin.listOffsets([{ topic: 't', partition: 0, at: 'end' }]));
    await cluster.time.run(20_000);
    await cluster.settle(client.consumer({ topics: ['t'] }).pause('t'));
    await cluster.settle(producer.send('t', { partition: 1, value: 'b' }), 100);
    expect(cluster.brokers[0]?.produced).toBe(1);
  });

  it('resends a batch that the broker never answers, while it answers for other partitions', async () => {
    const [forgotten] = ledByOne(2);
    const producer = client.producer({ requestTimeoutMs: 1_000 });
    let losses = 1;
    cluster.brokers[0]!.fault = ({ partition }) => (partition === 0 && losses-- > 0 ? 'lost' : 'none');
    let offset: number | undefined;
    void producer.send('t', { partition: 0, value: 'a' }).then((sent) => (offset = sent.offset));
    for (let round = 0; round < 25; round++) {
      await cluster.settle(producer.send('t', { partition: 1, value: 'x' }));
      await cluster.time.run(200);
    }
    expect([offset, forgotten?.values()]).toEqual([0, ['a']]);
  });

  it('opens another stream after one that ended as it was opened', async () => {
    ledByOne(1);
    const real = cluster.network.connectFrom('other', cluster.clientEnvironment);
    let refusals = 1;
    const connect: Connect = (address) => {
      const channel = real(address);
      return {
        address,
        unary: channel.unary.bind(channel),
        close: () => channel.close(),
        stream: (method, receiver, options) => {
          if (refusals-- <= 0) return channel.stream(method, receiver, options);
          receiver.closed(new FlotillaError('NETWORK_EXCEPTION', `${address} refused the connection`));
          return { send: () => true, end() {}, cancel() {} };
        },
      };
    };
    const producer = (await cluster.client({}, { connect })).producer();
    expect(await cluster.settle(producer.send('t', { value: 'a' }), 1_000)).toMatchObject({ offset: 0 });
  });

  it('writes to a partition that was added since it last looked, in order', async () => {
    cluster.createTopic('t', 1);
    const producer = client.producer();
    await cluster.settle(producer.send('t', { value: 'a' }));
    const [, added] = cluster.growTopic('t', 2);
    const sends = [1, 7, 1].map((partition, at) => producer.send('t', { partition, value: `${at}` }));
    const results = await cluster.settle(Promise.allSettled(sends), 1_000);
    expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'UNKNOWN_TOPIC_OR_PARTITION' } }, { status: 'fulfilled' }]);
    expect(added?.values()).toEqual(['0', '2']);
  });

  it.each([
    ['refuses', 'refused before.'],
    ['is silent', 'The leader does not respond.'],
  ])('warns while the leader %s, and says when that is over', async (how, reason) => {
    ledByOne(1);
    const broker = cluster.brokers[0]!;
    broker.mute = how === 'is silent';
    broker.fault = () => 'error-before';
    const sent = client.producer().send('t', { value: 'a' });
    await cluster.time.run(4_000);
    expect(logged).toEqual([]);
    await cluster.time.run(3_000);
    expect(logged).toEqual([`operation.stalled: Still retrying after 5 s: writing to t-0. Last error: ${reason}`]);
    broker.mute = false;
    broker.fault = () => 'none';
    await cluster.settle(sent);
    await cluster.time.run(1_000);
    expect(logged.slice(1)).toEqual(['operation.resumed: ']);
  });

  it.each(['producer', 'client'])('logs its undelivered records if nobody awaits the close of the %s', async (what) => {
    const producer = client.producer();
    producer.enqueue('missing', { value: 'a' });
    // The test run fails on an unhandled rejection.
    void (what === 'producer' ? producer : client).close();
    await cluster.time.run(20_000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(logged).toEqual(['records.undelivered: ']);
  });
});

describe('a client that has been idle', () => {
  beforeEach(async () => {
    cluster.createTopic('t', 1);
    await cluster.settle(client.admin.listOffsets([{ topic: 't', partition: 0, at: 'end' }]));
    cluster.growTopic('t', 2);
    await cluster.settle((await cluster.client()).producer().send('t', { partition: 1, value: 'new' }));
    await cluster.time.run(2_000);
  });

  it('finds the offsets of a new partition', async () => {
    expect(await cluster.settle(client.admin.listOffsets([{ topic: 't', partition: 1, at: 'end' }]))).toEqual([1]);
  });

  it('includes a new partition when it reads a topic to its end', async () => {
    const consumer = client.consumer({ topics: ['t'], from: 'beginning', until: 'end' });
    expect(await cluster.settle(consumer[Symbol.asyncIterator]().next())).toMatchObject({ value: { partition: 1 } });
  });
});

describe('with scripted brokers', () => {
  const never = new Promise<never>(() => {});
  let brokers: ScriptedBrokers;
  let led: { leader: number; leaderEpoch: number };
  /** The cluster that each broker belongs to. */
  let clusters: string[];
  beforeEach(async () => {
    brokers = new ScriptedBrokers();
    led = { leader: 1, leaderEpoch: 1 };
    clusters = ['old', 'old', 'old'];
    brokers.answer(Admin.method.metadata, (_request, broker) => ({
      clusterId: clusters[broker - 1],
      brokers: [1, 2, 3].map((brokerId) => ({ brokerId, address: `b${brokerId}:9400` })),
      topics: [{ name: 't', topicId: new Uint8Array(16).fill(1), partitions: [{ partition: 0, ...led, replicas: [1, 2, 3] }] }],
    }));
    brokers.answer(Admin.method.allocateProducerId, { firstProducerId: 1n, count: 1 });
    client = await brokers.client();
  });

  it('an offset query keeps its timeout, and the next one goes to the new leader', async () => {
    brokers.answer(Data.method.listOffsets, (_request, broker) => (broker === led.leader ? { results: [{ offset: 4n }] } : never));
    const ask = () => brokers.settle(client.admin.listOffsets([{ topic: 't', partition: 0, at: 'end' }], { timeoutMs: 1_000 }));
    await ask();
    led = { leader: 2, leaderEpoch: 2 };
    const beforeMs = brokers.time.nowMs;
    await expect(ask()).rejects.toMatchObject({ code: 'REQUEST_TIMED_OUT' });
    expect(brokers.time.nowMs - beforeMs).toBeCloseTo(1_000, -1);
    await brokers.time.run(100);
    expect(await ask()).toEqual([4]);
  });

  it('a call does not go first to the broker that left the last one unanswered', async () => {
    brokers.answer(Admin.method.deleteTopic, (_request, broker) => (broker === 1 ? never : {}));
    const call = () => brokers.settle(client.admin.deleteTopic('t', { timeoutMs: 1_000 }));
    await expect(call()).rejects.toMatchObject({ code: 'REQUEST_TIMED_OUT' });
    await call();
  });

  /** Sends a record whose stream then breaks, and returns its error. */
  async function interrupted(change: () => void): Promise<FlotillaError> {
    const sent = client.producer({ deliveryTimeoutMs: 10_000 }).send('t', { value: 'a' });
    await brokers.time.run(100);
    change();
    brokers.stream(Data.method.produce).breakOff(new Error('reset'));
    return brokers.settle(
      sent.then(
        () => expect.unreachable(),
        (error: FlotillaError) => error,
      ),
    );
  }

  it('a record fails at once if another cluster has taken all the addresses', async () => {
    const error = await interrupted(() => clusters.fill('new'));
    expect(error).toMatchObject({ code: 'INCONSISTENT_CLUSTER_ID', message: expect.stringMatching(/cluster new, not old.*may have been/) });
    expect(brokers.time.nowMs).toBeLessThan(1_000);
  });

  it('a record that times out says that its partition had no leader', async () => {
    const error = await interrupted(() => (led = { leader: 0, leaderEpoch: 2 }));
    expect(error.message).toContain('The last error was: The partition has no leader.');
  });
});
