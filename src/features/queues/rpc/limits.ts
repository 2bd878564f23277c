/** The callers and the handlers of the gRPC methods that enforce the rate and concurrency limits of queues. */
import { create } from '@bufbuild/protobuf';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { fromWireError } from '../../../broker/rpc/wire.ts';
import type { Error as WireError } from '../../../gen/flotilla/v1/common_pb.ts';
import { QueuePeers, Queues } from '../../../gen/flotilla/v1/queue_pb.ts';
import type { RpcChannel, UnaryHandler } from '../../../rpc/types.ts';
import type { LimitPeer } from '../limits/protocol.ts';
import type { LimitOperations } from '../operations/limits.ts';

/** The timeout of the calls between brokers about limits. The callers' signals usually end them sooner. */
const TIMEOUT_MS = 5_000;

const { takePermits, awaitTurns, countLocks } = QueuePeers.method;

export function limitHandlers(broker: BrokerContext, limits: LimitOperations): [string, UnaryHandler][] {
  const timed = <T>({ signal }: Call, work: (signal: AbortSignal) => Promise<T>) =>
    withCallTimeout(broker, { signal, timeoutMs: TIMEOUT_MS }, 'a call on the limits of a queue', (own) => work(own.signal));
  return [
    operationHandler(broker, Queues.method.enforceQueueLimits, ({ groupId, metadataIndex }, call) =>
      limits.enforce(groupId, Number(metadataIndex), call),
    ),
    operationHandler(broker, takePermits, (request, call) => timed(call, (signal) => limits.takePermits(request, signal))),
    operationHandler(broker, awaitTurns, (request, call) => timed(call, (signal) => limits.awaitTurns(request, signal))),
    operationHandler(broker, countLocks, (request, call) => timed(call, (signal) => limits.countLocks(request, signal))),
  ];
}

export function remoteLimitPeer(channel: RpcChannel): LimitPeer {
  const call = (signal: AbortSignal) => ({ signal, timeoutMs: TIMEOUT_MS });
  return {
    takePermits: (request, signal) => channel.unary(takePermits, create(takePermits.input, request), call(signal)).then(throwIfFailed),
    awaitTurns: (request, signal) => channel.unary(awaitTurns, create(awaitTurns.input, request), call(signal)).then(throwIfFailed),
    countLocks: (request, signal) => channel.unary(countLocks, create(countLocks.input, request), call(signal)).then(throwIfFailed),
  };
}

function throwIfFailed<Response extends { readonly error?: WireError | undefined }>(response: Response): Response {
  if (response.error !== undefined) throw fromWireError(response.error);
  return response;
}
