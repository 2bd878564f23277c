import { assert } from '../../base/assert.ts';
import type { ReplicaId } from '../../base/ids.ts';
import type { Configuration, Member } from '../../entry/types.ts';

export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * A scratch array for sorting the voters' values, which all Raft groups share to avoid allocations. That is safe, because no callback that
 * is passed to a Quorum uses a Quorum itself.
 */
const scratch: number[] = [];

/**
 * Computes majorities of a configuration's voters. In a joint configuration, both the incoming and the outgoing majority must agree (Raft
 * thesis 4.3). Otherwise there are no outgoing voters.
 */
export class Quorum {
  readonly #incoming: readonly ReplicaId[];
  readonly #outgoing: readonly ReplicaId[];

  constructor(configuration: Configuration) {
    assert(configuration.voters.length > 0, 'a configuration has a voter', configuration);
    this.#incoming = configuration.voters.map((member) => member.replicaId);
    this.#outgoing = configuration.outgoing.map((member) => member.replicaId);
  }

  has(id: ReplicaId): boolean {
    return this.#incoming.includes(id) || this.#outgoing.includes(id);
  }

  /** Voters in configuration order, each once. */
  get voters(): readonly ReplicaId[] {
    return [...new Set([...this.#incoming, ...this.#outgoing])];
  }

  get isJoint(): boolean {
    return this.#outgoing.length > 0;
  }

  /** Reports whether `id` is the only voter. */
  isSingleVoter(id: ReplicaId): boolean {
    return this.#incoming.length === 1 && this.#incoming[0] === id && this.#outgoing.every((voter) => voter === id);
  }

  /** Returns the highest value that a majority has reached. For match indexes, this is the highest index that may be committed. */
  reached(value: (id: ReplicaId) => number): number {
    const incoming = this.#nthHighest(this.#incoming, majority(this.#incoming.length), value);
    if (this.#outgoing.length === 0) return incoming;
    return Math.min(incoming, this.#nthHighest(this.#outgoing, majority(this.#outgoing.length), value));
  }

  /** Reports whether the voters that satisfy the predicate are a majority. */
  holds(is: (id: ReplicaId) => boolean): boolean {
    return this.reached((id) => (is(id) ? 1 : 0)) === 1;
  }

  /** Returns the highest value that at least `count` incoming voters have reached, or 0 if there are fewer voters. */
  reachedBy(count: number, value: (id: ReplicaId) => number): number {
    if (count > this.#incoming.length) return 0;
    return this.#nthHighest(this.#incoming, Math.max(1, count), value);
  }

  tally(votes: ReadonlyMap<ReplicaId, boolean>): VoteResult {
    if (this.reached((id) => (votes.get(id) === true ? 1 : 0)) === 1) return 'won';
    return this.reached((id) => (votes.get(id) === false ? 0 : 1)) === 0 ? 'lost' : 'pending';
  }

  #nthHighest(voters: readonly ReplicaId[], n: number, value: (id: ReplicaId) => number): number {
    const sorted = scratch;
    // Insertion sort, descending: a handful of numbers on the hottest path of a commit.
    for (let i = 0; i < voters.length; i++) {
      const reached = value(voters[i] as ReplicaId);
      let at = i;
      while (at > 0 && (sorted[at - 1] as number) < reached) {
        sorted[at] = sorted[at - 1] as number;
        at--;
      }
      sorted[at] = reached;
    }
    return sorted[n - 1] as number;
  }
}

/** Reports whether the members that satisfy the predicate are a majority of the voters. */
export function isMajority({ voters, outgoing }: Configuration, is: (voter: Member) => boolean): boolean {
  return [voters, outgoing].every((members) => members.length === 0 || members.filter(is).length >= majority(members.length));
}

function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
