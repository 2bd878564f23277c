/**
 * Hashes passwords one at a time. Addresses take turns, so a flood from one address delays each check of another address by only one check.
 */
import { networkOf } from './failed-logins.ts';
import { tooManyLogins } from './login.ts';

/** The maximum number of waiting checks. They amount to a few seconds of work. */
export const MAX_QUEUED = 512;

export class PasswordQueue {
  /** The waiting password checks, by client network. The networks are served round-robin, in the order of this map. No list is empty. */
  readonly #waiting = new Map<string, PromiseWithResolvers<void>[]>();
  #count = 0;
  #isBusy = false;

  /** Runs `work` when it is the host's turn. Throws BROKER_NOT_AVAILABLE if the queue overflows, or the errors of `work`. */
  async run<T>(host: string, work: () => Promise<T>): Promise<T> {
    if (this.#isBusy) await this.#enqueue(networkOf(host));
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#next();
    }
  }

  #enqueue(network: string): Promise<void> {
    const turn = Promise.withResolvers<void>();
    const own = this.#waiting.getOrInsert(network, []);
    own.push(turn);
    if (++this.#count > MAX_QUEUED) this.#dropOne(network, own);
    return turn.promise;
  }

  /** Drops the last entry of the address with the longest queue. */
  #dropOne(network: string, own: PromiseWithResolvers<void>[]): void {
    const [longest, line] = [...this.#waiting].reduce((most, each) => (each[1].length > most[1].length ? each : most), [network, own]);
    this.#count--;
    line.pop()?.reject(tooManyLogins());
    if (line.length === 0) this.#waiting.delete(longest);
  }

  #next(): void {
    const [first] = this.#waiting;
    this.#isBusy = first !== undefined;
    if (first === undefined) return;
    const [network, line] = first;
    this.#count--;
    line.shift()?.resolve();
    this.#waiting.delete(network);
    if (line.length > 0) this.#waiting.set(network, line);
  }
}
