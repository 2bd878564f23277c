/** Errors that say that this client is not let in. Another try gets the same answer, so the application hears of them at once. */
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import type { Channels } from './channels.ts';

const OF_THE_CLUSTER: ReadonlySet<ErrorCode> = new Set([
  'SASL_AUTHENTICATION_FAILED',
  'UNSUPPORTED_SASL_MECHANISM',
  'TOPIC_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'CLUSTER_AUTHORIZATION_FAILED',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
]);

/** The login is wrong, or a right is missing. Every broker says the same. */
export function isDenied(error: unknown): error is FlotillaError {
  return error instanceof FlotillaError && OF_THE_CLUSTER.has(error.code);
}

/** Names the partition, because a broker that denies a topic tells only its id. */
export function deniedAt(
  { topic, partition }: { readonly topic: string; readonly partition: number },
  error: FlotillaError,
): FlotillaError {
  return new FlotillaError(error.code, `${topic}-${partition}: ${error.message}`);
}

/** TLS failed with one broker. Others may have good certificates. */
export function isHandshakeFailure(error: unknown): error is FlotillaError {
  return error instanceof FlotillaError && error.code === 'SSL_HANDSHAKE_FAILED';
}

export function isRefusal(error: unknown): error is FlotillaError {
  return isDenied(error) || isHandshakeFailure(error);
}

/** Tries that take about a second: enough to learn that another broker has taken over from one with a bad certificate. */
const HANDSHAKE_TRIES = 7;

/** For work that one certain broker has to do: whether it ends with this error, after so many tries in a row. */
export function isFinalRefusal(error: unknown, tries: number): error is FlotillaError {
  return isDenied(error) || (isHandshakeFailure(error) && tries >= HANDSHAKE_TRIES);
}

export interface FailedCall {
  readonly address: string;
  readonly error: unknown;
}

/** For work that any broker can do, after all have failed: throws a failed handshake, unless a broker that has answered before may answer again. */
export function throwIfUntrusted(failures: readonly FailedCall[], channels: Pick<Channels, 'hasAnswered'>): void {
  const handshake = failures.find(({ error }) => isHandshakeFailure(error));
  const mayReturn = failures.some(({ address, error }) => !isHandshakeFailure(error) && channels.hasAnswered(address));
  if (handshake !== undefined && !mayReturn) throw handshake.error;
}
