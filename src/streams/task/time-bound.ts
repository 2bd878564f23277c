import type { Clock } from '../../base/environment.ts';
import { MAX_TIME_MS } from '../../java/calendar.ts';

/** The same as the default of a broker's `message.timestamp.after.max.ms`. */
export const DEFAULT_MAX_TIME_AHEAD_MS = 3_600_000;

/** How far an event's time may be ahead of the clock. A time beyond that moves no watermark. */
export class TimeBound {
  readonly maxAheadMs: number;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** The limit as of the last read of the clock. Most times are below it, and need no new read. */
  #latest = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'wallMs'>, maxAheadMs: number) {
    this.maxAheadMs = maxAheadMs;
    this.#clock = clock;
  }

  allows(time: number): boolean {
    if (time <= this.#latest) return true;
    this.#latest = Math.min(this.#clock.wallMs() + this.maxAheadMs, MAX_TIME_MS);
    return time <= this.#latest;
  }

  errorOf(time: number): Error {
    const date = new Date(time).toJSON() ?? time;
    const distance =
      time > MAX_TIME_MS ? 'beyond the calendar, which ends in the year 275760' : `more than ${this.maxAheadMs} ms ahead of the clock`;
    const message = `Its time, ${date}, is ${distance}, so it would make later records late.`;
    return Object.assign(new RangeError(message), { name: 'TimeAhead' });
  }
}
