/**
 * A group whose logs are mixed with those of a copy. The copies run next to the originals with the same replica ids, and each message goes
 * to either one. As a result, two leaders of one term write different entries, and replicas learn of committed entries that others never
 * had. Then the originals continue alone.
 */
import { InvariantError } from '../../../src/base/assert.ts';
import { type Entry, EntryKind } from '../../../src/entry/entry.ts';
import type { RaftCore } from '../../../src/raft/core/raft.ts';
import type { Message } from '../../../src/raft/core/types.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { configurationOf, SimulatedReplica } from '../../sim/core/simulated-replica.ts';

/** What is on a replica's disk. */
export interface StoredReplica {
  readonly log: readonly Entry[];
  /** The commit index that the replica knows. */
  readonly commit: number;
}

interface Sent {
  readonly message: Message;
  readonly by: SimulatedReplica;
  readonly atTick: number;
}

export class MixedGroup {
  readonly random: SeededRandom;
  readonly originals: readonly SimulatedReplica[];
  #copies: readonly SimulatedReplica[] = [];
  #network: Sent[] = [];
  #tick = 0;
  /** For each replica, whether its connection to each id leads to the original or to the copy. */
  readonly #reached = new Map<SimulatedReplica, Map<number, SimulatedReplica>>();
  #proposals = 0;

  constructor(seed: number, voters = 3) {
    this.random = new SeededRandom(seed);
    this.originals = this.#make(voters);
  }

  #make(voters: number): SimulatedReplica[] {
    const configuration = configurationOf(voters);
    const options = { quiesceTicks: 0, record: () => {} };
    return configuration.voters.map(({ replicaId }) => new SimulatedReplica(replicaId, configuration, this.random.fork(), 0, options));
  }

  /** Stops, copies and restarts the originals. Then runs originals and copies for `ticks` ticks. */
  mix(ticks: number): void {
    for (const replica of this.originals) this.stop(replica, true);
    this.#copies = this.#make(this.originals.length);
    this.#copies.forEach((copy, at) => {
      const original = this.originals[at]!;
      copy.durable = [...original.durable];
      copy.hardState = original.hardState;
      copy.segmentIndex = original.segmentIndex;
      copy.start();
      original.start();
    });
    this.#network = [];
    this.run(ticks, 0.3);
    this.#copies = [];
    this.#network = [];
  }

  /** A clean stop leaves all entries known to be committed in segments. A kill loses the latest commit information. */
  stop(replica: SimulatedReplica, cleanly: boolean): void {
    for (const { unit } of replica.pending) replica.write(unit);
    replica.pending = [];
    if (cleanly) replica.segmentIndex = Math.max(replica.segmentIndex, Math.min(replica.core?.commitIndex ?? 0, replica.durable.length));
    replica.core = undefined;
  }

  /** Restarts the replica on probation with an empty log, as a quarantined metadata replica does. */
  restart(replica: SimulatedReplica, probation: number): void {
    this.stop(replica, false);
    Object.assign(replica, { durable: [], segmentIndex: 0, hardState: { ...replica.hardState, commit: 0 } });
    replica.start(probation);
  }

  stored({ durable, segmentIndex, hardState }: SimulatedReplica): StoredReplica {
    return { log: [...durable], commit: Math.max(segmentIndex, hardState.commit) };
  }

  /** `proposing` is the probability that a leader gets a proposal in a tick. */
  run(ticks: number, proposing: number, until: () => boolean = () => false): boolean {
    for (let i = 0; i < ticks && !until(); i++) {
      this.#tick++;
      for (const replica of [...this.originals, ...this.#copies]) {
        this.#do(replica, (core) => core.tick());
        if (this.random.chance(proposing)) this.propose(replica);
      }
      for (let due = this.#due(); due.length > 0; due = this.#due()) for (const { message, by } of due) this.#deliver(message, by);
    }
    return until();
  }

  #due(): readonly Sent[] {
    const due = this.#network.filter(({ atTick }) => atTick <= this.#tick);
    this.#network = this.#network.filter(({ atTick }) => atTick > this.#tick);
    return due;
  }

  propose(replica: SimulatedReplica): void {
    this.#do(replica, (core) => {
      if (core.role !== 'leader') return;
      core.propose([{ kind: EntryKind.batch, payload: new Uint8Array(0), recordCount: 1, payloadChecksum: ++this.#proposals }]);
    });
  }

  #deliver(message: Message, by: SimulatedReplica): void {
    const reached = this.#reached.get(by) ?? new Map<number, SimulatedReplica>();
    this.#reached.set(by, reached);
    const candidates = [...this.originals, ...this.#copies].filter(({ id }) => id === message.to);
    const before = reached.get(message.to);
    const to = before !== undefined && candidates.includes(before) && !this.random.chance(0.02) ? before : this.random.pick(candidates);
    reached.set(message.to, to);
    this.#do(to, (core) => core.step(message));
  }

  /** Applies one input and handles all its effects. While the group is mixed, a broken invariant ends the process, which then restarts. */
  #do(replica: SimulatedReplica, input: (core: RaftCore) => void): void {
    if (replica.core === undefined) return;
    try {
      input(replica.core);
      this.#settle(replica, replica.core);
    } catch (error) {
      if (!(error instanceof InvariantError) || this.#copies.length === 0) throw error;
      this.stop(replica, false);
      replica.start();
    }
    if (this.#copies.length > 0 && replica.core?.damage !== undefined) {
      this.stop(replica, false);
      replica.start();
    }
  }

  #settle(replica: SimulatedReplica, core: RaftCore): void {
    while (core.hasReady()) {
      const { persist, messages, afterPersist, committed, reads } = core.ready();
      if (persist !== undefined) replica.write(persist);
      for (const message of [...messages, ...afterPersist])
        this.#network.push({ message, by: replica, atTick: this.#tick + (this.random.chance(0.2) ? 1 : 0) });
      if (persist !== undefined) core.persisted(persist.token);
      replica.appliedIndex = committed.at(-1)?.index ?? replica.appliedIndex;
      if (this.random.chance(0.3)) replica.release();
      for (const { to, fromIndex } of reads) core.supplyEntries(to, replica.durable.slice(fromIndex - 1, fromIndex + 9));
    }
  }
}
