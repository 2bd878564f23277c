/** Declares REST API endpoints. The router, the input checks and the OpenAPI description are all derived from these declarations. */

import type { OutgoingHttpHeaders } from 'node:http';
import type * as v from 'valibot';
import type { WebSocket } from 'ws';
import type { Caller } from '../../broker/access/caller.ts';
import type { Login } from '../../broker/access/logins/logins.ts';
import type { Client } from '../../client/index.ts';
import type { Exchange } from '../../http-server/exchange.ts';
import type { CallerView, LocalBroker } from './local-broker.ts';
import type { HeldRecords } from './records/held-records.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** What the handler of a REST endpoint gets: the validated parameters, the caller, and the means to act with the caller's rights. */
export interface ApiRequest<Input> {
  /** The parameters of the path and the query. */
  readonly input: Input;
  /**
   * An SDK client that acts as the caller on all brokers, with the caller's permissions and quotas. The caller's requests share it, so
   * close what you open on it, but never close the client itself.
   */
  readonly client: Client;
  readonly caller: Caller;
  readonly login: Login;
  /** Operations of this broker that `client` does not offer. They also run with the caller's permissions. */
  readonly asCaller: CallerView;
  /** The facts about this broker that need no permission. */
  readonly broker: LocalBroker;
  /** The memory of the records that the request reads. */
  readonly held: HeldRecords;
  /** Aborts when the client is gone, the broker stops, or the login ends. */
  readonly signal: AbortSignal;
  /** Keeps the request open if its login ends from now on, for a handler that may end that login itself. */
  readonly outlastLogin: () => void;
  /** The raw request and response, for headers and for a body that is not one JSON value. */
  readonly exchange: Exchange;
}

/** What HTTP and WebSocket endpoints both declare: their route, parameters and documentation. */
interface EndpointDeclaration<Input extends v.ObjectEntries> {
  /** OpenAPI's operationId: `createTopic`. */
  readonly id: string;
  /** `/api/topics/{topic}`. A parameter is one segment, percent-decoded once. It may be followed by a fixed ending: `{id}:alter`. */
  readonly path: string;
  /** The heading under which it is listed: `Topics`. */
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  /**
   * A shape for each path and query parameter. Numbers and booleans are first converted from text, and an array accepts a repeated
   * parameter. Under `/api`, undeclared parameters are rejected.
   */
  readonly input?: Input;
}

/** The parsed path and query parameters of an endpoint whose valibot schemas are `Input`. */
type InputOf<Input extends v.ObjectEntries> = v.InferOutput<v.ObjectSchema<Input, undefined>>;

/** Makes a type deeply read-only, because the SDK's results are read-only and valibot's types are not. */
export type Frozen<T> = T extends object ? { readonly [Key in keyof T]: Frozen<T[Key]> } : T;

/** A response other than the endpoint's JSON. */
export class Content {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  /** The response body. An iterable is pulled as fast as the client reads. If it throws, the connection is destroyed. */
  readonly data: string | Uint8Array | AsyncIterable<string | Uint8Array>;

  constructor(type: string, data: Content['data'], { status = 200, headers = {} }: Partial<Pick<Content, 'status' | 'headers'>> = {}) {
    this.status = status;
    this.headers = { 'content-type': type, ...headers };
    this.data = data;
  }
}

export interface HttpEndpoint<
  Input extends v.ObjectEntries = v.ObjectEntries,
  Body extends v.GenericSchema = v.GenericSchema,
  Answer extends v.GenericSchema = v.GenericSchema,
> extends EndpointDeclaration<Input> {
  readonly method: Method;
  /** The shape of a JSON body. An empty body counts as `{}`. */
  readonly body?: Body;
  /** The media types of a body that the handler reads itself, from `exchange`. `body` then only describes the JSON one. */
  readonly consumes?: readonly string[];
  /** The shape of the JSON response. If neither this nor `produces` is set, the status is 204. */
  readonly response?: Answer;
  /** The media types of the `Content` that the handler may return. */
  readonly produces?: readonly string[];
  /** The status on success. Default: 200. */
  readonly status?: number;
  /** The meanings of other success statuses. For these, the handler returns a `Content` with a body of the same shape. */
  readonly otherStatuses?: Readonly<Record<number, string>>;
  handle(request: ApiRequest<InputOf<Input>> & { readonly body: v.InferOutput<Body> }): Promise<Frozen<v.InferInput<Answer>> | Content>;
}

export interface SocketEndpoint<Input extends v.ObjectEntries = v.ObjectEntries> extends EndpointDeclaration<Input> {
  readonly method: 'WEBSOCKET';
  /** The shapes of the JSON messages in each direction, for the description. */
  readonly receives?: v.GenericSchema;
  readonly sends?: v.GenericSchema;
  /**
   * Runs while the socket is open, and must end when `signal` aborts. Add listeners before the first `await`. If it rejects, the client
   * gets `{ "type": "error", code, message, retriable }` before the socket closes.
   */
  handle(request: ApiRequest<InputOf<Input>> & { readonly socket: ApiSocket }): Promise<void>;
}

export interface ApiSocket {
  /** The underlying socket, for listening to its `message` events. */
  readonly raw: WebSocket;
  /**
   * Sends the message as JSON and resolves once it is written. A client that stops reading for long is disconnected. Throws the signal's
   * reason.
   */
  send(message: object): Promise<void>;
}

export type Endpoint = HttpEndpoint | SocketEndpoint;

export function endpoint<
  Input extends v.ObjectEntries = Record<never, never>,
  Body extends v.GenericSchema = v.GenericSchema<undefined>,
  Answer extends v.GenericSchema = v.GenericSchema<void>,
>(declared: HttpEndpoint<Input, Body, Answer>): Endpoint {
  return declared as unknown as HttpEndpoint;
}

export function socketEndpoint<Input extends v.ObjectEntries = Record<never, never>>(
  declared: Omit<SocketEndpoint<Input>, 'method'>,
): Endpoint {
  return { ...declared, method: 'WEBSOCKET' } as unknown as SocketEndpoint;
}
