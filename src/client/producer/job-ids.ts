/** Chooses the partition of a record with a job id. Duplicates must go to the same partition, because only that one can recognise them. */
import { isSameBytes } from '../../base/bytes.ts';
import { FlotillaError } from '../../base/errors.ts';
import { jobIdOf } from '../../record/job-id.ts';
import { partitionForKey } from '../../record/partitioner.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { EncodedRecord } from '../topics/records.ts';

/** Whether the record has a job id although no broker has reported support for job ids. A broker of an earlier release would ignore it. */
export function hasUnsupportedId({ headers }: EncodedRecord, metadata: MetadataCache): boolean {
  return !metadata.hasJobIds && jobIdOf(headers) !== undefined;
}

/**
 * Returns the partition of a record that has a job id and no key, and undefined for any other.
 * @throws FlotillaError UNSUPPORTED_VERSION
 */
export function partitionOfJob({ metadata, observer }: Cluster, topic: string, record: EncodedRecord, count: number): number | undefined {
  const id = jobIdOf(record.headers);
  if (id === undefined) return undefined;
  if (!metadata.hasJobIds) {
    const remedy = 'When all brokers are upgraded, raise it with flotilla feature upgrade.';
    throw new FlotillaError('UNSUPPORTED_VERSION', `Job ids need feature level 14. ${remedy}`);
  }
  if (record.key === null) return record.partition ?? partitionForKey(id, count);
  if (count > 1 && !isSameBytes(record.key, id)) {
    const advice = `The key picks a job's partition in ${topic}. Send a jobId with the same key each time, or the job may run twice.`;
    observer.warnOnce('job-id.keyed', { advice });
  }
  return undefined;
}
