/**
 * Counts the records that schedules send against the quota producer_byte_rate of the user who owns them. All schedules of one user on one
 * topic are throttled like a single connection, which shares the quota with that user's producers.
 */
import { cached } from '../../base/cache.ts';
import { Throttle, type ThrottleContext } from '../../broker/access/quotas/throttle.ts';
import type { ScheduleSettings } from '../../queue/schedules/changes.ts';

const MAX_OWNERS = 20_000;

export class OwnerQuotas {
  readonly #context: ThrottleContext;
  readonly #of = cached(MAX_OWNERS, (principal: string) => ({
    caller: { principal, host: '', clientId: '', listener: '' },
    throttle: new Throttle(this.#context),
  }));

  constructor(context: ThrottleContext) {
    this.#context = context;
  }

  isExceeded({ owner }: ScheduleSettings): boolean {
    return this.#of(owner.principal).throttle.waitMs > 0;
  }

  take({ owner }: ScheduleSettings, bytes: number): void {
    const { caller, throttle } = this.#of(owner.principal);
    throttle.take(caller, 'producer_byte_rate', bytes);
  }
}
