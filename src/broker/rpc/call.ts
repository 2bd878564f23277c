/** A gRPC call as the operations take it. */
import type { CallContext } from '../../rpc/types.ts';
import { BROKER } from '../../security/principal.ts';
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
  // Only on a PLAINTEXT listener does a caller have no login, and may be a broker all the same. A user who claimed to pass a call on would skip its quota.
  const mayForward = caller.principal === BROKER || context.login === undefined;
  return { caller, signal: context.signal, timeoutMs, forwarded: forwarded && mayForward };
}
