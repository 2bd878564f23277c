/**
 * Heartbeats between brokers. Each peer gets one frame per interval, on a dedicated lane, with the heartbeats of all shared groups. This is
 * the cluster's only liveness signal (hazard B17), so it is sent as long as the loop runs, whatever else is waiting.
 *
 * This module counts only the time during which this process was running. A local pause (SIGSTOP, a suspended machine) must not make every
 * peer look dead. A peer whose heartbeats have lately come with long gaps is busy, and gets a longer timeout. Its elections would only
 * make the others as busy.
 *
 * A *keep-alive* is a heartbeat that repeats the last `seq`. It says only that its sender is at work.
 */
import type { Clock } from '../../base/environment.ts';
import type { BrokerId, GroupKey } from '../../base/ids.ts';
import type { HeartbeatRequest, HeartbeatResponse } from '../core/types.ts';
import type { GroupMessage } from '../frames/codec.ts';
import type { Lane, Peer, PeerTransport } from '../types.ts';
import { encodeHeartbeat, type NodeHeartbeat } from './heartbeat-codec.ts';
import type { Digest } from './quiescence.ts';

export interface HeartbeatOptions {
  readonly transport: Pick<PeerTransport, 'send'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly incarnation: number;
  readonly intervalMs: number;
  /** How long a peer may be silent before it counts as down, if its heartbeats usually come on time. */
  readonly timeoutMs: number;
  /** Returns the number of groups on this broker. */
  readonly groups: () => number;
  /** Called when the peer's process has ended, was replaced or is unreachable. The groups that it led now have no leader. */
  readonly peerDown: (broker: BrokerId, isReplaced: boolean) => void;
  /** Called when a connection to the peer opens, or its heartbeats start or resume. */
  readonly peerUp: (broker: BrokerId) => void;
  /** Returns a count and a hash of the quiesced groups that this broker leads and shares with the peer. */
  readonly quiescedWith: (broker: BrokerId) => Digest;
}

/**
 * A peer counts as calm once its event loop has been on time for this long. Only a calm peer is given leaderships by an overloaded broker.
 */
export const CALM_MS = 5_000;
/**
 * A peer's timeout is at least this many times the longest recent gap between its heartbeats, so that a busy peer is not taken for dead.
 */
const GAPS_PER_TIMEOUT = 3;
/**
 * The longest heartbeat timeout, as a multiple of the configured one. A gap between heartbeats that is even longer was a failure and not
 * load, so it does not extend the timeout.
 */
const MAX_TIMEOUT_FACTOR = 5;
/**
 * Beyond this many Raft groups, the heartbeat timeout grows with their number. A broker with more groups stalls for longer, and electing
 * new leaders for all of them after a false alarm would take longer too.
 */
export const GROUPS_PER_TIMEOUT = 12_000;
/** How long a long gap between a peer's heartbeats extends its timeout, before the remembered gap is halved. */
export const GAP_MEMORY_MS = 10_000;

/** What this broker knows about one peer's liveness, and what waits for the next heartbeat to it. */
interface PeerState {
  /** When the peer's last heartbeat arrived, in running time (the time that this process has counted in ticks, without its own pauses). */
  heardAt: number;
  /** When the peer's last heartbeat or keep-alive arrived, in running time (the time that this process has counted in ticks). */
  aliveAt: number;
  /** The longest recent time between two heartbeats, and the running time at which it ended. */
  gapMs: number;
  gapAt: number;
  alive: boolean;
  diskFresh: boolean;
  loopFresh: boolean;
  /**
   * When the peer was last down, paused, or said that its event loop was late, by the monotonic clock. Ticks are not used for this, because
   * they hardly advance on a very slow broker, which most needs to find a healthy peer.
   */
  lateAt: number;
  hasRoom: boolean;
  /** If true, the next heartbeat asks the peer to wake the quiesced groups that it leads and shares with this broker. */
  wake: boolean;
  /** Undefined until the first heartbeat arrives. */
  incarnation: number | undefined;
  lastSeq: number;
  nextSeq: number;
  /**
   * The last heartbeat sent, without its messages. A keep-alive repeats all of it, because it counts as that heartbeat if the original was
   * lost.
   */
  lastBeat: Omit<NodeHeartbeat, 'messages'> | undefined;
  readonly lanes: Set<Lane>;
  /** The messages for the next heartbeat. Only the newest per group is kept, so the number of groups limits the size. */
  readonly requests: Map<GroupKey, GroupMessage>;
  readonly responses: Map<GroupKey, GroupMessage>;
}

/**
 * Sends this broker's heartbeats, and decides which peers are alive. A peer is alive from its first heartbeat until it times out, loses all
 * its connections, or turns out to have restarted. Timeouts use **running time**: the time counted in this process's ticks, which excludes
 * its own pauses.
 */
export class Heartbeats {
  readonly #options: HeartbeatOptions;
  readonly #peers = new Map<BrokerId, PeerState>();
  #runningMs = 0;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
  }

  setPeers(peers: readonly Peer[]): void {
    const wanted = new Set(peers.map((peer) => peer.brokerId));
    for (const broker of this.#peers.keys()) if (!wanted.has(broker)) this.#peers.delete(broker);
    for (const broker of wanted) if (!this.#peers.has(broker)) this.#peers.set(broker, newPeer());
  }

  /** True while the peer's heartbeats arrive. */
  isAlive(broker: BrokerId): boolean {
    return this.#peers.get(broker)?.alive ?? false;
  }

  /** True when the peer is alive and said in its last heartbeat that its disk keeps up. */
  isDiskFresh(broker: BrokerId): boolean {
    const peer = this.#peers.get(broker);
    return peer?.alive === true && peer.diskFresh;
  }

  /** True if the peer is alive and its last heartbeat said that its disk is nearly full. */
  lacksRoom(broker: BrokerId): boolean {
    const peer = this.#peers.get(broker);
    return peer?.alive === true && !peer.hasRoom;
  }

  /** True if the peer is alive and its last heartbeat said that its disk and event loop keep up and that it has room for records. */
  mayLead(broker: BrokerId): boolean {
    const peer = this.#peers.get(broker);
    return peer?.alive === true && peer.diskFresh && peer.loopFresh && peer.hasRoom;
  }

  /** True if the peer has been up, and its event loop on time, for several seconds. */
  isCalm(broker: BrokerId): boolean {
    const peer = this.#peers.get(broker);
    return peer?.alive === true && this.#options.clock.monotonicMs() - peer.lateAt >= CALM_MS;
  }

  /** The peers that still count as alive, although they have missed a heartbeat. Their groups' heartbeats are then missing too. */
  get overdue(): readonly BrokerId[] {
    const sinceMs = this.#runningMs - 2 * this.#options.intervalMs;
    return [...this.#peers].flatMap(([broker, { alive, heardAt }]) => (alive && heardAt < sinceMs ? broker : []));
  }

  /** The `seq` of the next heartbeat to the peer. */
  nextSeqTo(broker: BrokerId): number {
    return this.#peers.get(broker)?.nextSeq ?? 1;
  }

  /** True when a peer is alive and its disk does not keep up. */
  get someDiskStalls(): boolean {
    for (const { alive, diskFresh } of this.#peers.values()) if (alive && !diskFresh) return true;
    return false;
  }

  /** Queues a group's heartbeat or response for the next frame to its broker, replacing an older one from that group. */
  queue(to: BrokerId, group: GroupKey, message: HeartbeatRequest | HeartbeatResponse): void {
    const peer = this.#peers.get(to);
    if (peer === undefined) return;
    (message.type === 'heartbeat' ? peer.requests : peer.responses).set(group, { group, message });
  }

  /** Makes the next heartbeat ask the peer to wake the quiesced groups that it leads and shares with this broker. */
  requestWake(broker: BrokerId): void {
    const peer = this.#peers.get(broker);
    if (peer !== undefined) peer.wake = true;
  }

  /** Sends a heartbeat to every peer, with the state of this broker's disk and event loop. */
  beat(own: Pick<NodeHeartbeat, 'diskFresh' | 'loopFresh' | 'hasRoom' | 'hasSmallWriters'>): void {
    const { incarnation, quiescedWith } = this.#options;
    for (const [broker, peer] of this.#peers) {
      const messages = [...peer.requests.values(), ...peer.responses.values()];
      peer.requests.clear();
      peer.responses.clear();
      const { wake } = peer;
      peer.wake = false;
      const state = { ...own, heardSeq: peer.alive ? peer.lastSeq : 0, wake, quiesced: { ...quiescedWith(broker) } };
      peer.lastBeat = { incarnation, seq: peer.nextSeq++, ...state };
      this.#options.transport.send(broker, 'heartbeat', [encodeHeartbeat({ ...peer.lastBeat, messages })]);
    }
  }

  /**
   * Sends a keep-alive to every peer that has been sent a heartbeat. A keep-alive repeats the last heartbeat without its messages, and says
   * only that this broker is still working.
   */
  keepAlive(): void {
    for (const [broker, { lastBeat }] of this.#peers)
      if (lastBeat !== undefined) this.#options.transport.send(broker, 'heartbeat', [encodeHeartbeat({ ...lastBeat, messages: [] })]);
  }

  /** Advances the running time by `ms`, and marks peers as down if they have been silent for too long. */
  advance(ms: number): void {
    this.#runningMs += ms;
    for (const [broker, peer] of this.#peers) {
      if (peer.alive && this.#runningMs - peer.aliveAt > this.#timeoutOf(peer)) this.#down(broker, peer);
    }
  }

  #timeoutOf({ gapMs }: PeerState): number {
    const { timeoutMs, groups } = this.#options;
    const leastMs = timeoutMs * Math.max(1, groups() / GROUPS_PER_TIMEOUT);
    return Math.min(Math.max(leastMs, GAPS_PER_TIMEOUT * gapMs), MAX_TIMEOUT_FACTOR * timeoutMs);
  }

  /**
   * Updates the peer's longest recent gap between heartbeats. An old gap is halved instead of forgotten, because shorter ones may have
   * followed it.
   */
  #recordGap(peer: PeerState): void {
    const gapMs = this.#runningMs - peer.heardAt;
    // Treat a long gap as a sign that the peer's event loop was late. The peer's own flag is not enough: it covers only the tick before
    // each heartbeat, so a peer that pauses often may always report that it is on time.
    if (GAPS_PER_TIMEOUT * gapMs > this.#options.timeoutMs) peer.lateAt = this.#options.clock.monotonicMs();
    if (this.#runningMs - peer.gapAt > GAP_MEMORY_MS) {
      peer.gapMs = peer.gapMs / 2;
      peer.gapAt = this.#runningMs;
    }
    if (gapMs >= peer.gapMs && gapMs <= MAX_TIMEOUT_FACTOR * this.#options.timeoutMs) {
      peer.gapMs = gapMs;
      peer.gapAt = this.#runningMs;
    }
  }

  /**
   * Records a peer's heartbeat. Returns false if it is stale or not from a known peer. Otherwise the caller must pass its messages to their
   * groups.
   */
  received(from: BrokerId, heartbeat: NodeHeartbeat): boolean {
    const peer = this.#peers.get(from);
    if (peer === undefined) return false;
    if (peer.incarnation !== heartbeat.incarnation) {
      const known = peer.incarnation !== undefined;
      peer.incarnation = heartbeat.incarnation;
      peer.lastSeq = 0;
      peer.gapMs = 0;
      if (known) this.#down(from, peer, true);
    }
    if (heartbeat.seq >= peer.lastSeq) peer.aliveAt = this.#runningMs;
    if (heartbeat.seq <= peer.lastSeq) return false;
    // Record the gap only between consecutive heartbeats. If some were lost, it shows a network fault and not the peer's load.
    if (peer.lastSeq > 0 && heartbeat.seq === peer.lastSeq + 1) this.#recordGap(peer);
    peer.lastSeq = heartbeat.seq;
    peer.heardAt = this.#runningMs;
    peer.diskFresh = heartbeat.diskFresh;
    peer.loopFresh = heartbeat.loopFresh;
    if (!heartbeat.loopFresh) peer.lateAt = this.#options.clock.monotonicMs();
    peer.hasRoom = heartbeat.hasRoom;
    if (!peer.alive) {
      peer.alive = true;
      this.#options.peerUp(from);
    }
    return true;
  }

  connected(broker: BrokerId, lane: Lane): void {
    const peer = this.#peers.get(broker);
    if (peer === undefined) return;
    peer.lanes.add(lane);
    this.#options.peerUp(broker);
  }

  /**
   * Records that one of the connections (lanes) to a peer has closed. A peer with no open connection is down, because its process has ended
   * or it is unreachable.
   */
  disconnected(broker: BrokerId, lane: Lane): void {
    const peer = this.#peers.get(broker);
    if (peer === undefined) return;
    peer.lanes.delete(lane);
    if (peer.lanes.size === 0) this.#down(broker, peer);
  }

  #down(broker: BrokerId, peer: PeerState, isReplaced = false): void {
    if (peer.alive) peer.lateAt = this.#options.clock.monotonicMs();
    peer.alive = false;
    peer.requests.clear();
    peer.responses.clear();
    this.#options.peerDown(broker, isReplaced);
  }
}

function newPeer(): PeerState {
  return {
    heardAt: 0,
    aliveAt: 0,
    gapMs: 0,
    gapAt: 0,
    alive: false,
    diskFresh: false,
    loopFresh: false,
    lateAt: Number.NEGATIVE_INFINITY,
    hasRoom: false,
    wake: false,
    incarnation: undefined,
    lastSeq: 0,
    nextSeq: 1,
    lastBeat: undefined,
    lanes: new Set(),
    requests: new Map(),
    responses: new Map(),
  };
}
