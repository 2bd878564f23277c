/** When a leader appended its latest records. Their timestamps cannot say that, because producers choose them. */

const STEP_MS = 5_000;
/** Two minutes of a partition that is written all the time. */
const MAX_STEPS = 24;

export class Arrivals {
  /** For each step with appends: its first offset, and the time of its last append. */
  readonly #offsets: number[] = [];
  readonly #timesMs: number[] = [];
  /** All records before the first step were there by this time. */
  #earlierMs: number;

  constructor(sinceMs: number) {
    this.#earlierMs = sinceMs;
  }

  appended(baseOffset: number, nowMs: number): void {
    const times = this.#timesMs;
    const last = times.length - 1;
    if (last >= 0 && Math.floor((times[last] as number) / STEP_MS) === Math.floor(nowMs / STEP_MS)) {
      times[last] = nowMs;
      return;
    }
    this.#offsets.push(baseOffset);
    if (times.push(nowMs) <= MAX_STEPS) return;
    this.#offsets.shift();
    this.#earlierMs = times.shift() as number;
  }

  /** A time by which the record was in the log. */
  latestMs(offset: number): number {
    return this.#timesMs[this.#offsets.findLastIndex((first) => first <= offset)] ?? this.#earlierMs;
  }
}
