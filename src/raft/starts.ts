/**
 * Paces the groups that open, and those that have lost their leader (outages.ts). Such a group costs ticks, votes and heartbeats until it
 * has a leader and rests. If a broker opened 100,000 at once, they would delay each other's elections, and the fastest broker would win
 * those that were meant for the others.
 */
import type { BrokerId } from '../base/ids.ts';
import type { RaftReplica } from './replica.ts';
import type { RaftHostSettings } from './settings.ts';

/** A group counts as starting for at most this much running time, so that groups without a majority do not keep the others closed. */
export const MAX_START_MS = 3_000;

export class Starts {
  readonly #settings: Pick<RaftHostSettings, 'maxStartingGroups'>;
  readonly #isAlive: (broker: BrokerId) => boolean;
  /** The running time at which each stops counting. */
  readonly #starting = new Map<RaftReplica, number>();
  #room: PromiseWithResolvers<void> | undefined;
  #runningMs = 0;

  constructor(settings: Pick<RaftHostSettings, 'maxStartingGroups'>, isAlive: (broker: BrokerId) => boolean) {
    this.#settings = settings;
    this.#isAlive = isAlive;
  }

  get isFull(): boolean {
    return this.#starting.size >= this.#settings.maxStartingGroups;
  }

  /** Returns undefined if a group may open now. All callers that wait continue together, so they must limit their own number. */
  untilRoom(): Promise<void> | undefined {
    if (!this.isFull) return undefined;
    this.#room ??= Promise.withResolvers();
    return this.#room.promise;
  }

  add(replica: RaftReplica): void {
    this.#starting.set(replica, this.#runningMs + MAX_START_MS);
  }

  /** Whether the replica still leaves a new group's first election to the chosen leader, whose broker may not have opened it yet. */
  defers(replica: RaftReplica): boolean {
    if (replica.core.term > 0) return false;
    const { firstLeader } = replica.options;
    return firstLeader !== undefined && this.#starting.has(replica) && this.#isAlive(firstLeader);
  }

  advance(ms: number): void {
    this.#runningMs += ms;
    for (const [replica, untilMs] of this.#starting)
      if (replica.closed || replica.quiesced || untilMs <= this.#runningMs) this.#starting.delete(replica);
    if (!this.isFull) this.release();
  }

  /** Ends all waits. */
  release(): void {
    this.#room?.resolve();
    this.#room = undefined;
  }
}
