/**
 * Turns a table's records into changes of its rows, by storing the last row of each key. It chooses that row as a pull query does: within a
 * partition the last record wins, and between partitions the latest timestamp.
 *
 * The section `v` has the versions of each key as JSON. The queue `deletes` has the keys whose tombstones are remembered.
 */
import type { Section } from '../../../streams/state/store.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { KeyedChange, RowCodec } from './changes.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';

/** A table's record on its way to the task that owns its key. The offset keeps the exchange from merging two records. */
export type TableRecord = [id: string, partition: number, offset: number, timestamp: number, rowText: string | null];

/** The last record of a key in one partition. A tombstone has no text. */
type Version = [partition: number, timestamp: number, rowText: string | null];

/**
 * How long a tombstone is remembered, so that it overrides an older row of its key that another partition has yet to deliver. A compacted
 * topic keeps its tombstones equally long by default.
 */
const REMEMBER_DELETES_MS = 86_400_000;

export class LatestRows implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #codec: RowCodec;
  readonly #versions: Section<Version[]>;
  readonly #deletes: TimeQueue | undefined;

  constructor(context: OperatorContext, codec: RowCodec, remembersDeletes: boolean) {
    this.#context = context;
    this.#codec = codec;
    this.#versions = context.store.section('v', structuredValues as Codec<Version[]>);
    this.#deletes = remembersDeletes ? new TimeQueue(context.store, 'deletes') : undefined;
  }

  process(changes: readonly KeyedChange[]): void {
    for (const { text } of changes) {
      const [id, partition, , timestamp, rowText] = structuredValues.decode(text) as TableRecord;
      const before = this.#versions.get(id) ?? [];
      const after: Version[] = [...before.filter((version) => version[0] !== partition), [partition, timestamp, rowText]];
      const isGone = after.every((version) => version[2] === null);
      this.#versions.set(id, isGone && this.#deletes === undefined ? undefined : after);
      if (isGone) this.#deletes?.push(this.#context.nowMs + REMEMBER_DELETES_MS, id);
      this.#replace(currentTextOf(before), currentTextOf(after));
    }
  }

  drain(limit: number): boolean {
    return this.#deletes?.drain(this.#context.nowMs, limit, this.#forget) ?? false;
  }

  wakeAtMs(): number {
    return this.#deletes?.earliest ?? Number.POSITIVE_INFINITY;
  }

  #replace(oldText: string | null, newText: string | null): void {
    if (oldText === newText) return;
    if (oldText !== null) this.#context.emit(this.#codec.decode(oldText), -1);
    if (newText !== null) this.#context.emit(this.#codec.decode(newText), 1);
  }

  readonly #forget = ({ value: id }: DueEntry): void => {
    if (this.#versions.get(id)?.every((version) => version[2] === null)) this.#versions.set(id, undefined);
  };
}

function currentTextOf(versions: readonly Version[]): string | null {
  let latest = versions[0];
  for (const version of versions) if (isLater(version, latest as Version)) latest = version;
  return latest?.[2] ?? null;
}

/** With equal timestamps, a row wins over a tombstone, and then the higher partition wins. */
function isLater([partition, timestamp, text]: Version, [otherPartition, otherTimestamp, otherText]: Version): boolean {
  return (timestamp - otherTimestamp || Number(text !== null) - Number(otherText !== null) || partition - otherPartition) > 0;
}
