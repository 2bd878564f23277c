/**
 * Tracks which voters are in sync, as their leader sees it. A voter is in sync if it is reachable and has the entries that were committed
 * one to two lag intervals ago (Kafka's replica.lag.time.max.ms). A new leader counts only what a voter has acknowledged to it.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { Member } from '../../entry/types.ts';
import type { FollowerProgress } from '../core/progress.ts';
import type { RaftCore } from '../core/raft.ts';

export class InSyncTracker {
  /** The commit indexes from two lag intervals ago and from one interval ago. */
  #before = 0;
  #now = 0;

  /** Called when the replica becomes the leader. */
  begin({ lastIndex }: RaftCore): void {
    this.#before = lastIndex;
    this.#now = lastIndex;
  }

  /** Called once per lag interval. */
  sample({ commitIndex }: RaftCore): void {
    this.#before = this.#now;
    this.#now = commitIndex;
  }

  /** Whether the follower is in sync, provided that its broker is alive. */
  has({ matchIndex, damaged, silent, probation }: FollowerProgress): boolean {
    return !damaged && !silent && probation === 0 && matchIndex >= this.#before;
  }

  /** Returns the in-sync voters that have the entry at `index`, in configuration order. The leader is always one of them. */
  voters(core: RaftCore, isAlive: (broker: BrokerId) => boolean, index = 0): readonly BrokerId[] {
    const such = new Set([core.leader]);
    for (const follower of core.progress())
      if (this.has(follower) && follower.matchIndex >= index && isAlive(follower.brokerId)) such.add(follower.replicaId);
    return core.configuration.voters.filter(({ replicaId }) => such.has(replicaId)).map(({ brokerId }) => brokerId);
  }

  /**
   * Checks that the new `voters` of a membership change would have a majority in sync, and throws INELIGIBLE_REPLICA otherwise. A joint
   * configuration can be neither left nor undone without a majority of its new voters, so without one the group might never commit again.
   */
  requireMajority(core: RaftCore, isAlive: (broker: BrokerId) => boolean, voters: readonly Member[]): void {
    const absent = core
      .progress()
      .filter((follower) => voters.some(({ replicaId }) => replicaId === follower.replicaId))
      .filter((follower) => !this.has(follower) || !isAlive(follower.brokerId));
    if (absent.length === 0 || absent.length < voters.length / 2) return;
    const brokers = absent.map(({ brokerId }) => brokerId).join(', ');
    throw new FlotillaError(
      'INELIGIBLE_REPLICA',
      `The new voters would have no majority in sync. Retry when these brokers have caught up: ${brokers}.`,
    );
  }
}
