/**
 * A model of what Raft has committed in one partition, and of the resulting transaction state. It shares no logic with the broker that is
 * checked against it.
 */
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import type { Attempt, Attempts } from './attempts.ts';
import type { Findings } from './findings.ts';
import { COMPACTED, type TopicPartition } from './shape.ts';

/** The records of one producer up to its next marker. */
export interface Span {
  readonly producerId: number;
  readonly firstOffset: number;
  /** Undefined if `client.process` wrote it. */
  readonly attempt: Attempt | undefined;
  readonly records: LoggedRecord[];
  /** Undefined while it is open. */
  end: { readonly outcome: TransactionOutcome; readonly offset: number } | undefined;
  /** Milliseconds for which it has been open since the last fault. */
  calmMs: number;
}

export interface LoggedRecord {
  readonly offset: number;
  readonly id: string;
  readonly key: string;
  /** Undefined if the record is not transactional. */
  readonly span: Span | undefined;
}

export class CommittedLog {
  readonly place: TopicPartition;
  readonly name: string;
  /** By producer id, oldest first. */
  readonly open = new Map<number, Span>();
  readonly aborted: Span[] = [];
  /** The highest start offset that any replica has had. */
  startOffset = 0;
  /** Called for each record once it is certain that readers get it. */
  onCommitted: (record: LoggedRecord) => void = () => {};
  readonly #attempts: Pick<Attempts, 'ofRecord'>;
  readonly #findings: Findings;
  /** By offset. Markers are undefined. */
  readonly #records: (LoggedRecord | undefined)[] = [];
  /** By high watermark: the last stable offset. */
  readonly #stable = [0];
  /** By key: the offset of the newest committed record. */
  readonly #newest = new Map<string, number>();
  readonly #ended = new Set<Attempt>();

  constructor(place: TopicPartition, attempts: Pick<Attempts, 'ofRecord'>, findings: Findings) {
    this.place = place;
    this.name = `${place.topic}-${place.partition}`;
    this.#attempts = attempts;
    this.#findings = findings;
  }

  get endOffset(): number {
    return this.#records.length;
  }

  /** Returns how far a replica with this high watermark may let readers read. */
  stableAt(highWatermark = this.endOffset): number {
    return this.#stable[Math.min(highWatermark, this.endOffset)] as number;
  }

  recordAt(offset: number): LoggedRecord | undefined {
    return this.#records[offset];
  }

  /** Whether a read_committed reader that passes the offset must get a record there. */
  isDue(offset: number): boolean {
    const record = this.#records[offset];
    if (record === undefined || offset < this.startOffset || record.span?.end?.outcome === 'abort') return false;
    return this.place.topic !== COMPACTED || offset >= (this.#newest.get(record.key) ?? 0);
  }

  /** `producerId` is undefined if the record is not transactional. */
  addRecord(id: string, key: string, producerId: number | undefined): void {
    const span = producerId === undefined ? undefined : this.#spanOf(id, producerId);
    const record = { offset: this.endOffset, id, key, span };
    if (span === undefined) this.#commit(record);
    else span.records.push(record);
    this.#push(record);
  }

  addMarker(producerId: number, outcome: TransactionOutcome): void {
    const span = this.open.get(producerId);
    if (span !== undefined) {
      this.open.delete(producerId);
      span.end = { outcome, offset: this.endOffset };
      if (span.attempt !== undefined) this.#ended.add(span.attempt);
      span.attempt?.ended(outcome, `the marker at ${this.name}@${this.endOffset}`);
      if (outcome === 'abort') this.aborted.push(span);
      else for (const record of span.records) this.#commit(record);
    }
    this.#push(undefined);
  }

  /** Checks a last stable offset that `who` reports together with a high watermark. `before` is its previous report. */
  checkStable(who: string, { stable, highWatermark, before }: { stable: number; highWatermark: number; before: number }): void {
    const most = Math.max(this.stableAt(highWatermark), Math.min(this.startOffset, highWatermark));
    if (stable < before) this.#findings.fail(`the last stable offset of ${this.name} went back from ${before} to ${stable} ${who}`);
    if (stable > most)
      this.#findings.fail(`the last stable offset of ${this.name} is ${stable} ${who}, but the committed log is stable only up to ${most}`);
  }

  /** Records that `ms` have passed without a fault. Undefined means that a fault is active. */
  passTime(ms: number | undefined, limitMs: number): void {
    for (const span of this.open.values()) {
      span.calmMs = ms === undefined ? 0 : span.calmMs + ms;
      if (span.calmMs <= limitMs) continue;
      this.#findings.fail(`the transaction at ${this.name}@${span.firstOffset} is still open after ${limitMs} ms without a fault`);
    }
  }

  #spanOf(id: string, producerId: number): Span {
    const attempt = this.#attempts.ofRecord(id);
    const where = `record ${id} at ${this.name}@${this.endOffset}`;
    attempt?.written(id);
    if (attempt !== undefined && this.#ended.has(attempt)) this.#findings.fail(`${where} comes after the marker of its transaction`);
    const span = this.open.get(producerId) ?? { producerId, firstOffset: this.endOffset, attempt, records: [], end: undefined, calmMs: 0 };
    if (span.attempt !== attempt) this.#findings.fail(`${where} joins transaction ${span.attempt?.number}, which is not its own`);
    this.open.set(producerId, span);
    return span;
  }

  #commit(record: LoggedRecord): void {
    this.#newest.set(record.key, Math.max(record.offset, this.#newest.get(record.key) ?? 0));
    this.onCommitted(record);
  }

  #push(record: LoggedRecord | undefined): void {
    this.#records.push(record);
    const [oldest] = this.open.values();
    this.#stable.push(oldest?.firstOffset ?? this.endOffset);
  }
}
