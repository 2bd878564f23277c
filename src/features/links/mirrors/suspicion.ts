/** Decides when metadata that contradicts a mirror is the view of the whole source, and not of one broker that is cut off. */
import type { Clock } from '../../../base/environment.ts';
import type { SourceMetadata } from './source.ts';

/** How long the source's metadata must keep contradicting a mirror. */
const CONFIRM_MS = 10_000;
/** A majority of the source's brokers must agree, but this many are enough in any cluster. */
const MAX_WITNESSES = 3;

/** An unbroken series of answers that contradict a mirror. The puller asks another broker each time while one exists. */
export class Suspicion {
  readonly #clock: Clock;
  readonly #sinceMs: number;
  readonly #witnesses = new Set<number>();
  #needed = MAX_WITNESSES;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  get isConfirmed(): boolean {
    return this.#witnesses.size >= this.#needed && this.#clock.monotonicMs() - this.#sinceMs >= CONFIRM_MS;
  }

  add({ answeredBy, brokers }: SourceMetadata): void {
    if (answeredBy !== undefined) this.#witnesses.add(answeredBy);
    this.#needed = Math.min(MAX_WITNESSES, Math.floor(brokers.length / 2) + 1);
  }
}
