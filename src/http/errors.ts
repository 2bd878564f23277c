/** Maps errors to HTTP: a status for each code, and a body in Flotilla's or Confluent's format. */
import type { OutgoingHttpHeaders } from 'node:http';
import { type ErrorCode, FlotillaError } from '../base/errors.ts';

interface ErrorExtras {
  readonly headers?: OutgoingHttpHeaders;
  /** More fields for the body. They may replace `error_code`. */
  readonly details?: Readonly<Record<string, unknown>>;
}

/** An error whose status does not follow from its code. */
export class HttpError extends FlotillaError {
  readonly status: number;
  readonly extras: ErrorExtras;

  constructor(status: number, code: ErrorCode, message: string, more: ErrorExtras = {}) {
    super(code, message);
    this.status = status;
    this.extras = more;
  }
}

/** Other codes get 503 if they are retriable, and 400 if not. */
const codesByStatus: Readonly<Record<number, readonly ErrorCode[]>> = {
  401: ['SASL_AUTHENTICATION_FAILED', 'LOGIN_EXPIRED'],
  403: [
    'TOPIC_AUTHORIZATION_FAILED',
    'GROUP_AUTHORIZATION_FAILED',
    'CLUSTER_AUTHORIZATION_FAILED',
    'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
    'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
  ],
  404: [
    'UNKNOWN_TOPIC_OR_PARTITION',
    'UNKNOWN_TOPIC_ID',
    'GROUP_ID_NOT_FOUND',
    'TRANSACTIONAL_ID_NOT_FOUND',
    'RESOURCE_NOT_FOUND',
    'BROKER_ID_NOT_REGISTERED',
    'SCHEMA_NOT_FOUND',
  ],
  409: [
    'TOPIC_ALREADY_EXISTS',
    'NON_EMPTY_GROUP',
    'GROUP_SUBSCRIBED_TO_TOPIC',
    'REASSIGNMENT_IN_PROGRESS',
    'NO_REASSIGNMENT_IN_PROGRESS',
    'INELIGIBLE_REPLICA',
    'INCOMPATIBLE_SCHEMA',
    'INVALID_TXN_STATE',
    'STALE_MEMBER_EPOCH',
    'FEATURE_UPDATE_FAILED',
  ],
  413: ['MESSAGE_TOO_LARGE'],
  422: ['INVALID_RECORD', 'INVALID_SCHEMA'],
  429: ['THROTTLING_QUOTA_EXCEEDED'],
  500: ['UNKNOWN_SERVER_ERROR'],
  501: ['UNSUPPORTED_VERSION'],
  503: ['ABORTED', 'CLOSED'],
  504: ['REQUEST_TIMED_OUT'],
};

const statuses = new Map(Object.entries(codesByStatus).flatMap(([status, codes]) => codes.map((code) => [code, Number(status)] as const)));

export function statusOf(error: FlotillaError): number {
  return error instanceof HttpError ? error.status : (statuses.get(error.code) ?? (error.retriable ? 503 : 400));
}

export interface ErrorBody {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retriable: boolean;
}

/** The error body for paths under `/api`. */
export function errorBody(error: FlotillaError): ErrorBody {
  const { code, message, retriable } = error;
  return { code, message, retriable, ...(error instanceof HttpError && error.extras.details) };
}

/** The error body for the registry and `/v3`. */
export function confluentErrorBody(error: FlotillaError): { readonly error_code: number; readonly message: string } {
  const status = statusOf(error);
  const number = status === 401 || status === 403 ? status * 100 + 1 : status;
  return { error_code: number, message: error.message, ...(error instanceof HttpError && error.extras.details) };
}

/** The error body for Kafka Connect's paths. */
export function connectErrorBody(error: FlotillaError): { readonly error_code: number; readonly message: string } {
  return { error_code: statusOf(error), message: error.message };
}

export function errorHeaders(error: FlotillaError): OutgoingHttpHeaders {
  return { ...([429, 503].includes(statusOf(error)) && { 'retry-after': '1' }), ...(error instanceof HttpError && error.extras.headers) };
}
