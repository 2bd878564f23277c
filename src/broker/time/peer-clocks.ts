/**
 * Compares this broker's wall clock with those of other brokers, before records are deleted by age (hazard B41). TrustedClock sees only a
 * jump, and so misses a clock that was wrong when the process started, or that stays wrong.
 */
import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import { CLOCK_JUMP_MS } from './trusted-clock.ts';

const MAX_PEERS = 4;
const TIMEOUT_MS = 5_000;
/** How long the result of a comparison is used. */
const VALID_MS = 60_000;

export interface PeerClocksOptions {
  /** Returns the other brokers that are alive. */
  readonly peers: () => readonly BrokerId[];
  /** Returns a broker's wall clock in milliseconds since the epoch. */
  readonly clockOf: (broker: BrokerId, limits: { readonly timeoutMs: number; readonly signal: AbortSignal }) => Promise<number>;
  readonly environment: Environment;
  readonly log: Logger;
}

export class PeerClocks {
  readonly #options: PeerClocksOptions;
  #last = { isAhead: false, untilMs: Number.NEGATIVE_INFINITY };

  constructor(options: PeerClocksOptions) {
    this.#options = options;
  }

  /** Whether this clock is far ahead of at least half of the clocks, which include itself, or may be because no other broker answers. */
  async mayBeAhead(signal: AbortSignal): Promise<boolean> {
    const { peers, environment, log } = this.#options;
    if (environment.monotonicMs() < this.#last.untilMs) return this.#last.isAhead;
    const asked = peers().slice(0, MAX_PEERS);
    const answers = await Promise.all(asked.map((broker) => this.#aheadOfMs(broker, signal)));
    const known = answers.filter((aheadMs) => aheadMs !== undefined);
    const farAhead = known.filter((aheadMs) => aheadMs > CLOCK_JUMP_MS);
    const isAhead = 2 * farAhead.length >= known.length + 1;
    if (known.length > 0) this.#last = { isAhead, untilMs: environment.monotonicMs() + VALID_MS };
    if (isAhead) log.error('clock.ahead', { aheadMs: Math.round(Math.min(...farAhead)) });
    return isAhead || (asked.length > 0 && known.length === 0);
  }

  async #aheadOfMs(broker: BrokerId, signal: AbortSignal): Promise<number | undefined> {
    const { clockOf, environment } = this.#options;
    try {
      const clockMs = await clockOf(broker, { timeoutMs: TIMEOUT_MS, signal });
      return environment.wallMs() - clockMs;
    } catch (error) {
      if (error instanceof FlotillaError) return undefined;
      throw error;
    }
  }
}
