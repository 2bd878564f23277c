/**
 * Numbers the frames of the raft lanes, so that a broker knows which of its messages a peer has answered (ADR 31).
 *
 * All frames that one turn sends to a peer carry that turn's number. The peer sends the number back once it has handled them and has sent
 * every response, which may need its disk. The number travels behind those responses on the same lane. So a message of an answered turn
 * that has no response is lost, whatever the cause, and any other is only late. A frame without messages (a ping) keeps the numbers going.
 */
import type { Clock } from '../../base/environment.ts';
import type { BrokerId } from '../../base/ids.ts';
import { LatencyHistogram } from '../../base/latency-histogram.ts';
import { appended } from '../../base/lists.ts';
import type { LaneState } from '../core/lane.ts';
import type { RaftHostSettings } from '../settings.ts';
import type { FrameNumbers } from './codec.ts';

/**
 * A connection that has carried no Raft message for this many heartbeat intervals is idle. It then gets a ping (an empty frame) only once
 * in {@link IDLE_PING_EVERY} intervals.
 */
const IDLE_AFTER_BEATS = 10;
const IDLE_PING_EVERY = 5;

/**
 * The batches (turns) received from peers whose messages have been passed to their groups, but whose responses may still wait for the disk.
 */
export type Receipts = readonly Receipt[];

/** A batch of messages (a turn) from a peer whose frames have all arrived, but which this broker has not answered yet. */
interface Receipt {
  readonly lane: RaftLane;
  turn: number;
}

/**
 * The sequence numbers of the Raft connection between this broker and one peer, in both directions. They count frames, and turns (the
 * batches of frames that are sent together).
 */
export class RaftLane implements LaneState {
  isNumbered = false;
  isMoving = false;
  nextTurn = 1;
  answeredTurn = 0;
  gapTurn = 0;
  /** For how long the peer has not confirmed a new batch (`answeredTurn`). Only time during which this process was running counts. */
  stoppedMs = 0;
  /** The number of heartbeats since a message was last sent or received. */
  idleBeats = 0;
  sentFrames = 0;
  /** The turn whose round trip is being timed, or 0, and when it was sent. */
  timedTurn = 0;
  timedSinceMs = 0;
  /**
   * What this broker has received from the peer. `lastFrame` is the last frame that arrived, `handledTurn` the last batch that this broker
   * has answered, and `missedTurn` the last batch at which a frame was missing.
   */
  lastFrame = 0;
  handledTurn = 0;
  missedTurn = 0;

  /**
   * Returns the sequence numbers for the next frame. Only the last frame of a batch confirms the peer's batches, because any earlier frame
   * may carry responses to them.
   */
  numbersOfNextFrame(isLast: boolean): FrameNumbers {
    const answeredTurn = isLast ? this.handledTurn : 0;
    return { frame: ++this.sentFrames, turn: this.nextTurn, isLast, answeredTurn, gapTurn: this.missedTurn };
  }
}

/**
 * Keeps a {@link RaftLane} for each peer. A turn (a batch of messages) from a peer is *received* when its last frame arrives, and *handled*
 * once the responses to it are in the outbox. The next frame to that peer then reports the turn as answered.
 */
export class Lanes {
  /** Samples of the time from sending entries to a peer until it has answered them. */
  readonly roundTrips = new LatencyHistogram();
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #settings: Pick<RaftHostSettings, 'heartbeatMs' | 'laneTimeoutMs'>;
  /**
   * The state of the Raft connection to each broker. Groups keep references to these objects, so an entry stays even if its broker leaves.
   */
  readonly #lanes = new Map<BrokerId, RaftLane>();
  /** The newest complete batch (turn) from each peer since the last call of {@link takeReceipts}. */
  #received: Receipt[] | undefined;
  #untilPing = 0;

  constructor(settings: Pick<RaftHostSettings, 'heartbeatMs' | 'laneTimeoutMs'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#settings = settings;
  }

  readonly to = (broker: BrokerId): RaftLane => {
    let lane = this.#lanes.get(broker);
    if (lane === undefined) {
      lane = new RaftLane();
      this.#lanes.set(broker, lane);
    }
    return lane;
  };

  /** Starts or stops numbering the frames to a peer. Called with true for each of its heartbeats, and with false when it is down. */
  setNumbered(broker: BrokerId, isNumbered: boolean): void {
    const lane = this.to(broker);
    if (lane.isNumbered !== isNumbered) Object.assign(lane, { isNumbered, isMoving: isNumbered, stoppedMs: 0, idleBeats: 0, timedTurn: 0 });
  }

  /** Times the lane's next turn, which carries entries, unless an earlier one is still being timed. */
  timeNextTurn(lane: RaftLane): void {
    if (lane.timedTurn > 0 || !lane.isNumbered) return;
    lane.timedTurn = lane.nextTurn;
    lane.timedSinceMs = this.#clock.monotonicMs();
  }

  /** Records the numbers of a frame from the peer. Call it after the frame's messages have been passed to their groups. */
  received(from: BrokerId, { frame, turn, isLast, answeredTurn, gapTurn }: FrameNumbers, hasMessages: boolean): void {
    const lane = this.to(from);
    const isAfterGap = frame !== lane.lastFrame + 1;
    lane.lastFrame = frame;
    if (isAfterGap) lane.missedTurn = turn;
    if (isAfterGap || hasMessages) lane.idleBeats = 0;
    if (isLast) this.#receivedWhole(lane, turn);
    // Ignore numbers of turns that this process has not sent yet. They were meant for an earlier process of this broker.
    if (gapTurn < lane.nextTurn) lane.gapTurn = Math.max(lane.gapTurn, gapTurn);
    if (answeredTurn <= lane.answeredTurn || answeredTurn >= lane.nextTurn) return;
    lane.answeredTurn = answeredTurn;
    lane.stoppedMs = 0;
    lane.isMoving = lane.isNumbered;
    if (lane.timedTurn === 0 || answeredTurn < lane.timedTurn) return;
    lane.timedTurn = 0;
    this.roundTrips.record(this.#clock.monotonicMs() - lane.timedSinceMs);
  }

  #receivedWhole(lane: RaftLane, turn: number): void {
    const receipt = this.#received?.find((each) => each.lane === lane);
    if (receipt === undefined) this.#received = appended(this.#received, { lane, turn });
    else receipt.turn = turn;
  }

  /**
   * Returns the batches (turns) that have arrived from peers since the last call. Pass them to {@link handled} once the responses to their
   * messages are queued.
   */
  takeReceipts(): Receipts | undefined {
    const receipts = this.#received;
    this.#received = undefined;
    return receipts;
  }

  handled(receipts: Receipts): void {
    for (const { lane, turn } of receipts) lane.handledTurn = turn;
  }

  /**
   * Advances the time by `ms`, and marks connections as stopped whose peer has confirmed nothing for too long. Calls `ping` for each peer
   * that is due for a frame, even an empty one.
   */
  advance(ms: number, ping: (broker: BrokerId) => void): void {
    const { heartbeatMs, laneTimeoutMs } = this.#settings;
    this.#untilPing -= ms;
    const isBeat = this.#untilPing <= 0;
    if (isBeat) this.#untilPing = heartbeatMs;
    for (const [broker, lane] of this.#lanes) {
      if (!lane.isNumbered) continue;
      lane.stoppedMs += ms;
      lane.isMoving = lane.stoppedMs <= laneTimeoutMs;
      if (isBeat && (++lane.idleBeats < IDLE_AFTER_BEATS || lane.idleBeats % IDLE_PING_EVERY === 0)) ping(broker);
    }
  }
}
