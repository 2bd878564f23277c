/**
 * What the host knows about its raft lane (connection) to one broker (raft/frames/lanes.ts). A **turn** is one round of the host's loop
 * that sends to that broker, and turns are numbered. That lets a group tell a slow answer from a lost one. It decides only when to send
 * again, step down or quiesce. It never commits an entry or confirms a read.
 */
export interface LaneState {
  /** True if the batches to this broker are numbered. False if the broker is down. The turn numbers below are then meaningless. */
  readonly isNumbered: boolean;
  /** True if the batches to this broker are numbered and the broker keeps confirming them, however late. */
  readonly isMoving: boolean;
  /** The number of the turn (the batch of messages to this broker) in which a message that is queued now will be sent. */
  readonly nextTurn: number;
  /**
   * The last turn (batch of messages) that the broker has fully handled and answered. If a message of this turn or an earlier one has no
   * response yet, it will never get one.
   */
  readonly answeredTurn: number;
  /**
   * The last turn (batch of messages) at which the broker noticed a missing frame. The lost frame belonged to this turn, or to one shortly
   * before it.
   */
  readonly gapTurn: number;
}

export const UNNUMBERED: LaneState = { isNumbered: false, isMoving: false, nextTurn: 0, answeredTurn: 0, gapTurn: 0 };

/** Whether a message that was sent in this turn (numbered batch), or its answer, may still be on its way. */
export function isPending({ isNumbered, answeredTurn }: LaneState, turn: number): boolean {
  return isNumbered && turn > answeredTurn;
}
