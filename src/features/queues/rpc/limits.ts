import type { BrokerId } from '../../../base/ids.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { CallPeer } from '../../../broker/rpc/call.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { QueuePeers, Queues } from '../../../gen/flotilla/v1/queue_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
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

export function remoteLimitPeer(callPeer: CallPeer, broker: BrokerId): LimitPeer {
  const limits = (signal: AbortSignal) => ({ signal, timeoutMs: TIMEOUT_MS });
  return {
    takePermits: (request, signal) => callPeer(broker, takePermits, request, limits(signal)),
    awaitTurns: (request, signal) => callPeer(broker, awaitTurns, request, limits(signal)),
    countLocks: (request, signal) => callPeer(broker, countLocks, request, limits(signal)),
  };
}
