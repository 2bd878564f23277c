/** What this broker has on its disk. Kafka: DescribeLogDirs, asked of each broker itself. */

import type { DiskSpace } from '../../base/environment.ts';
import type { Caller } from '../access/caller.ts';
import type { BrokerContext } from './context.ts';
import type { PartitionName } from './outcomes.ts';

export interface LogDirsContext {
  readonly broker: BrokerContext;
  /** Of the file system; undefined: not known yet. */
  readonly disk: { readonly space: DiskSpace | undefined };
}

export interface LogDir {
  /** The data directory: a broker has one. */
  readonly path: string;
  /** Of its file system; undefined: not known yet. */
  readonly totalBytes: number | undefined;
  readonly usableBytes: number | undefined;
  readonly replicas: readonly (PartitionName & { readonly sizeBytes: number })[];
}

/** `partitions`: only these, those that are here; null: all. Topics that the caller may not describe are left out. Errors: CLUSTER_AUTHORIZATION_FAILED. */
export function describeLogDir({ broker, disk }: LogDirsContext, caller: Caller, partitions: readonly PartitionName[] | null): LogDir {
  const { rights } = broker;
  rights.require(caller, 'describe-log-dirs');
  const asked = partitions && new Set(partitions.map(({ topic, partition }) => `${topic}/${partition}`));
  const here = [...broker.partitions.all()].filter(
    ({ topic, partition }) => asked?.has(`${topic}/${partition}`) !== false && rights.allows(caller, 'describe-topic', topic),
  );
  return {
    path: broker.config.dataDirectory,
    totalBytes: disk.space?.totalBytes,
    usableBytes: disk.space?.freeBytes,
    replicas: here.map(({ topic, partition, replica }) => ({ topic, partition, sizeBytes: replica.log.sizeBytes })),
  };
}
