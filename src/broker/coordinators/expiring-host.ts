/** Runs this broker's coordinators of one kind, and makes them periodically delete state that has expired. */
import type { Environment } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import { type Coordinator, CoordinatorHost, type CoordinatorHostOptions } from './host.ts';

export interface ExpiryOptions<C> {
  readonly environment: Environment;
  readonly clock: TrustedClock;
  /** Returns the interval between expiry rounds, which can change at run time. */
  readonly intervalMs: () => number;
  /**
   * Deletes a coordinator's expired state. It is called for each active coordinator, but not while the wall clock is distrusted after a
   * jump.
   */
  readonly expire: (coordinator: C, nowMs: number) => Promise<unknown>;
  /** Called when a coordinator's expiry has failed. The next round tries again. */
  readonly failed: (reason: string) => void;
}

export class ExpiringHost<C extends Coordinator> extends CoordinatorHost<C> {
  readonly #expiry: PeriodicTask;

  constructor(options: CoordinatorHostOptions<C>, expiry: ExpiryOptions<C>) {
    super(options);
    this.#expiry = new PeriodicTask(expiry.environment, expiry.intervalMs, () => this.#expire(expiry));
  }

  override start(): void {
    super.start();
    this.#expiry.start();
  }

  /** Call this when the interval between expiry rounds may have changed. */
  reschedule(): void {
    this.#expiry.reschedule();
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#expiry.stop();
  }

  async #expire({ clock, expire, failed }: ExpiryOptions<C>): Promise<void> {
    for (const coordinator of [...this.active()]) {
      const nowMs = clock.nowMs();
      if (nowMs === undefined || this.#expiry.signal.aborted) return;
      try {
        await expire(coordinator, nowMs);
      } catch (error) {
        failed(messageOf(error));
      }
    }
  }
}
