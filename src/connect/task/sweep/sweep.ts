/** Deletes the keys of a topic that have no record since a resync's mark. ADR 56 explains why that is safe. */
import { utf8Bytes } from '../../../values/primitives.ts';
import { isOutage } from '../../api/errors.ts';
import type { Converter } from '../../api/plugin.ts';
import type { Data } from '../../api/record.ts';
import {
  isSweepRecord,
  RESYNC_HEADER,
  type StoredHeader,
  SUPERSEDED_HEADER,
  type SweepRequest,
  type SweepResult,
} from '../../api/resync.ts';
import type { KeyStorage } from '../../keys/key-map.ts';
import { KeyMap } from '../../keys/key-map.ts';
import { isFaultOfRecord } from '../blame.ts';
import type { SerializedRecord } from '../pipeline.ts';
import { hasSameValues, type LogicalKey, readLogicalKey } from './logical-keys.ts';
import { RecentKeys } from './recent-keys.ts';
import { Successors } from './successors.ts';
import type { KeyedRecord, TopicReader } from './topic-reader.ts';

/** The second reading seeks over a gap of more offsets than this, and reads through a smaller one. */
const MAX_GAP = 20_000;

/** Puts a sweep's records between the batches of a running source. */
export interface SweepWriter {
  /**
   * Holds back the source's next batches, waits until the earlier ones are stored, and queues the records that `make` then returns. So
   * `make` can read everything that will precede its records. They are stored in one transaction.
   */
  insert(make: () => Promise<readonly SerializedRecord[]>, signal: AbortSignal): Promise<void>;
}

export interface SweepParts {
  readonly request: SweepRequest;
  readonly storage: KeyStorage;
  readonly reader: TopicReader;
  readonly writer: SweepWriter;
  readonly keyConverter: Converter;
  readonly valueConverter: Converter;
}

/** A key that is gone, with the records that delete it. */
interface Deletion {
  readonly key: Uint8Array;
  readonly partition: number;
  readonly records: readonly SerializedRecord[];
  /** Set if the key has another form than the live keys, so that its row may live on under other bytes. */
  readonly outdated: LogicalKey | undefined;
}

/** How much is written at once. The source's own batches wait for a commit and a fetch each time. */
const WRITE_LIMITS = { keys: 10_000, bytes: 4 << 20 };

export class Sweep implements Disposable {
  readonly #parts: SweepParts;
  readonly #header: StoredHeader;
  readonly #recent: RecentKeys;
  #successors: Successors | undefined;
  #pending: Deletion[] = [];
  #pendingBytes = 0;
  #deleted = 0;

  constructor(parts: SweepParts) {
    const { request, storage, reader } = parts;
    this.#parts = parts;
    this.#header = { key: RESYNC_HEADER, value: utf8Bytes(request.id) };
    this.#recent = new RecentKeys(storage, reader, request.mark.offsets, (record) => this.#logicalKeyOf(record));
  }

  async run(): Promise<Omit<SweepResult, 'topicId'>> {
    const { request, storage, reader } = this.#parts;
    await this.#recent.catchUp();
    for (const [partition, mark] of request.mark.offsets.entries())
      for await (const page of lastRecordsOfGoneKeys(storage, reader, this.#recent, { partition, mark }))
        for (const last of page) {
          await this.#prepare(partition, last);
          if (this.#pending.length >= WRITE_LIMITS.keys || this.#pendingBytes >= WRITE_LIMITS.bytes) await this.#write();
        }
    if (this.#pending.length > 0) await this.#write();
    // A write without records waits until the others are stored, and reads the topic's end behind them.
    await this.#write();
    return { to: this.#recent.positions, deleted: this.#deleted };
  }

  [Symbol.dispose](): void {
    this.#recent[Symbol.dispose]();
    this.#successors?.[Symbol.dispose]();
  }

  /** Builds the records that delete a key, with the same key bytes and in the same partition as its last record. */
  async #prepare(partition: number, last: KeyedRecord): Promise<void> {
    const { request, valueConverter } = this.#parts;
    const { topic } = request;
    // The bytes are copied, because they are views of a whole fetch.
    const key = new Uint8Array(last.key);
    const headers = last.headers.map((header) => ({ key: header.key, value: header.value && new Uint8Array(header.value) }));
    const data = await orIfRefused<Data>({ value: null }, () => valueConverter.read(topic, last.value, last.headers));
    const write = (changed: Data) =>
      valueConverter.writeLike === undefined
        ? valueConverter.write(topic, changed.schema, changed.value)
        : valueConverter.writeLike(topic, last.value, changed);
    const records: SerializedRecord[] = [];
    for (const each of request.deletesOf({ ...data, headers })) {
      // If the converter no longer accepts the old schema, a tombstone takes the delete's place.
      const value = each.value === null ? null : await orIfRefused(null, () => write(each));
      if (value === null && records.at(-1)?.value === null) continue;
      const kept = each.headers.filter((header) => header.key !== RESYNC_HEADER);
      records.push({ topic, partition, key, value, headers: [...kept, this.#header] });
      this.#pendingBytes += key.length + (value?.length ?? 0);
    }
    if (records.length > 0) this.#pending.push({ key, partition, records, outdated: await this.#ifOutdated(last) });
  }

  /** Returns a record's logical key, if a live key may have the same value in another form. */
  async #ifOutdated(last: KeyedRecord): Promise<LogicalKey | undefined> {
    const { request, storage, reader } = this.#parts;
    const { forms } = this.#recent;
    if (forms.size === 0) return undefined;
    const key = await this.#logicalKeyOf(last);
    const hasOneTable = request.sourceTopics.length === 1;
    // Tables that share a topic have different forms anyway.
    if (forms.has(key.form()) && (forms.size === 1 || !hasOneTable)) return undefined;
    const logicalKeyOf = (record: KeyedRecord) => this.#logicalKeyOf(record);
    this.#successors ??= new Successors({ storage, reader, mark: request.mark.offsets, hasOneTable, logicalKeyOf });
    this.#successors.expect(key);
    return key;
  }

  /** Writes the pending deletions, except those whose keys the source has written again by now. */
  async #write(): Promise<void> {
    const { request, writer } = this.#parts;
    const pending = this.#pending;
    this.#pending = [];
    this.#pendingBytes = 0;
    // Read most of what is new before the source is held back.
    await this.#catchUp();
    const make = async () => {
      await this.#catchUp();
      const records: SerializedRecord[] = [];
      for (const deletion of await this.#recent.without(pending)) records.push(...(await this.#recordsOf(deletion)));
      return records;
    };
    await writer.insert(make, request.signal);
    request.onProgress(this.#deleted);
  }

  async #recordsOf({ key, partition, records, outdated }: Deletion): Promise<readonly SerializedRecord[]> {
    const { topic } = this.#parts.request;
    this.#deleted++;
    const successor = outdated && (await this.#successors?.find(outdated));
    if (outdated === undefined || successor === undefined) return records;
    const live = { ...successor, topic };
    if (successor.partition === partition) return [...records, live];
    // The live row cannot follow the delete in this partition, so the old key gets only a tombstone that readers of values can tell.
    const isEqual = hasSameValues(outdated, await this.#logicalKeyOf(successor));
    const superseded = { key: SUPERSEDED_HEADER, value: isEqual ? 'equal' : 'overlapping' };
    return [{ topic, partition, key, value: null, headers: [this.#header, superseded] }, live];
  }

  async #catchUp(): Promise<void> {
    await this.#recent.catchUp();
    await this.#successors?.catchUp();
  }

  #logicalKeyOf(record: Pick<KeyedRecord, 'key' | 'headers'>): Promise<LogicalKey> {
    return readLogicalKey(this.#parts.keyConverter, this.#parts.request.topic, record);
  }
}

/** Runs a converter, and returns `fallback` if it fails for another reason than an outage. */
async function orIfRefused<Result>(fallback: Result, convert: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await convert();
  } catch (error) {
    if (isOutage(error) || !isFaultOfRecord(error)) throw error;
    return fallback;
  }
}

/**
 * Finds the keys of a partition that have no record since a resync's mark.
 *
 * Yields the last record of each key that is not recent, unless that is a tombstone or an earlier sweep has deleted the key. The first
 * reading notes the last offset of each such key, and the second one fetches those records. So only digests and offsets are held.
 */
async function* lastRecordsOfGoneKeys(
  storage: KeyStorage,
  reader: TopicReader,
  recent: RecentKeys,
  { partition, mark }: { readonly partition: number; readonly mark: number },
): AsyncGenerator<KeyedRecord[]> {
  using lastOffsets = new KeyMap(storage);
  const note = (records: readonly KeyedRecord[]) =>
    lastOffsets.set(
      records.map(({ key }) => key),
      (index) => (records[index] as KeyedRecord).offset,
    );
  const ranges: { readonly from: number; to: number }[] = [];
  for await (const page of reader.read(partition, 0, mark)) {
    const gone = await recent.without(page);
    await note(gone);
    for (const { offset, value } of gone) {
      if (value === null) continue;
      const range = ranges.at(-1);
      if (range !== undefined && offset - range.to <= MAX_GAP) range.to = offset + 1;
      else ranges.push({ from: offset, to: offset + 1 });
    }
  }
  const end = recent.positions[partition] ?? mark;
  for await (const page of reader.read(partition, recent.firstSwept.get(partition) ?? end, end)) await note(page.filter(isSweepRecord));
  for (const { from, to } of ranges)
    for await (const page of reader.read(partition, from, to)) {
      const offsets = await lastOffsets.get(page.map(({ key }) => key));
      yield page.filter(({ offset, value }, index) => offset === offsets[index] && value !== null);
    }
}
