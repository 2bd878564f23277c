/**
 * Receives batches of ticks (the records that schedules send) at the leader of their target partition. The leader either appends a batch,
 * or fences it: says whether it has arrived, and refuses it from then on. schedules/tick-sender.ts is the sending side.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { type CallLimits, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import { checkWritable } from '../../../broker/partition/mirror-rules.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { TICKS_PRODUCER_ID } from '../../../broker/partition/producer-state.ts';
import type { TicksCall } from '../context.ts';
import { sequenceOf } from '../tick-batch.ts';

/** The timeout of a call to a partition's leader. It is long enough for a leader that hangs to be replaced. */
const TIMEOUT_MS = 5_000;

/** What is needed to pass a batch of ticks (the records that schedules send) to its partition's leader, on this broker or another. */
export interface TicksContext {
  readonly broker: BrokerContext;
  readonly others: { takeTicks(broker: BrokerId, call: TicksCall, limits: CallLimits): Promise<boolean> };
}

/**
 * For each partition, the newest batch of ticks that it has accepted or fenced. That batch and older ones are refused from then on. Memory
 * is enough for this, because a batch is valid in only one leader epoch.
 */
const fences = new WeakMap<Partition, Pick<TicksCall, 'senderEpoch' | 'serial'>>();

/** @throws NOT_LEADER_OR_FOLLOWER. */
export function leaderEpochOf({ metadata, partitions }: BrokerContext, topicId: TopicId, partition: number): number {
  const image = metadata.image.topics.get(topicId)?.partitions[partition];
  const known = image && (partitions.newerLeader(topicId, image) ?? image);
  if (known !== undefined && known.leaderEpoch > 0) return known.leaderEpoch;
  throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'The partition has no leader yet.');
}

/** Runs {@link takeTicks} at the partition's leader. */
export async function callLeader({ broker, others }: TicksContext, call: TicksCall, signal: AbortSignal): Promise<boolean> {
  const { topic, there } = findLeader(broker, call, { forwarded: false });
  return withCallTimeout(broker, { signal, timeoutMs: TIMEOUT_MS }, `sending ticks to ${topic}`, (limits) =>
    there === undefined ? takeTicks(broker, call, limits.signal) : others.takeTicks(there, call, limits),
  );
}

/**
 * Appends the call's batch of ticks. If the call has no batch, it makes sure that the batch with its serial can no longer be appended
 * (fences it). Either way, it returns whether the batch is committed. The partition takes ownership of the bytes.
 * @throws The errors of Partition.produce, PRODUCER_FENCED.
 */
export async function takeTicks(broker: BrokerContext, call: TicksCall, signal: AbortSignal): Promise<boolean> {
  const partition = broker.partitions.find(call.topicId, call.partition);
  const deadlineMs = broker.environment.monotonicMs() + TIMEOUT_MS;
  if (call.append === undefined) return fence(partition, call, deadlineMs, signal);
  const { batch, leaderEpoch } = call.append;
  const admitTicks = () => {
    if (!raiseFence(partition, call)) throw new FlotillaError('PRODUCER_FENCED', 'The ticks came too late. They are planned again.');
  };
  await broker.validator.produce(partition, batch, { acks: 'quorum', leaderEpoch, deadlineMs, admitTicks });
  return true;
}

async function fence(partition: Partition, call: TicksCall, deadlineMs: number, signal: AbortSignal): Promise<boolean> {
  const { replica, state, leaderEpoch } = partition;
  partition.checkReader(0, true);
  partition.checkReady();
  // Refuses to answer on a mirror of another cluster's partition. Until it is promoted, a mirror remembers the source's last batch of
  // ticks, which may have the same serial and would be mistaken for this batch.
  checkWritable(partition);
  raiseFence(partition, call);
  await replica.readIndex(signal);
  await state.untilApplied(replica.lastIndex, deadlineMs);
  partition.checkReader(leaderEpoch, true);
  if (state.producers === undefined) throw state.notLeader(`${partition.topic}-${partition.partition} is being loaded`);
  return state.producers.lastBatchOf(TICKS_PRODUCER_ID)?.firstSequence === sequenceOf(call.serial);
}

/**
 * Records this batch as the newest that the partition has seen, so that it and older batches are refused from now on. Returns false if the
 * partition has already seen this batch or a newer one.
 *
 * The senders' epochs are compared before the serials, because the sender (partition 0) may reuse a serial after a recovery.
 */
function raiseFence(partition: Partition, { senderEpoch, serial }: TicksCall): boolean {
  const last = fences.get(partition);
  if (last !== undefined && (senderEpoch - last.senderEpoch || serial - last.serial) <= 0) return false;
  fences.set(partition, { senderEpoch, serial });
  return true;
}
