/** What reading and writing records needs of a request. */
import type { Call } from '../../../broker/operations/call.ts';
import type { ApiRequest } from '../endpoint.ts';

export type Gateway = Pick<ApiRequest<unknown>, 'client' | 'caller' | 'served' | 'signal'>;

export function callOf({ caller, signal }: Gateway): Call {
  return { caller, signal, timeoutMs: 0, forwarded: false };
}

/** Lets the event loop run: Raft shares it. */
export function nextTurn(): Promise<undefined> {
  return new Promise((resolve) => setImmediate(resolve, undefined));
}
