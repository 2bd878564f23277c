/** Turns the coordinators' states in a backup into those that the restored cluster begins with. @throws The errors of Bucket. */

import type { TopicId } from '../../../base/ids.ts';
import { groupRecord, newGroup } from '../../../coordinator/group/members/membership.ts';
import { applyGroupRecords } from '../../../coordinator/group/state/apply.ts';
import type { CommittedOffset, Group, GroupsImage } from '../../../coordinator/group/state/image.ts';
import { groupsMachine } from '../../../coordinator/group/state/machine.ts';
import { numberOf, type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../coordinator/group/state/records.ts';
import { abortOngoing, completion } from '../../../coordinator/transaction/decisions.ts';
import type { TransactionsImage } from '../../../coordinator/transaction/image.ts';
import { transactionsMachine } from '../../../coordinator/transaction/machine.ts';
import { restartOffsetOf } from '../../../metadata/restarts.ts';
import type { Restore } from '../../../metadata/restores.ts';
import { backupPartitionKey, type PartitionId } from '../backup/format.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';
import type { OpenedBackup } from './backup-cache.ts';
import { readCoordinator } from './commits.ts';

/**
 * Returns the state of a restored transaction coordinator. It has no open transactions, because each restored log writes its own markers.
 */
export async function restoreTransactionsImage(
  { backup }: OpenedBackup,
  id: PartitionId,
  { atMs, firstProducerId }: Restore,
  signal: AbortSignal,
): Promise<TransactionsImage> {
  // If the backup has only an older state of this coordinator, it starts empty, so that its producers get new ids. The partitions would
  // refuse the outdated producer epochs in that state.
  if (backup.stale.has(backupPartitionKey(id))) return transactionsMachine.empty;
  let image = await readCoordinator(backup, id, transactionsMachine, signal);
  const at = { nowMs: atMs, newProducerId: undefined };
  for (const open of image.open.values()) image = image.applied(abortOngoing(open, 'operator', at).records);
  for (const ending of image.open.values()) image = image.applied([completion(ending, atMs)]);
  for (const { transactionalId, producerId } of image.values())
    if (producerId < firstProducerId) image = image.applied([{ type: 'removed', transactionalId }]);
  return image;
}

/**
 * Returns the state of a restored group coordinator. Its groups have no members and no pending offsets, and each committed offset is
 * corrected to one that the restored partition can serve.
 */
export async function restoreGroupsImage(source: OpenedBackup, id: PartitionId, atMs: number, signal: AbortSignal): Promise<GroupsImage> {
  const stored = await readCoordinator(source.backup, id, groupsMachine, signal);
  const markers = Array.from(stored.transactions.values(), ({ producerId, epoch, serial }): GroupRecord => {
    const outcome = source.commits.get(producerId)?.serial === serial ? 'commit' : 'abort';
    return { type: 'marker', marker: { producerId, epoch, serial, outcome }, writtenAtMs: atMs };
  });
  const ended = applyGroupRecords(stored, markers).state;
  return applyGroupRecords(ended, [
    // Drop the remembered markers. They only fence late requests, and no request to the old cluster arrives here.
    { type: 'markersRemoved', producerIds: Array.from(ended.markers.values(), ({ producerId }) => producerId) },
    ...[...ended.groups.values()].flatMap((group) => [
      ...buildMemberRemovals(group, atMs),
      ...offsetCorrections(group, source.backup, atMs),
    ]),
    ...[...(ended.shareGroups?.values() ?? [])].flatMap(({ groupId, members }) =>
      Array.from(members.keys(), (memberId): GroupRecord => ({ type: 'shareMemberRemoved', groupId, memberId })),
    ),
  ]).state;
}

/**
 * Returns the records that remove a group's members. They also restart the retention period of the group's offsets, because the offsets
 * from an old backup would otherwise expire at once.
 */
function buildMemberRemovals(group: Group, atMs: number): GroupRecord[] {
  const { groupId, members, classic, streams, epoch } = group;
  const memberIds = new Set([...members.keys(), ...((classic ?? streams)?.members.keys() ?? [])]);
  // Lower the group's metadata index, or the group would wait for this cluster's metadata to reach an index of the old cluster. A nonzero
  // index stays above 0, because 0 marks a classic group.
  const metadataIndex = Math.min(1, group.metadataIndex);
  return [
    ...Array.from(memberIds, (memberId): GroupRecord => ({ type: 'memberRemoved', groupId, memberId })),
    groupRecord(group, { epoch: memberIds.size > 0 ? epoch + 1 : epoch, metadataIndex, emptySinceMs: atMs }),
  ];
}

function offsetCorrections({ groupId, offsets }: Group, backup: StoredBackup, committedAtMs: number): GroupRecord[] {
  const corrected = new Map<PartitionKey, CommittedOffset>();
  for (const [key, committed] of offsets) {
    const correction = correctedOffset(backup, { topicId: topicOf(key), partition: numberOf(key) }, committed);
    if (correction !== undefined) corrected.set(key, correction);
  }
  return corrected.size === 0 ? [] : [{ type: 'offsets', groupId, committedAtMs, offsets: corrected }];
}

/** Returns the offset at which a group continues in the restored partition, or undefined if its committed offset is right. */
function correctedOffset(
  { image, entries, stale, excluded }: StoredBackup,
  id: PartitionId,
  committed: CommittedOffset,
): CommittedOffset | undefined {
  // A topic that stayed out of the backup comes back empty, so every group continues at the offset where the partition begins.
  const emptyStart = excluded.get(id.topicId)?.endOffsets[id.partition];
  if (emptyStart !== undefined) return { ...committed, offset: emptyStart, leaderEpoch: -1, acknowledged: [] };

  const entry = entries.get(backupPartitionKey(id));
  const endOffset = entry?.nextOffset ?? 0;
  const readTo = Math.max(committed.offset, (committed.acknowledged.at(-1)?.last ?? -1) + 1);
  if (stale.has(backupPartitionKey(id)) && readTo > endOffset) {
    return { ...committed, offset: Math.min(committed.offset, endOffset), leaderEpoch: -1, acknowledged: [] };
  }

  // A partition that lost all replicas restarts empty at a higher offset, and redirects readers from older offsets to that offset. The
  // restored partition does not know of the restart, and would answer that older offsets are out of range. So the committed offset is moved
  // up here.
  const partition = image.topics.get(id.topicId)?.partitions[id.partition];
  const restartOffset = partition === undefined ? 0 : restartOffsetOf(partition);
  if (entry?.logStartOffset !== restartOffset || committed.offset >= restartOffset) return undefined;
  const acknowledged = committed.acknowledged.filter(({ first }) => first > restartOffset);
  return { ...committed, offset: restartOffset, leaderEpoch: -1, acknowledged };
}

export interface TopicIdAndName {
  readonly topicId: TopicId;
  readonly name: string;
}

/** A deleted topic, and the one that takes its place. */
export interface TopicRenaming {
  readonly from: TopicIdAndName;
  readonly to: TopicIdAndName;
}

/**
 * Returns the records that copy a group's backed-up offsets in a deleted topic to the restored topic. For a share group, they copy its
 * subscription instead. Offsets that the group has already committed for the restored topic are kept.
 */
export function buildCarriedOffsetRecords(
  stored: GroupsImage,
  live: GroupsImage,
  groupId: string,
  { from, to }: TopicRenaming,
  atMs: number,
): GroupRecord[] {
  const group = live.groups.get(groupId);
  const queue = live.shareGroups?.get(groupId);
  if (stored.shareGroups?.get(groupId)?.topics.includes(from.name)) {
    if (group !== undefined || queue?.topics.includes(to.name)) return [];
    return [{ type: 'shareGroup', groupId, epoch: queue?.epoch ?? 0, topics: [...(queue?.topics ?? []), to.name].sort() }];
  }
  const offsets = new Map<PartitionKey, CommittedOffset>();
  for (const [key, { isCopied: _, ...committed }] of stored.groups.get(groupId)?.offsets ?? []) {
    const carried = partitionKey(to.topicId, numberOf(key));
    if (topicOf(key) === from.topicId && !group?.offsets.has(carried) && !group?.pending.has(carried)) offsets.set(carried, committed);
  }
  if (offsets.size === 0 || queue !== undefined) return [];
  return [...(group === undefined ? [groupRecord(newGroup(groupId))] : []), { type: 'offsets', groupId, committedAtMs: atMs, offsets }];
}
