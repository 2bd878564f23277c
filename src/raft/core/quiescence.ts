import type { ReplicaId } from '../../base/ids.ts';
import type { Progress } from './progress.ts';
import type { Quorum } from './quorum.ts';
import type { RaftOptions } from './types.ts';

/**
 * How a group may do without ticks and heartbeats.
 * - steady: records keep flowing, and the host watches the lanes for the leader.
 * - idle: any input wakes the group. This is for groups with learners, or with a member whose lane the host cannot watch.
 */
export type QuiescenceMode = 'steady' | 'idle';

/** The part of a leader's state that decides whether its group may quiesce, that is, stop its ticks and heartbeats. */
export interface LeaderState {
  readonly progress: ReadonlyMap<ReplicaId, Progress>;
  readonly quorum: Quorum;
  /**
   * True if the leader has committed its term's no-op, and no leadership transfer, read, log comparison dispute or membership change is
   * under way.
   */
  readonly isSettled: boolean;
  readonly hasLearners: boolean;
  /** The last index of the log if all of the log is committed and durable here. Otherwise undefined. */
  readonly finalIndex: number | undefined;
}

/** Decides when a leader quiesces its group. */
export class QuiescenceTimer {
  readonly #options: RaftOptions;
  /** The number of consecutive ticks at which the group could have quiesced. */
  #ticks = 0;
  /** True if an entry was appended since the last tick. */
  hasAppended = false;

  constructor(options: RaftOptions) {
    this.#options = options;
  }

  reset(): void {
    this.#ticks = 0;
  }

  /**
   * Advances by one tick, and returns the mode in which the group should quiesce now, if any. Quiescing must have been possible for
   * `quiesceTicks` in a row. In that time every reachable member must have answered, and with the leader they must be a majority.
   */
  tick(leader: LeaderState): QuiescenceMode | undefined {
    const { id, quiesceTicks = 0 } = this.#options;
    const present = [...leader.progress.values()].filter((progress) => !this.isAway(progress));
    const mode = this.#possibleMode(leader, present);
    if (mode === undefined || (mode === 'idle' && this.hasAppended)) this.#ticks = 0;
    this.hasAppended = false;
    if (mode === undefined) return undefined;
    if (++this.#ticks === 1) for (const progress of leader.progress.values()) progress.answered = false;
    if (this.#ticks < quiesceTicks || !present.every(({ answered }) => answered)) return undefined;
    return leader.quorum.holds((voter) => voter === id || present.some(({ replicaId }) => replicaId === voter)) ? mode : undefined;
  }

  /** Reports whether the member is unreachable, so that the group may quiesce without it. */
  isAway({ brokerId, silent }: Progress): boolean {
    return silent || (this.#options.isAway?.(brokerId) ?? false);
  }

  #possibleMode(leader: LeaderState, present: readonly Progress[]): QuiescenceMode | undefined {
    // Do not quiesce while a read round's heartbeat is in transit, because it would wake its follower again.
    if (!leader.isSettled || present.some((each) => each.state !== 'replicate' || each.probation > 0 || each.isAskedToConfirm))
      return undefined;
    const isWatched = this.#options.laneTo !== undefined && present.every(({ lane, hasLost }) => lane.isNumbered && !hasLost);
    if (isWatched && !leader.hasLearners && hasLanesToMajority(leader, this.#options.id)) return 'steady';
    const isWhole = (each: Progress) => each.matchIndex === leader.finalIndex && each.inflight.count === 0 && !each.isBeingToldCommit;
    return leader.finalIndex !== undefined && present.every(isWhole) ? 'idle' : undefined;
  }
}

export function hasLanesToMajority({ quorum, progress }: Pick<LeaderState, 'quorum' | 'progress'>, id: ReplicaId): boolean {
  return quorum.holds((voter) => {
    const follower = progress.get(voter);
    return voter === id || (follower?.lane.isMoving === true && !follower.silent);
  });
}
