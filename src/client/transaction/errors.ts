/** What a transaction tells its caller when it has not committed, or may not have. */
import { type ErrorCode, FlotillaError, messageOf } from '../../base/errors.ts';

/** The commit was asked for, and no answer tells whether it happened. The transaction is all or nothing all the same. */
export class TransactionOutcomeUnknownError extends FlotillaError {
  readonly #ask: () => Promise<'committed' | 'aborted'>;

  /** @internal */
  constructor(cause: unknown, ask: () => Promise<'committed' | 'aborted'>) {
    const message = `the transaction may have committed: ${messageOf(cause)}; call outcome() on this error before you run it again`;
    super('TRANSACTION_OUTCOME_UNKNOWN', message, { cause });
    this.#ask = ask;
  }

  /**
   * Asks for the commit again, for up to `deliveryTimeoutMs`, and tells how the transaction ended. The producer's next transaction does the same first.
   * @throws {@link TransactionOutcomeUnknownError} if there is still no answer. If its `cause` is PRODUCER_FENCED, INVALID_PRODUCER_ID_MAPPING or CLOSED,
   *   there never will be one: only a `read_committed` reader can tell.
   */
  outcome(): Promise<'committed' | 'aborted'> {
    return this.#ask();
  }
}

export function aborted(why: string, cause?: unknown): FlotillaError {
  return new FlotillaError('TRANSACTION_ABORTED', `the transaction was aborted, and may be run again: ${why}`, { cause });
}

/** Refusals that concern only the epoch or the sequences of one transaction. */
const OF_ONE_TRANSACTION: ReadonlySet<ErrorCode> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'PRODUCER_FENCED',
  'UNKNOWN_PRODUCER_ID',
]);

/** The error of a transaction that `failure` has aborted, if its producer is not fenced: TRANSACTION_ABORTED if another run may succeed. */
export function abortedBy(failure: FlotillaError): FlotillaError {
  const mayPass = failure.retriable ? failure.code !== 'UNKNOWN_TOPIC_OR_PARTITION' : OF_ONE_TRANSACTION.has(failure.code);
  return mayPass ? aborted(failure.message, failure) : failure;
}
