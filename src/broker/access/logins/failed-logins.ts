/**
 * An address that fails again and again waits before its next check. Its logins wait side by side, not in a row, so a flood delays
 * a good user behind the same address by {@link MAX_WAIT_MS} at most. A name whose last login from there was good does not wait.
 */
import type { Clock } from '../../../base/environment.ts';
import { addressBytes } from '../../../security/address.ts';
import { tooManyLogins } from './login.ts';
import { Memory } from './memory.ts';

/** So many failures cost nothing: people mistype. */
export const FREE_FAILURES = 5;
/** The wait after one more. It doubles with each further failure. */
const FIRST_WAIT_MS = 125;
/** Well below the 10 seconds that clients give a login. */
export const MAX_WAIT_MS = 2_000;
const MAX_FAILURES = FREE_FAILURES + 1 + Math.log2(MAX_WAIT_MS / FIRST_WAIT_MS);
/** One failure is forgotten in this time. */
export const FORGET_MS = 10_000;
/** How many logins may wait: of one name at one address, of one address, and in all. */
export const MAX_WAITING = { name: 16, address: 512, all: 8_192 };
const MAX_REMEMBERED = 10_000;

/** One owner has a whole /64 of IPv6. */
export function networkOf(host: string): string {
  const bytes = host.includes(':') ? addressBytes(host) : undefined;
  return bytes?.slice(0, 8).join('.') ?? host;
}

export class FailedLogins {
  readonly #clock: Clock;
  readonly #pause: (ms: number) => Promise<void>;
  /** By network: when all its failures will be forgotten. */
  readonly #cleanAtMs = new Memory<number>(MAX_REMEMBERED);
  /** By network and name. */
  readonly #good = new Memory<true>(MAX_REMEMBERED);
  /** By what {@link MAX_WAITING} bounds. */
  readonly #waiting = new Map<string, number>();

  constructor(clock: Clock, pause: (ms: number) => Promise<void>) {
    this.#clock = clock;
    this.#pause = pause;
  }

  /**
   * Resolves when the login may be checked, with the milliseconds that it was spared. If it fails it waits those afterwards,
   * so that the time of the answer does not tell which names are good. Errors: BROKER_NOT_AVAILABLE.
   */
  async turn(host: string, name: string): Promise<number> {
    const network = networkOf(host);
    const pair = `${network} ${name}`;
    const excess = Math.ceil(this.#debtMs(network) / FORGET_MS) - FREE_FAILURES;
    const waitMs = excess <= 0 ? 0 : Math.min(MAX_WAIT_MS, FIRST_WAIT_MS * 2 ** (excess - 1));
    if (waitMs === 0 || this.#good.get(pair)) return waitMs;
    const bounds = new Map([
      [pair, MAX_WAITING.name],
      [network, MAX_WAITING.address],
      ['*', MAX_WAITING.all],
    ]);
    for (const [key, most] of bounds) if ((this.#waiting.get(key) ?? 0) >= most) throw tooManyLogins();
    for (const key of bounds.keys()) this.#count(key, 1);
    await this.#pause(waitMs);
    for (const key of bounds.keys()) this.#count(key, -1);
    return 0;
  }

  /** It forgives the address nothing: whoever has one account could otherwise guess freely at the others. */
  succeeded(host: string, name: string): void {
    this.#good.set(`${networkOf(host)} ${name}`, true);
  }

  failed(host: string, name: string): void {
    const network = networkOf(host);
    this.#good.delete(`${network} ${name}`);
    this.#cleanAtMs.set(network, this.#clock.monotonicMs() + Math.min(this.#debtMs(network) + FORGET_MS, MAX_FAILURES * FORGET_MS));
  }

  #debtMs(network: string): number {
    return Math.max(0, (this.#cleanAtMs.get(network) ?? Number.NEGATIVE_INFINITY) - this.#clock.monotonicMs());
  }

  #count(key: string, more: number): void {
    const count = (this.#waiting.get(key) ?? 0) + more;
    if (count === 0) this.#waiting.delete(key);
    else this.#waiting.set(key, count);
  }
}
