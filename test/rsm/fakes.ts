/** A manual clock, an in-memory store, and a Raft group without a network. Proposals commit when the test says so. */
import type { Environment, StateOperation, StateStore, Timer } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId, DirectoryId, ReplicaId } from '../../src/base/ids.ts';
import { decodeConfiguration, proposalOf } from '../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../src/entry/entry.ts';
import type { Configuration, Member, Proposal } from '../../src/entry/types.ts';
import type { Members } from '../../src/raft/core/membership.ts';
import type { Leadership, ReplicaOwner } from '../../src/raft/types.ts';
import type { StateMachineReplica } from '../../src/rsm/types.ts';

type Pending = { at: number; order: number; task: () => void };

export class ManualEnvironment implements Environment {
  now = 0;
  readonly #timers = new Set<Pending>();
  #order = 0;
  #random = 0x2545f491;

  monotonicMs(): number {
    return this.now;
  }
  wallMs(): number {
    return this.now;
  }
  uint32(): number {
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    return this.#random >>> 0;
  }
  after(ms: number, task: () => void): Timer {
    const timer = { at: this.now + ms, order: this.#order++, task };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }
  soon(task: () => void): void {
    queueMicrotask(task);
  }
  nextTurn(task: () => void): void {
    this.after(0, task);
  }
  get timers(): number {
    return this.#timers.size;
  }

  /** Runs the timers that are due within the next `ms`, and lets promises settle between them. */
  async advance(ms: number): Promise<void> {
    const until = this.now + ms;
    let lastFirst: Pending[] = [];
    for (let sortedAt = -1; ;) {
      await settled();
      if (sortedAt !== this.#order)
        lastFirst = [...this.#timers].filter(({ at }) => at <= until).sort((a, b) => b.at - a.at || b.order - a.order);
      sortedAt = this.#order;
      let due = lastFirst.pop();
      while (due !== undefined && !this.#timers.delete(due)) due = lastFirst.pop();
      if (due === undefined) break;
      this.now = Math.max(this.now, due.at);
      due.task();
    }
    this.now = until;
  }
}

/** Resolves once all promises that need no timer have settled. */
export async function settled(): Promise<void> {
  for (let i = 0; i < 30; i++) await Promise.resolve();
}

export class MemoryStateStore implements StateStore {
  readonly map = new Map<string, Uint8Array>();
  writes = 0;
  #inFlight = 0;
  mostAtOnce = 0;
  failure: Error | undefined;
  /** Writes wait for this promise, which simulates a slow disk. */
  gate: Promise<void> | undefined;

  async get(key: string): Promise<Uint8Array | undefined> {
    return this.map.get(key);
  }
  async entries(prefix: string): Promise<[string, Uint8Array][]> {
    return [...this.map].filter(([key]) => key.startsWith(prefix)).sort();
  }
  async write(operations: readonly StateOperation[]): Promise<void> {
    this.mostAtOnce = Math.max(this.mostAtOnce, ++this.#inFlight);
    await this.gate;
    this.#inFlight--;
    if (this.failure !== undefined) throw this.failure;
    this.writes++;
    for (const { key, value } of operations) {
      if (value === undefined) this.map.delete(key);
      else this.map.set(key, value);
    }
  }
  async close(): Promise<void> {}
}

export class FakeLog {
  readonly entries: Entry[] = [];
  committed = 0;
  firstReplicableIndex = 1;
  snapshot: { readonly index: number; readonly state: Uint8Array } | undefined;
  snapshotSource: ((nextOffset: number, index: number) => Uint8Array | undefined) | undefined;
  /** Reads wait for this promise, which simulates a slow disk. */
  gate: Promise<void> | undefined;
  reads = 0;
  /** If set, all reads fail with this error. */
  failure: Error | undefined;
  /** The maximum number of entries per read. */
  maxEntries = Number.POSITIVE_INFINITY;
  /** Reads beyond this number never finish. */
  maxReads = Number.POSITIVE_INFINITY;

  get lastIndex(): number {
    return this.committed;
  }
  async readEntries(fromIndex: number, maxBytes: number): Promise<Entry[]> {
    if (this.maxReads-- <= 0) await new Promise(() => {});
    this.reads++;
    await this.gate;
    if (this.failure !== undefined) throw this.failure;
    if (fromIndex < this.firstReplicableIndex) throw new FlotillaError('OFFSET_OUT_OF_RANGE', 'below the start');
    const page: Entry[] = [];
    let bytes = 0;
    for (const entry of this.entries.slice(fromIndex - 1, this.committed)) {
      if (page.length === this.maxEntries || (page.length > 0 && bytes + entry.payload.length > maxBytes)) break;
      page.push(entry);
      bytes += entry.payload.length;
    }
    return page;
  }
}

/** One log with any number of members, which all see the committed entries. One member leads. */
export class FakeGroup {
  readonly log = new FakeLog();
  readonly members: FakeReplica[] = [];
  term = 0;
  leader: FakeReplica | undefined;
  autoCommit = true;
  /** If set, the leader rejects proposals and confirmations with this error. */
  refusal: Error | undefined;
  /** Confirmations of leadership wait for this promise, as if no follower answered. */
  confirmation: Promise<void> | undefined;

  member(broker: number): FakeReplica {
    const member = new FakeReplica(this, broker);
    this.members.push(member);
    return member;
  }

  /** The member wins a new term. The old leader's uncommitted entries are truncated unless `keep` is set. */
  elect(winner: FakeReplica, keep = false): void {
    this.term++;
    const old = this.leader;
    if (!keep) this.log.entries.length = this.log.committed;
    this.leader = winner;
    if (old !== undefined && old !== winner) old.lead(this.leadership('follower', false));
    winner.lead(this.leadership('leader', false));
    this.append({ kind: EntryKind.noop, payload: new Uint8Array(), recordCount: 0, payloadChecksum: 0 });
    this.commit();
    for (const member of this.members) member.lead(this.leadership(member === winner ? 'leader' : 'follower', member === winner));
  }

  leadership(role: 'leader' | 'follower', ready: boolean): Leadership {
    const { leader } = this;
    return {
      role,
      ready,
      term: this.term,
      leader: leader && { replicaId: leader.broker as number as ReplicaId, brokerId: leader.broker as BrokerId },
    };
  }

  append({ kind, payload, recordCount, payloadChecksum }: Proposal): Entry {
    const entry: Entry = {
      index: this.log.entries.length + 1,
      term: this.term,
      kind,
      payload,
      recordCount,
      payloadChecksum,
      nextOffset: 0,
      chainHigh: 0,
      chainLow: 0,
      header: new Uint8Array(48),
    };
    this.log.entries.push(entry);
    return entry;
  }

  commit(upTo = this.log.entries.length): void {
    const entries = this.log.entries.slice(this.log.committed, upTo);
    this.log.committed = Math.max(this.log.committed, upTo);
    if (entries.length > 0) for (const member of this.members) member.owner?.apply(entries);
  }
}

function voter(id: number): Member {
  return { replicaId: id as ReplicaId, brokerId: id as BrokerId, directoryId: String(id).padStart(32, '0') as DirectoryId };
}

export class FakeReplica implements StateMachineReplica {
  readonly group: FakeGroup;
  readonly broker: number;
  owner: ReplicaOwner | undefined;
  leadership: Leadership = { role: 'follower', term: 0, leader: undefined, ready: false };

  constructor(group: FakeGroup, broker: number) {
    this.group = group;
    this.broker = broker;
  }
  get log(): FakeLog {
    return this.group.log;
  }
  get commitIndex(): number {
    return this.group.log.committed;
  }
  /** The configuration in the newest configuration entry, or the initial three voters. */
  get configuration(): Configuration {
    const entry = this.group.log.entries.findLast(({ kind }) => kind === EntryKind.config);
    return entry === undefined ? { voters: [1, 2, 3].map(voter), outgoing: [], learners: [] } : decodeConfiguration(entry.payload);
  }
  get configurationIndex(): number {
    return this.group.log.entries.findLast(({ kind }) => kind === EntryKind.config)?.index ?? 0;
  }
  changeMembers({ voters, learners }: Members): number {
    return this.propose(proposalOf({ voters, outgoing: [], learners })).index;
  }
  describe() {
    const { configuration, commitIndex } = this;
    const described = { ...configuration, index: this.configurationIndex, committed: true, joint: false, ageMs: 0 };
    return { term: this.leadership.term, commitIndex, lastIndex: commitIndex, configuration: described, followers: [] };
  }
  lead(leadership: Leadership): void {
    this.leadership = leadership;
    this.owner?.leadershipChanged(leadership);
  }
  propose(proposal: Proposal): { index: number; term: number; nextOffset: number } {
    if (this.group.leader !== this) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'not the leader');
    if (this.group.refusal !== undefined) throw this.group.refusal;
    const { index, term } = this.group.append(proposal);
    if (this.group.autoCommit) queueMicrotask(() => this.group.commit());
    return { index, term, nextOffset: 0 };
  }
  async readIndex(): Promise<number> {
    await this.group.confirmation;
    if (this.group.leader !== this) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'not the leader');
    if (this.group.refusal !== undefined) throw this.group.refusal;
    return this.commitIndex;
  }
}

export const neverAborted = new AbortController().signal;

/** Returns an object that receives the promise's outcome, so that a test can inspect it without waiting. */
export function outcome(promise: Promise<unknown>): { value?: unknown; code?: string; error?: unknown } {
  const seen: { value?: unknown; code?: string; error?: unknown } = {};
  promise.then(
    (value) => {
      seen.value = value ?? 'resolved';
    },
    (error: unknown) => {
      seen.error = error;
      seen.code = error instanceof FlotillaError ? error.code : String(error);
    },
  );
  return seen;
}
