/**
 * The service that a broker serves from startup, while its handlers are still being assembled. A method without a handler returns
 * BROKER_NOT_AVAILABLE, which clients retry. Inter-broker methods are served on the listeners for brokers. On other listeners they get
 * separate responses that point to the right address.
 */

import type { DescMethod, DescService } from '@bufbuild/protobuf';
import type { Clock } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { Admin } from '../../gen/flotilla/v1/admin_pb.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import { Controller } from '../../gen/flotilla/v1/controller_pb.ts';
import { Data } from '../../gen/flotilla/v1/data_pb.ts';
import { Groups } from '../../gen/flotilla/v1/group_pb.ts';
import { Raft } from '../../gen/flotilla/v1/raft_pb.ts';
import { Schemas } from '../../gen/flotilla/v1/schema_pb.ts';
import { SchemaPeers } from '../../gen/flotilla/v1/schema_peers_pb.ts';
import { Security } from '../../gen/flotilla/v1/security_pb.ts';
import { Transactions } from '../../gen/flotilla/v1/transaction_pb.ts';
import { TransactionPeers } from '../../gen/flotilla/v1/transaction_peers_pb.ts';
import { type CallContext, methodKey, type RpcService, type StreamHandler, type UnaryHandler } from '../../rpc/types.ts';
import { BROKER } from '../../security/principal.ts';
import { toFlotillaError } from '../operations/failures.ts';
import { RequestCounts } from '../operations/health/request-counts.ts';

const coreServices = [Data, Groups, Transactions, Schemas, Admin, Security, Controller, Raft, TransactionPeers, SchemaPeers];

/** Whether the method belongs to a service that only brokers may call. A test requires an authorization for every other method. */
export const isBetweenBrokers = ({ parent }: DescMethod) => parent === Raft || parent === Controller || parent.name.endsWith('Peers');

/**
 * Returns true if the method is served only on the listeners for brokers. Identify is served everywhere, because a broker calls it before
 * it knows which listeners are for brokers.
 */
const isOfBrokers = (method: DescMethod) => isBetweenBrokers(method) && method !== Raft.method.identify;

/** Routes each gRPC call to the handler that is currently registered for its method, and counts the unary calls. */
export class Dispatcher implements RpcService {
  readonly unary = new Map<string, UnaryHandler>();
  readonly streams = new Map<string, StreamHandler>();
  readonly requests = new RequestCounts();
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #handlers = { unary: new Map<string, UnaryHandler>(), streams: new Map<string, StreamHandler>() };
  /** Handlers for brokers that call on a client listener. */
  readonly #clientListenerHandlers = { unary: new Map<string, UnaryHandler>(), streams: new Map<string, StreamHandler>() };
  readonly #forBrokers: ReadonlySet<string> | undefined;

  /** `forBrokers` names the listeners that serve brokers. Default: all listeners. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, featureServices: readonly DescService[], forBrokers?: ReadonlySet<string>) {
    this.#clock = clock;
    this.#forBrokers = forBrokers;
    for (const { methods } of [...coreServices, ...featureServices]) {
      for (const method of methods) {
        const key = methodKey(method);
        if (method.methodKind === 'unary') this.unary.set(key, this.#unaryFor(method, key));
        else this.streams.set(key, this.#streamFor(method, key));
      }
    }
  }

  addUnary(...handlers: readonly (readonly [string, UnaryHandler])[]): void {
    for (const [key, handler] of handlers) this.#handlers.unary.set(key, handler);
  }

  addStreams(...handlers: readonly (readonly [string, StreamHandler])[]): void {
    for (const [key, handler] of handlers) this.#handlers.streams.set(key, handler);
  }

  /** Sets the handlers for brokers that call on a client listener. */
  addClientListenerHandlers({ unary, streams }: RpcService): void {
    for (const [key, handler] of unary) this.#clientListenerHandlers.unary.set(key, handler);
    for (const [key, handler] of streams) this.#clientListenerHandlers.streams.set(key, handler);
  }

  /** Removes all handlers. */
  clear(): void {
    for (const { unary, streams } of [this.#handlers, this.#clientListenerHandlers]) {
      unary.clear();
      streams.clear();
    }
  }

  /** Chooses the handler table for the call's listener. Throws UNSUPPORTED_VERSION for most inter-broker methods on a client listener. */
  #handlersFor(method: DescMethod, { listener, login }: CallContext): RpcService {
    const names = this.#forBrokers;
    if (names === undefined || names.has(listener) || !isOfBrokers(method)) return this.#handlers;
    // Serve an authenticated broker on any listener. While a cluster moves its inter-broker traffic to another listener, the brokers
    // disagree about which listener is for brokers.
    if (login?.principal === BROKER) return this.#handlers;
    if (method.parent === Controller) return this.#clientListenerHandlers;
    throw new FlotillaError(
      'UNSUPPORTED_VERSION',
      `Listener ${listener} is for clients. Set controller.quorum.voters to the address that this broker has on ${[...names].join(' or ')}.`,
    );
  }

  #unaryFor(method: DescMethod, key: string): UnaryHandler {
    return {
      method,
      handle: async (request, context) => {
        const handler = this.#handlersFor(method, context).unary.get(key);
        if (handler === undefined) throw notAvailable(method);
        const sinceMs = this.#clock.monotonicMs();
        const response = handler.handle(request, context);
        this.#count(method, sinceMs, response);
        return response;
      },
    };
  }

  #count(method: DescMethod, sinceMs: number, response: Promise<unknown>): void {
    const counts = this.requests.of(method);
    counts.inFlight++;
    const ended = (error: Pick<WireError, 'code'> | undefined) => {
      counts.inFlight--;
      counts.completed(error);
      counts.latencies.record(this.#clock.monotonicMs() - sinceMs);
    };
    response.then(
      // Most responses carry their error in a field.
      (message) => ended((message as { readonly error?: WireError }).error),
      (error: unknown) => ended({ code: toFlotillaError(error).number }),
    );
  }

  #streamFor(method: DescMethod, key: string): StreamHandler {
    return {
      method,
      open: (responder, context) => {
        const handler = this.#handlersFor(method, context).streams.get(key);
        if (handler === undefined) throw notAvailable(method);
        return handler.open(responder, context);
      },
    };
  }
}

function notAvailable(method: DescMethod): FlotillaError {
  return new FlotillaError(
    'BROKER_NOT_AVAILABLE',
    `This broker is starting, stopping, or does not serve ${method.parent.name}. Try again, or use another broker.`,
  );
}
