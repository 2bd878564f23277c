/** Tests brokers that have a client listener in addition to the inter-broker listener. */
import { create } from '@bufbuild/protobuf';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { Client } from '../../src/client/client.ts';
import {
  BrokerHeartbeatRequestSchema,
  Controller,
  FollowMetadataRequestSchema,
  RegisterBrokerRequestSchema,
  ReportReplicasRequestSchema,
} from '../../src/gen/flotilla/v1/controller_pb.ts';
import { IdentifyRequestSchema, Raft } from '../../src/gen/flotilla/v1/raft_pb.ts';
import type { RpcChannel } from '../../src/rpc/types.ts';
import { SimCluster } from '../../src/testing/world/cluster.ts';

let cluster: SimCluster;
let client: Client;
let outside: RpcChannel;
const { signal } = new AbortController();
const settle = <T>(promise: Promise<T>) => cluster.time.settle(promise, 60_000);
const clients = () => cluster.bootstrap.split(',');

beforeEach(async () => {
  cluster = new SimCluster({ seed: 3, brokers: 4, clientListener: true, settings: { 'flotilla.wal.file.bytes': '1MiB' } });
  // The last broker knows only the client addresses.
  const joins = {
    'controller.quorum.voters': '',
    'controller.quorum.bootstrap.servers': clients().slice(0, 3).join(),
    'process.roles': 'broker',
  };
  Object.assign(cluster.machine(4), { settings: () => joins });
  for (const id of [1, 2, 3]) await settle(cluster.start(id));
  for (const id of [1, 2, 3]) await settle(cluster.machine(id).broker!.ready(signal));
  client = await settle(Client.open(cluster.client('client'), { bootstrap: cluster.bootstrap }));
  outside = cluster.client('stranger').connect(clients()[0]!);
});
afterEach(() => {
  outside.close();
  for (const { id } of cluster.machines) cluster.kill(id);
});

const clusterId = () => cluster.machine(1).broker!.metadata!.clusterId;

it('a client listener serves clients, and gives them the client addresses', async () => {
  await settle(client.admin.createTopic({ name: 'orders', partitions: 3, replicas: 3 }));
  await settle(client.producer().send('orders', { value: '1' }));
  const { brokers } = await settle(client.admin.describeCluster());
  expect(brokers.map(({ address }) => address).sort()).toEqual(clients().slice(0, 3));
});

it('a client listener refuses Raft streams, and names the listener that serves them', async () => {
  const ended = (method: typeof Raft.method.exchange) =>
    new Promise((resolve) => {
      outside.stream(method, { message() {}, closed: resolve, drained() {} }, {});
    });
  for (const method of [Raft.method.exchange, Raft.method.heartbeats, Raft.method.bulk]) {
    const error = await settle(ended(method as typeof Raft.method.exchange));
    expect(error).toMatchObject({ code: 'UNSUPPORTED_VERSION', message: expect.stringMatching(/OUTSIDE is for clients.* has on CLIENT/) });
  }
  expect(await settle(outside.unary(Raft.method.identify, create(IdentifyRequestSchema), { timeoutMs: 1_000 }))).toMatchObject({
    brokerId: 1,
  });
});

it('a client listener refuses controller calls, and returns the controller’s inter-broker address', async () => {
  const options = { timeoutMs: 1_000 };
  const answers = await settle(
    Promise.all([
      outside.unary(
        Controller.method.registerBroker,
        create(RegisterBrokerRequestSchema, { brokerId: 9, clusterId: clusterId() }),
        options,
      ),
      outside.unary(Controller.method.brokerHeartbeat, create(BrokerHeartbeatRequestSchema, { brokerId: 1 }), options),
      outside.unary(Controller.method.reportReplicas, create(ReportReplicasRequestSchema, { brokerId: 1 }), options),
    ]),
  );
  for (const { error } of answers) {
    expect(FlotillaError.fromNumber(error!.code, error!.message).code).toBe('NOT_CONTROLLER');
    expect(error).toMatchObject({
      message: expect.stringContaining('for clients'),
      leader: { address: expect.stringMatching(/^broker-\d:9000$/) },
    });
  }
  let told = 0;
  const followed = new Promise((resolve) => {
    const receiver = { message: () => void told++, closed: resolve, drained() {} };
    outside
      .stream(Controller.method.followMetadata, receiver, {})
      .send(create(FollowMetadataRequestSchema, { fromIndex: 1n, brokerId: 9, clusterId: clusterId() }));
  });
  expect([await settle(followed), told]).toEqual([undefined, 1]);
});

it('a broker that knows only the client addresses can join the cluster', async () => {
  await settle(cluster.start(4));
  await settle(cluster.machine(4).broker!.ready(signal));
  await settle(client.admin.createTopic({ name: 'wide', partitions: 1, replicas: 4 }));
  await settle(client.producer({ acks: 'quorum' }).send('wide', { value: '1' }));
  // The broker joins again, now that the cluster knows it.
  cluster.kill(4);
  await settle(cluster.start(4));
  await settle(cluster.machine(4).broker!.ready(signal));
});
