/** Collects a turn's messages, so that all messages to one broker are sent in one frame. */
import type { BrokerId, GroupKey } from '../base/ids.ts';
import { encodeFrames, type GroupMessage, MAX_FRAME_BYTES } from './codec.ts';
import type { Message } from './core/types.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { Lanes } from './lanes.ts';
import type { PeerTransport } from './types.ts';

export class Outbox {
  readonly #transport: PeerTransport;
  readonly #heartbeats: Heartbeats;
  readonly #lanes: Lanes;
  /** The peers that get a frame in this turn. */
  readonly #byPeer = new Map<BrokerId, GroupMessage[]>();

  constructor(transport: PeerTransport, heartbeats: Heartbeats, lanes: Lanes) {
    this.#transport = transport;
    this.#heartbeats = heartbeats;
    this.#lanes = lanes;
  }

  /**
   * Heartbeats wait for the next frame on the heartbeat lane. Those of a ReadIndex round use the raft lane instead, because a reader is
   * waiting and the follower must answer after everything that was sent to it before (hazard B19).
   */
  add(to: BrokerId, group: GroupKey, message: Message): void {
    if ((message.type === 'heartbeat' || message.type === 'heartbeatResponse') && message.readContext === 0) {
      this.#heartbeats.queue(to, group, message);
      return;
    }
    const messages = this.#byPeer.get(to);
    if (messages === undefined) this.#byPeer.set(to, [{ group, message }]);
    else messages.push({ group, message });
  }

  /** Makes this turn send a frame to the peer, even if there is no message for it. */
  readonly ping = (to: BrokerId): void => {
    if (!this.#byPeer.has(to)) this.#byPeer.set(to, []);
  };

  /** Hands all messages to the transport. A frame that it refuses is lost, as on any network, and Raft sends again. */
  flush(): void {
    if (this.#byPeer.size === 0) return;
    for (const [broker, messages] of this.#byPeer) {
      const lane = this.#lanes.to(broker);
      const numbersOf = lane.isNumbered ? (isLast: boolean) => lane.numbersOfNextFrame(isLast) : undefined;
      for (const frame of encodeFrames(messages, MAX_FRAME_BYTES, numbersOf)) this.#transport.send(broker, 'raft', frame);
      lane.nextTurn++;
      if (messages.length > 0) lane.idleBeats = 0;
    }
    this.#byPeer.clear();
  }
}
