/** A gRPC call as the operations take it. */
import type { CallContext } from '../../rpc/types.ts';
import { ANONYMOUS, BROKER } from '../../security/principal.ts';
import type { Call } from '../operations/call.ts';
import { callerOf } from './wire.ts';

/** Marks a call of one broker to another on behalf of a client. */
export const FORWARDED_HEADER = 'flotilla-forwarded';

/** `forwarded`: where the message says that, and not the header. */
export function callOf(
  context: CallContext,
  { timeoutMs }: { readonly timeoutMs: number },
  forwarded: boolean = context.headers[FORWARDED_HEADER] !== undefined,
): Call {
  const caller = callerOf(context);
  // Brokers are anonymous on a PLAINTEXT listener. A user who claimed to pass a call on would skip its quota.
  const mayForward = caller.principal === BROKER || caller.principal === ANONYMOUS;
  return { caller, signal: context.signal, timeoutMs, forwarded: forwarded && mayForward };
}
