/** Errors that say that this client is not let in. Another try gets the same answer, so the application hears of them at once. */
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';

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

/** TLS failed with one broker. Others may have good certificates. */
export function isHandshakeFailure(error: unknown): error is FlotillaError {
  return error instanceof FlotillaError && error.code === 'SSL_HANDSHAKE_FAILED';
}
