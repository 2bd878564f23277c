/** Builds the service that copies records from another cluster into the mirror partitions that this broker leads. */

import { FlotillaError } from '../../../base/errors.ts';
import type { HostedPartitions } from '../../../broker/assembly/partitions.ts';
import { OFFSETS_AGE_MS } from '../../../broker/maintenance/retention.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import type { Admission, AdmittedBatch } from '../../../broker/operations/produce/admission.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { AdmissionIntake } from './context.ts';
import { MirrorHost } from './host.ts';
import type { OpenSource } from './source.ts';

/** The highest value that max.message.bytes can have. */
const MAX_BATCH_BYTES = 32 << 20;

const withoutSources: OpenSource = () => Promise.reject(new FlotillaError('UNSUPPORTED_VERSION', 'This broker was built without links.'));

/** `promoted` is called when a mirror has become an ordinary partition. */
export function assembleMirrors(
  { broker, diskMonitor: disk }: HostedPartitions,
  openSource: OpenSource | undefined,
  promoted: (partition: Partition) => void,
): MirrorHost {
  const { environment, log, metadata, crc32c, compression, admission, partitions } = broker;
  const context = {
    environment,
    log,
    metadata,
    crc32c,
    compression,
    largestBatchBytes: Math.min(MAX_BATCH_BYTES, broker.config.topicDefaults.largestBatchBytes),
    openSource: openSource ?? withoutSources,
    openIntake: () => openIntake(admission),
    beforeDeletion: async (partition: Partition, offset: number) =>
      broker.late.lossDetector.valueIfBound?.beforeDeletion(partition, offset, OFFSETS_AGE_MS),
    checkRoom: () => disk.checkRecords(),
    failureOf: (error: unknown) => failureOf(broker, error),
    copiedBytes: new Map(),
  };
  return new MirrorHost(context, partitions, promoted);
}

/** Opens a link's queue in admission control. A link always has more to copy, so it never goes ahead of producers. */
function openIntake(admission: Admission): AdmissionIntake {
  const queue = admission.open({ released: () => {}, hasBacklog: () => true });
  return {
    async admit(bytes) {
      const batch = queue.tryStart(bytes) ?? (await new Promise<AdmittedBatch | undefined>((resolve) => queue.hold(bytes, resolve)));
      // Reports a commit as local, because the mirror may have a single replica. Bulk batches, which matter here, are timed either way.
      return batch && ((isCommitted) => queue.ended(batch, isCommitted ? 'local' : 'failed'));
    },
    close: () => queue.close(),
  };
}
