/** Converts a gRPC call to the form that operations use. */

import type { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { BrokerId } from '../../base/ids.ts';
import type { CallContext } from '../../rpc/types.ts';
import { BROKER } from '../../security/principal.ts';
import type { Call, CallLimits } from '../operations/call.ts';
import { callerOf } from './wire.ts';

/** Marks a call of one broker to another on behalf of a client. */
export const FORWARDED_HEADER = 'flotilla-forwarded';

/**
 * Calls a unary method of a broker, which may be this one. That broker answers or refuses, and does not forward the call.
 * @throws The error in the response, BROKER_NOT_AVAILABLE, NETWORK_EXCEPTION, REQUEST_TIMED_OUT, ABORTED.
 */
export type CallPeer = <M extends DescMethod>(
  broker: BrokerId,
  method: M,
  fields: MessageInitShape<M['input']>,
  limits: CallLimits,
) => Promise<MessageShape<M['output']>>;

/** Builds an operation's {@link Call}. Pass `forwarded` if the request message carries the flag instead of the header. */
export function callOf(
  context: CallContext,
  { timeoutMs }: { readonly timeoutMs: number },
  forwarded: boolean = context.headers[FORWARDED_HEADER] !== undefined,
): Call {
  const caller = callerOf(context);
  // Only brokers may mark a call as forwarded, because a forwarded call bypasses quotas. A caller without a login is trusted too: that
  // occurs only on a PLAINTEXT listener for brokers, where the caller may be a broker.
  const mayForward = caller.principal === BROKER || context.login === undefined;
  return { caller, budget: context.budget, signal: context.signal, timeoutMs, forwarded: forwarded && mayForward };
}
