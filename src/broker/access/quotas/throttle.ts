/**
 * How long one connection or stream has to wait for its quotas. It waits for what its account owed when it last took something, not for what others take
 * after that. So connections that share a quota take turns, and none starves.
 */
import { MAX_RATE_WAIT_MS } from '../../../base/byte-rate.ts';
import type { Environment, Timer } from '../../../base/environment.ts';
import type { QuotaKey } from '../../../security/quota.ts';
import type { Caller } from '../caller.ts';
import type { Quotas } from './quotas.ts';

/** What reading a request and writing its answer cost the broker's thread, besides the time that it measures. */
export const REQUEST_MS = 0.1;
/** As in Kafka. With a longer wait for `request_percentage`, heartbeats would come late, and nobody could raise a quota that binds everybody. */
const MAX_REQUEST_WAIT_MS = 1_000;

export interface ThrottleContext {
  readonly quotas: Quotas;
  readonly environment: Environment;
}

export class Throttle {
  readonly #context: ThrottleContext;
  /** Made when the first quota applies: most connections have none. */
  #turns: Map<QuotaKey, { readonly caller: Caller; readonly atMs: number }> | undefined;
  #timer: Timer | undefined;

  constructor(context: ThrottleContext) {
    this.#context = context;
  }

  /** Milliseconds, rounded up. 0: it may go on. */
  get waitMs(): number {
    if (this.#turns === undefined) return 0;
    const { quotas, environment } = this.#context;
    const nowMs = environment.monotonicMs();
    let waitMs = 0;
    for (const [key, { caller, atMs }] of this.#turns) {
      // The quota may have been raised or removed since.
      if (atMs > nowMs) waitMs = Math.max(waitMs, Math.min(atMs - nowMs, quotas.accountOf(caller, key)?.waitMs(nowMs) ?? 0));
    }
    return Math.min(Math.ceil(waitMs), 2 ** 31 - 1);
  }

  /** Counts bytes or milliseconds that the caller has used. With 0 it only waits for what the account owes. */
  take(caller: Caller, key: QuotaKey, amount: number): void {
    const { quotas, environment } = this.#context;
    const account = quotas.accountOf(caller, key);
    if (account === undefined) return;
    const nowMs = environment.monotonicMs();
    account.take(amount, nowMs);
    const owedMs = account.waitMs(nowMs);
    const waitMs = key === 'request_percentage' ? Math.min(owedMs, MAX_REQUEST_WAIT_MS) : owedMs;
    if (waitMs > 0) quotas.count(key);
    this.#turns ??= new Map();
    this.#turns.set(key, { caller, atMs: nowMs + waitMs });
  }

  /** Before its first use of a quota a connection waits for what the account owes: a new connection is no way around it. */
  join(caller: Caller, key: QuotaKey): void {
    if (this.#turns?.has(key) !== true) this.take(caller, key, 0);
  }

  /** Runs a piece of a request, and counts its time for `request_percentage`. `baseMs`: what the request costs besides. */
  timed<T>(caller: Caller, baseMs: number, work: () => T): T {
    const { quotas, environment } = this.#context;
    if (quotas.accountOf(caller, 'request_percentage') === undefined) return work();
    const sinceMs = environment.monotonicMs();
    try {
      return work();
    } finally {
      this.take(caller, 'request_percentage', baseMs + environment.monotonicMs() - sinceMs);
    }
  }

  /** False: it may go on now. True: `resume` is called when it is worth asking again, once however often this was asked meanwhile. */
  holds(resume: () => void): boolean {
    const { waitMs } = this;
    if (waitMs === 0) return false;
    this.#timer ??= this.#context.environment.after(Math.min(waitMs, MAX_RATE_WAIT_MS), () => {
      this.#timer = undefined;
      resume();
    });
    return true;
  }

  close(): void {
    this.#timer?.cancel();
  }
}

/** The most bytes that one answer should carry: a second of the caller's quota, so that the wait after it is short. */
export function readableBytes(quotas: Quotas, caller: Caller, wanted: number): number {
  return Math.min(wanted, Math.ceil(quotas.accountOf(caller, 'consumer_byte_rate')?.perSecond ?? wanted));
}
