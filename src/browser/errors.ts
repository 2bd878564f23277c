import { type ErrorCode, ErrorCodes, FlotillaError } from '../base/errors.ts';

/** Which records of a `send` went in: those whose index is below `tried` and in no failure. */
export interface SendProgress {
  readonly sent: number;
  readonly tried: number;
  readonly failures: readonly { readonly code: ErrorCode; readonly message: string; readonly indexes: readonly number[] }[];
}

/** A broker's refusal. */
export class RefusedError extends FlotillaError {
  /** The HTTP status. Undefined: the refusal came over a WebSocket. */
  readonly status: number | undefined;
  /** Undefined: no record was tried. */
  readonly progress: SendProgress | undefined;

  constructor(code: ErrorCode, message: string, status?: number, progress?: SendProgress) {
    super(code, message);
    this.status = status;
    this.progress = progress;
  }
}

/** The error in an answer's body. A proxy's body has no code, and a newer broker may have a code that is unknown here. */
export function refusalOf(body: unknown, status?: number): RefusedError {
  const { code = '', message, retriable, sent = 0, tried, failures = [] } = Object(body) as Partial<SendProgress & FlotillaError>;
  const isPassing = retriable ?? (status === 429 || (status ?? 0) >= 502);
  const known = Object.hasOwn(ErrorCodes, code) ? (code as ErrorCode) : isPassing ? 'BROKER_NOT_AVAILABLE' : 'UNKNOWN_SERVER_ERROR';
  const text = message ?? `The answer has the status ${status}, and is not from a broker. Check the url.`;
  return new RefusedError(known, text, status, tried === undefined ? undefined : { sent, tried, failures });
}

export function aborted(signal: AbortSignal): FlotillaError {
  return new FlotillaError('ABORTED', 'The call was aborted.', { cause: signal.reason });
}
