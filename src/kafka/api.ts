/** An API of Kafka's protocol: its request, its response and its handler. */

import type { Budget } from '../base/budget.ts';
import type { Call } from '../broker/operations/call.ts';
import type { ServedOperations } from '../features/operations.ts';
import type { KafkaError } from './errors.ts';
import { knownErrors } from './known-errors.ts';
import type { SessionState } from './session-state.ts';
import type { Codec, Read, Type, Version, Written } from './wire/codec.ts';

/** Thrown by an API if the client expects no response, so that closing the connection is the only way to report a failure. */
export class UnansweredRequestError extends Error {
  override readonly name = 'UnansweredRequestError';
}

/** The caller of a request, and the context needed to answer it. */
export interface KafkaCall extends Call {
  readonly version: number;
  readonly budget: Budget;
  readonly operations: ServedOperations;
  /** All served APIs. */
  readonly apis: ReadonlyMap<number, Api>;
  /**
   * Aborts when other work is queued behind this request, or when the client stops waiting. A request that is waiting for data should then
   * respond.
   */
  longPollSignal(): AbortSignal;
  /**
   * Waits until the event loop has time for about `estimatedMs` of this request's work. A request that has waited for data calls this
   * before it continues. Returns undefined if it may continue at once. See RequestTurns.resume.
   */
  untilTurn(estimatedMs: number): Promise<void> | undefined;
  /** The state that the connection keeps between requests. */
  readonly session: SessionState;
  /** Calls `release` once the response has been sent or dropped, so that its bytes are no longer used. */
  afterResponse(release: () => void): void;
}

export interface ApiDefinition<Request extends Type<unknown, never>, Response extends Type<unknown, never>> {
  readonly key: number;
  /** Kafka's name for the API. */
  readonly name: string;
  /** The lowest and highest served versions. */
  readonly versions: readonly [number, number];
  /** The first flexible version, which has compact lengths and tagged fields. Undefined if no version is flexible. */
  readonly flexibleSince: number | undefined;
  readonly request: Request;
  readonly response: Response;
  /** Returns the response, or undefined to send none. A thrown error goes to `refuse`, unless it is an {@link UnansweredRequestError}. */
  handle(request: Read<Request>, call: KafkaCall): Promise<Written<Response> | undefined> | Written<Response> | undefined;
  /** Builds the response for a request that failed as a whole. */
  refuse(error: KafkaError, request: Read<Request>, call: KafkaCall): Written<Response>;
}

/** An API definition without its request and response types, so that a connection can dispatch to any API in the same way. */
export interface Api {
  readonly key: number;
  readonly name: string;
  readonly versions: readonly [number, number];
  codecs(version: number): ApiCodecs;
  handle(request: unknown, call: KafkaCall): Promise<unknown> | unknown;
  refuse(error: KafkaError, request: unknown, call: KafkaCall): unknown;
}

/** The codecs for one version of an API. `flexible` is true if that version has compact lengths and tagged fields. */
export interface ApiCodecs {
  readonly flexible: boolean;
  readonly request: Codec<unknown, unknown>;
  readonly response: Codec<unknown, unknown>;
}

export function defineApi<Request extends Type<unknown, never>, Response extends Type<unknown, never>>(
  definition: ApiDefinition<Request, Response>,
): ApiDefinition<Request, Response> & Api {
  const { request, response, flexibleSince = Number.POSITIVE_INFINITY } = definition;
  const known = new Map<number, ApiCodecs>();
  const codecs = (number: number): ApiCodecs => {
    const before = known.get(number);
    if (before !== undefined) return before;
    const version: Version = { number, flexible: number >= flexibleSince, knownError: knownErrors(definition.name, number) };
    const made = { flexible: version.flexible, request: request.at(version), response: response.at(version) } as unknown as ApiCodecs;
    known.set(number, made);
    return made;
  };
  return { ...definition, codecs } as ApiDefinition<Request, Response> & Api;
}
