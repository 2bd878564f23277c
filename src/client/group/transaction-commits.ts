/**
 * Provides a transaction with the offsets for records of a subscription.
 *
 * At the coordinator, the later commit of a partition wins. While a transaction holds a partition's offsets, nothing else may therefore
 * commit that partition. Such a commit would lack the transaction's records, and they would be delivered again.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { CommittedOffset } from '../../gen/flotilla/v1/group_pb.ts';
import type { Consumed, OffsetSource } from '../transaction/offsets.ts';
import { abortable, Deferred } from '../wait.ts';
import { MAX_RANGES } from './acknowledgements.ts';
import type { AssignedPartition } from './assigned-partition.ts';
import { offsetToCommit } from './commits.ts';
import type { Receipt, ReceivedBatch } from './received.ts';

/** The member of a consumer group for which a transaction commits offsets. */
export interface CommittingMember {
  readonly group: string;
  identity(): { readonly memberId: string; readonly epoch: number };
  /** Resolves when the subscription's own commit in flight has ended. */
  committed(): Promise<void>;
}

/** Lets a transaction commit a subscription's offsets, and blocks all other commits of those partitions until the transaction ends. */
export class TransactionCommits implements OffsetSource {
  readonly #member: CommittingMember;

  constructor(member: CommittingMember) {
    this.#member = member;
  }

  async reserve(done: readonly Consumed[], signal: AbortSignal): ReturnType<OffsetSource['reserve']> {
    const receipts = done.map((each) => (each as ReceivedBatch).receipt);
    const partitions = [...new Set(receipts.map(({ partition }) => partition))];
    const held = () => partitions.find(({ inTransaction }) => inTransaction)?.inTransaction;
    for (let other = held(); other; other = held()) await abortable(other, signal);
    const ended = new Deferred<void>();
    for (const partition of partitions) partition.inTransaction = ended.promise;
    const release = () => {
      for (const partition of partitions) partition.inTransaction = undefined;
      ended.resolve();
    };
    try {
      await abortable(this.#member.committed(), signal);
      const { memberId, epoch: memberEpoch } = this.#member.identity();
      return { commit: { group: this.#member.group, memberId, memberEpoch, offsets: offsetsAfter(receipts) }, release };
    } catch (error) {
      release();
      throw error;
    }
  }
}

function offsetsAfter(receipts: readonly Receipt[]): CommittedOffset[] {
  const done = new Map<AssignedPartition, Set<number>>();
  for (const { partition, acknowledgements, first } of receipts) {
    if (partition.isGone || partition.acknowledgements !== acknowledgements) {
      const reason = partition.isGone ? 'this member no longer holds the partition' : 'the subscription has moved to another position';
      throw new FlotillaError(
        'STALE_MEMBER_EPOCH',
        `Cannot commit ${partition.topic}-${partition.partition} at ${first}, because ${reason}.`,
      );
    }
    done.getOrInsertComputed(partition, () => new Set<number>()).add(first);
  }
  return [...done].map(([partition, firsts]) => {
    const offset = offsetToCommit(partition, partition.acknowledgements.after(firsts));
    // Fail if the commit reaches the limit on ranges. Further ranges would be dropped, and their records' outputs written twice.
    if (offset.acknowledged.length < MAX_RANGES) return offset;
    const where = `${partition.topic}-${partition.partition}`;
    throw new FlotillaError(
      'INVALID_REQUEST',
      `${where} would have ${MAX_RANGES} or more gaps of unacknowledged records. Commit earlier records first.`,
    );
  });
}
