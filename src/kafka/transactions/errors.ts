/** The error codes that clients get when a transactional request fails. The code depends on the API. */
import { type ErrorCode, ErrorCodes } from '../../base/errors.ts';
import type { KafkaError } from '../errors.ts';
import { toGroupError } from '../groups/errors.ts';

/** The error code of KIP-890 which tells a producer that it must abort, and can then continue. */
const TRANSACTION_ABORTABLE = 120;

const codeOf = (name: ErrorCode): number => ErrorCodes[name].code;

/** The error codes that every transactional API replaces in the same way. */
const everywhere: Partial<Record<ErrorCode, number>> = {
  // Kafka Streams recovers from this code, but stops on TRANSACTION_ABORTABLE.
  TRANSACTION_ABORTED: codeOf('INVALID_PRODUCER_EPOCH'),
};

/** Errors of a busy or moving coordinator. Produce reports them as NOT_ENOUGH_REPLICAS, because some producers drop a batch on them. */
const busyCoordinator: ReadonlySet<ErrorCode> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'CONCURRENT_TRANSACTIONS',
]);

/**
 * The errors of an outdated group member, which TxnOffsetCommit reports as ILLEGAL_GENERATION. The Java producer can continue after
 * ILLEGAL_GENERATION, but not after the original codes.
 */
const staleMember: ReadonlySet<ErrorCode> = new Set([
  'GROUP_ID_NOT_FOUND',
  'STALE_MEMBER_EPOCH',
  'FENCED_MEMBER_EPOCH',
  'REBALANCE_IN_PROGRESS',
]);

/**
 * Returns the code for a request to a transaction coordinator. Transient problems become NOT_COORDINATOR, as for groups, because librdkafka
 * and kafkajs stop on REQUEST_TIMED_OUT although the transaction may have committed.
 */
export function coordinatorCode(error: KafkaError): number {
  return everywhere[error.cause.code] ?? toGroupError(error).errorCode;
}

/** The code for a transactional batch. */
export function produceCode({ cause: { code }, errorCode }: KafkaError): number {
  if (busyCoordinator.has(code)) return codeOf('NOT_ENOUGH_REPLICAS');
  return writeCode(code) ?? errorCode;
}

/** The code for a transactional offset commit. */
export function offsetsCode(error: KafkaError): number {
  const { code } = error.cause;
  if (busyCoordinator.has(code)) return codeOf('NOT_COORDINATOR');
  if (staleMember.has(code)) return codeOf('ILLEGAL_GENERATION');
  return writeCode(code) ?? toGroupError(error).errorCode;
}

/** Returns the code that replaces an error in a Produce or TxnOffsetCommit response, or undefined to keep the error. */
function writeCode(code: ErrorCode): number | undefined {
  return code === 'INVALID_TXN_STATE' ? TRANSACTION_ABORTABLE : everywhere[code];
}
