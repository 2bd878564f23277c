/** Asks a cluster for a backup. */
import { create } from '@bufbuild/protobuf';
import { Backups, CreateBackupRequestSchema } from '../../gen/flotilla/v1/backup_pb.ts';
import { type CallOptions, clock, DEFAULT_CALL_TIMEOUT_MS, fromWire, isInDoubt, withRetries } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchMetadata } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';

const MAX_TIMEOUT_MS = 2 ** 31 - 1;

export interface CreateBackupOptions extends CallOptions {
  /** Uploads again all that earlier backups have, except for the segments of the remote tier. Default: false. */
  readonly full?: boolean | undefined;
}

export interface CreatedBackup {
  readonly clusterId: string;
  readonly id: string;
  /** The backup has all that was committed before this time, in milliseconds since the epoch, except in its stale partitions. */
  readonly timeMs: number;
  /** The number of partitions that could not be captured. */
  readonly staleCount: number;
  /** Those of them that the caller may describe. */
  readonly stale: readonly StaleBackupPartition[];
}

export interface StaleBackupPartition {
  readonly topic: string;
  readonly partition: number;
  /** When it was last captured, in milliseconds since the epoch. If it is absent, the time of the first backup that lacked it. */
  readonly sinceMs: number;
  /** Whether the backup has nothing of it. */
  readonly isAbsent: boolean;
  readonly reason: string;
}

export async function createBackup(cluster: Cluster, options: CreateBackupOptions): Promise<CreatedBackup> {
  const left = clock(cluster, options);
  // One attempt gets all the time, so it must go to a broker that has just answered.
  await fetchMetadata(cluster, [NO_TOPIC], left());
  const { error, clusterId, id, timeMs, staleCount, stale } = await withRetries(cluster, left(), async (address, _attemptMs, signal) => {
    const timeoutMs = Math.min(MAX_TIMEOUT_MS, Math.ceil(left().timeoutMs ?? DEFAULT_CALL_TIMEOUT_MS));
    const request = create(CreateBackupRequestSchema, { timeoutMs, full: options.full ?? false });
    const response = await cluster.channels.get(address).unary(Backups.method.createBackup, request, { timeoutMs, signal });
    // The controller has retried all other failures itself.
    if (response.error !== undefined && isInDoubt(fromWire(response.error))) throw fromWire(response.error);
    return response;
  });
  if (error !== undefined) throw fromWire(error);
  return {
    clusterId,
    id,
    timeMs: Number(timeMs),
    staleCount,
    stale: stale.map(({ topic, partition, sinceMs, isAbsent, reason }) => ({
      topic,
      partition,
      sinceMs: Number(sinceMs),
      isAbsent,
      reason,
    })),
  };
}
