/** Calls to the schema registry: Confluent's REST API, carried over gRPC. */

import { create } from '@bufbuild/protobuf';
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import { recognizeCopies } from '../../base/realms.ts';
import { CallRegistryRequestSchema, type CallRegistryResponse, Schemas } from '../../gen/flotilla/v1/schema_pb.ts';
import { type CallOptions, fromWire, withRetries } from './calls.ts';
import type { Cluster } from './cluster.ts';

/** One reason why a reader's schema cannot read data written with a writer's schema. */
export interface SchemaDifference {
  /** Confluent's name for it, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly kind: string;
  /** The location in the schema, such as `/fields/2` or `#/properties/total`. */
  readonly path: string;
  /** One sentence that explains the difference. */
  readonly reason: string;
  /** The registered version that the schema was compared with. Undefined if a record's schema was compared with a serde's. */
  readonly version?: number | undefined;
  /** `backward`: the given schema is the reader. `forward`: it is the writer. */
  readonly direction: 'backward' | 'forward';
}

/** A schema violates the compatibility level of its subject, or cannot read a record's schema. `code` is INCOMPATIBLE_SCHEMA. */
export class IncompatibleSchemaError extends FlotillaError {
  static {
    recognizeCopies(IncompatibleSchemaError, 'IncompatibleSchemaError');
  }

  readonly differences: readonly SchemaDifference[];

  constructor(message: string, differences: readonly SchemaDifference[]) {
    super('INCOMPATIBLE_SCHEMA', message);
    this.differences = differences;
  }
}

/** One request to the schema registry's REST API. `Answer` is the type of the response's JSON. */
export interface RegistryCall<Answer> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** The segments of the URL's path, not yet percent-encoded. */
  readonly path: readonly (string | number)[];
  /** The URL's query parameters. Undefined and false values are omitted. */
  readonly query?: Readonly<Record<string, string | boolean | undefined>>;
  readonly body?: object;
  /**
   * For a deletion: the result to return if a retry gets a 404 after an earlier attempt's response was lost. The 404 then means that the
   * earlier attempt succeeded.
   */
  readonly ifDeleted?: Answer;
}

/**
 * Calls the registry, and retries while it is unavailable.
 * @throws The errors of {@link parseRefusal}, UNSUPPORTED_VERSION, and those of any call
 */
export function callRegistry<Answer>(cluster: Cluster, call: RegistryCall<Answer>, options: CallOptions | undefined): Promise<Answer> {
  const request = { method: call.method, url: buildUrl(call), body: call.body === undefined ? '' : JSON.stringify(call.body) };
  return withRetries(cluster, options, async (address, timeoutMs, signal, maybeApplied) => {
    const response = await cluster.channels
      .get(address)
      .unary(Schemas.method.callRegistry, create(CallRegistryRequestSchema, { ...request, timeoutMs }), { timeoutMs, signal });
    if (response.error) throw fromWire(response.error);
    if (response.status < 300) return JSON.parse(response.body || 'null') as Answer;
    if (response.status === 404 && maybeApplied && call.ifDeleted !== undefined) return call.ifDeleted;
    throw parseRefusal(response, call);
  });
}

function buildUrl({ path, query = {} }: RegistryCall<unknown>): string {
  const given = Object.entries(query).flatMap(([name, value]) => (value ? [`${name}=${encodeURIComponent(value)}`] : []));
  return `/${path.map(encodeURIComponent).join('/')}${given.length === 0 ? '' : `?${given.join('&')}`}`;
}

/** Error codes by Confluent's `error_code`, or else by HTTP status. */
const codes: Readonly<Record<number, ErrorCode>> = {
  401: 'SASL_AUTHENTICATION_FAILED',
  403: 'TOPIC_AUTHORIZATION_FAILED',
  404: 'SCHEMA_NOT_FOUND',
  413: 'INVALID_SCHEMA',
  429: 'THROTTLING_QUOTA_EXCEEDED',
  500: 'UNKNOWN_SERVER_ERROR',
  503: 'BROKER_NOT_AVAILABLE',
  40405: 'INVALID_REQUEST',
  40407: 'INVALID_REQUEST',
  42201: 'INVALID_SCHEMA',
  42209: 'INVALID_SCHEMA',
  50001: 'BROKER_NOT_AVAILABLE',
  50002: 'REQUEST_TIMED_OUT',
};

function parseRefusal({ status, body }: CallRegistryResponse, { path }: RegistryCall<unknown>): FlotillaError {
  const refusal = JSON.parse(body) as { error_code: number; message: string; differences?: SchemaDifference[] };
  if (status === 409) return new IncompatibleSchemaError(refusal.message, refusal.differences ?? []);
  if (status === 403 && path.length === 1) return new FlotillaError('CLUSTER_AUTHORIZATION_FAILED', refusal.message);
  return new FlotillaError(codes[refusal.error_code] ?? codes[status] ?? 'INVALID_REQUEST', refusal.message);
}
