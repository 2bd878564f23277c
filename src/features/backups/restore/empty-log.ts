/** Builds logs without records, for restored partitions and for those that restart after all their replicas were lost (ADR 13). */
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { ProducerState } from '../../../broker/partition/producer-state.ts';
import { applyGroupRecords, noGroups } from '../../../coordinator/group/state/apply.ts';
import type { GroupsImage } from '../../../coordinator/group/state/image.ts';
import { groupsMachine } from '../../../coordinator/group/state/machine.ts';
import { transactionsMachine } from '../../../coordinator/transaction/machine.ts';
import type { PartitionRecovery, TopicImage } from '../../../metadata/image.ts';
import type { EmptyRestart } from '../../../metadata/restarts.ts';
import { PartitionQueues } from '../../../queue/partition-queues.ts';
import { joinSnapshot } from '../../../queue/snapshot.ts';
import { encodeCheckpoint } from '../../../rsm/checkpoint.ts';
import type { LogSeed } from '../../../storage/snapshot/seed.ts';

export function emptyLogSeed(topic: TopicImage, { leaderEpoch, atMs }: PartitionRecovery, restart: EmptyRestart): LogSeed {
  const { startOffset, queueGroups } = restart;
  const machineState = encodeEmptyCoordinatorState(topic.name, startOffset, atMs);
  if (machineState !== undefined) return seedWithoutRecords(leaderEpoch, 0, (index) => encodeCheckpoint(index, machineState));
  return emptyTopicSeed(leaderEpoch, { startOffset, queueGroups }, topic.partitions.length);
}

/** Returns the log of an ordinary topic's partition that has lost its records, and continues at `startOffset`. */
export function emptyTopicSeed(
  term: number,
  { startOffset, queueGroups }: Pick<EmptyRestart, 'startOffset' | 'queueGroups'>,
  partitionCount: number,
): LogSeed {
  // Give each queue a position. Otherwise one that starts at the end would skip the jobs that are sent before its next worker arrives.
  const queues = new PartitionQueues();
  for (const groupId of queueGroups) queues.apply({ type: 'started', groupId, offset: startOffset, partitionCount });
  return seedWithoutRecords(term, startOffset, () => joinSnapshot(new ProducerState(startOffset).encode(startOffset), queues));
}

/**
 * Returns the empty state of a coordinator's partition, or undefined for an ordinary topic. For `__consumer_offsets`, the start offset that
 * readers see is part of that state.
 */
function encodeEmptyCoordinatorState(topic: string, startOffset: number, nowMs: number): Uint8Array | undefined {
  if (topic === TRANSACTIONS_TOPIC) return transactionsMachine.encodeState(transactionsMachine.empty);
  if (topic !== OFFSETS_TOPIC) return undefined;
  return encodeGroupsAt(noGroups, startOffset, nowMs);
}

/** Encodes a group coordinator's state so that readers of `__consumer_offsets` get its next record at `startOffset`. */
export function encodeGroupsAt(groups: GroupsImage, startOffset: number, nowMs: number): Uint8Array {
  const { offsetsLog } = applyGroupRecords(groups, [{ type: 'offsetsLog', nowMs, names: new Map() }]).state;
  return groupsMachine.encodeState({ ...groups, offsetsLog: offsetsLog && { ...offsetsLog, endOffset: startOffset } });
}

/** Returns a log that has only state, and whose first record will get the offset. */
export function seedWithoutRecords(term: number, offset: number, state: LogSeed['state']): LogSeed {
  return {
    terms: [{ term, offset }],
    logStartOffset: offset,
    localFrom: offset,
    cleanedTo: 0,
    nextOffset: offset,
    remote: undefined,
    batches: [],
    state,
  };
}
