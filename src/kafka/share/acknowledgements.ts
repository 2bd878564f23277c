/** The acknowledgements in ShareFetch and ShareAcknowledge. Those of a partition are applied together or not at all. */
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import type { HeldLock } from '../../features/queues/locks.ts';
import type { Outcome, Queue, QueuePartition, Worker } from '../../features/queues/operations/deliveries.ts';
import type { KafkaCall } from '../api.ts';
import type { Read } from '../wire/codec.ts';
import { int8, int32, int64, uuid } from '../wire/primitives.ts';
import { array, struct } from '../wire/schema.ts';

const acknowledgementBatches = array(struct({ firstOffset: int64, lastOffset: int64, acknowledgeTypes: array(int8) }));
export const acknowledgedTopics = array(
  struct({ topicId: uuid, partitions: array(struct({ partitionIndex: int32, acknowledgementBatches })) }),
);

const ACCEPT: Outcome = { type: 'accept' };
const RENEW = 4;
/** The outcome for each of Kafka's acknowledgement types. Type 0 marks an offset without a record (a gap), which counts as accepted. */
const outcomes: readonly Outcome[] = [ACCEPT, ACCEPT, { type: 'release' }, { type: 'reject' }, { type: 'renew' }];

export interface AcknowledgedPartition extends QueuePartition {
  readonly batches: Read<typeof acknowledgementBatches>;
}

export interface AcknowledgeResult extends QueuePartition {
  readonly error: FlotillaError | undefined;
}

export function partitionsOf(topics: Read<typeof acknowledgedTopics>): AcknowledgedPartition[] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition, acknowledgementBatches: batches }) => ({
      topicId: topicId as TopicId,
      partition,
      batches,
    })),
  );
}

/** Applies the acknowledgements before it returns, and resolves once they have committed. It never rejects. */
export function acknowledge(
  call: KafkaCall,
  { worker, memberId, isRenewAck }: { readonly worker: Worker; readonly memberId: string; readonly isRenewAck: boolean },
  partitions: readonly AcknowledgedPartition[],
): Promise<AcknowledgeResult[]> {
  const { deliveries } = call.operations;
  const apply = async (acknowledged: AcknowledgedPartition) => {
    const queue = deliveries.queueOf(worker, acknowledged);
    checkBatches(acknowledged, isRenewAck);
    if (acknowledged.batches.length === 0) return;
    if (queue === undefined) throw new FlotillaError('INVALID_RECORD_STATE', `Group ${worker.groupId} holds no records of this partition.`);
    const held = heldLocks(queue, memberId, acknowledged);
    if (held.has(outcomes[RENEW] as Outcome)) deliveries.checkRenewal(worker.groupId);
    for (const [outcome, locks] of held) queue.settle(locks, outcome);
    await queue.confirmed(
      [...held.keys()].some(({ type }) => type !== 'renew'),
      call.session.signal,
    );
  };
  return Promise.all(
    partitions.map((acknowledged) => {
      const { topicId, partition } = acknowledged;
      const done = apply(acknowledged).then(() => undefined, deliveries.failure);
      return done.then((error) => ({ topicId, partition, error }));
    }),
  );
}

/**
 * Checks that the acknowledged ranges are ascending and have valid types.
 * @throws INVALID_REQUEST
 */
function checkBatches({ batches }: AcknowledgedPartition, isRenewAck: boolean): void {
  let previous = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (firstOffset <= previous || lastOffset < firstOffset)
      throw invalid('The ranges of acknowledgements must be ascending, and must not overlap.');
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1)
      throw invalid('A range needs one acknowledgement type, or one for each offset.');
    if (types.some((type) => outcomes[type] === undefined || (type === RENEW && !isRenewAck)))
      throw invalid('An acknowledgement type must be 0 to 3, or 4 in a request with IsRenewAck.');
    previous = lastOffset;
  }
}

/**
 * Returns the member's locks on the acknowledged offsets, grouped by outcome.
 * @throws INVALID_RECORD_STATE if it does not hold one of them, or INVALID_REQUEST.
 */
function heldLocks({ locks, state, uncommitted }: Queue, memberId: string, { batches }: AcknowledgedPartition): Map<Outcome, HeldLock[]> {
  const held = new Map<Outcome, HeldLock[]>();
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (lastOffset >= uncommitted.nextOffset)
      throw new FlotillaError(
        firstOffset < uncommitted.nextOffset || state.open.size > 0 ? 'INVALID_REQUEST' : 'INVALID_RECORD_STATE',
        `Offset ${lastOffset} has not been delivered.`,
      );
    // As in Kafka, offsets below the queue's start offset are ignored.
    for (let offset = Math.max(firstOffset, state.startOffset); offset <= lastOffset; offset++) {
      const lock = locks.get(offset);
      if (lock?.holder !== memberId)
        throw new FlotillaError(
          'INVALID_RECORD_STATE',
          `Member ${memberId} does not hold the record at offset ${offset}. Its lock may have expired.`,
        );
      const outcome = outcomes[types[types.length === 1 ? 0 : offset - firstOffset] as number] as Outcome;
      held.getOrInsert(outcome, []).push(lock);
    }
  }
  return held;
}

function invalid(why: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', why);
}
