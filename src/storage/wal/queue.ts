/** The queue of records that wait for the next write (frame) of the write-ahead log. */
import { must } from '../../base/assert.ts';
import type { Entry } from '../../entry/entry.ts';
import { ENTRY_HEADER_BYTES } from '../../entry/entry.ts';
import { bytesOf, ROW_BYTES, RowKind } from './frame.ts';
import type { WalGroup } from './groups.ts';

/** A caller that waits for its records to become durable. */
export interface Waiter {
  readonly queuedMs: number;
  resolve(): void;
  reject(error: Error): void;
}

/**
 * A queued record, which becomes a row of a frame. If `group` is undefined, it is only a barrier that resolves once all earlier records are
 * durable.
 */
export interface WalRecord {
  readonly group: WalGroup | undefined;
  readonly kind: RowKind;
  readonly term: number;
  readonly index: number;
  /** A number whose meaning depends on `kind`, such as the commit index of a HardState. frame.ts lists the meanings. */
  readonly extra: number;
  readonly entries: readonly Entry[] | undefined;
  readonly bytes: number;
  readonly waiter: Waiter | undefined;
}

/** The fields that a caller gives to queue a record for the write-ahead log. */
type NewRecord = Pick<WalRecord, 'kind' | 'term' | 'index' | 'extra' | 'entries'> & { readonly group: WalGroup };

export class WalQueue {
  readonly #maxFrameBytes: number;
  #records: WalRecord[] = [];
  #head = 0;
  #bytes = 0;
  #inFlight: readonly WalRecord[] = [];

  constructor(maxFrameBytes: number) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  get empty(): boolean {
    return this.#head === this.#records.length;
  }

  /** Bytes queued or in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  push({ group, kind, term, index, extra, entries }: NewRecord): void {
    this.#add({ group, kind, term, index, extra, entries, bytes: ROW_BYTES + bytesOf(entries), waiter: undefined });
  }

  /** Queues entries, in runs that are consecutive and fit a frame. */
  pushEntries(group: WalGroup, kind: RowKind, entries: readonly Entry[]): void {
    if (entries.length === 1) this.#add(entriesRecord(group, kind, entries));
    else for (const run of runsOf(entries, this.#maxFrameBytes)) this.#add(entriesRecord(group, kind, run));
  }

  pushBarrier(waiter: Waiter | undefined): void {
    this.#add({ group: undefined, kind: RowKind.truncate, term: 0, index: 0, extra: 0, entries: undefined, bytes: 0, waiter });
  }

  /** Takes the records of the next frame: as many as fit a frame and `atMostBytes`, and at least one. */
  take(atMostBytes = Number.POSITIVE_INFINITY): { records: WalRecord[]; bytes: number } {
    const maxBytes = Math.min(atMostBytes, this.#maxFrameBytes);
    const from = this.#head;
    let bytes = 0;
    while (this.#head < this.#records.length) {
      const record = this.#records[this.#head];
      if (record === undefined || (bytes > 0 && bytes + record.bytes > maxBytes)) break;
      bytes += record.bytes;
      this.#head++;
    }
    const records = this.#records.slice(from, this.#head);
    // Drop the taken records once they are half of the array. With a slow disk, the queue may never become empty.
    if (this.#head * 2 >= this.#records.length) {
      this.#records = this.#records.slice(this.#head);
      this.#head = 0;
    }
    this.#inFlight = records;
    return { records, bytes };
  }

  /** Reports that the records from the last {@link take} are durable. */
  completed(bytes: number): void {
    const records = this.#inFlight;
    this.#inFlight = [];
    this.#bytes -= bytes;
    for (const record of records) record.waiter?.resolve();
  }

  failAll(error: Error): void {
    for (const record of [...this.#inFlight, ...this.#records.slice(this.#head)]) record.waiter?.reject(error);
    this.#records = [];
    this.#head = 0;
  }

  #add(record: WalRecord): void {
    this.#records.push(record);
    this.#bytes += record.bytes;
  }
}

function entriesRecord(group: WalGroup, kind: RowKind, entries: readonly Entry[]): WalRecord {
  return {
    group,
    kind,
    term: entries.at(-1)?.term ?? 0,
    index: entries[0]?.index ?? 0,
    extra: entries.length,
    entries,
    bytes: ROW_BYTES + bytesOf(entries),
    waiter: undefined,
  };
}

/**
 * Splits entries into consecutive runs that each fit a frame, one per row. Entries that recovery moves may have gaps, where a newer file
 * holds the rest.
 */
function runsOf(entries: readonly Entry[], maxBytes: number): (readonly Entry[])[] {
  if (entries.length === 0) return [];
  const runs: (readonly Entry[])[] = [];
  let from = 0;
  let bytes = 0;
  let next = 0;
  for (let i = 0; i < entries.length; i++) {
    const entry = must(entries[i], 'an entry is there');
    const size = ENTRY_HEADER_BYTES + entry.payload.length;
    if (bytes > 0 && (bytes + size > maxBytes || entry.index !== next)) {
      runs.push(entries.slice(from, i));
      from = i;
      bytes = 0;
    }
    bytes += size;
    next = entry.index + 1;
  }
  runs.push(from === 0 ? entries : entries.slice(from));
  return runs;
}
