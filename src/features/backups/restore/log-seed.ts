/**
 * Reads the seed of a restored partition: the content that its log begins with. The seed depends only on the backup and on the topic's
 * source in the metadata, so all replicas build the same log.
 */
import { concat } from '../../../base/bytes.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { ProducerState } from '../../../broker/partition/producer-state.ts';
import { decodeManifest, encodeManifest } from '../../../bucket/manifest.ts';
import { CONFIGS_TOPIC } from '../../../contracts/connect-state.ts';
import { TERM_MARGIN } from '../../../controller/partition-recovery.ts';
import { groupsMachine } from '../../../coordinator/group/state/machine.ts';
import { transactionsMachine } from '../../../coordinator/transaction/machine.ts';
import type { TopicSource } from '../../../metadata/restores.ts';
import { encodeCheckpoint } from '../../../rsm/checkpoint.ts';
import type { LogSeed } from '../../../storage/snapshot/seed.ts';
import { backupPartitionKey, type PartitionId } from '../backup/format.ts';
import type { StoredBackup, StoredPartition } from '../backup/stored-backup.ts';
import type { OpenedBackup } from './backup-cache.ts';
import { type RecordCodecs, readConnectors, stopConnectors } from './connectors.ts';
import { restoreGroupsImage, restoreTransactionsImage } from './coordinators.ts';
import { emptyTopicSeed, seedWithoutRecords } from './empty-log.ts';
import { RestoredLogEnd } from './log-end.ts';

export interface SeedContext extends OpenedBackup, RecordCodecs {
  readonly signal: AbortSignal;
}

/** @throws The errors of Bucket. */
export async function readSeed(context: SeedContext, source: TopicSource, partition: number): Promise<LogSeed> {
  const { backup, signal, crc32c } = context;
  const id = { topicId: source.topicId, partition };
  const term = firstTermOf(backup, id);
  const machineState = await restoreCoordinatorState(context, source, id);
  if (machineState !== undefined) return seedWithoutRecords(term, 0, (index) => encodeCheckpoint(index, machineState));
  const excluded = backup.excluded.get(source.topicId);
  if (excluded !== undefined) {
    const start = { startOffset: excluded.endOffsets[partition] ?? 0, queueGroups: excluded.queueGroups };
    return emptyTopicSeed(term, start, source.partitions);
  }
  const stored = await backup.partition(id, signal);
  if (stored === undefined) return seedWithoutRecords(term, 0, () => new ProducerState(0).encode(0));
  const end = await readEnd(context, stored);
  if (source.isWithoutQueues) end.dropQueues();
  if (source.name === CONFIGS_TOPIC) {
    const connectors = await readConnectors(backup.batches(stored, signal), end, context);
    stopConnectors(connectors, end, source.atMs, crc32c);
  }
  return seedWithRecords(context, stored, end, { term, origin: source.origin, firstProducerId: source.firstProducerId });
}

/**
 * Returns a log that has the backup's records, followed by the batches of `end` in the new `term`. `origin` is the backup's store. The log
 * forgets the producers whose ids are below `firstProducerId`.
 */
export function seedWithRecords(
  context: SeedContext,
  stored: StoredPartition,
  end: RestoredLogEnd,
  { term, origin, firstProducerId }: Pick<TopicSource, 'origin' | 'firstProducerId'> & { readonly term: number },
): LogSeed {
  const { logStartOffset, localFrom, cleanedTo, remote } = stored;
  return {
    terms: [...stored.terms, { term, offset: stored.nextOffset }],
    logStartOffset,
    localFrom,
    cleanedTo,
    nextOffset: end.producers.nextOffset,
    remote: remote && encodeManifest({ ...decodeManifest(remote, origin), localStartOffset: localFrom }),
    batches: readSeedBatches(context, stored, end),
    state: () => end.state(firstProducerId),
  };
}

/** Reads a partition's state, and ends its open transactions. @throws The errors of Bucket. */
export async function readEnd({ backup, commits, crc32c, signal }: SeedContext, stored: StoredPartition): Promise<RestoredLogEnd> {
  const end = new RestoredLogEnd(stored, await backup.state(stored, signal), firstTermOf(backup, stored));
  end.endTransactions(commits, crc32c);
  return end;
}

/**
 * Returns the first term of a restored partition. It is well above the backup's, because clients may have seen later terms, and would
 * ignore a leader with a lower one.
 */
function firstTermOf({ image, entries }: StoredBackup, id: PartitionId): number {
  const reported = image.topics.get(id.topicId)?.partitions[id.partition]?.leaderEpoch ?? 0;
  return Math.max(reported, entries.get(backupPartitionKey(id))?.term ?? 0) + TERM_MARGIN;
}

/** Returns the encoded state of a restored coordinator's partition, or undefined for an ordinary topic. */
async function restoreCoordinatorState(context: SeedContext, source: TopicSource, id: PartitionId): Promise<Uint8Array | undefined> {
  const { signal } = context;
  if (source.name === OFFSETS_TOPIC) return groupsMachine.encodeState(await restoreGroupsImage(context, id, source.atMs, signal));
  if (source.name === TRANSACTIONS_TOPIC)
    return transactionsMachine.encodeState(await restoreTransactionsImage(context, id, source, signal));
  return undefined;
}

async function* readSeedBatches({ backup, signal }: SeedContext, stored: StoredPartition, end: RestoredLogEnd): AsyncGenerator<Uint8Array> {
  for await (const { bytes } of backup.batches(stored, signal)) yield bytes;
  if (end.batches.length > 0) yield concat(end.batches);
}
