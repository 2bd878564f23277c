/**
 * The commits of `process`. The outputs of a record that is done wait here. At each interval, one transaction writes them all, with the offsets as they
 * are at that moment. Handlers go on meanwhile, for the next transaction, so a slow handler never holds one open.
 *
 * After a transaction that may not have committed, nothing in memory counts: the member starts again from the group's stable offsets.
 */
import { assert } from '../../base/assert.ts';
import type { Timer } from '../../base/environment.ts';
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import { mintUuid } from '../../base/ids.ts';
import { recordSizeBound } from '../../record/builder.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { isRefusal } from '../cluster/refusals.ts';
import type { Fetcher } from '../consumer/fetcher.ts';
import { MAX_RANGES } from '../group/acknowledgements.ts';
import type { AssignedPartition } from '../group/assigned-partition.ts';
import { offsetToCommit } from '../group/commits.ts';
import type { Membership } from '../group/membership.ts';
import type { Ownership } from '../group/ownership.ts';
import type { ReceivedRecord } from '../group/received.ts';
import type { Producer } from '../producer/producer.ts';
import type { InContext } from '../telemetry/open-telemetry.ts';
import type { Transaction } from '../transaction/transaction.ts';
import { retryDelayMs, sleep } from '../wait.ts';
import type { Output } from './outputs.ts';

/** Bytes of outputs that wait for a transaction. Beyond it no handler begins, and the transaction starts early. */
export const MAX_WAITING_BYTES = 16 << 20;
/** Each failure halves the limit down to this, so that a slow or throttled cluster gets transactions that fit the timeout. */
const MIN_WAITING_BYTES = 64 << 10;
/** What an output takes in memory beside its bytes. */
const OUTPUT_OVERHEAD_BYTES = 256;
/** How often an idle member looks for offsets that moved without a record: past markers and aborted records. */
const IDLE_MS = 1_000;
/** Time for a transaction that is still under way when the member has left. After that, its timeout aborts it. */
const LAST_END_MS = 1_000;

/** Another try would meet the same answer. */
const FINAL: ReadonlySet<ErrorCode> = new Set([
  'CLOSED',
  'INVALID_RECORD',
  'INVALID_REQUEST',
  'INVALID_TIMESTAMP',
  'INVALID_TOPIC_EXCEPTION',
  'INVALID_TRANSACTION_TIMEOUT',
  'MESSAGE_TOO_LARGE',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNSUPPORTED_COMPRESSION_TYPE',
  'UNSUPPORTED_VERSION',
]);

/** The parts of the subscription that an outbox commits for. */
export interface OutboxMember {
  readonly group: string;
  readonly membership: Pick<Membership, 'memberId' | 'epoch'>;
  readonly ownership: Pick<Ownership, 'partitions' | 'restart'>;
  readonly fetcher: Pick<Fetcher, 'fail' | 'failure' | 'wake' | 'closing'>;
}

export interface OutboxOptions {
  readonly intervalMs: number;
  readonly openProducer: (transactionalId: string) => Producer;
}

interface Done {
  readonly partition: AssignedPartition;
  readonly outputs: readonly Output[];
  readonly inContext: InContext | undefined;
}

type Received = ReceivedRecord<unknown, unknown>;

export class Outbox {
  readonly #cluster: Cluster;
  readonly #member: OutboxMember;
  readonly #options: OutboxOptions;
  #producer: Producer | undefined;
  /** In the order in which the handlers ended. */
  #waiting: Done[] = [];
  #bytes = 0;
  #maxBytes = MAX_WAITING_BYTES;
  /** A record is done since the last transaction began. */
  #isDue = false;
  #beganMs = Number.NEGATIVE_INFINITY;
  #failures = 0;
  /** Of the record that was handed out last. */
  #lastRead: AssignedPartition | undefined;
  #timer: Timer | undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;

  constructor(cluster: Cluster, member: OutboxMember, options: OutboxOptions) {
    this.#cluster = cluster;
    this.#member = member;
    this.#options = options;
    this.#schedule();
  }

  get fetcher(): OutboxMember['fetcher'] {
    return this.#member.fetcher;
  }

  /** No handler is to begin. */
  get isFull(): boolean {
    return this.#bytes >= this.#maxBytes;
  }

  /** The next record, unless a commit might then need more ranges than it may state: one that is left out would be written twice. */
  admit(next: () => Received | undefined): Received | undefined {
    if (this.#lastRead?.owned && this.#lastRead.acknowledgements.count >= MAX_RANGES) return undefined;
    const record = next();
    this.#lastRead = record?.source;
    return record;
  }

  /** Takes the outputs and acknowledges the record in one step, so that a transaction has both or neither. */
  add(record: Received, outputs: readonly Output[]): void {
    const { partition, acknowledgements, first } = record.receipt;
    // Its handler may have given up at the signal.
    if (partition.isGone) return;
    const wasFull = this.isFull;
    if (outputs.length > 0) this.#waiting.push({ partition, outputs, inContext: this.#cluster.tracing?.capture() });
    for (const { record: output } of outputs)
      this.#bytes += OUTPUT_OVERHEAD_BYTES + recordSizeBound(output.key, output.value, output.headers);
    partition.acknowledge(acknowledgements, first);
    if (this.#isDue && this.isFull === wasFull) return;
    this.#isDue = true;
    this.#schedule();
  }

  /** Resolves when a transaction with all that was done before has ended, in whatever way. */
  async commit(): Promise<void> {
    await this.idle();
    this.#underWay ??= this.#transact().finally(() => {
      this.#underWay = undefined;
      this.#schedule();
    });
    await this.#underWay;
  }

  /** Resolves when the transaction that is under way has ended. */
  async idle(): Promise<void> {
    await this.#underWay;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#waiting = [];
  }

  /** Call it after {@link close}. */
  async closeProducer(): Promise<void> {
    await this.#producer?.close({ deadlineMs: LAST_END_MS });
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#isClosed || this.#underWay !== undefined) return;
    const { environment } = this.#cluster;
    const { intervalMs } = this.#options;
    const dueInMs = this.isFull ? 0 : Math.max(0, this.#beganMs + intervalMs - environment.monotonicMs());
    this.#timer = environment.after(this.#isDue ? dueInMs : Math.max(IDLE_MS, intervalMs), () => void this.commit());
  }

  async #transact(): Promise<void> {
    const { group, membership, ownership, fetcher } = this.#member;
    const partitions = new Set([...ownership.partitions].filter(({ needsCommit }) => needsCommit));
    const waiting = this.#waiting;
    this.#empty();
    const { memberId, epoch: memberEpoch } = membership;
    if (this.#isClosed || partitions.size === 0) return;
    this.#beganMs = this.#cluster.environment.monotonicMs();
    // The offsets must be those of these outputs, so the coordinator may not keep a higher one.
    const offsets = new Map([...partitions].map((partition) => [partition, { ...offsetToCommit(partition), rewind: true }]));
    for (const partition of partitions) {
      partition.touched = false;
      partition.rewind = false;
    }
    try {
      const { transactor } = this.#openProducer();
      const transaction = transactor.begin();
      try {
        for (const done of waiting) if (partitions.has(done.partition)) write(transaction, done);
      } catch (error) {
        throw await transactor.abort(transaction, error);
      }
      waiting.length = 0;
      await transactor.commit(transaction, {
        awaitsMarkers: true,
        offsets: [{ group, memberId, memberEpoch, offsets: [...offsets.values()] }],
      });
    } catch (error) {
      return this.#failed(error);
    }
    for (const [partition, { offset }] of offsets) partition.committed = Number(offset);
    this.#failures = 0;
    this.#maxBytes = Math.min(MAX_WAITING_BYTES, this.#maxBytes * 1.25);
    fetcher.wake();
  }

  async #failed(error: unknown): Promise<void> {
    const { group, ownership, fetcher } = this.#member;
    const { environment, observer } = this.#cluster;
    const code = error instanceof FlotillaError ? error.code : undefined;
    if (code === undefined || FINAL.has(code) || isRefusal(error)) {
      this.close();
      return fetcher.fail(error);
    }
    if (this.#isClosed) return;
    observer.log.warn('transaction failed: the records that it did not commit are handled again', { group, error });
    this.#maxBytes = Math.max(MIN_WAITING_BYTES, this.#maxBytes / 2);
    this.#empty();
    ownership.restart();
    if (code === 'PRODUCER_FENCED') {
      await this.#producer?.close({ deadlineMs: 0 });
      this.#producer = undefined;
    }
    await sleep(environment, retryDelayMs(++this.#failures, environment), fetcher.closing).catch(() => {});
  }

  #empty(): void {
    if (this.isFull) this.#member.fetcher.wake();
    this.#waiting = [];
    this.#bytes = 0;
    this.#isDue = false;
  }

  /** The group fences a former member, so the id need not be the same after a restart. */
  #openProducer(): Producer {
    this.#producer ??= this.#options.openProducer(`${this.#member.group}-${mintUuid(() => this.#cluster.environment.uint32())}`);
    return this.#producer;
  }
}

function write(transaction: Transaction, { outputs, inContext }: Done): void {
  for (const { topic, record } of outputs) {
    if (transaction.failure) return;
    const isTaken = inContext ? inContext(() => transaction.enqueue(topic, record)) : transaction.enqueue(topic, record);
    assert(isTaken, 'the buffer of the producer has no limit');
  }
}
