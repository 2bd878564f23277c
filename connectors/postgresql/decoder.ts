import type { SourceRecord } from 'flotilla/connect';
import type { Int64 } from '../common/debezium/codec.ts';
import { dotted } from '../common/debezium/filters.ts';
import { hasNewRow, timeOf } from '../common/debezium/records.ts';
import type { Transaction } from './events.ts';
import type { Change, Message } from './pgoutput.ts';
import type { Commit, Position } from './position.ts';
import type { Relations } from './relations.ts';
import type { StreamSession } from './stream-session.ts';
import type { Table } from './table.ts';

/** A batch ends once this many characters of large values have been read for it, which bounds its memory. */
const MAX_RESELECTED_CHARACTERS = 8 << 20;

/**
 * Turns pgoutput messages into records, and tracks the position. It is inside a transaction from BEGIN to COMMIT, and `#partial` then says
 * how far that has been processed. `#commit` never decreases, and never passes an open transaction or `#until`.
 */
export class Decoder {
  /** The commit time of the latest transaction in the last {@link decode} call, in milliseconds since 1970. Undefined if there was none. */
  lastChangeMs: number | undefined;
  /** The messages that the last {@link decode} call has left for the next one. */
  rest: readonly Message[] = [];
  readonly #session: StreamSession;
  readonly #relations: Relations;
  readonly #snapshotFrom: number | undefined;
  readonly #until: Int64;
  #commit: Int64;
  #partial: Position['partial'];
  #last: Commit | undefined;
  /** The commit of the open transaction. */
  #next: Commit | undefined;
  #previous: Int64 | null;
  #transaction: Transaction | undefined;
  /** The LSN of the latest change. Several changes can share an LSN, and `#count` says how many have had this one. */
  #lsn: Int64 = 0;
  #count = 0;

  constructor(session: StreamSession, relations: Relations, from: Position, until: Int64 = Infinity) {
    this.#session = session;
    this.#relations = relations;
    this.#snapshotFrom = from.snapshotFrom;
    this.#until = until;
    this.#commit = from.commit;
    this.#partial = from.partial;
    this.#last = from.last ?? (from.partial === undefined ? { lsn: from.commit } : undefined);
    this.#previous = from.commit;
  }

  /** The position to continue from after the records so far. */
  get position(): Position {
    return { commit: this.#commit, partial: this.#partial, snapshotFrom: this.#snapshotFrom, last: this.#last };
  }

  get isDone(): boolean {
    return this.#commit >= this.#until;
  }

  async decode(batch: readonly Message[]): Promise<SourceRecord[]> {
    const messages = [...batch];
    const records: SourceRecord[] = [];
    this.lastChangeMs = this.#transaction?.time.ms;
    const maxCharacters = this.#relations.reselectedCharacters + MAX_RESELECTED_CHARACTERS;
    let next = 0;
    while (next < messages.length && !this.isDone && this.#relations.reselectedCharacters < maxCharacters) {
      const sent = messages[next] as Message;
      if ('after' in sent && this.#relations.lacksGenerated(sent)) await this.#relations.addGenerated(messages, next);
      const message = messages[next++] as Message;
      switch (message.kind) {
        case 'BEGIN':
          if (message.commitStart >= this.#until) this.#advance(this.#until);
          this.#transaction = { id: message.txId, time: timeOf(message.timeUs), previous: this.#previous };
          this.lastChangeMs = this.#transaction.time.ms;
          this.#next = { lsn: message.commitStart, timeUs: message.timeUs };
          this.#lsn = 0;
          break;
        case 'ORIGIN':
          this.#transaction &&= { ...this.#transaction, origin: message };
          break;
        case 'COMMIT':
          if (this.#partial?.txId === this.#transaction?.id) this.#partial = undefined;
          this.#transaction = undefined;
          this.#next = undefined;
          this.#previous = message.end;
          this.#advance(message.end);
          break;
        case 'KEEPALIVE':
          // Between transactions, advance to the keepalive's LSN. The server has already sent every transaction that was committed before
          // that LSN.
          if (this.#transaction === undefined) this.#advance(message.end);
          break;
        case 'RELATION':
          this.#session.detector.observer.describe(message);
          await this.#relations.learn(message, this.#transaction?.id ?? null);
          break;
        default: {
          if (!this.#isNew(message)) {
            this.#session.detector.observer.skip();
            break;
          }
          const count = records.length;
          const isReady = !('after' in message) || this.#relations.isReady(message);
          const change = isReady
            ? message
            : await this.#relations.prepare(message, this.#transaction?.id ?? null, messagesFrom(messages, next));
          if (change !== undefined) this.#add(records, change);
          const isSignal = this.#takeSignal(message);
          if (isSignal || records.length > count) this.#last = this.#next ?? { lsn: message.lsn };
        }
      }
    }
    this.rest = messages.slice(next);
    return records;
  }

  #advance(lsn: Int64): void {
    if (lsn > this.#commit) this.#commit = lsn < this.#until ? lsn : this.#until;
  }

  /** Moves the position past a change. Returns false if an earlier run has processed that change, or if it is beyond `#until`. */
  #isNew({ kind, lsn }: Change): boolean {
    const txId = this.#transaction?.id;
    if (typeof txId !== 'number') {
      // Only a logical decoding message (`pg_logical_emit_message`) can be outside a transaction. Its LSN is the end of its WAL record.
      this.#advance(lsn);
      return lsn <= this.#until;
    }
    // Count the changes that share an LSN. A logical decoding message has the LSN of its end, which is also the LSN of the change after it,
    // so the two are counted together.
    this.#count = lsn === this.#lsn ? this.#count + 1 : 1;
    this.#lsn = lsn;
    const done = this.#partial;
    if (done?.txId === txId && (lsn < done.lsn || (lsn === done.lsn && this.#count <= done.count))) return false;
    this.#partial = { txId, lsn, count: this.#count, kind };
    return true;
  }

  #add(records: SourceRecord[], change: Change): void {
    const { events, filters, snapshots, detector } = this.#session;
    const transaction = this.#transaction ?? { id: null, time: events.readClock(), previous: this.#previous };
    if (change.kind === 'MESSAGE') {
      if (filters.message(change.prefix)) records.push(events.message(change.prefix, change.content, change.lsn, transaction));
    } else if (change.kind === 'TRUNCATE') {
      for (const oid of change.oids) detector.observer.truncate(oid, transaction.id);
      for (const table of change.oids.map((oid) => this.#relations.get(oid))) {
        if (table === undefined) continue;
        events.truncate(records, table, change.lsn, transaction);
        snapshots.spoil(dotted(table.description));
      }
    } else {
      const table = this.#relations.get(change.oid);
      detector.observer.change(change.oid, table, transaction.id);
      if (table === undefined || this.#awaitsSnapshot(change.oid, table)) return;
      const count = records.length;
      events.change(records, table, change, transaction);
      if (snapshots.table !== undefined && snapshots.table === dotted(table.description))
        snapshots.see({ table, change, txId: transaction.id ?? 0, hasRecord: records.length > count && hasNewRow(records.at(-1)) });
    }
  }

  /**
   * Whether a table has no key, and an interrupted snapshot has yet to read it. Its changes are left out, because the snapshot's rows
   * include them and would not replace their records.
   */
  #awaitsSnapshot(oid: number, { keySchema, description }: Table): boolean {
    const { config, filters } = this.#session;
    if (this.#snapshotFrom === undefined || keySchema !== undefined || config['snapshot.mode'] === 'always') return false;
    return oid >= this.#snapshotFrom && filters.snapshot(description);
  }

  #takeSignal(change: Change): boolean {
    if (change.kind !== 'INSERT' || change.oid !== this.#relations.signalTable) return false;
    this.#session.snapshots.signal(change.after ?? []);
    return true;
  }
}

/** Yields the messages from the index `start` on, without copying them. */
function* messagesFrom(messages: readonly Message[], start: number): Generator<Message> {
  for (let at = start; at < messages.length; at++) yield messages[at] as Message;
}
