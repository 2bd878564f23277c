/**
 * Tracks which of this broker's groups are active and which are quiesced. Ticks and heartbeats concern only active groups.
 * A quiesced group may be busy with records. It is visited only while it waits for answers, so ten thousand idle ones cost nothing.
 *
 * A group must be quiesced on all its brokers or on none. Its core arranges that (`tick` in core/leader.ts). However, a heartbeat can be
 * lost, a replica can be closed, and a leader can step down without a follower noticing. A follower would then stay quiesced forever under
 * a former leader, or a leader would stay quiesced while a follower starts elections (hazard B39).
 *
 * To detect this, each heartbeat between two brokers carries a {@link Digest} of the quiesced groups that the sender leads and that have a
 * replica on the receiver. The receiver compares it with its own quiesced groups that have a leader on the sender. If the same groups
 * differ for longer than a heartbeat can be in flight, both brokers wake all of those shared groups, and the healthy ones quiesce again.
 * Groups that quiesce or wake between two heartbeats also cause a difference, but a different one each time. Such differences are
 * tolerated, because while thousands of groups are opening, waking all groups for each of them would never end.
 *
 * A digest is updated incrementally as groups quiesce and wake, and is never recomputed. A group's term and members cannot change while it
 * is quiesced, so its contribution stays valid.
 */
import type { BrokerId, GroupKey, ReplicaId } from '../../base/ids.ts';
import type { RaftReplica } from '../replica/replica.ts';

/** A summary of an unordered set of (group, term) pairs. */
export interface Digest {
  readonly count: number;
  /** The XOR of the hashes of all pairs, as an unsigned 32-bit number. */
  readonly hash: number;
}

/**
 * How many round trips may show the same difference between two brokers' sets of quiesced groups before those groups are woken. A brief
 * difference is normal, because heartbeats cross in flight.
 */
const MAX_SAME = 1;
/**
 * How many consecutive heartbeats may show any difference between two brokers' sets of quiesced groups before those groups are woken. Even
 * differences that keep changing need a limit, because they may hide a lasting one.
 */
const MAX_DIFFERENT = 50;
/**
 * How many groups are woken per tick when two brokers disagree about which groups are quiesced. Waking thousands at once would make the
 * broker late with their heartbeats.
 */
export const WAKES_PER_TICK = 100;
/**
 * With many quiesced groups, the limit {@link MAX_DIFFERENT} grows to one heartbeat for each this many groups. Waking many groups takes a
 * while, and the two brokers' views differ all that time.
 */
const GROUPS_PER_DIFFERENT = 20;
/**
 * How many quiesced groups one periodic pass visits, unless more are needed to reach all of them within a given number of passes. The
 * groups take turns, because visiting thousands many times a second would cost more than replicating their records.
 */
export const MAX_VISITS = 256;
/**
 * Each quiesced leader that waits for a follower is checked for lost messages at least once in this many calls of `checkLanes`, however
 * many groups there are.
 */
export const CHECKS_PER_ROUND = 10;
const RELEASES_PER_ROUND = 16;
const EMPTY: Digest = { count: 0, hash: 0 };

class MutableDigest implements Digest {
  count = 0;
  hash = 0;

  add(hash: number): void {
    this.count++;
    this.hash = (this.hash ^ hash) >>> 0;
  }

  remove(hash: number): void {
    this.count--;
    this.hash = (this.hash ^ hash) >>> 0;
  }
}

/** The difference between two brokers' quiesced groups. The hash covers the groups that are quiesced on only one of them. */
interface Mismatch extends Digest {
  /** The number of consecutive heartbeats with this difference, and with any difference. */
  readonly same: number;
  readonly any: number;
  /** The `seq` of this broker's first heartbeat after the last counted difference. */
  readonly seq: number;
}

/**
 * A quiesced group's term, leader and hash, and the digests (per-peer summaries of quiesced groups) from which the hash must be removed
 * when the group wakes.
 */
interface QuiescedGroup {
  readonly term: number;
  readonly leader: ReplicaId | 0;
  readonly hash: number;
  readonly digests: readonly MutableDigest[];
}

/**
 * Tracks which of this broker's Raft groups are active, and which are quiesced (they get no ticks and send no heartbeats). Every open group
 * is in exactly one of `#active` and `#quiesced`. The other sets hold quiesced groups that still need some periodic work, and a group
 * leaves them all when it wakes.
 */
export class Quiescence {
  readonly #active = new Set<RaftReplica>();
  readonly #quiesced = new Map<RaftReplica, QuiescedGroup>();
  readonly #incomplete = new Set<RaftReplica>();
  /** Quiesced leaders that may be waiting for a follower. */
  readonly #waiting = new Set<RaftReplica>();
  /** Quiesced groups that keep entries in memory that their logs no longer need. */
  readonly #unreleased = new Set<RaftReplica>();
  /** Quiesced groups that wait for their turn to wake. */
  readonly #toWake = new Set<RaftReplica>();
  readonly #self: BrokerId;
  readonly #isAlive: (broker: BrokerId) => boolean;
  readonly #led = new Map<BrokerId, MutableDigest>();
  readonly #followed = new Map<BrokerId, MutableDigest>();
  readonly #mismatches = new Map<BrokerId, Mismatch>();

  constructor(self: BrokerId, isAlive: (broker: BrokerId) => boolean) {
    this.#self = self;
    this.#isAlive = isAlive;
  }

  /** Groups that need ticks. */
  get active(): Iterable<RaftReplica> {
    return this.#active;
  }
  /** Groups that are led here and are quiesced without one of their replicas. */
  get incomplete(): Iterable<RaftReplica> {
    return this.#incomplete;
  }
  /** Groups that are led here and are quiesced, while a follower may be behind. */
  get waiting(): Iterable<RaftReplica> {
    return this.#waiting;
  }
  get activeCount(): number {
    return this.#active.size;
  }

  /** Adds a newly opened group, which always starts active. */
  add(replica: RaftReplica): void {
    this.#active.add(replica);
  }

  remove(replica: RaftReplica): void {
    this.#wake(replica);
    this.#active.delete(replica);
  }

  /** Files the group as active or quiesced. Call it after any input to the group, which may have woken or quiesced it. */
  settle(replica: RaftReplica): void {
    if (replica.closed) return;
    const { quiesced, damage, term, leader } = replica.core;
    const isInactive = quiesced || damage !== undefined;
    const known = this.#quiesced.get(replica);
    if (!isInactive || known?.term !== term || known.leader !== leader) {
      this.#wake(replica);
      if (!isInactive) return;
      this.#quiesce(replica);
    }
    if (replica.keepsReleasable) this.#unreleased.add(replica);
    if (leader === replica.replicaId) this.#waiting.add(replica);
  }

  /** Wakes the quiesced groups that have lost a message, or whose connections to a majority have stalled. */
  checkLanes(): void {
    visitSome(this.#waiting, CHECKS_PER_ROUND, (replica) => replica.checkLanes());
  }

  /** Returns the digest of the quiesced groups that this broker leads and that have a member on `broker`. */
  ledWith(broker: BrokerId): Digest {
    return this.#led.get(broker) ?? EMPTY;
  }

  /**
   * Compares this broker's view of the quiesced groups that `broker` leads with the digest (count and hash) in that broker's heartbeat.
   * Returns true if they have differed for so long that the groups must be woken on both brokers. `heardSeq` is from that heartbeat, and
   * `nextSeq` is the number of the next heartbeat to `broker`.
   */
  differs(broker: BrokerId, theirs: Digest, heardSeq: number, nextSeq: number): boolean {
    const ours = this.#followed.get(broker) ?? EMPTY;
    const count = ours.count - theirs.count;
    const hash = (ours.hash ^ theirs.hash) >>> 0;
    const before = this.#mismatches.get(broker);
    const isEqual = count === 0 && hash === 0;
    // Count a difference at most once per round trip: ignore it until the peer has received the heartbeat that this broker sent after the
    // previous difference. A slow peer's heartbeats arrive all at once, and do not reflect the groups that woke here.
    if (!isEqual && heardSeq > 0 && heardSeq < (before?.seq ?? 0)) return false;
    this.#mismatches.delete(broker);
    if (isEqual) return false;
    const same = before?.count === count && before.hash === hash ? before.same + 1 : 1;
    const any = (before?.any ?? 0) + 1;
    const maxDifferent = Math.max(MAX_DIFFERENT, ours.count / GROUPS_PER_DIFFERENT);
    if (same > MAX_SAME || any > maxDifferent) return true;
    this.#mismatches.set(broker, { count, hash, same, any, seq: nextSeq });
    return false;
  }

  /** Called when a broker is down. Groups that were quiesced with it stay quiesced without it. */
  lost(broker: BrokerId): void {
    this.#led.delete(broker);
    for (const replica of this.#quiesced.keys()) {
      if (replica.core.role !== 'leader' || !replica.isMember(broker)) continue;
      this.#incomplete.add(replica);
      this.#unreleased.add(replica);
    }
  }

  /**
   * Wakes the groups that are led here and have quiesced without a member whose broker is up again, so that the leader contacts that
   * member. Most voters contact the leader themselves when they open. But a voter that knows only outdated members does not, and neither
   * does a learner.
   */
  seek(): void {
    for (const replica of this.#incomplete)
      if (replica.core.progress().some(({ silent, brokerId }) => silent && this.#isAlive(brokerId))) this.#toWake.add(replica);
    this.wakeSome();
  }

  wakeLedWith(broker: BrokerId): void {
    for (const replica of this.#quiesced.keys()) if (replica.core.role === 'leader' && replica.isMember(broker)) this.#toWake.add(replica);
    this.wakeSome();
  }

  wakeFollowed(broker: BrokerId): void {
    for (const replica of this.#quiesced.keys()) if (replica.leaderBroker === broker) this.#toWake.add(replica);
    this.wakeSome();
  }

  /** Call it at each tick. It wakes the next groups that {@link seek}, {@link wakeLedWith} and {@link wakeFollowed} have chosen. */
  wakeSome(): void {
    let left = WAKES_PER_TICK;
    for (const replica of this.#toWake) {
      if (left-- === 0) return;
      this.#toWake.delete(replica);
      replica.wake();
    }
  }

  /**
   * Lets quiesced groups drop entries from memory that are already in segments, but that they had to keep earlier, for example for a slow
   * follower.
   */
  release(): void {
    visitSome(this.#unreleased, RELEASES_PER_ROUND, (replica) => !replica.release());
  }

  #quiesce(replica: RaftReplica): void {
    this.#active.delete(replica);
    replica.release();
    const hash = hashOf(replica.group, replica.core.term);
    const followers = replica.core.progress();
    const there = followers.filter(({ silent, brokerId }) => !silent && this.#isAlive(brokerId)).map(({ brokerId }) => brokerId);
    if (there.length < followers.length) this.#incomplete.add(replica);
    const led = [...new Set(there)].map((broker) => digestOf(this.#led, broker));
    // Add the group to the digest for each follower's broker if it is led here, and otherwise to that for its leader's broker. A
    // quarantined replica has no leader, and so is in no digest.
    const leader = replica.leaderBroker;
    const digests = leader === undefined || leader === this.#self ? led : [digestOf(this.#followed, leader)];
    for (const digest of digests) digest.add(hash);
    this.#quiesced.set(replica, { term: replica.core.term, leader: replica.core.leader, hash, digests });
  }

  #wake(replica: RaftReplica): void {
    const known = this.#quiesced.get(replica);
    if (known === undefined) return;
    this.#quiesced.delete(replica);
    this.#toWake.delete(replica);
    this.#unreleased.delete(replica);
    this.#waiting.delete(replica);
    this.#incomplete.delete(replica);
    for (const digest of known.digests) digest.remove(known.hash);
    this.#active.add(replica);
  }
}

/** Visits the groups whose turn it is. Those for which `stays` returns true go to the back, and the others leave the set. */
function visitSome(replicas: Set<RaftReplica>, callsPerRound: number, stays: (replica: RaftReplica) => boolean): void {
  let left = Math.min(replicas.size, Math.max(MAX_VISITS, Math.ceil(replicas.size / callsPerRound)));
  for (const replica of replicas) {
    if (left-- === 0) return;
    const isKept = stays(replica);
    // The visit may have woken the group, which removes it.
    if (replicas.delete(replica) && isKept) replicas.add(replica);
  }
}

function digestOf(digests: Map<BrokerId, MutableDigest>, broker: BrokerId): MutableDigest {
  let digest = digests.get(broker);
  if (digest === undefined) {
    digest = new MutableDigest();
    digests.set(broker, digest);
  }
  return digest;
}

/** MurmurHash3's mix over the key's bytes and the term. */
function hashOf(group: GroupKey, term: number): number {
  let hash = term | 0;
  for (let at = 0; at < group.length; at++) {
    hash = Math.imul(hash ^ group.charCodeAt(at), 0xcc9e2d51);
    hash = (hash << 15) | (hash >>> 17);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
