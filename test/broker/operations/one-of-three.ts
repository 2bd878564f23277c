import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import type { ClusterContext, OtherBrokers } from '../../../src/broker/operations/other-brokers.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { applyRecords, emptyImage } from '../../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { formed, topicRecord } from '../../metadata/arbitrary.ts';
import { topicId } from '../fake-replica.ts';
import { contextOf } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';

export const call: Call = {
  caller: { principal: ANONYMOUS, host: 'test', clientId: '', listener: 'external' },
  signal: undefined,
  timeoutMs: 0,
  forwarded: false,
};
export const forwarded: Call = { ...call, forwarded: true };

export const id = (broker: number) => broker as BrokerId;

/** The parts that a test supplies for a partition that this broker leads. */
export type LedHere = { readonly partition: number } & Partial<Record<keyof Partition, unknown>>;

/** Broker 1 of three. `orders` has a partition for each item of `leaders`, with replicas on all brokers. 0 means no leader. */
export function oneOfThree(leaders: readonly number[], here: readonly LedHere[] = [], answers: Partial<OtherBrokers> = {}) {
  const environment = new ManualEnvironment();
  const metadata = new MetadataStore();
  const change = (...records: MetadataRecord[]) => metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, records));
  const { image } = applyRecords(emptyImage, 1, formed);
  const replicas = leaders.map(() => [0, 1, 2]);
  change(...formed, { ...topicRecord(image, 1, replicas), topicId, name: 'orders', configs: new Map() });
  const lead = (partition: number, leader: number, leaderEpoch = 1) =>
    change({ type: 'partitionLeader', topicId, partition, leader: id(leader), leaderEpoch });
  for (const [partition, leader] of leaders.entries()) if (leader > 0) lead(partition, leader);
  const context = contextOf([], environment);
  const find = (_: unknown, number: number) => {
    const found = here.find(({ partition }) => partition === number);
    if (found === undefined) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'not here');
    return { topic: 'orders', isLeader: true, log: {}, ...found };
  };
  const get = (topic: unknown, number: number) => (here.some(({ partition }) => partition === number) ? find(topic, number) : undefined);
  const partitions = { ...context.partitions, find, get, newerLeader: () => undefined };
  const cluster: ClusterContext = { broker: { ...context, metadata, partitions } as never, others: answers as OtherBrokers };
  return { ...cluster, environment, metadata, change, lead };
}
