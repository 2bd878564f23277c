/**
 * Errors over gRPC: the number of a FlotillaError's code goes in the trailer `flotilla-code`, its message is the status message,
 * so that the other side throws the same error. Statuses without the trailer come from gRPC itself.
 */
import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { InvariantError } from '../base/assert.ts';
import type { Logger } from '../base/environment.ts';
import { type ErrorCode, FlotillaError, messageOf } from '../base/errors.ts';

const CODE_TRAILER = 'flotilla-code';
/** Trailers are bounded by HTTP/2 header limits, and characters outside ASCII take nine bytes there. */
const MAX_MESSAGE_CHARS = 1000;

/** Statuses for people with other gRPC tools; the trailer is what counts. */
const statusByCode: Partial<Record<ErrorCode, status>> = {
  REQUEST_TIMED_OUT: status.DEADLINE_EXCEEDED,
  ABORTED: status.CANCELLED,
  INVALID_REQUEST: status.INVALID_ARGUMENT,
  MESSAGE_TOO_LARGE: status.RESOURCE_EXHAUSTED,
  UNSUPPORTED_VERSION: status.UNIMPLEMENTED,
  UNKNOWN_SERVER_ERROR: status.UNKNOWN,
  SASL_AUTHENTICATION_FAILED: status.UNAUTHENTICATED,
  TOPIC_AUTHORIZATION_FAILED: status.PERMISSION_DENIED,
  GROUP_AUTHORIZATION_FAILED: status.PERMISSION_DENIED,
  CLUSTER_AUTHORIZATION_FAILED: status.PERMISSION_DENIED,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: status.PERMISSION_DENIED,
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: status.PERMISSION_DENIED,
};

/** The status that the server ends a call with. An InvariantError ends the process instead: see {@link crash}. */
export function toServiceError(error: unknown): ServiceError {
  const operating = error instanceof FlotillaError ? error : new FlotillaError('UNKNOWN_SERVER_ERROR', messageOf(error), { cause: error });
  const metadata = new Metadata();
  metadata.set(CODE_TRAILER, String(operating.number));
  const code = statusByCode[operating.code] ?? (operating.retriable ? status.UNAVAILABLE : status.FAILED_PRECONDITION);
  const details = operating.message.slice(0, MAX_MESSAGE_CHARS);
  return Object.assign(new Error(details), { code, details, metadata });
}

/** What gRPC's own libraries say of a message beyond a limit. They have the same status for whoever is short of something, and proxies for whom they throttle. */
const TOO_LARGE = /larger than/;
/** A proxy answered: in HTTP, which grpc-js translates, or with a bare status, as Envoy does. gRPC's own servers say which method they lack. */
const FROM_PROXY = /^$|^Received HTTP status code/;

/** Something between here and the broker turns this client away, and will the next time. */
class TurnedAwayError extends FlotillaError {
  override readonly retriable = false;
  constructor(message: string, cause: Error) {
    super('NETWORK_EXCEPTION', message, { cause });
  }
}

/** What the caller throws for a call that ended with a status. */
export function fromServiceError(error: Partial<ServiceError> & Error, address: string): FlotillaError {
  const sent = error.metadata?.get(CODE_TRAILER)[0];
  if (sent !== undefined) return FlotillaError.fromNumber(Number(sent), error.details ?? error.message);
  // grpc-js ends some messages with the title of a note that it does not have.
  const details = (error.details ?? error.message).replace(/ Resolution note: $/, '');
  const failure = (code: ErrorCode, message: string) => new FlotillaError(code, message, { cause: error });
  switch (error.code) {
    case status.DEADLINE_EXCEEDED:
      return failure('REQUEST_TIMED_OUT', `${address} did not answer in time.`);
    case status.RESOURCE_EXHAUSTED:
      if (TOO_LARGE.test(details)) return failure('MESSAGE_TOO_LARGE', `${address}: ${details}`);
      return failure('THROTTLING_QUOTA_EXCEEDED', `${address} takes no more for now: ${details || 'it does not say why'}`);
    case status.PERMISSION_DENIED:
    case status.UNAUTHENTICATED:
      return new TurnedAwayError(`${address}: a proxy turns this client away: ${details || 'it does not say why'}`, error);
    case status.UNIMPLEMENTED:
      // Its routes may not be there yet.
      if (FROM_PROXY.test(details))
        return failure('NETWORK_EXCEPTION', `${address}: what answers is a proxy without a way to a broker, or no broker`);
      return failure('UNSUPPORTED_VERSION', `${address} does not serve this call: it runs another version, or is no broker.`);
    default:
      // What was to be sent is at fault, not the way there.
      if (details.startsWith('Request message serialization failure')) return failure('INVALID_REQUEST', details);
      return failure('NETWORK_EXCEPTION', `${address} can't be reached: ${details}`);
  }
}

/** The status of a call as HTTP/2 trailers. Undefined: it succeeded. */
export function toTrailers(error: Error | undefined): Record<string, string> {
  if (error === undefined) return { 'grpc-status': String(status.OK) };
  const { code, details, metadata } = toServiceError(error);
  // The message may be cut inside a character, which encodeURI refuses and UTF-8 replaces. grpc-js would not decode all that encodeURIComponent escapes.
  return { 'grpc-status': String(code), 'grpc-message': encodeURI(Buffer.from(details).toString()), ...metadata.getMap() };
}

/** The reverse of {@link toTrailers}. */
export function fromTrailers(trailers: Readonly<Record<string, string>>, address: string): FlotillaError | undefined {
  if (trailers['grpc-status'] === String(status.OK)) return undefined;
  const message = decodeURIComponent(trailers['grpc-message'] ?? `${address} ended the call without a reason.`);
  return FlotillaError.fromNumber(Number(trailers[CODE_TRAILER]), message);
}

/** A refusal is routine. Any other error is a defect. */
export function logFailedCall(log: Logger, method: string, error: unknown): void {
  if (error instanceof FlotillaError) log.debug('call-refused', { method, code: error.code, error: error.message });
  else log.error('call-failed', { method, error: messageOf(error), stack: error instanceof Error ? error.stack : undefined });
}

/** Lets a broken invariant end the process, out of reach of gRPC's own catch blocks. Says whether it was one. */
export function crashOnInvariant(error: unknown): boolean {
  if (!(error instanceof InvariantError)) return false;
  process.nextTick(() => {
    throw error;
  });
  return true;
}
