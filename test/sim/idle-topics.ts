import type { SeededRandom } from '../../src/testing/world/random.ts';
import type { VirtualTime } from '../../src/testing/world/virtual-environment.ts';

/** The ranges in milliseconds of a topic's active periods and idle periods. */
const FLOOD_MS = [2_000, 15_000] as const;
const EBB_MS = [1_000, 10_000] as const;

/** Decides which topics are currently idle, so that their groups quiesce and are woken again. */
export class IdleTopics {
  readonly #time: VirtualTime;
  readonly #random: SeededRandom;
  readonly #topics: { restsFromMs: number; restsToMs: number }[];

  /** Only the first `topics` topics are ever idle. */
  constructor(time: VirtualTime, random: SeededRandom, topics: number) {
    this.#time = time;
    this.#random = random;
    this.#topics = Array.from({ length: topics }, () => this.#next(0));
  }

  rests(topic: number): boolean {
    const state = this.#topics[topic];
    if (state === undefined) return false;
    const { nowMs } = this.#time;
    if (nowMs >= state.restsToMs) Object.assign(state, this.#next(nowMs));
    return nowMs >= state.restsFromMs;
  }

  #next(nowMs: number): { restsFromMs: number; restsToMs: number } {
    const restsFromMs = nowMs + this.#random.between(...FLOOD_MS);
    return { restsFromMs, restsToMs: restsFromMs + this.#random.between(...EBB_MS) };
  }
}
