/** Opens a replica that is assigned to this broker: its log, the state derived from the log, and the partition that clients see. */
import { must } from '../../base/assert.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { GroupKey, ReplicaId } from '../../base/ids.ts';
import { isInternal } from '../../base/internal-topics.ts';
import type { Configuration, Member } from '../../entry/types.ts';
import type { PartitionImage, TopicImage } from '../../metadata/image.ts';
import type { RaftHost, ReplicaOptions } from '../../raft/types.ts';
import type { CompressionTable } from '../../record/compression.ts';
import type { Crc32c } from '../../record/types.ts';
import { logSettingsOf, type TopicConfig } from '../config/topic-config.ts';
import { type HostedMachine, ownerOf } from './machine-owner.ts';
import { MachinePartition } from './machine-partition.ts';
import { Partition, type PartitionOptions } from './partition.ts';
import type { TotalsByTopic } from './topic-totals.ts';

/** The maximum number of attempts to read producer state from a damaged log. */
const MAX_RESTORES = 5;

/** The dependencies that all partitions of a broker share. */
export interface OpenPartitionOptions {
  readonly host: RaftHost;
  readonly environment: Environment;
  readonly crc32c: Crc32c;
  readonly compression: CompressionTable;
  /** Checks the free disk space. @throws STORAGE_ERROR while this broker's disk has no room for records. */
  readonly checkRoom: () => void;
  readonly clock?: PartitionOptions['clock'];
  readonly hotKeys?: PartitionOptions['hotKeys'];
  readonly remote?: PartitionOptions['remote'];
  /** Returns the state machine that uses the replica's log, or undefined if the log holds records. */
  readonly machineOf?: (topic: string, partition: number) => Promise<HostedMachine | undefined>;
}

/** Observers of partition events. */
export interface PartitionObservers {
  readonly totals: TotalsByTopic;
  readonly leadershipChanged: (partition: Partition) => void;
  readonly elected: () => void;
}

/** A replica that the metadata assigns to this broker, with its Raft group and its topic's settings. */
export interface ReplicaToOpen {
  readonly group: GroupKey;
  readonly replicaId: ReplicaId;
  readonly topic: TopicImage;
  readonly partition: PartitionImage;
  readonly config: TopicConfig;
  /** True if the assignment comes from current metadata, and not from a replay of old records. See Storage.openLog. */
  readonly latest: boolean;
}

/**
 * Opens the replica in the Raft host, and restores its producer state.
 * @throws STORAGE_ERROR if the local data cannot be proved intact or cannot be read
 */
export async function openPartition(
  options: OpenPartitionOptions,
  { totals, leadershipChanged, elected }: PartitionObservers,
  { group, replicaId, topic, partition, config, latest }: ReplicaToOpen,
  untilTurn: ReplicaOptions['untilTurn'],
): Promise<Partition> {
  const { host, environment, clock, crc32c, compression, checkRoom, hotKeys, remote } = options;
  const name = { topicId: topic.topicId, topic: topic.name, partition: partition.partition };
  const machine = await options.machineOf?.(name.topic, name.partition);
  const shared = { ...name, config, environment, clock, crc32c, compression, checkRoom, hotKeys, remote, leadershipChanged, elected };
  const [preferred] = partition.replicas;
  const isPreferred = preferred?.replicaId === replicaId;
  let opened: Partition | undefined;
  await host.open({
    group,
    replicaId,
    configuration: configurationOf(partition),
    settings: { ...logSettingsOf(config), stateAlone: machine !== undefined },
    latest,
    internal: isInternal(topic.name),
    // The preferred replica campaigns at once. That is harmless if the group has a leader: it refuses the pre-vote, and learns that this
    // replica is back.
    campaign: isPreferred,
    firstLeader: isPreferred || partition.leader !== undefined ? undefined : preferred?.brokerId,
    untilTurn,
    owner: (replica) => {
      const all = { ...shared, totals: totals.of(name.topic) };
      opened = machine === undefined ? new Partition(replica, all) : new MachinePartition(replica, all, machine.records);
      return ownerOf(opened, machine);
    },
  });
  const partitionHere = must(opened, 'a replica that has its owner');
  try {
    await restore(partitionHere, host);
  } catch (error) {
    await machine?.close();
    // If it stayed open, the replica would vote and could be elected, although it cannot serve clients.
    await host.close(group);
    throw error;
  }
  return partitionHere;
}

/** Restores the producer state. If the log is damaged, waits for its repair and tries again, unless a snapshot has restored the state. */
async function restore({ state, replica }: Partition, host: RaftHost): Promise<void> {
  for (let tries = 1; state.producers === undefined; tries++) {
    try {
      return await state.restore();
    } catch (error) {
      const again = isDamaged(error) && tries < MAX_RESTORES && (await host.untilRepaired(replica.group));
      if (!again) throw error;
    }
  }
}

/** Whether the error reports damaged data on disk, which a retry does not fix. */
export function isDamaged(error: unknown): boolean {
  return error instanceof FlotillaError && error.code === 'STORAGE_ERROR';
}

const NONE: readonly Member[] = [];

/** Returns the partition's initial Raft configuration. It shares objects with the metadata image, because there are thousands. */
function configurationOf(partition: PartitionImage): Configuration {
  return { voters: partition.replicas, outgoing: NONE, learners: NONE };
}
