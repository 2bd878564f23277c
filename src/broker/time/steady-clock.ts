/** A wall clock for due times. After a jump it keeps to the old time for a while, because the jump may be a mistake. */
import type { Clock } from '../../base/environment.ts';

/** A smaller step is taken for a correction. */
const TOLERANCE_MS = 250;
/** A clock that has jumped is believed after this time. */
export const DOUBT_MS = 60_000;

export class SteadyClock {
  readonly #clock: Clock;
  /** The wall clock minus the monotonic clock, as far as it is believed. */
  #offsetMs: number;
  #jump: { readonly offsetMs: number; readonly sinceMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  /** It is at least this late, in milliseconds since the epoch. Use it to decide whether a time has come. */
  earliestMs(): number {
    return Math.floor(Math.min(...this.#read()));
  }

  /** The time without a jump that is still doubted. Use it as the start of a delay, which a wrong jump would lengthen for good. */
  believedMs(): number {
    return Math.ceil(this.#read()[1]);
  }

  #read(): readonly [wallMs: number, believedMs: number] {
    const wallMs = this.#clock.wallMs();
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = wallMs - monotonicMs;
    if (Math.abs(offsetMs - this.#offsetMs) > TOLERANCE_MS) {
      if (this.#jump === undefined || Math.abs(offsetMs - this.#jump.offsetMs) > TOLERANCE_MS)
        this.#jump = { offsetMs, sinceMs: monotonicMs };
      if (monotonicMs - this.#jump.sinceMs < DOUBT_MS) return [wallMs, monotonicMs + this.#offsetMs];
    }
    this.#offsetMs = offsetMs;
    this.#jump = undefined;
    return [wallMs, wallMs];
  }
}
