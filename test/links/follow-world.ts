/** Two simulated clusters, for the tests of what follows a link beside the records. */

import { must } from '../../src/base/assert.ts';
import type { CommitInput } from '../../src/broker/operations/groups/groups.ts';
import type { LinkFinding } from '../../src/client/index.ts';
import { partitionKey } from '../../src/coordinator/group/state/partition-key.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { LOGINS } from '../broker/access/closed-cluster.ts';
import { anonymousCall } from '../broker/schemas/registry-requests.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import { TwoClusters, type TwoClustersOptions } from './two-clusters.ts';

export const LINK = 'move';
export const QUICK = {
  'metadata.max.age.ms': 1_000,
  'topic.config.sync.ms': 1_000,
  'consumer.offset.sync.ms': 1_000,
  'acl.sync.ms': 1_000,
  'link.promote.quiet.ms': 500,
};
/** Every sync has had a whole round after this time. */
export const ROUND_MS = 2_500;

const SMALL = { 'flotilla.wal.file.bytes': '1MiB', 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 1 };

/** Default: one broker in each. */
export function startClusters(options: TwoClustersOptions = {}): Promise<TwoClusters> {
  return TwoClusters.start({ brokers: 1, ...options, settings: { ...SMALL, ...options.settings } });
}

/** A cluster with an authorizer. Its SDK client and the links to it are User:ANONYMOUS. */
export function guarded(settings: Readonly<Record<string, string>> = { 'super.users': 'User:ANONYMOUS' }) {
  const listeners = { 'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT,OUTSIDE:PLAINTEXT' };
  return { clientListener: true, settings: { ...LOGINS, ...listeners, 'authorizer.class.name': 'StandardAuthorizer', ...settings } };
}

/** Creates a topic with this many records in each partition. */
export async function fill(world: SimWorld, name: string, partitions: number, records: number): Promise<void> {
  const replicas = Math.min(3, world.cluster.machines.length);
  await world.settle(world.client.admin.createTopic({ name, partitions, replicas }));
  await write(world, name, partitions, records);
}

export async function write(world: SimWorld, topic: string, partitions: number, records: number): Promise<void> {
  const producer = world.client.producer();
  const sent = Array.from({ length: partitions * records }, (_, at) =>
    producer.send(topic, { partition: at % partitions, value: `${at}` }),
  );
  await world.settle(Promise.all(sent));
  await world.settle(producer.close());
}

export function operationsOf({ cluster }: SimWorld, id = cluster.machines.find(({ isUp }) => isUp)?.id ?? 1): Promise<ServedOperations> {
  return must(cluster.machine(id).operations, 'a running broker');
}

export interface Committed {
  readonly offset: number;
  readonly metadata?: string;
  readonly acknowledged?: readonly (readonly [number, number])[];
}

/** Commits as a Kafka client without membership does, with a leader epoch. The keys are such as `orders/0`. */
export async function commit(
  world: SimWorld,
  groupId: string,
  given: Readonly<Record<string, number | Committed>>,
  transaction?: CommitInput['transaction'],
): Promise<void> {
  const any = await operationsOf(world);
  const { brokerId } = await any.groups.findCoordinator(groupId, anonymousCall);
  const offsets = Object.entries(given).map(([place, value]) => {
    const [topic = '', partition] = place.split('/');
    const { offset, metadata = '', acknowledged = [] } = typeof value === 'number' ? { offset: value } : value;
    return {
      key: partitionKey(must(any.broker.metadata.image.topicIds.get(topic), 'a known topic'), Number(partition)),
      offset: BigInt(offset),
      leaderEpoch: 50,
      metadata,
      acknowledged: acknowledged.map(([first, last]) => ({ first: BigInt(first), last: BigInt(last) })),
      rewind: true,
    };
  });
  const { groups } = await operationsOf(world, brokerId);
  const outcomes = await groups.commitOffsets({ groupId, memberId: '', memberEpoch: -1, offsets, transaction }, anonymousCall);
  for (const outcome of outcomes) if ('error' in outcome) throw outcome.error;
}

/** A group's offsets by `orders/0`. Undefined if there is no such group. */
export async function offsetsOf({ client, cluster }: SimWorld, group: string): Promise<Record<string, number> | undefined> {
  const listed = await cluster.time.settle(client.admin.groups.list(), 60_000);
  if (!listed.some((each) => each.group === group)) return undefined;
  const { offsets } = await cluster.time.settle(client.admin.groups.describe(group), 60_000);
  return Object.fromEntries(offsets.map(({ topic, partition, offset }) => [`${topic}/${partition}`, offset]));
}

/** The subjects of each finding, by its severity and kind. */
export function kindsOf({ findings }: { readonly findings: readonly LinkFinding[] }): Record<string, readonly string[]> {
  return Object.fromEntries(findings.map(({ severity, kind, subjects }) => [`${severity} ${kind}`, subjects]));
}

export async function findingsOf(world: SimWorld, link = LINK): Promise<Record<string, readonly string[]>> {
  return kindsOf(await world.settle(world.client.admin.links.describe(link)));
}
