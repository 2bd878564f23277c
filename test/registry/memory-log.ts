/** `_schemas` in memory, with compaction and outages. */
import { FlotillaError } from '../../src/base/errors.ts';
import type { LogPage, LogPosition, LogRecord, SchemaLog } from '../../src/registry/types.ts';

export type Stored = LogPage['records'][number];

export const textOf = (bytes: Uint8Array | null) => (bytes === null ? null : Buffer.from(bytes).toString());

export class MemoryLog implements SchemaLog {
  topicId = '';
  records: Stored[] = [];
  start = 0;
  end = 0;
  pageSize = 1_000;
  reads = 0;
  /** If `silent`, calls hang until they are aborted. If an error, calls throw it. */
  outage: 'silent' | FlotillaError | undefined;

  async read(from: LogPosition, signal: AbortSignal): Promise<LogPage> {
    this.reads++;
    await this.#reach(signal);
    const start = from.topicId === this.topicId ? from.offset : 0;
    const left = this.records.filter(({ offset }) => offset >= start);
    const isEnd = left.length <= this.pageSize;
    const offset = isEnd ? this.end : left[this.pageSize]!.offset;
    return { records: left.slice(0, this.pageSize), next: { topicId: this.topicId, offset }, startOffset: this.start, isEnd };
  }

  async append(end: LogPosition, records: readonly LogRecord[], signal: AbortSignal): Promise<boolean> {
    await this.#reach(signal);
    if (end.topicId !== this.topicId || end.offset !== this.end) return false;
    for (const record of records) this.#add(record);
    return true;
  }

  /** Appends a record as another writer would. Objects become JSON. */
  put(key: unknown, value: unknown): void {
    const bytesOf = (part: unknown) => (part === null ? null : Buffer.from(typeof part === 'string' ? part : JSON.stringify(part)));
    this.#add({ key: bytesOf(key), value: bytesOf(value) });
  }

  /** Below `before`, keeps only the last record of each key and removes tombstones. */
  compact(before = this.end): void {
    const last = new Map(this.records.filter(({ offset }) => offset < before).map((record) => [textOf(record.key), record]));
    this.records = this.records.filter(
      (record) => record.offset >= before || (last.get(textOf(record.key)) === record && record.value !== null),
    );
  }

  /** Deletes the records below `before`. */
  purge(before = this.end): void {
    this.records = this.records.filter(({ offset }) => offset >= before);
    this.start = before;
  }

  copy(): MemoryLog {
    return Object.assign(new MemoryLog(), { topicId: this.topicId, records: [...this.records], start: this.start, end: this.end });
  }

  lines(): [key: string | null, value: string | null][] {
    return this.records.map(({ key, value }) => [textOf(key), textOf(value)]);
  }

  #add(record: LogRecord): void {
    this.topicId ||= 'first';
    this.records.push({ ...record, offset: this.end, timestamp: 1_000 + this.end });
    this.end++;
  }

  async #reach(signal: AbortSignal): Promise<void> {
    if (this.outage === undefined) return;
    if (this.outage !== 'silent') throw this.outage;
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    throw new FlotillaError('ABORTED', 'aborted');
  }
}
