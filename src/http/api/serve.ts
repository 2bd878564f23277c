/** Handles one REST API request: finds its endpoint, reads its input, runs it as the caller, and sends the response. */

import * as v from 'valibot';
import type { BrokerOperations } from '../../broker/operations/broker-operations.ts';
import type { Exchange } from '../../http-server/exchange.ts';
import type { RequestContext } from '../request-context.ts';
import { Clients } from './clients.ts';
import { type ApiRequest, Content, type HttpEndpoint } from './endpoint.ts';
import { endpoints } from './endpoints.ts';
import { readInput, readJson } from './input.ts';
import { callerView, type LocalBroker, localBroker } from './local-broker.ts';
import { HeldRecords } from './records/held-records.ts';
import { Router, upgradeRequired } from './router.ts';

const NO_FIELDS = v.strictObject({});
const router = new Router(endpoints);
/** The state that a broker's requests share. It is keyed by broker, because one process may run several. */
const shared = new WeakMap<BrokerOperations, { readonly clients: Clients; readonly broker: LocalBroker }>();

/** Serves one API request. `head` is set for a WebSocket upgrade, and holds the bytes that followed the request's headers. */
export async function serveApi(exchange: Exchange, context: RequestContext, head: Buffer | undefined): Promise<void> {
  const { caller, login, served } = context;
  const { path, search, signal } = exchange;
  const method = head === undefined ? exchange.method : 'WEBSOCKET';
  // Accept `/kafka/v3` as `/v3`, because that is where Confluent's brokers serve the REST proxy's paths.
  const { endpoint, parameters } = router.find(method, path.replace(/^\/kafka(?=\/v3)/, ''));
  const input = readInput(endpoint.input ?? {}, parameters, search, path.startsWith('/api'));
  // Refuse a plain request to a WebSocket path only now, after the input was validated. A web page cannot see why its WebSocket was
  // refused, so it repeats the request as plain HTTP to get the error.
  if (endpoint.method === 'WEBSOCKET' && head === undefined) throw upgradeRequired();
  const own = shared.getOrInsertComputed(served, () => ({ clients: new Clients(served), broker: localBroker(served) }));
  using lease = await own.clients.lease(caller);
  signal.throwIfAborted();
  using held = new HeldRecords(own.broker.readPool);
  const request = {
    input,
    client: lease.client,
    caller,
    login,
    asCaller: callerView(served, caller),
    broker: own.broker,
    held,
    signal,
    outlastLogin: context[Symbol.dispose],
    exchange,
  };
  if (endpoint.method !== 'WEBSOCKET') await respond(endpoint, request);
  else await (await import('./socket.ts')).serveSocket(endpoint, request, head ?? Buffer.alloc(0));
}

async function respond(endpoint: HttpEndpoint, request: ApiRequest<Record<string, unknown>>): Promise<void> {
  const { exchange } = request;
  // Refuse any body field on a DELETE that declares none. Ignoring one such as `validateOnly` would really delete.
  const shape = endpoint.body ?? (endpoint.method === 'DELETE' ? NO_FIELDS : undefined);
  const body = shape === undefined || endpoint.consumes !== undefined ? undefined : await readJson(exchange, shape);
  const result = await endpoint.handle({ ...request, body });
  if (result instanceof Content) {
    const { status, headers, data } = result;
    return typeof data === 'string' || data instanceof Uint8Array
      ? exchange.send(status, headers, data)
      : exchange.stream(status, headers, data);
  }
  if (endpoint.response === undefined) exchange.send(endpoint.status ?? 204, {});
  else exchange.send(endpoint.status ?? 200, { 'content-type': 'application/json' }, `${JSON.stringify(result)}\n`);
  // A page stays in memory until its client has read it.
  if (request.held.isHolding) await exchange.sent();
}
