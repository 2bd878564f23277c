/** Divides a worker's free places among its topics. */
import { MAX_RECEIVED } from './options.ts';

/** One topic of a worker. */
export interface Source {
  /** True if some broker could be asked for records now. */
  readonly isReady: boolean;
  /** True if every broker that can be reached had no more records at its last answer. Records behind a group's limit count. */
  readonly isEmpty: boolean;
  /** The number of records that the calls in flight ask for. */
  readonly asked: number;
  /** The number of records that have arrived so far. */
  readonly received: number;
  /** Forgets that the brokers had no records. */
  askAgain(): void;
  /** Sends acknowledgements, asks for up to `free` records, and waits for `wanted` where there are none. Returns how many it asked for. */
  request(free: number, wanted: number): number;
}

export interface Priority {
  /** Calls `request` of each source. `wanted` includes the records that are on their way, and `free` does not. */
  request(free: number, wanted: number): void;
}

/** A topic is asked only after all brokers of the topics before it have said anew that they have nothing. */
export class StrictPriority implements Priority {
  readonly #sources: readonly Source[];
  /** The topics before this one were asked again for its next request. */
  #checkedFor = 0;

  constructor(sources: readonly Source[]) {
    this.#sources = sources;
  }

  request(free: number, wanted: number): void {
    let left = free;
    let hasTurn = true;
    // The answers will be old by the time that a place is free.
    if (wanted === 0) this.#checkedFor = 0;
    for (const [at, source] of this.#sources.entries()) {
      if (hasTurn && left > 0 && at > this.#checkedFor && source.isReady) {
        // A broker tells only some of the waiting workers of a new record, and its word may be on its way.
        for (const higher of this.#sources.slice(0, at)) higher.askAgain();
        this.#checkedFor = at;
        hasTurn = false;
      }
      const asked = hasTurn ? source.request(left, wanted) : source.request(0, 0);
      if (asked > 0 && at === this.#checkedFor) this.#checkedFor = 0;
      left -= asked;
      hasTurn &&= source.isEmpty;
    }
  }
}

interface Share {
  readonly source: Source;
  readonly weight: number;
  /** The number of records that the topic did not have when it was its turn. */
  forgone: number;
  granted: number;
}

/** Stride scheduling: each place goes to the topic that has had the fewest records for its weight. An empty topic saves up no turns. */
export class WeightedPriority implements Priority {
  readonly #shares: readonly Share[];

  constructor(sources: readonly Source[], weights: readonly number[]) {
    this.#shares = sources.map((source, at) => ({ source, weight: weights[at] ?? 1, forgone: 0, granted: 0 }));
  }

  request(free: number, wanted: number): void {
    const active = this.#shares.filter(({ source }) => source.isReady || !source.isEmpty);
    this.#catchUp(active);
    for (let left = Math.min(free, MAX_RECEIVED); left > 0 && active.length > 0; left--)
      active.reduce((first, share) => (nextPassOf(share) < nextPassOf(first) ? share : first)).granted++;
    for (const share of this.#shares) {
      const { source, granted } = share;
      // Under a group's limit, a topic that waits would take the turn of one that has the places.
      source.request(granted, granted > 0 || source.isEmpty ? wanted : 0);
      share.granted = 0;
    }
  }

  #catchUp(active: readonly Share[]): void {
    const pass = active.length > 0 ? Math.min(...active.map(passOf)) : Math.max(...this.#shares.map(passOf));
    for (const share of this.#shares) share.forgone += Math.max(0, pass - passOf(share)) * share.weight;
  }
}

function passOf({ source, forgone, weight }: Share): number {
  return (source.received + forgone) / weight;
}

function nextPassOf(share: Share): number {
  return passOf(share) + (share.source.asked + share.granted + 1) / share.weight;
}
