/**
 * Forwards calls of ksqlDB's API to a worker, as `worker-proxy.ts` does for Connect's API. The proxy sets no deadline, because a query may
 * never end. The worker enforces the time limits.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { CALLER_HEADER, WORKER_HEADER } from '../contracts/connect-http.ts';
import { BY_LINE_HEADER, DELIMITED_TYPE, KSQL_TYPE, PROTOBUF_TYPE, SQL_STALL_MS, WARNINGS_TRAILER } from '../contracts/sql-http.ts';
import { authorizationOf } from '../http-server/authorization.ts';
import { HttpError } from '../http-server/errors.ts';
import type { Exchange } from '../http-server/exchange.ts';
import { PROBE_AFTER_MS, type WorkerCall, WorkerConnections, WorkerUnreachable } from '../http-server/worker-connections.ts';
import { crc32 } from '../platform/crc32.ts';
import type { RequestContext } from './request-context.ts';
import { findWorkers, MAX_TRIED, type ProxyOptions, pickHeaders, refuseUnseen, upload, withErrors } from './worker-proxy.ts';

/** How long a list of workers that has worked is cached. Looking for the workers costs more than a pull query. */
const KEPT_MS = 1_000;
/** A worker's response below this size is read whole, and sent in one piece. */
const MAX_WHOLE_BYTES = 256 << 10;
/**
 * The only content types that are relayed from a worker. HTML is excluded, because a browser would run it with the same origin as the
 * console.
 */
const TYPES = [KSQL_TYPE, DELIMITED_TYPE, PROTOBUF_TYPE];
const ANSWER_HEADERS = ['allow', 'retry-after', BY_LINE_HEADER];

/** One listener's connections to workers, and its cached list of workers. */
interface ListenerProxyState {
  readonly connections: WorkerConnections;
  kept: { readonly workers: readonly URL[]; readonly untilMs: number } | undefined;
}

const ofListeners = new WeakMap<ProxyOptions, ListenerProxyState>();

/** Forwards one SQL request to a worker, and relays the response. `head` is set for a WebSocket request. */
export async function passSql(exchange: Exchange, context: RequestContext, options: ProxyOptions, head: Buffer | undefined): Promise<void> {
  const sockets = exchange.path.startsWith('/ws/') ? await import('../http-server/sql-socket.ts') : undefined;
  if (sockets !== undefined && head === undefined) throw sockets.needsSocket();
  const shared = ofListeners.getOrInsertComputed(options, () => ({
    connections: new WorkerConnections(options.workerTls),
    kept: undefined,
  }));
  const ended = new AbortController();
  const [worker, response] = await reach(exchange, context, options, shared, await buildWorkerCall(exchange, context, ended.signal));
  const lost = (why: string) => new HttpError(502, 'NETWORK_EXCEPTION', `The worker ${worker.origin} ${why}`);
  const { statusCode: status = 502, headers } = response;
  try {
    if (headers[WORKER_HEADER] === undefined) throw lost('is not at its address. Another server has answered.');
    const chunks = withErrors(response, () => lost('broke off its answer.'));
    if (sockets !== undefined && head !== undefined) {
      response.setEncoding('utf8');
      return await sockets.sendLines(exchange, head, chunks as AsyncIterable<never>);
    }
    const shown = {
      ...pickHeaders(headers, ANSWER_HEADERS),
      'content-type': TYPES.find((each) => each === headers['content-type']) ?? 'application/json',
    };
    if (Number(headers['content-length']) <= MAX_WHOLE_BYTES) return exchange.send(status, shown, await buffer(chunks));
    exchange.release();
    exchange.request.socket.setKeepAlive?.(true, PROBE_AFTER_MS);
    const trailer = { name: WARNINGS_TRAILER, value: () => response.trailers[WARNINGS_TRAILER] };
    await exchange.stream(status, shown, chunks, SQL_STALL_MS, headers.trailer === undefined ? undefined : trailer);
  } finally {
    if (exchange.path.startsWith('/inserts-stream')) ended.abort();
    if (!response.complete) response.destroy();
  }
}

/** Builds the call to a worker. The body of `/inserts-stream` is forwarded as it arrives, until `ended` fires. Others are read first. */
async function buildWorkerCall(exchange: Exchange, { login, caller }: RequestContext, ended: AbortSignal): Promise<WorkerCall> {
  const { method, path, request, signal } = exchange;
  const authorization = login.mechanism === 'none' ? undefined : authorizationOf(request.headers);
  const body = path.startsWith('/inserts-stream') ? undefined : await exchange.bytes();
  const headers = {
    [CALLER_HEADER]: encodeURIComponent(caller.principal),
    accept: request.headers.accept ?? '*/*',
    ...(authorization !== undefined && { authorization }),
    ...(body === undefined ? { 'transfer-encoding': 'chunked' } : { 'content-length': body.length }),
  };
  const send = (outgoing: ClientRequest) => {
    if (body !== undefined) return void outgoing.end(body);
    // Start reading the body only once there is a connection, so that another worker can still get all of it if this one is down.
    outgoing.once('socket', () =>
      upload(exchange, outgoing, AbortSignal.any([signal, ended])).catch((error: unknown) => {
        if (!ended.aborted) exchange.abort(error as FlotillaError);
      }),
    );
  };
  return { method, path: request.url ?? path, headers, isRepeatable: path.startsWith('/query'), send, signal };
}

async function reach(
  exchange: Exchange,
  context: RequestContext,
  options: ProxyOptions,
  shared: ListenerProxyState,
  call: WorkerCall,
): Promise<[URL, IncomingMessage]> {
  const nowMs = context.served.broker.environment.monotonicMs();
  const kept = shared.kept !== undefined && nowMs < shared.kept.untilMs ? shared.kept : undefined;
  const workers = kept?.workers ?? (await findWorkers(exchange, context, options, 'SQL runs'));
  refuseUnseen(context, workers);
  // Choose the worker by the client's address, so that a client sees its own push queries and its latest statement.
  const first = crc32(Buffer.from(context.caller.host)) % workers.length;
  const failures: string[] = [];
  for (const worker of [...workers.slice(first), ...workers.slice(0, first)].slice(0, MAX_TRIED)) {
    try {
      const response = await shared.connections.call(worker, call);
      if (kept === undefined && failures.length === 0) shared.kept = { workers, untilMs: nowMs + KEPT_MS };
      return [worker, response];
    } catch (error) {
      if (call.signal.aborted) throw error;
      shared.kept = undefined;
      const advice = 'The call may have taken effect, so check before you repeat it.';
      if (!(error instanceof WorkerUnreachable))
        throw new HttpError(502, 'NETWORK_EXCEPTION', `The worker ${worker.origin} closed the connection. ${advice}`);
      failures.push(`${worker.origin}: ${sentenceOf(error)}`);
    }
  }
  if (kept !== undefined) return reach(exchange, context, options, shared, call);
  throw new FlotillaError('BROKER_NOT_AVAILABLE', `This broker cannot reach a worker. ${failures.join(' ')}`);
}
