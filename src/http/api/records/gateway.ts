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

const TURN_MS = 10;

/** Paces a loop whose steps have no known cost: a schema can make much of a few bytes. */
export class Turn {
  readonly #signal: AbortSignal;
  #endMs = performance.now() + TURN_MS;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  get isOver(): boolean {
    return performance.now() > this.#endMs;
  }

  /** Errors: the signal's reason. */
  async next(): Promise<void> {
    await nextTurn();
    this.#signal.throwIfAborted();
    this.#endMs = performance.now() + TURN_MS;
  }
}
