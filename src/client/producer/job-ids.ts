/** Chooses the partition of a record with a job id. Duplicates must go to the same partition, because only that one can recognise them. */
import { isSameBytes } from '../../base/bytes.ts';
import { jobIdOf } from '../../record/job-id.ts';
import { partitionForKey } from '../../record/partitioner.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { EncodedRecord } from '../topics/records.ts';

/** Returns the partition of a record that has a job id and no key, and undefined for any other. */
export function partitionOfJob({ observer }: Cluster, topic: string, record: EncodedRecord, count: number): number | undefined {
  const id = jobIdOf(record.headers);
  if (id === undefined) return undefined;
  if (record.key === null) return record.partition ?? partitionForKey(id, count);
  if (count > 1 && !isSameBytes(record.key, id)) {
    const advice = `The key picks a job's partition in ${topic}. Send a jobId with the same key each time, or the job may run twice.`;
    observer.warnOnce('job-id.keyed', { advice });
  }
  return undefined;
}
