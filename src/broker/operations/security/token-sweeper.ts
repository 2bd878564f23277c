/** Removes expired delegation tokens from the metadata. Logins already refuse them, so this only frees space. */
import { messageOf } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import type { TrustedClock } from '../../time/trusted-clock.ts';
import { withCallTimeout } from '../call.ts';
import type { ControllerContext } from '../decisions.ts';

export const SWEEP_INTERVAL_MS = 60_000;

export class TokenSweeper {
  readonly #context: ControllerContext;
  readonly #clock: Pick<TrustedClock, 'nowMs'>;
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;

  constructor(context: ControllerContext, clock: Pick<TrustedClock, 'nowMs'>) {
    const { environment, metadata } = context.broker;
    this.#context = context;
    this.#clock = clock;
    const intervalMs = () => (metadata.image.security.tokens.size > 0 ? SWEEP_INTERVAL_MS : 0);
    this.#task = new PeriodicTask(environment, intervalMs, () => this.#sweep());
  }

  start(): void {
    this.#task.start();
    this.#unsubscribe = this.#context.broker.metadata.subscribe(({ changedSecurity }) => {
      if (changedSecurity) this.#task.reschedule();
    });
  }

  stop(): Promise<void> {
    this.#unsubscribe?.();
    return this.#task.stop();
  }

  /** Removes the expired tokens. It runs only on the active controller, because a lagging broker could remove a token that was renewed. */
  async #sweep(): Promise<void> {
    const { broker, hint, local } = this.#context;
    const nowMs = this.#clock.nowMs();
    if (nowMs === undefined || hint()?.brokerId !== broker.config.nodeId) return;
    const expired = [...broker.metadata.image.security.tokens.values()].filter(({ expiresMs }) => expiresMs <= nowMs);
    if (expired.length === 0) return;
    const changes = expired.map(({ tokenId }) => ({ type: 'removeToken', tokenId }) as const);
    try {
      await withCallTimeout(broker, { signal: this.#task.signal, timeoutMs: 0 }, 'removing expired delegation tokens', ({ signal }) =>
        local().operate({ type: 'changeSecurity', changes }, { validateOnly: false }, signal),
      );
      broker.log.info('tokens.expired', { tokens: expired.length });
    } catch (error) {
      broker.log.info('tokens.sweep-failed', { error: messageOf(error) });
    }
  }
}
