import type { ReplicaId } from '../../base/ids.ts';
import { isWellFormed } from '../../entry/append-check.ts';
import type { Entry } from '../../entry/entry.ts';
import type { RaftLog } from './log.ts';
import type { NextReady } from './next-ready.ts';
import type { PullRequest, PullResponse, RaftOptions } from './types.ts';

/**
 * Constrained elections (OmniPaxos, EuroSys '23, hazard B17). Suppose that links are broken so that only one replica reaches a majority,
 * and that its log is behind. Then no replica can win: this one fails because of its log, and the others because of their links. So if a
 * replica's pre-vote fails only because of its log, among a majority of voters that hear no leader, it pulls the missing entries from the
 * voter with the most up-to-date log and campaigns again. Pulled entries are not acknowledged to anyone. They are acknowledged only when a
 * later append from a leader matches them.
 *
 * Pulling is safe for the same reason as a late append from the leader that created those entries:
 * - The source's log ends in a higher (term, index). So every entry that a majority has ever acknowledged is either in that log or does not
 *   conflict with it.
 * - Before the puller accepts any entry, its term is at least the source's.
 * - Before the puller truncates any entry, its term is greater than the source's. This deposes any leader that still counts the truncated
 *   entries as acknowledged (ADR 6).
 */
export class Pull {
  readonly #options: RaftOptions;
  readonly #log: RaftLog;
  readonly #next: NextReady;
  /** The replica being pulled from, or 0 if there is none. */
  #source: ReplicaId | 0 = 0;
  /** The `prevIndex` of each puller whose entries the host is reading. There is one request per replica. */
  #readers: Map<ReplicaId, number> | undefined;

  constructor(options: RaftOptions, log: RaftLog, next: NextReady) {
    this.#options = options;
    this.#log = log;
    this.#next = next;
  }

  /** Asks `source` for everything after the local commit index. The source's log also has the entries up to that index. */
  begin(source: ReplicaId, term: number): void {
    this.#source = source;
    this.#request(term, this.#log.commitIndex);
  }

  end(): void {
    this.#source = 0;
  }

  /**
   * Asks for the entries that follow those in this response. Returns false, and asks for nothing, if this log is now as up to date as the
   * sender's.
   */
  continue(message: PullResponse, term: number): boolean {
    if (!isAhead(message, this.#log)) return false;
    this.#request(term, message.prevIndex + message.entries.length);
    return true;
  }

  /** Reports whether the response was requested, comes from a more up-to-date log, and matches this log at `prevIndex`. */
  accepts(message: PullResponse): boolean {
    const { from, prevIndex, prevTerm, entries } = message;
    const log = this.#log;
    return (
      from === this.#source && entries.length > 0 && isAhead(message, log) && log.termAt(prevIndex) === prevTerm && isWellFormed(message)
    );
  }

  /**
   * Answers another replica's request for entries, from memory or, through the host, from segments. If the entries are before the log's
   * start, it sends a snapshot instead, which holds only committed state.
   */
  serve({ from, prevIndex, prevTerm }: PullRequest, term: number): void {
    const log = this.#log;
    if (log.termAt(prevIndex) !== prevTerm || prevIndex >= log.lastIndex) return;
    if (prevIndex + 1 >= log.firstSendableIndex) this.#send(from, term, prevIndex, log.from(prevIndex + 1, this.#options.maxAppendBytes));
    else if (prevIndex + 1 >= log.firstReplicableIndex) {
      this.#readers ??= new Map();
      this.#readers.set(from, prevIndex);
      this.#next.reads.push({ to: from, fromIndex: prevIndex + 1, maxBytes: this.#options.maxAppendBytes });
    } else this.#next.snapshots.push({ to: from });
  }

  /** Sends a pulling replica the entries that the host has read from segments for it. */
  supply(to: ReplicaId, entries: readonly Entry[], term: number): void {
    const prevIndex = this.#readers?.get(to);
    this.#readers?.delete(to);
    const [first] = entries;
    if (prevIndex === undefined || first?.index !== prevIndex + 1 || this.#log.termAt(first.index) !== first.term) return;
    this.#send(to, term, prevIndex, entries);
  }

  #request(term: number, prevIndex: number): void {
    const { id } = this.#options;
    const prevTerm = this.#log.termAt(prevIndex) ?? 0;
    if (this.#source !== 0) this.#next.messages.push({ type: 'pull', from: id, to: this.#source, term, prevIndex, prevTerm });
  }

  #send(to: ReplicaId, term: number, prevIndex: number, entries: readonly Entry[]): void {
    const prevTerm = this.#log.termAt(prevIndex);
    if (prevTerm === undefined) return;
    const { lastIndex, lastTerm } = this.#log;
    this.#next.messages.push({
      type: 'pullResponse',
      from: this.#options.id,
      to,
      term,
      prevIndex,
      prevTerm,
      entries,
      lastIndex,
      lastTerm,
    });
  }
}

function isAhead({ lastIndex, lastTerm }: PullResponse, log: RaftLog): boolean {
  return lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex > log.lastIndex);
}
