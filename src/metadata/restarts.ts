/** Restarts of partitions that had no usable replica left (ADR 13). They are stored from feature level 17. */

import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import { ids, names, type RecordOf, record, struct, type ValueOf, varint } from '../rsm/layout.ts';
import { backupName } from './restores.ts';

/** How a checkpoint marks the way in which a partition was recovered. */
const RecoveryKind = { survivor: 0, empty: 1, backup: 2 } as const;

const partitionBackup = struct({
  ...backupName.fields,
  /** The topic's id in the backup. It differs from the live topic's id if that topic was itself restored from this backup. */
  topicId: ids.topic,
  /** When the copy was made, in milliseconds since the epoch. */
  capturedAtMs: varint,
  logStartOffset: varint,
  /** The offset after the copy's last record. */
  endOffset: varint,
  /** The term of the copy's last Raft entry. */
  lastTerm: varint,
});

/** A backup's copy of one partition, from which the partition is restored after all its replicas were lost. */
export type PartitionBackup = ValueOf<typeof partitionBackup>;

const newLog = struct({
  /** The offset of the first new record. */
  startOffset: varint,
  /** The offset after the last one that is known to have been assigned to a record, or 0 if none is known. */
  knownEndOffset: varint,
  /** The offset after the last record that the bucket still had, or 0 if it had none. */
  bucketEndOffset: varint,
  /**
   * The ids of the queue (share) groups that consume the topic, sorted. Their positions were lost with the old log, so the new log begins
   * with a position for each group.
   */
  queueGroups: names,
});

/** Describes the new log with which a partition continued after all its replicas were lost. The log is empty unless `backup` is set. */
export interface EmptyRestart extends ValueOf<typeof newLog> {
  /** Set if the new log begins with the records of a backup. The offsets from the backup's end to `startOffset` then have no records. */
  readonly backup?: PartitionBackup;
}

const newGroup = {
  topicId: ids.topic,
  partition: varint,
  /** The image's nextReplicaId. */
  replicaId: ids.replica,
  brokerId: ids.broker,
  directoryId: ids.directory,
  leaderEpoch: varint,
  atMs: varint,
  restart: newLog,
};

export const restartRecords = {
  /** Gives the partition a new Raft group, whose only replica is a new and empty one. */
  restartPartition: record(58, newGroup),
  /** Gives the partition a new Raft group, whose only replica is a new one that fills its log from a backup. */
  restorePartition: record(64, { ...newGroup, backup: partitionBackup }),
};
export type RestartPartitionRecord = RecordOf<typeof restartRecords, 'restartPartition'>;
export type RestorePartitionRecord = RecordOf<typeof restartRecords, 'restorePartition'>;

/** Ends a recovery in a checkpoint: u8 kind, and the new log and the backup if it has them. A recovery from a survivor has no `restart`. */
export function writeRecoveryEnd(w: ByteWriter, restart: EmptyRestart | undefined): void {
  if (restart === undefined) {
    w.u8(RecoveryKind.survivor);
    return;
  }
  w.u8(restart.backup === undefined ? RecoveryKind.empty : RecoveryKind.backup);
  newLog.write(w, restart);
  if (restart.backup !== undefined) partitionBackup.write(w, restart.backup);
}

export function readRecoveryEnd(r: ByteReader): { readonly restart?: EmptyRestart } {
  const kind = r.u8();
  if (kind === RecoveryKind.survivor) return {};
  const restart = newLog.read(r);
  return { restart: kind === RecoveryKind.backup ? { ...restart, backup: partitionBackup.read(r) } : restart };
}

/** Returns the offset of the first new record after the partition last lost all its replicas, or 0 if that never happened. */
export function restartOffsetOf({ recoveries }: { readonly recoveries: readonly { readonly restart?: EmptyRestart }[] }): number {
  return recoveries.findLast(({ restart }) => restart !== undefined)?.restart?.startOffset ?? 0;
}

/** The part of a partition's metadata that tells whether it is being restored. */
interface RecoveredPartition {
  readonly leaderEpoch: number;
  readonly recoveries: readonly { readonly leaderEpoch: number; readonly restart?: EmptyRestart }[];
}

/** Returns the backup from which the partition is being restored. Undefined if there is none, or once the restored log has had a leader. */
export function awaitedBackupOf({ leaderEpoch, recoveries }: RecoveredPartition): PartitionBackup | undefined {
  const newest = recoveries.at(-1);
  return newest?.leaderEpoch === leaderEpoch ? newest.restart?.backup : undefined;
}
