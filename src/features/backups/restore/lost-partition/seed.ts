/**
 * The log with which a partition is restored in a running cluster, after all its replicas were lost (ADR 13):
 *
 *   the backup's records | batches without records, over the lost offsets | markers of open transactions | new records
 *
 * The lost offsets were already given out. Empty batches cover them, so that replication, uploads and backups see a contiguous log.
 */
import { must } from '../../../../base/assert.ts';
import { OFFSETS_TOPIC } from '../../../../base/internal-topics.ts';
import type { PartitionImage, TopicImage } from '../../../../metadata/image.ts';
import { encodeCheckpoint } from '../../../../rsm/checkpoint.ts';
import type { LogSeed } from '../../../../storage/snapshot/seed.ts';
import { restoreGroupsImage } from '../coordinators.ts';
import { encodeGroupsAt, seedWithoutRecords } from '../empty-log.ts';
import { RestoredLogEnd } from '../log-end.ts';
import { type SeedContext, seedWithRecords } from '../log-seed.ts';

/** Reads the log for the partition's newest recovery, from the backup that the recovery names. @throws The errors of Bucket. */
export async function readLostPartitionSeed(context: SeedContext, topic: TopicImage, partition: PartitionImage): Promise<LogSeed> {
  const { backup, commits, crc32c, signal } = context;
  const { leaderEpoch: term, atMs, restart } = must(partition.recoveries.at(-1), 'a restored partition has a recovery');
  const { startOffset, queueGroups, backup: source } = must(restart, 'the recovery is a restart');
  const { topicId, origin } = must(source, 'the restart has a backup');
  const id = { topicId, partition: partition.partition };
  if (topic.name === OFFSETS_TOPIC) {
    const state = encodeGroupsAt(await restoreGroupsImage(context, id, atMs, signal), startOffset, atMs);
    return seedWithoutRecords(term, 0, (index) => encodeCheckpoint(index, state));
  }

  const stored = must(await backup.partition(id, signal), 'the backup has the partition');
  const end = new RestoredLogEnd(stored, await backup.state(stored, signal), term);
  const markerCount = end.producers.transactions?.openTransactions().length ?? 0;
  end.skipTo(startOffset - markerCount, crc32c);
  end.endTransactions(commits, crc32c);
  end.startQueues(queueGroups, topic.partitions.length);
  // Forget all producers. Running ones have moved past the sequences in the backup, so the log would refuse their next batches.
  return seedWithRecords(context, stored, end, { term, origin, firstProducerId: Number.POSITIVE_INFINITY });
}
