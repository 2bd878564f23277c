/** Assembles the backups: the participant that runs on every broker, and the part that the active controller runs. */
import type { BrokerId } from '../../base/ids.ts';
import type { BrokerComponents } from '../../broker/assembly/components.ts';
import { activeController } from '../../broker/assembly/quorum.ts';
import { defaultValuesOf } from '../../broker/config/default-values.ts';
import { failureOf } from '../../broker/operations/failures.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { BackupPeers } from '../../gen/flotilla/v1/backup_pb.ts';
import { assembleTiers } from '../tiers/assembly.ts';
import { isUploaded } from '../tiers/partition-tier.ts';
import type { Tiers } from '../tiers/tiers.ts';
import { Backups, notController } from './backup/backups.ts';
import { CutParticipant } from './backup/participant.ts';
import type { StoreView } from './health.ts';
import { createTombstoneSweep } from './restore/tombstones.ts';
import { backupPeerHandlers } from './rpc/backups.ts';
import { forwardPinHandler } from './rpc/pins.ts';

/**
 * While more than this many of a partition's segments wait for their upload, a backup does not copy them, and leaves that to tiered
 * storage.
 */
const FAR_BEHIND_SEGMENTS = 128;

/** The services of a broker that has an object store. */
export interface StoreFeatures extends StoreView {
  addParts(): void;
  addLastParts(): void;
}

/** Assembles the backups, the tiers that they build on, and the removal of deleted topics' objects. */
export function assembleStore(components: BrokerComponents, remote: RemoteStorage): StoreFeatures {
  const { assemblyContext, hosted, quorum, maintenance } = components;
  const { parts, dispatcher, decisionHold } = assemblyContext;
  const { broker, others, clock } = hosted;
  const { metadata, partitions, environment, log } = broker;
  const { tiers, probe, addParts } = assembleTiers(components, remote, (signal) => reportLoss(components, remote, signal));
  const shared = { ...remote, store: broker.config.store, environment, failureOf: (error: unknown) => failureOf(broker, error) };
  const participant = new CutParticipant({
    ...shared,
    metadata,
    partitions,
    defaults: () => defaultValuesOf(broker.config),
    hold: decisionHold,
    pauses: maintenance.cleaner.pauses,
    isFarBehind: (partition) => estimateUploadBacklog(tiers, partition) > FAR_BEHIND_SEGMENTS * remote.config().segmentBytes,
  });
  const controller = () => activeController(quorum);
  const leading = () => controller() && quorum.quorum.replica;
  const backups = new Backups({ ...shared, metadata, log, clock, leading, crc32c: broker.crc32c, callPeer: others.callPeer });
  dispatcher.addUnary(...backupPeerHandlers(broker, participant, backups, tiers), forwardPinHandler(broker, backups));
  const purge: { problem: string | undefined } = { problem: undefined };
  const report = (problem: string | undefined) => {
    purge.problem = problem;
  };
  const addLastParts = () => {
    parts.add('cuts', participant);
    parts.add('backups', backups);
    parts.add("deleted topics' objects", createTombstoneSweep({ ...remote, metadata, environment, log, controller, report }));
  };
  return { broker, tiers, probe, purge, backups, addParts, addLastParts };
}

async function reportLoss({ hosted, quorum }: BrokerComponents, remote: RemoteStorage, signal: AbortSignal): Promise<void> {
  const controller = quorum.hint()?.brokerId as BrokerId | undefined;
  if (controller === undefined) throw notController();
  const limits = { signal, timeoutMs: hosted.broker.config.requestTimeoutMs };
  await hosted.others.callPeer(controller, BackupPeers.method.reportLoss, { damagedKeys: [...remote.buckets.damaged] }, limits);
}

/**
 * Estimates the bytes that tiering could upload now. Records behind an open transaction are excluded, since only a backup can copy them.
 */
function estimateUploadBacklog(tiers: Tiers, partition: Partition): number {
  const { remote, logStartOffset, nextOffset, sizeBytes } = partition.log;
  const from = Math.max(logStartOffset, remote?.endOffset ?? 0);
  if (!isUploaded(partition, true) || from >= nextOffset) return 0;
  // Use the log's size if nothing is uploaded yet, because the first backup may begin before tiering has measured the log.
  const pendingBytes = tiers.statusOf(partition)?.pendingBytes || (remote === undefined ? sizeBytes : 0);
  return (pendingBytes * (partition.lastStableOffset - from)) / (nextOffset - from);
}
