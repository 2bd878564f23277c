/**
 * What the error of a call says about its connection. gRPC tells this only in the text of its messages, so this file reads that text. For a
 * text that it does not know, it assumes that the call may have arrived, and that the network may be cut for a while.
 */
import { FlotillaError, messageOf } from '../../base/errors.ts';

/** Codes that the client's own side gives to a call. */
const UNHEARD = new Set(['NETWORK_EXCEPTION', 'REQUEST_TIMED_OUT', 'UNSUPPORTED_VERSION', 'ABORTED', 'CLOSED']);
const NO_CONNECTION = /No connection established|Name resolution failed|Channel closed before call started/;

/** The error came from the other side, so somebody is there. */
export function isAnswer(error: unknown): boolean {
  return error instanceof FlotillaError && !UNHEARD.has(error.code);
}

/** There was no connection, so nothing was sent. False: something may have been sent. */
export function neverConnected(error: Error | undefined): boolean {
  if (error === undefined) return false;
  if (error instanceof FlotillaError && error.code === 'SSL_HANDSHAKE_FAILED') return true;
  // An error that a broker sent has no cause, and may tell of a connection of its own.
  return error.cause === undefined ? / refused the connection$/.test(error.message) : NO_CONNECTION.test(error.message);
}

export interface ConnectionFailure {
  /** The system's own word, such as ECONNREFUSED, if there is one. */
  readonly reason: string;
  /** The network may be cut for a while. False: a cut looks different. */
  readonly mayBeCut: boolean;
}

export function failureOf(error: unknown): ConnectionFailure {
  const text = messageOf(error);
  // gRPC does not pass on the system's word for this.
  if (text.includes('Name resolution failed')) return { reason: 'ENOTFOUND', mayBeCut: false };
  if (text.includes('Last error: Protocol error')) return { reason: 'what answers there is no broker', mayBeCut: false };
  const reason =
    /(?:connect|read|write) (E[A-Z]+)/.exec(text)?.[1] ?? (text.includes('refused the connection') ? 'ECONNREFUSED' : 'no answer');
  return { reason, mayBeCut: reason !== 'ECONNREFUSED' };
}
