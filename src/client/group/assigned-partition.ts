import type { TopicState } from '../cluster/metadata-cache.ts';
import { FetchedPartition } from '../consumer/fetched-partition.ts';
import type { Topic } from '../topics/topic.ts';
import type { OffsetSource } from '../transaction/offsets.ts';
import { Deferred } from '../wait.ts';
import { Acknowledgements, type OffsetRange } from './acknowledgements.ts';

/** A partition that the group assigned to this consumer, with its finished and unfinished work. */
export class AssignedPartition extends FetchedPartition {
  readonly typed: Topic;
  acknowledgements = new Acknowledgements();
  /** The offset that the coordinator has stored, or -1 if there is none yet. */
  committed = -1;
  /**
   * True if the partition is read by `client.process`. A record then counts as acknowledged only through the transaction that writes its
   * outputs, and `ack()` does nothing.
   */
  isProcessed = false;
  /** True if a record was acknowledged since the last commit began. */
  touched = false;
  /** True if the next commit may be lower than the last one, because the application seeked backwards. */
  rewind = false;
  /** True once the application was notified of the assignment. */
  announced = false;
  /** True while records may be delivered, that is, until the partition is revoked or lost. */
  owned = true;
  /** True once this member has lost or released the partition. The next owner repeats any work that this member still finishes. */
  isGone = false;
  /** Lets a transaction commit this partition's offsets. Undefined for a subscription that belongs to `process`. */
  offsetSource: OffsetSource | undefined;
  /**
   * Set while a transaction is committing the partition's offsets, so that nothing else commits them. Resolves when the transaction ends.
   */
  inTransaction: Promise<void> | undefined;
  /** An AbortController for each running handler. On one shared signal, adding a listener would take linear time. */
  readonly workers = new Set<AbortController>();
  readonly #onAcknowledged: () => void;
  #idle: Deferred<void> | undefined;

  constructor(
    topic: Pick<TopicState, 'name' | 'topicId' | 'id'>,
    partition: number,
    handle: number,
    typed: Topic,
    onAcknowledged: () => void,
  ) {
    super(topic, partition, handle);
    this.typed = typed;
    this.#onAcknowledged = onAcknowledged;
  }

  /** The offset to commit now. */
  get committable(): number {
    return this.acknowledgements.committable(this.position);
  }

  get needsCommit(): boolean {
    return this.position >= 0 && !this.inTransaction && (this.touched || this.rewind || this.committable > this.committed);
  }

  acknowledge(acknowledgements: Acknowledgements, offset: number): void {
    if (!acknowledgements.acknowledge(offset)) return;
    this.touched = true;
    this.progressed();
    this.#onAcknowledged();
  }

  /** Marks one record as waiting instead of being processed. */
  postpone(acknowledgements: Acknowledgements): void {
    acknowledgements.waiting++;
    this.progressed();
  }

  /** Called when work on a record has ended or was postponed. */
  progressed(): void {
    if (this.#idle === undefined || this.#isWorkedOn) return;
    this.#idle.resolve();
    this.#idle = undefined;
  }

  /** Resolves when no record of the partition is being processed. */
  idle(): Promise<void> {
    if (!this.#isWorkedOn) return Promise.resolve();
    this.#idle ??= new Deferred();
    return this.#idle.promise;
  }

  get #isWorkedOn(): boolean {
    return this.acknowledgements.count > this.acknowledgements.waiting;
  }

  lose(): void {
    this.owned = false;
    this.isGone = true;
    for (const worker of this.workers) worker.abort();
  }

  /** Moves the position. Unacknowledged records belong to the old position and are no longer tracked. */
  override moveTo(offset: number): void {
    super.moveTo(offset);
    this.acknowledgements = new Acknowledgements();
    this.rewind = offset < this.committed;
    this.progressed();
  }

  /** Starts at the group's committed offset. @param earlier The ranges above the offset that are already done. */
  begin(offset: number, earlier: readonly OffsetRange[]): void {
    this.moveTo(offset);
    this.committed = offset;
    this.rewind = false;
    this.skipDone(earlier);
  }

  /** The offset and done ranges needed to redeliver only the unacknowledged records. Give them to `moveTo` and then to `skipDone`. */
  get redelivery(): { readonly offset: number; readonly done: readonly OffsetRange[] } {
    return { offset: this.committable, done: this.acknowledgements.ranges(this.position) };
  }

  /** Marks these ranges as done, so that they are skipped. */
  skipDone(done: readonly OffsetRange[]): void {
    this.acknowledgements = new Acknowledgements(done);
  }
}
