import type { TopicState } from '../cluster/metadata-cache.ts';
import { FetchedPartition } from '../consumer/fetched-partition.ts';
import type { Topic } from '../topics/topic.ts';
import type { OffsetSource } from '../transaction/offsets.ts';
import { Deferred } from '../wait.ts';
import { Acknowledgements, type OffsetRange } from './acknowledgements.ts';

/** A partition that its group gave to this consumer, with the work that is done and in hand. */
export class AssignedPartition extends FetchedPartition {
  readonly typed: Topic;
  acknowledgements = new Acknowledgements();
  /** What the coordinator has; -1: nothing yet. */
  committed = -1;
  /** Where this member began, if the group had no offset; -1 otherwise. */
  startedAt = -1;
  /** Only the outbox of `process` acknowledges its records. */
  isProcessed = false;
  /** Something was acknowledged since the last commit began. */
  touched = false;
  /** The next commit may go below the last one, since the application went back. */
  rewind = false;
  /** The application was told of it. */
  announced = false;
  /** Its records may be handed out: it is neither being let go nor gone. */
  owned = true;
  /** It is another's: what is still done with its records is done again there. */
  isGone = false;
  /** Its subscription, for transactions. */
  offsetSource: OffsetSource | undefined;
  /** Set while a transaction has its offsets. Resolves when that has ended. */
  inTransaction: Promise<void> | undefined;
  /** Of those who work on its records now. One each, since Node 20 warns of more than ten listeners on one signal. */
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

  /** Nobody works on one of its records for now. */
  putOff(acknowledgements: Acknowledgements): void {
    acknowledgements.waiting++;
    this.progressed();
  }

  /** Work on a record has ended, or was put off. */
  progressed(): void {
    if (this.#idle === undefined || this.#isWorkedOn) return;
    this.#idle.resolve();
    this.#idle = undefined;
  }

  /** Resolves when nobody works on its records. */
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

  /** Elsewhere: what is in hand belongs to the place before. */
  override moveTo(offset: number): void {
    super.moveTo(offset);
    this.acknowledgements = new Acknowledgements();
    this.rewind = offset < this.committed;
    this.progressed();
  }

  /** Begins where the group was. @param earlier what was done above the offset */
  begin(offset: number, earlier: readonly OffsetRange[]): void {
    this.moveTo(offset);
    this.committed = offset;
    this.rewind = false;
    this.pass(earlier);
  }

  /** What is in hand and not done is to come again; the rest is not. Where to read on, and how to get there: `moveTo`, then `pass`. */
  get undone(): { readonly offset: number; readonly done: readonly OffsetRange[] } {
    return { offset: this.committable, done: this.acknowledgements.ranges(this.position) };
  }

  /** These are done, and passed over. */
  pass(done: readonly OffsetRange[]): void {
    this.acknowledgements = new Acknowledgements(done);
  }
}
