import type { ReplicaId } from '../../base/ids.ts';
import { continuesChain, isWellFormed } from '../../entry/append-check.ts';
import type { Entry } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import { checkAt, isSame } from './divergence.ts';
import type { RaftLog } from './log.ts';
import type { NextReady } from './next-ready.ts';
import type { PersistQueue } from './persistence.ts';
import type { AppendRequest, AppendResponse, HeartbeatRequest, LogCheck } from './types.ts';

/**
 * When a leader's entries do not continue this log, the replica waits for the leader to find out which of the two logs is damaged. It stops
 * waiting after this many such appends, which come one per heartbeat.
 */
const MAX_REJECTED_APPENDS = 20;

/** Handles entries from a leader. Makes the local log match the leader's (paper 5.3), and responds once that is durable. */
export class Follower {
  readonly #id: ReplicaId;
  readonly #log: RaftLog;
  readonly #persistence: PersistQueue;
  readonly #next: NextReady;
  /** The index from which a leader's entries cannot continue this log because the chain hashes differ, or 0 if there is none. */
  divergedIndex = 0;
  /** The term of the leader that sent the diverging entry. */
  #divergedTerm = 0;
  /** The last leader whose log contradicted this one. It gets no vote from this replica until an append from a leader succeeds. */
  contradicted: ReplicaId | 0 = 0;
  /**
   * Tracks a leader whose entries this log refuses: its term, the index of the first refused entry of that term, and how often its entries
   * have failed to continue this log.
   */
  #rejections = { term: 0, index: 0, times: 0 };
  /** Set once this log is known to be damaged, with the index at which that showed. The replica then takes no further part. */
  damage: LogCheck | undefined;
  /**
   * Nonzero while the replica is on probation: it may have lost earlier votes and acknowledgements, and so does not count towards a
   * majority. See RaftOptions.probation.
   */
  probation: number;

  constructor(id: ReplicaId, log: RaftLog, persistence: PersistQueue, next: NextReady, probation: number) {
    this.#id = id;
    this.probation = probation;
    this.#log = log;
    this.#persistence = persistence;
    this.#next = next;
  }

  /**
   * Handles an append from the leader of the current term. `isSteady` is true if the group replicates without heartbeats (quiescence.ts).
   * An empty append then only announces a commit, and needs no answer.
   */
  handleAppend(message: AppendRequest, isSteady: boolean): void {
    const { prevIndex, prevTerm, entries, from, term } = message;
    const log = this.#log;
    if (!isWellFormed(message)) return;
    const ownTerm = log.termAt(prevIndex);
    if (ownTerm === undefined && prevIndex < log.commitIndex) {
      if (this.#mayAcknowledge(message, log.commitIndex, false)) this.#accept(from, term, log.commitIndex);
      return;
    }
    if (ownTerm !== prevTerm) {
      this.#recordRejection(message);
      const hintIndex = log.lastIndexUpTo(prevIndex, prevTerm);
      this.reject(from, term, prevIndex, hintIndex);
      return;
    }
    // Keep refusing if this leader's entries have already shown that the logs differ. An empty append carries no chain hash, so it cannot
    // show that they match after all.
    const differs = entries.length === 0 && this.divergedIndex > 0 && this.#divergedTerm === term && prevIndex + 1 >= this.divergedIndex;
    if (differs || !this.adopt(prevIndex, entries)) {
      this.#divergedTerm = term;
      this.#contradict(message);
      return;
    }
    this.contradicted = 0;
    const lastNew = prevIndex + entries.length;
    if (!this.#mayAcknowledge(message, lastNew, log.positionAt(lastNew) !== undefined)) return;
    this.commitTo(Math.min(message.commit, lastNew));
    if (entries.length > 0 || !isSteady) this.#accept(from, term, lastNew);
  }

  /**
   * Whether this replica may acknowledge the entry at `index`. `isCompared` is false if the entry has left memory, so that its hash could
   * not be compared with the leader's.
   *
   * Such an entry is committed here. If it has the current term, only the current leader can have committed it. So if the leader's `commit`
   * is lower, either the message is late or the term has two leaders, and an acknowledgement could commit a different entry.
   */
  #mayAcknowledge({ term, commit }: AppendRequest, index: number, isCompared: boolean): boolean {
    return isCompared || index <= commit || this.#log.termAt(index) !== term;
  }

  /**
   * Handles a leader whose log conflicts with this one in a way that Raft rules out: a different entry is committed here, or the logs
   * differ under the same terms. Either one of the logs is damaged, or two processes on copies of one data directory acknowledged entries
   * as the same replica.
   *
   * Nothing is truncated. Once the leader has committed an entry of its own term, a majority has the leader's log, so this replica marks
   * itself as damaged and stops taking part.
   */
  #contradict(message: AppendRequest): void {
    this.contradicted = message.from;
    this.#recordRejection(message);
    // If the logs differ only after the commit index, the leader may still have that part in memory. It then compares the replicas' log
    // hashes and finds out which log is damaged, so wait a while for its result.
    const mayBeCompared = this.divergedIndex > this.#log.commitIndex && ++this.#rejections.times < MAX_REJECTED_APPENDS;
    if (mayBeCompared || this.#rejections.term !== message.term || this.#rejections.index > message.commit) return;
    this.damage = { index: Math.min(this.divergedIndex, this.#log.lastIndex), chainHigh: 0, chainLow: 0 };
  }

  #recordRejection({ term, entries }: AppendRequest): void {
    const own = this.#rejections.term === term ? undefined : entries.find((entry) => entry.term === term);
    if (own !== undefined) this.#rejections = { term, index: own.index, times: 0 };
  }

  /**
   * Handles a heartbeat from the leader of the current term. Returns true if this replica is now quiesced, and so needs no ticks. In the
   * `idle` mode that requires a log that is fully durable and ends where the leader's does. In the `steady` mode, where records keep
   * flowing, it does not.
   */
  handleHeartbeat({ from, term, commit, readContext, quiesce, steady, check, verdict, over }: HeartbeatRequest): boolean {
    // Advance the commit index, unless this replica is on probation and so may lack entries that it acknowledged earlier. For any other
    // replica, the leader's `commit` never exceeds what the replica acknowledged, so a missing entry means that its log is damaged.
    if (this.probation === 0) this.commitTo(Math.min(commit, this.#log.lastIndex));
    // Send an append response, because only that message reports whether this replica is on probation. A leader with no entries to send
    // would otherwise never get one.
    if (this.probation > 0 || over > 0) this.reject(from, term, 0, 0);
    if (this.probation === 0 && commit > this.#log.lastIndex) {
      this.damage = { index: commit, chainHigh: 0, chainLow: 0 };
      return false;
    }
    const own = check === undefined ? this.#beforeDivergence(term) : checkAt(this.#log, check.index);
    const differs = check !== undefined && (own === undefined || !isSame(own, check));
    // The leader says that a majority has a different log, so this one is damaged. Ignore that during probation: the leader then means the
    // replica's earlier log, and does not know yet that it is gone.
    if (verdict && differs && this.probation === 0) {
      this.damage = check;
      return false;
    }
    const { lastIndex, durableIndex, commitIndex } = this.#log;
    const isWhole =
      this.probation === 0 && commit === lastIndex && commitIndex === lastIndex && durableIndex === lastIndex && this.#persistence.isEmpty;
    // If the group is to quiesce while records keep flowing (`steady`), accept a log comparison for an entry that has already left memory,
    // as happens in a very busy group. Each later append has compared the chain hashes too.
    const agrees = !differs || (steady === true && own === undefined && check.index < commitIndex);
    if (quiesce && (isWhole || (steady && this.probation === 0)) && this.divergedIndex === 0 && agrees) return true;
    this.respondToHeartbeat(from, term, readContext, quiesce, own);
    return false;
  }

  respondToHeartbeat(to: ReplicaId, term: number, readContext: number, awake: boolean, check?: LogCheck): void {
    const confirmed = this.probation === 0 ? readContext : 0;
    this.#next.messages.push({ type: 'heartbeatResponse', from: this.#id, to, term, readContext: confirmed, awake, check });
  }

  /**
   * If this term's leader has sent entries that do not continue this log, returns this log's hash just before them, for the leader to
   * compare with its own.
   */
  #beforeDivergence(term: number): LogCheck | undefined {
    return this.divergedIndex === 0 || this.#divergedTerm !== term ? undefined : checkAt(this.#log, this.divergedIndex - 1);
  }

  commitTo(index: number): void {
    if (index > this.#log.commitIndex) this.#log.commitTo(index);
  }

  /** Rejects a request whose assumption about this log is wrong, or whose term is stale. */
  reject(to: ReplicaId, term: number, rejectedIndex: number, hintIndex: number): void {
    const hintTerm = this.#log.termAt(hintIndex) ?? 0;
    this.#respond(to, term, { rejected: true, matchIndex: 0, rejectedIndex, hintIndex, hintTerm });
  }

  /**
   * Appends entries that follow `prevIndex`, where the logs agree. The log changes only from the first conflict on, so late or duplicate
   * messages change nothing (hazard B06). Returns false if the entries do not continue this log.
   */
  adopt(prevIndex: number, entries: readonly Entry[]): boolean {
    const fresh = this.#known(prevIndex, entries);
    return fresh === entries.length ? this.#matches(entries.at(-1)) : this.#appendFrom(entries, fresh);
  }

  /**
   * Whether an entry from the leader has the same chain hash as the local entry with its index and term. The hash covers all earlier
   * entries too. It differs only if a log is damaged, or if a term had two leaders.
   */
  #matches(entry: Entry | undefined): boolean {
    const own = entry === undefined ? undefined : checkAt(this.#log, entry.index);
    if (entry === undefined || own === undefined || isSame(own, entry)) return true;
    this.divergedIndex = entry.index + 1;
    return false;
  }

  /** Returns the index of the first of these entries that would replace an existing one, or undefined if none would. */
  conflict(prevIndex: number, entries: readonly Entry[]): number | undefined {
    const index = prevIndex + 1 + this.#known(prevIndex, entries);
    return index <= Math.min(prevIndex + entries.length, this.#log.lastIndex) ? index : undefined;
  }

  /** Returns how many of these entries, from the first on, the log already has with the same index and term. */
  #known(prevIndex: number, entries: readonly Entry[]): number {
    let known = 0;
    while (known < entries.length && this.#log.termAt(prevIndex + 1 + known) === entries[known]?.term) known++;
    return known;
  }

  #appendFrom(entries: readonly Entry[], at: number): boolean {
    const first = entries[at] as Entry;
    let previous: LogPosition | undefined = this.#log.positionAt(first.index - 1);
    for (let i = at; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      if (previous !== undefined && !continuesChain(previous, entry)) {
        this.divergedIndex = entry.index;
        return false;
      }
      previous = entry;
    }
    if (first.index <= this.#log.commitIndex) {
      this.divergedIndex = first.index;
      return false;
    }
    if (first.index <= this.#log.lastIndex) {
      this.#log.truncateTo(first.index - 1);
      this.#persistence.truncateTo(first.index - 1);
    }
    for (let i = at; i < entries.length; i++) this.#log.append(entries[i] as Entry);
    this.divergedIndex = 0;
    return true;
  }

  #accept(to: ReplicaId, term: number, matchIndex: number): void {
    this.#respond(to, term, { rejected: false, matchIndex, rejectedIndex: 0, hintIndex: 0, hintTerm: 0 });
  }

  /** Sends the response once the state that it reports is durable. */
  #respond(to: ReplicaId, term: number, response: Omit<AppendResponse, 'type' | 'from' | 'to' | 'term' | 'probation'>): void {
    const { rejected, matchIndex, rejectedIndex, hintIndex, hintTerm } = response;
    const { probation } = this;
    const type = 'appendResponse';
    this.#next.afterPersisted({ type, from: this.#id, to, term, rejected, matchIndex, rejectedIndex, hintIndex, hintTerm, probation });
  }
}
