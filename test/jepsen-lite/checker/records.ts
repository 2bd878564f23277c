/**
 * Compares sends with reads in one pass, using the taxonomy of jepsen.tests.kafka. It keeps 17 bytes per record: the position of the value,
 * the value at the position, and flags.
 */
import type { Poll, ReadBack, Send } from '../history.ts';
import { Column } from './column.ts';
import type { Anomaly, AnomalyLocation, Findings } from './findings.ts';
import { countOf, idOf, NAMED, producerOf, Values } from './values.ts';

const OK = 1;
const FAIL = 2;
const SENT = 4;
const READ = 8;
/** Read again after the last send. */
const LEFT = 16;
/** Reported as lost or unseen. */
const MISSING = 32;
/** Offsets per partition. A place is one number that encodes both the partition and the offset. */
const OFFSETS = 2 ** 37;
/** The number of duplicate places that are remembered, so that each is counted once. */
const MOST_DOUBLED = 1_000_000;

/** Indexed by the count part of the value. */
interface Sent {
  /** The place, plus 1. */
  readonly places: Column;
  readonly flags: Column;
}

interface Log {
  /** The value's id, plus 1, by offset. */
  readonly values: Column;
  highestRead: number;
}

/** A gap between the offsets of two records that a consumer read consecutively. It may or may not contain records. */
interface Skip {
  readonly consumer: number;
  readonly partition: number;
  readonly before: number;
  readonly offset: number;
  readonly inside: boolean;
}

export interface Exceptions {
  /** The final start offset of each partition, if records were deleted on purpose. Records below it may be unread or skipped. */
  readonly starts?: ReadonlyMap<number, number> | undefined;
  /** For a compacted topic, whether the value may have been superseded. */
  readonly mayBeGone?: ((value: string) => boolean) | undefined;
  /** The end of the history is missing, including the last sends and reads. */
  readonly torn?: boolean | undefined;
}

/** The same exceptions, by partition and by value id. */
interface Rules {
  readonly startOf: (partition: number) => number;
  readonly isGone: (id: number) => boolean;
  readonly wereDeleted: boolean;
  readonly torn: boolean;
}

export class Records {
  readonly sends = { ok: 0, info: 0, fail: 0 };
  /** The number of distinct values read. */
  read = 0;
  /** The number of records that are acknowledged but not yet read. */
  unseen = 0;
  readonly #findings: Findings;
  readonly #values = new Values();
  readonly #sent = new Map<number, Sent>();
  readonly #logs = new Map<number, Log>();
  /** By consumer, then by partition: the newest offset that it read. */
  readonly #positions = new Map<number, Map<number, number>>();
  readonly #skips: Skip[] = [];
  readonly #doubled = new Set<string>();
  /** The consumer that does the final read-back. */
  #readsBack: number | undefined;
  #isReadBack = false;

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  send(send: Send): void {
    this.sends[send.outcome]++;
    const id = this.#values.idOf(send.value);
    if (send.outcome === 'ok') {
      this.#mark(id, SENT | OK);
      if (send.offset >= 0) this.#place(send.partition, send.offset, id, 'as acknowledged');
    } else this.#mark(id, send.outcome === 'fail' ? SENT | FAIL : SENT);
  }

  poll({ consumer, partition, records }: Poll): void {
    let positions = this.#positions.get(consumer);
    if (positions === undefined) {
      positions = new Map();
      this.#positions.set(consumer, positions);
    }
    const log = this.#logOf(partition);
    let before = positions.get(partition);
    for (let i = 0; i < records.length; i++) {
      const { offset, value } = records[i] as Poll['records'][number];
      const id = this.#values.idOf(value);
      this.#place(partition, offset, id, 'as read');
      if (!this.#mark(id, READ)) this.read++;
      if (consumer === this.#readsBack) this.#mark(id, LEFT);
      if (offset > log.highestRead) log.highestRead = offset;
      if (before !== undefined && offset !== before + 1) this.#jumped({ consumer, partition, before, offset, inside: i > 0 });
      before = offset;
    }
    if (before !== undefined) positions.set(partition, before);
  }

  assign(consumer: number): void {
    this.#positions.delete(consumer);
  }

  readBack({ consumer, is }: ReadBack): void {
    this.#readsBack = consumer;
    this.#isReadBack = is === 'done';
  }

  /** Whether the value was read. */
  wasRead(value: string): boolean {
    return this.#has(this.#values.idOf(value), READ);
  }

  /** Whether {@link finish} has reported the value as lost or unseen. */
  isMissing(value: string): boolean {
    return this.#has(this.#values.idOf(value), MISSING);
  }

  /** Whether the value was sent and the send may have succeeded. */
  mayExist(value: string): boolean {
    const id = this.#values.idOf(value);
    return this.#has(id, SENT) && !this.#has(id, FAIL);
  }

  /** The values that were acknowledged or read. */
  *existing(): Generator<string> {
    for (const [producer, { flags }] of this.#sent) {
      for (const count of flags.indexes()) if ((flags.get(count) & (OK | READ)) !== 0) yield this.#values.nameOf(idOf(producer, count));
    }
  }

  /** A transactional write keeps its acknowledged offset, even if the transaction aborts. */
  occupies(partition: number, offset: number, value: string): void {
    this.#place(partition, offset, this.#values.idOf(value), 'as acknowledged');
  }

  /** Marks the value as written, regardless of the response that the client got. */
  mustBeThere(value: string): void {
    this.#mark(this.#values.idOf(value), OK);
  }

  /** Runs the checks that need the complete history: which records exist, and which were never read. */
  finish({ starts = new Map(), mayBeGone, torn = false }: Exceptions): void {
    const isGone = (id: number) => mayBeGone?.(this.#values.nameOf(id)) ?? false;
    const startOf = (partition: number) => starts.get(partition) ?? 0;
    const rules: Rules = { startOf, isGone, wereDeleted: starts.size > 0, torn };
    for (const { consumer, partition, before, offset, inside } of this.#skips) {
      const from = Math.max(before + 1, startOf(partition));
      const passed = this.#logOf(partition).values.find(from, offset, (value) => this.#has(value - 1, OK | READ) && !isGone(value - 1));
      if (passed < 0) continue;
      const text = `consumer ${consumer} read ${partition}@${offset} after ${before}, and passed over ${passed}`;
      this.#findings.found(inside ? 'int-poll-skip' : 'poll-skip', text, { partition, offset: passed });
    }
    for (const [producer, { places, flags }] of this.#sent) {
      const highest = new Map<number, number>();
      for (const count of flags.indexes()) {
        const id = idOf(producer, count);
        const known = flags.get(count);
        const place = places.get(count) - 1;
        const partition = Math.floor(place / OFFSETS);
        const offset = place < 0 ? -1 : place - partition * OFFSETS;
        if ((known & READ) !== 0) {
          const where = `${partition}@${offset}`;
          if ((known & FAIL) !== 0) this.#found('aborted-read', id, `failed, and was read at ${where}`, { partition, offset });
          if ((known & SENT) === 0 && !torn)
            this.#found('never-sent', id, `was read at ${where}, and nobody sent it`, { partition, offset });
        }
        if ((known & OK) === 0) continue;
        if (place >= 0 && producer !== NAMED) {
          const before = highest.get(partition) ?? -1;
          if (offset > before) highest.set(partition, offset);
          else this.#found('nonmonotonic-send', id, `got ${partition}@${offset}, and an earlier send ${before}`, { partition, offset });
        }
        const exists = this.#isReadBack ? known & LEFT : known & READ;
        if (exists === 0) this.#missing(id, (known & READ) !== 0, partition, offset, rules);
      }
    }
  }

  #missing(id: number, wasRead: boolean, partition: number, offset: number, { startOf, isGone, wereDeleted, torn }: Rules): void {
    // A record acknowledged without an offset is an old duplicate, and may have been deleted.
    if (offset < 0 ? wereDeleted : offset < startOf(partition)) return;
    if (isGone(id)) return;
    const isPassed = offset >= 0 && offset <= this.#logOf(partition).highestRead;
    if (torn && !wasRead && !isPassed) return;
    this.#mark(id, MISSING);
    const place = { partition, offset };
    const where = `was acknowledged at ${partition}@${offset}`;
    if (wasRead) this.#found('lost-write', id, `${where}, was read, and is gone again`, place);
    else if (offset < 0) this.#found('lost-write', id, 'was written at an offset that nobody was told, and never read');
    else if (isPassed) this.#found('lost-write', id, `${where}, but skipped by all readers`, place);
    else this.#found('unseen', id, `${where}, and never read`, place);
  }

  #found(anomaly: Anomaly, id: number, text: string, place: AnomalyLocation = {}): void {
    const value = this.#values.nameOf(id);
    this.#findings.found(anomaly, `${value} ${text}`, { ...place, value });
  }

  #jumped(skip: Skip): void {
    const { consumer, partition, before, offset, inside } = skip;
    if (offset > before) this.#skips.push(skip);
    else {
      const text = `consumer ${consumer} read ${partition}@${offset} after ${before}`;
      this.#findings.found(inside ? 'int-nonmonotonic-poll' : 'nonmonotonic-poll', text, { partition, offset });
    }
  }

  #place(partition: number, offset: number, id: number, how: string): void {
    const { values } = this.#logOf(partition);
    const known = values.get(offset) - 1;
    if (known < 0) values.set(offset, id + 1);
    else if (known !== id) {
      const text = `${partition}@${offset} holds ${this.#values.nameOf(known)} and, ${how}, ${this.#values.nameOf(id)}`;
      this.#findings.found('inconsistent-offsets', text, { partition, offset });
    }
    const { places } = this.#sentOf(producerOf(id));
    const count = countOf(id);
    const place = partition * OFFSETS + offset;
    const first = places.get(count) - 1;
    if (first < 0) places.set(count, place + 1);
    else if (first !== place) this.#isDoubled(id, first, partition, offset);
  }

  #isDoubled(id: number, first: number, partition: number, offset: number): void {
    const key = `${id}@${partition}@${offset}`;
    if (this.#doubled.has(key)) return;
    if (this.#doubled.size < MOST_DOUBLED) this.#doubled.add(key);
    this.#found('duplicate', id, `is at ${Math.floor(first / OFFSETS)}@${first % OFFSETS} and ${partition}@${offset}`, {
      partition,
      offset,
    });
  }

  /** Whether any of the flags is set. */
  #has(id: number, flags: number): boolean {
    return ((this.#sent.get(producerOf(id))?.flags.get(countOf(id)) ?? 0) & flags) !== 0;
  }

  /** Sets the flags. Returns whether all of them were already set. */
  #mark(id: number, flags: number): boolean {
    const { flags: column } = this.#sentOf(producerOf(id));
    const count = countOf(id);
    const known = column.get(count);
    if ((known & flags) === flags) return true;
    const after = known | flags;
    column.set(count, after);
    this.unseen += Number((after & (OK | READ)) === OK) - Number((known & (OK | READ)) === OK);
    return false;
  }

  #sentOf(producer: number): Sent {
    let sent = this.#sent.get(producer);
    if (sent === undefined) {
      sent = { places: new Column(8), flags: new Column(1) };
      this.#sent.set(producer, sent);
    }
    return sent;
  }

  #logOf(partition: number): Log {
    let log = this.#logs.get(partition);
    if (log === undefined) {
      log = { values: new Column(8), highestRead: -1 };
      this.#logs.set(partition, log);
    }
    return log;
  }
}
