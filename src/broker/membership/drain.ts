/**
 * Transfers this broker's leaderships while the metadata marks it as draining or leaving, including any that it wins later. Its replicas
 * still vote, follow and serve committed records. It keeps a leadership until another broker can take it.
 */

import type { BrokerId } from '../../base/ids.ts';
import { withAnySignal } from '../../base/linked-signals.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { BrokerState, MetadataImage, MetadataView } from '../../metadata/image.ts';
import { type LeaderTransferOptions, transferLeaderships } from './leader-transfer.ts';

/** The interval between checks for leaderships to transfer. */
export const DRAIN_INTERVAL_MS = 500;
/** The time limit of a round. Unfinished transfers are left to the next round. */
const ROUND_MS = 10_000;

/** What a broker needs to hand its leaderships to other brokers while the metadata marks it as draining. */
export interface DrainOptions extends LeaderTransferOptions {
  readonly metadata: MetadataView;
}

/** Runs rounds of leadership transfers while this broker's state is not `active`, and aborts the round when it becomes active again. */
export class Drain {
  readonly #options: DrainOptions;
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;
  #state: BrokerState = 'active';
  #left: number | undefined;
  /** Fires when the broker becomes active again and should keep its leaderships. */
  #undrained = new AbortController();

  constructor(options: DrainOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => DRAIN_INTERVAL_MS,
      () => this.#round(),
    );
  }

  start(): void {
    this.#task.start();
    this.#unsubscribe = this.#options.metadata.subscribe(({ image }) => this.#follow(image));
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    await this.#task.stop();
  }

  #follow({ brokers }: MetadataImage): void {
    const { brokerId, log } = this.#options;
    const state = brokers.get(brokerId)?.state ?? 'active';
    if (state === this.#state) return;
    this.#state = state;
    this.#left = undefined;
    log.info('broker.state', { brokerId, state });
    if (state === 'active') {
      this.#undrained.abort();
      this.#undrained = new AbortController();
    } else this.#task.runNow();
  }

  async #round(): Promise<void> {
    if (this.#state === 'active') return;
    const { signal } = this.#undrained;
    const left = await withAnySignal([this.#task.signal, signal], (stop) => transferLeaderships(this.#options, ROUND_MS, { signal: stop }));
    if (signal.aborted) return;
    if (left !== this.#left) this.#options.log.info('broker.drained', { brokerId: this.#options.brokerId, left });
    this.#left = left;
  }
}

/** Returns a check of whether a broker accepts leaderships. A broker that is draining or leaving does not. */
export function acceptsLeaderships(metadata: MetadataView): (brokerId: BrokerId) => boolean {
  return (brokerId) => (metadata.image.brokers.get(brokerId)?.state ?? 'active') === 'active';
}
