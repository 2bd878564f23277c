import { concat } from '../../../src/base/bytes.ts';
import { type Environment, randomBelow } from '../../../src/base/environment.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { decodeFrame } from '../../../src/raft/frames/codec.ts';
import type { Lane, Peer, PeerReceiver, PeerTransport } from '../../../src/raft/types.ts';

/** Delivers frames in memory, in order and with a delay. Brokers can be cut off from each other. */
export class FakeNetwork {
  readonly receivers = new Map<BrokerId, PeerReceiver>();
  readonly cut = new Set<string>();
  /** How many of 1000 frames are lost. */
  lostPerMille = 0;
  /** The maximum delay of a frame. Frames of the same peer and lane keep their order. */
  maxDelayMs = 0.1;
  /** A delay for each frame of that lane. */
  raftDelayMs = 0;
  heartbeatDelayMs = 0;
  /** How many messages each raft lane carries in a second. */
  raftMessagesPerSecond = Number.POSITIVE_INFINITY;
  readonly #arrival = new Map<string, number>();
  /** Returns true to drop a frame. */
  lose: (from: BrokerId, to: BrokerId, lane: Lane, frame: Uint8Array) => boolean = () => false;
  /** Called for each sent frame, so that tests can check what was sent and when. */
  observe: (from: BrokerId, to: BrokerId, lane: Lane, frame: Uint8Array) => void = () => {};
  readonly #environment: Environment;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  transport(self: BrokerId): PeerTransport {
    let mine: PeerReceiver;
    return {
      start: (receiver) => {
        mine = receiver;
        this.receivers.set(self, receiver);
      },
      setPeers: (peers: readonly Peer[]) => {
        for (const { brokerId } of peers) for (const lane of ['raft', 'heartbeat', 'bulk'] as const) mine.connected(brokerId, lane);
      },
      send: (to, lane, parts, checksum) => {
        const frame = concat(parts);
        if (this.receivers.get(self) !== mine || this.cut.has(`${self}>${to}`)) return false;
        this.observe(self, to, lane, frame);
        if (this.lose(self, to, lane, frame)) return true;
        if (randomBelow(this.#environment, 1000) < this.lostPerMille) return true;
        this.#environment.after(this.#delay(`${self}>${to} ${lane}`, lane, frame), () => {
          if (!this.cut.has(`${self}>${to}`)) this.receivers.get(to)?.frame(self, lane, frame, checksum);
        });
        return true;
      },
      close: async () => {
        if (this.receivers.get(self) === mine) this.down(self);
      },
    };
  }

  #delay(stream: string, lane: Lane, frame: Uint8Array): number {
    const now = this.#environment.monotonicMs();
    const drawn = this.maxDelayMs <= 0.1 ? this.maxDelayMs : 0.1 + randomBelow(this.#environment, this.maxDelayMs * 10) / 10;
    const fixed = { raft: this.raftDelayMs, heartbeat: this.heartbeatDelayMs, bulk: 0 }[lane];
    const isLimited = lane === 'raft' && Number.isFinite(this.raftMessagesPerSecond);
    const busyMs = isLimited ? (decodeFrame(frame).length * 1_000) / this.raftMessagesPerSecond : 0;
    const at = Math.max(now + drawn + fixed, this.#arrival.get(stream) ?? 0) + busyMs;
    this.#arrival.set(stream, at);
    return at - now;
  }

  /** Simulates the end of a process, which breaks the other brokers' connections to it. */
  down(broker: BrokerId): void {
    this.receivers.delete(broker);
    for (const receiver of this.receivers.values()) {
      receiver.disconnected(broker, 'raft');
      receiver.disconnected(broker, 'heartbeat');
      receiver.disconnected(broker, 'bulk');
    }
  }

  /** Drops frames in both directions without breaking connections. */
  isolate(broker: BrokerId, others: Iterable<BrokerId>): void {
    for (const other of others) {
      this.cut.add(`${broker}>${other}`);
      this.cut.add(`${other}>${broker}`);
    }
  }

  heal(): void {
    this.cut.clear();
  }
}
