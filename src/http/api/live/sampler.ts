/** Takes a sample again and again while somebody watches, and gives it to all who do. It runs no timer otherwise. */
import { performance } from 'node:perf_hooks';
import type { Environment, Timer } from '../../../base/environment.ts';
import type { FlotillaError } from '../../../base/errors.ts';

export const LEAST_PAUSE_MS = 2_000;
export const MOST_PAUSE_MS = 60_000;
/** All samplers of a broker together keep its event loop busy for about this share of the time. */
const SHARE = 0.04;

export interface Sample<T> {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The pause before the next round. */
  readonly nextInMs: number;
  readonly value?: T;
  /** In place of a value. Sampling goes on. */
  readonly error?: FlotillaError;
}

/** What the samplers of one broker share. */
export interface Pace {
  readonly environment: Pick<Environment, 'after' | 'monotonicMs'>;
  readonly failureOf: (thrown: unknown) => FlotillaError;
  /** For how many milliseconds the event loop has been busy. Waiting for a broker that is down costs nothing, and must not slow the samples. */
  readonly busyMs: () => number;
  /** Samplers that somebody watches. */
  watched: number;
}

export const eventLoopBusyMs = () => performance.eventLoopUtilization().active;

export class Sampler<T> {
  readonly #pace: Pace;
  readonly #take: (signal: AbortSignal) => Promise<T>;
  readonly #watchers = new Set<() => void>();
  #latest: Sample<T> | undefined;
  #dueMs = 0;
  #pauseMs = 0;
  #timer: Timer | undefined;
  #round: AbortController | undefined;
  /** Somebody wants a sample that began after the round that is under way. */
  #isOutdated = false;

  constructor(pace: Pace, take: (signal: AbortSignal) => Promise<T>) {
    this.#pace = pace;
    this.#take = take;
  }

  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  /** Begins with the latest sample, unless the next is due or `fresh` is set. A slow watcher skips samples. Ends when `signal` aborts. */
  async *watch(signal: AbortSignal, fresh: boolean): AsyncGenerator<Sample<T>> {
    let wake = () => {};
    const watcher = () => wake();
    const isDue = !this.isWatched && this.#pace.environment.monotonicMs() >= this.#dueMs;
    if (isDue) this.#latest = undefined;
    let seen = fresh ? this.#latest : undefined;
    // Not in `finally` alone: a watcher whose socket is stalled does not get there.
    const leave = () => this.#leave(watcher);
    if (signal.aborted) return;
    signal.addEventListener('abort', leave);
    this.#join(watcher, fresh);
    try {
      while (!signal.aborted) {
        if (this.#latest !== undefined && this.#latest !== seen) {
          seen = this.#latest;
          yield seen;
        } else
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
      }
    } finally {
      signal.removeEventListener('abort', leave);
      leave();
    }
  }

  #join(watcher: () => void, fresh: boolean): void {
    if (!this.isWatched) this.#pace.watched++;
    this.#watchers.add(watcher);
    if (fresh) this.#dueMs = 0;
    if (this.#round === undefined) this.#plan();
    else this.#isOutdated ||= fresh;
  }

  #leave(watcher: () => void): void {
    watcher();
    if (!this.#watchers.delete(watcher) || this.isWatched) return;
    this.#pace.watched--;
    this.#timer?.cancel();
    this.#round?.abort();
    this.#round = undefined;
  }

  #plan(): void {
    const { environment } = this.#pace;
    this.#timer?.cancel();
    const waitMs = this.#dueMs - environment.monotonicMs();
    if (waitMs > 0) this.#timer = environment.after(waitMs, () => void this.#sample());
    else void this.#sample();
  }

  async #sample(): Promise<void> {
    const { environment, busyMs, failureOf } = this.#pace;
    const round = new AbortController();
    this.#round = round;
    this.#isOutdated = false;
    const before = busyMs();
    const outcome = await this.#take(round.signal).then(
      (value) => ({ value }),
      (thrown: unknown) => (round.signal.aborted ? undefined : { error: failureOf(thrown) }),
    );
    if (round.signal.aborted) return;
    this.#round = undefined;
    const earnedMs = ((busyMs() - before) * this.#pace.watched) / SHARE;
    // It doubles at most, since one round may be slow only because it loaded code or met a collection of garbage.
    this.#pauseMs = Math.round(Math.max(LEAST_PAUSE_MS, Math.min(earnedMs, 2 * this.#pauseMs, MOST_PAUSE_MS)));
    const nextInMs = this.#isOutdated ? 0 : this.#pauseMs;
    this.#latest = { at: Date.now(), nextInMs, ...outcome };
    this.#dueMs = environment.monotonicMs() + nextInMs;
    for (const watcher of this.#watchers) watcher();
    this.#plan();
  }
}
