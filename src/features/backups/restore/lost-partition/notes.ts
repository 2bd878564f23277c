/** Tells an operator how a partition that is restored alone differs from the one that was lost, besides its lost offsets. */
import { must } from '../../../../base/assert.ts';
import { many } from '../../../../base/format-value.ts';
import { OFFSETS_TOPIC } from '../../../../base/internal-topics.ts';
import { ProducerState } from '../../../../broker/partition/producer-state.ts';
import { partitionKey } from '../../../../coordinator/group/state/partition-key.ts';
import { splitSnapshot } from '../../../../queue/snapshot.ts';
import type { PartitionId } from '../../backup/format.ts';
import type { OpenedBackup } from '../backup-cache.ts';

/** Returns the differences as sentences. `id` names the partition in the backup. @throws The errors of Bucket. */
export async function describeDifferences({ backup, commits }: OpenedBackup, id: PartitionId, signal: AbortSignal): Promise<string[]> {
  if (backup.image.topics.get(id.topicId)?.name === OFFSETS_TOPIC)
    return [
      'The groups that it coordinates go back to their offsets in the backup, and read again what they have read since.',
      'Streams and queries may count those records twice. Groups that began after the backup start as new groups do.',
    ];
  const stored = must(await backup.partition(id, signal), 'the backup has the partition');
  const { producers, queues } = splitSnapshot(await backup.state(stored, signal));
  const open = ProducerState.decode(producers, stored.nextOffset).transactions?.openTransactions() ?? [];
  const key = partitionKey(id.topicId, id.partition);
  const undecided = open.filter(({ producerId }) => stored.stale !== undefined || !commits.get(producerId)?.partitions.has(key));
  const notes: string[] = [];
  if (undecided.length > 0) {
    const transactions = many(undecided.length, 'transaction');
    const firstOffset = Math.min(...undecided.map((transaction) => transaction.firstOffset));
    notes.push(
      `The backup does not tell the outcome of ${transactions}, from offset ${firstOffset} on. Those records count as aborted here, even if they were committed in other partitions later.`,
    );
  }
  if (queues !== undefined && queues.groups.size > 0) notes.push('Queues deliver again the jobs that they finished after the backup.');
  if (queues?.schedules !== undefined && queues.schedules.byName.size > 0)
    notes.push("The topic's schedules are those of the backup, and are paused. Check them, and run flotilla schedule resume TOPIC NAME.");
  return notes;
}
