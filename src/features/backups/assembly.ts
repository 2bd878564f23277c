/** Assembles the backup services: the participant that runs on every broker, and the part that the active controller runs. */

import type { BrokerComponents } from '../../broker/assembly/components.ts';
import { defaultValuesOf } from '../../broker/config/default-values.ts';
import type { BrokerContext } from '../../broker/operations/context.ts';
import { failureOf } from '../../broker/operations/failures.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { isUploaded } from '../tiers/partition-tier.ts';
import { Backups } from './backup/backups.ts';
import { CutParticipant } from './backup/participant.ts';
import { backupPeerHandlers } from './rpc/backups.ts';
import { forwardPinHandler } from './rpc/pins.ts';

/**
 * While more than this many of a partition's segments wait for their upload, a backup does not copy them, and leaves that to tiered
 * storage.
 */
const FAR_BEHIND_SEGMENTS = 128;

/** Registers the backup services. Call it after the partitions were registered, so that backups stop before them. */
export function assembleBackups({ assemblyContext, hosted, quorum: { quorum }, maintenance }: BrokerComponents): void {
  const { parts, dispatcher, decisionHold } = assemblyContext;
  const { broker, others, clock } = hosted;
  const { remote, metadata, partitions, environment, log } = broker;
  if (remote === undefined) {
    broker.late.backups.bind(undefined);
    return;
  }
  const shared = { ...remote, store: broker.config.store, environment, failureOf: (error: unknown) => failureOf(broker, error) };
  const participant = new CutParticipant({
    ...shared,
    metadata,
    partitions,
    defaults: () => defaultValuesOf(broker.config),
    hold: decisionHold,
    pauses: maintenance.cleaner.pauses,
    isFarBehind: (partition) => estimateUploadBacklog(broker, partition) > FAR_BEHIND_SEGMENTS * remote.config().segmentBytes,
  });
  const leading = () => (quorum.controller?.active ? quorum.replica : undefined);
  const backups = new Backups({ ...shared, metadata, log, clock, leading, crc32c: broker.crc32c, callPeer: others.callPeer });
  parts.add('cuts', participant);
  broker.late.backups.bind(parts.add('backups', backups));
  dispatcher.addUnary(...backupPeerHandlers(broker, participant, backups), forwardPinHandler(broker, backups));
}

/**
 * Estimates the bytes that tiering could upload now. Records behind an open transaction are excluded, since only a backup can copy them.
 */
function estimateUploadBacklog({ late }: BrokerContext, partition: Partition): number {
  const { remote, logStartOffset, nextOffset, sizeBytes } = partition.log;
  const from = Math.max(logStartOffset, remote?.endOffset ?? 0);
  if (!isUploaded(partition, true) || from >= nextOffset) return 0;
  // Use the log's size if nothing is uploaded yet, because the first backup may begin before tiering has measured the log.
  const pendingBytes = late.tiers.value?.statusOf(partition)?.pendingBytes || (remote === undefined ? sizeBytes : 0);
  return (pendingBytes * (partition.lastStableOffset - from)) / (nextOffset - from);
}
