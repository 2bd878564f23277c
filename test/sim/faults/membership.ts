import { create } from '@bufbuild/protobuf';
import {
  Admin,
  MetadataRequestSchema,
  OperateRequestSchema,
  ReassignPartitionsRequestSchema,
  type TopicMetadata,
} from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { BrokerState } from '../../../src/gen/flotilla/v1/common_pb.ts';
import type { RpcChannel } from '../../../src/rpc/types.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { loggedIn } from '../security.ts';
import type { Fault, Occurrence } from './fault.ts';

const CALL_MS = 5_000;

/** Operator actions on topics and brokers, during other faults. */
export const membershipFaults: readonly Fault[] = [
  {
    name: 'membership',
    about: 'a topic’s replicas move to other brokers, or a move in progress is reversed',
    inflict: (occurrence) => {
      // This may fail, because the contacted broker or the target brokers may be down.
      move(occurrence).catch(() => {});
    },
  },
  {
    name: 'service',
    about: 'a broker is drained or decommissioned (and rejoins as a new broker), or either is cancelled',
    inflict: (occurrence) => {
      changeState(occurrence).catch(() => {});
    },
  },
];

const states = [BrokerState.ACTIVE, BrokerState.DRAINING, BrokerState.DECOMMISSIONING];

async function move({ cluster, random, bite }: Occurrence): Promise<void> {
  await asOperator(cluster, random, async (channel) => {
    const { topics } = await channel.unary(Admin.method.metadata, create(MetadataRequestSchema), { timeoutMs: CALL_MS });
    if (topics.length === 0) return;
    const topic = random.pick(topics);
    const cancel = random.chance(0.2);
    const partitions = topic.partitions
      .filter(() => random.chance(0.7))
      .map(({ partition, replicas }) => ({
        topic: topic.name,
        partition,
        brokers: cancel ? [] : others(cluster.machines, replicas, random),
        cancel,
      }));
    const request = create(ReassignPartitionsRequestSchema, { partitions, timeoutMs: CALL_MS });
    const { error } = await channel.unary(Admin.method.reassignPartitions, request, { timeoutMs: CALL_MS });
    if (error === undefined && partitions.length > 0) bite();
  });
}

async function changeState({ cluster, random, bite }: Occurrence): Promise<void> {
  const { id } = random.pick(cluster.machines);
  const state = random.pick(states);
  // A broker that is forced to leave may have nowhere to move its replicas.
  const force = state === BrokerState.DRAINING && random.chance(0.2);
  await asOperator(cluster, random, async (channel) => {
    if (await setState(channel, id, state, force)) bite();
  });
}

/** Cancels all drains. Until then, leaving brokers may have nowhere to move their replicas. */
export async function undrainAll(cluster: SimCluster, random: SeededRandom): Promise<void> {
  await asOperator(cluster, random, async (channel) => {
    const { brokers } = await channel.unary(Admin.method.metadata, create(MetadataRequestSchema), { timeoutMs: CALL_MS });
    for (const { brokerId, state } of brokers)
      if (state === BrokerState.DRAINING) await setState(channel, brokerId, BrokerState.ACTIVE, false);
  });
}

async function setState(channel: RpcChannel, brokerId: number, state: BrokerState, force: boolean): Promise<boolean> {
  const operation = { case: 'changeBrokerState', value: { brokerId, state, force } } as const;
  const { error } = await channel.unary(Admin.method.operate, create(OperateRequestSchema, { operation, timeoutMs: CALL_MS }), {
    timeoutMs: CALL_MS,
  });
  return error === undefined;
}

export async function asOperator(cluster: SimCluster, random: SeededRandom, work: (channel: RpcChannel) => Promise<void>): Promise<void> {
  const environment = new VirtualEnvironment(cluster.time, random.fork());
  const connect = loggedIn(cluster, 'operator', cluster.network.connectFrom('operator', environment));
  const channel = connect(random.pick(cluster.machines).address);
  try {
    await work(channel);
  } finally {
    channel.close();
  }
}

/** Picks as many brokers as before, so that every group tolerates as many failures as before. */
function others(
  machines: Occurrence['cluster']['machines'],
  replicas: TopicMetadata['partitions'][number]['replicas'],
  random: SeededRandom,
): number[] {
  const rest = machines.map(({ id }) => id);
  return replicas.map(() => rest.splice(random.below(rest.length), 1)[0] as number);
}
