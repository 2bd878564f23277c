/** An API of Kafka's protocol: a request, its response, and what a broker does for it. */
import type { Call } from '../broker/operations/call.ts';
import type { ServedOperations } from '../broker/operations/served.ts';
import type { KafkaError } from './errors.ts';
import type { SessionState } from './session-state.ts';
import type { Codec, Read, Type, Version, Written } from './wire/codec.ts';

/** Thrown by an API: nobody waits for an answer, so that the end of the connection has to tell the client. */
export class UnansweredRequestError extends Error {
  override readonly name = 'UnansweredRequestError';
}

/** Who asks, and what there is to answer with. */
export interface KafkaCall extends Call {
  readonly version: number;
  readonly operations: ServedOperations;
  /** All that are served. */
  readonly apis: ReadonlyMap<number, Api>;
  /** Aborts when other work waits behind this request, or nobody waits for its answer any more: one that has nothing to tell yet says so then. */
  patience(): AbortSignal;
  /** What the connection has between its requests. */
  readonly session: SessionState;
  /** `release` is called once the answer has left, or never will: nobody looks at its bytes any more. */
  afterAnswer(release: () => void): void;
}

export interface ApiDefinition<Request extends Type<unknown, never>, Response extends Type<unknown, never>> {
  readonly key: number;
  /** As Kafka calls it. */
  readonly name: string;
  /** The first and the last that are served. */
  readonly versions: readonly [number, number];
  /** Undefined: no version is flexible. */
  readonly flexibleSince: number | undefined;
  readonly request: Request;
  readonly response: Response;
  /** Undefined: nothing is sent. What it throws is answered by `refuse`, but for an {@link UnansweredRequestError}. */
  answer(request: Read<Request>, call: KafkaCall): Promise<Written<Response> | undefined> | Written<Response> | undefined;
  /** The whole request failed. */
  refuse(error: KafkaError, request: Read<Request>, call: KafkaCall): Written<Response>;
}

/** An API as a session uses it. */
export interface Api {
  readonly key: number;
  readonly name: string;
  readonly versions: readonly [number, number];
  codecs(version: number): ApiCodecs;
  answer(request: unknown, call: KafkaCall): Promise<unknown> | unknown;
  refuse(error: KafkaError, request: unknown, call: KafkaCall): unknown;
}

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
    const version: Version = { number, flexible: number >= flexibleSince };
    const made = { flexible: version.flexible, request: request.at(version), response: response.at(version) } as unknown as ApiCodecs;
    known.set(number, made);
    return made;
  };
  return { ...definition, codecs } as ApiDefinition<Request, Response> & Api;
}
