/** The transaction coordinators on this broker, and the topic that holds their logs. */
import type { DecisionHold } from '../../../base/decision-hold.ts';
import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { TransactionCoordinator } from '../../../coordinator/transaction/coordinator.ts';
import type { AbortCause } from '../../../coordinator/transaction/decisions.ts';
import type { WriteMarker } from '../../../coordinator/transaction/marker-writer.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import type { TransactionConfig } from '../../config/transactions.ts';
import type { TrustedClock } from '../../time/trusted-clock.ts';
import { ExpiringHost } from '../expiring-host.ts';
import { CoordinatorTopic, type CoordinatorTopicContext } from '../topic.ts';

/**
 * The memory limit for one coordinator's transactional ids. Each id takes its length plus about 35 bytes, both in memory and in a
 * checkpoint.
 */
const MAX_IDS_BYTES = 256 << 20;
/** The limit on an id's length. It is generous, because Kafka Connect builds an id from the names of its group, a connector and a task. */
const MAX_ID_LENGTH = 1_000;

export interface TransactionCoordinatorsOptions {
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  readonly clock: TrustedClock;
  readonly checksum: (payload: Uint8Array) => number;
  /** Returns the transaction settings, which can change at run time. */
  readonly config: () => TransactionConfig;
  readonly writeMarker: WriteMarker;
  /** Lets the cut of a backup or a link briefly postpone the decisions to commit or abort. */
  readonly hold: DecisionHold;
  readonly failed: (error: Error) => void;
}

/** The counts of transactions that this broker's metrics report. */
export interface TransactionCounts {
  /** Transactions that this process has ended. */
  readonly committed: number;
  readonly aborted: Readonly<Record<AbortCause, number>>;
  /**
   * `open` is the number of open transactions, and `ids` the number of transactional ids. Both are summed over this broker's active
   * coordinators.
   */
  readonly open: number;
  readonly ids: number;
}

export class TransactionCoordinators extends ExpiringHost<TransactionCoordinator> {
  readonly #ended: Record<'commit' | AbortCause, number>;

  constructor({ metadata, environment, log, clock, checksum, config, writeMarker, hold, failed }: TransactionCoordinatorsOptions) {
    const counts = { commit: 0, producer: 0, timeout: 0, fenced: 0, operator: 0 };
    const ended = (how: keyof typeof counts) => void counts[how]++;
    const shared = { environment, log, checksum, wallClockMs: () => clock.stampMs(), maxBytes: MAX_IDS_BYTES, writeMarker, ended, failed };
    const open = (partition: number) => TransactionCoordinator.open({ ...shared, hold, partition });
    super(
      { topic: TRANSACTIONS_TOPIC, coordinated: 'transactional id', metadata, open },
      {
        environment,
        clock,
        intervalMs: () => config().expirationIntervalMs,
        expire: (coordinator, nowMs) => coordinator.expire(nowMs - config().idExpirationMs),
        failed: (reason) => log.info('transactional-ids.not-expired', { reason }),
      },
    );
    this.#ended = counts;
  }

  counts(): TransactionCounts {
    const { commit: committed, ...aborted } = this.#ended;
    const each = [...this.active()].map(({ counts }) => counts);
    return { committed, aborted, open: each.reduce((sum, { open }) => sum + open, 0), ids: each.reduce((sum, { ids }) => sum + ids, 0) };
  }
}

/** The topic __transaction_state. `config` is read on each use. */
export function createTransactionsTopic(config: () => TransactionConfig, context: CoordinatorTopicContext): CoordinatorTopic {
  const size = () => ({ partitions: config().topicPartitions, replicas: config().topicReplicas });
  return new CoordinatorTopic({ name: TRANSACTIONS_TOPIC, coordinated: 'transactions', size }, context);
}

/** Checks the length of a transactional id. @throws INVALID_REQUEST. */
export function checkTransactionalId({ length }: string): void {
  if (length > 0 && length <= MAX_ID_LENGTH) return;
  throw new FlotillaError('INVALID_REQUEST', `A transactional id must have 1 to ${MAX_ID_LENGTH} characters, not ${length}.`);
}
