/** `request_percentage` for gRPC calls. A call has no connection to hold back afterwards, so it waits before its handler runs. */
import { MAX_RATE_WAIT_MS } from '../../base/byte-rate.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { Controller } from '../../gen/flotilla/v1/controller_pb.ts';
import { Raft } from '../../gen/flotilla/v1/raft_pb.ts';
import type { CallContext, RpcService, UnaryHandler } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import { REQUEST_MS, Throttle, type ThrottleContext } from '../access/quotas/throttle.ts';
import { callerOf } from './wire.ts';

export function withRequestQuota({ unary, streams }: RpcService, context: ThrottleContext): RpcService {
  const counted = ({ method, handle }: UnaryHandler): UnaryHandler['handle'] => {
    // On a PLAINTEXT listener brokers are anonymous, and a default quota must not slow their heartbeats.
    if (method.parent === Raft || method.parent === Controller) return handle;
    return (request, call) => {
      const caller = callerOf(call);
      if (context.quotas.accountOf(caller, 'request_percentage') === undefined) return handle(request, call);
      return inTurn(context, caller, call, () => handle(request, call));
    };
  };
  return { streams, unary: new Map(Array.from(unary, ([key, handler]) => [key, { method: handler.method, handle: counted(handler) }])) };
}

async function inTurn(context: ThrottleContext, caller: Caller, { signal }: CallContext, handle: () => Promise<unknown>): Promise<unknown> {
  const throttle = new Throttle(context);
  throttle.take(caller, 'request_percentage', REQUEST_MS);
  while (throttle.waitMs > 0 && !signal.aborted) await pause(context.environment, Math.min(throttle.waitMs, MAX_RATE_WAIT_MS), signal);
  if (signal.aborted) throw new FlotillaError('ABORTED', 'The caller left while it waited for its quota.');
  return throttle.timed(caller, 0, handle);
}
