/**
 * Turns a table's records into changes of its rows, by storing the last row of each key. It chooses that row as a pull query does: within a
 * partition the last record wins, and between partitions the latest timestamp.
 *
 * The section `v` has the versions of each key as JSON. The queue `deletes` has the keys whose tombstones are remembered.
 */
import type { Section } from '../../../streams/state/store.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { Row } from '../../types.ts';
import type { KeyedChange, RowCodec } from './changes.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/** A table's record on its way to the task that owns its key. The offset keeps the exchange from merging two records. */
export type TableRecord = [id: string, partition: number, offset: number, timestamp: number, rowText: string | null, ...failure: string[]];

/**
 * The last record of a key in one partition. A tombstone has no text. `failure` is the message of a record that could not be read. Such a
 * record has nulls for the values that failed, or the text of the version before it if it has no row at all.
 */
type Version = [partition: number, timestamp: number, rowText: string | null, failure?: string];

/**
 * How long a tombstone is remembered, so that it overrides an older row of its key that another partition has yet to deliver. A compacted
 * topic keeps its tombstones equally long by default.
 */
const REMEMBER_DELETES_MS = 86_400_000;

export class LatestRows implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #codec: RowCodec;
  readonly #versions: Section<Version[]>;
  readonly #deletes: TimeQueue | undefined;

  constructor(context: OperatorContext, output: Output, codec: RowCodec, remembersDeletes: boolean) {
    this.#context = context;
    this.#output = output;
    this.#codec = codec;
    this.#versions = context.store.section('v', structuredValues as Codec<Version[]>);
    this.#deletes = remembersDeletes ? new TimeQueue(context.store, 'deletes') : undefined;
  }

  process(changes: readonly KeyedChange[]): void {
    for (const { text } of changes) {
      const [id, partition, , timestamp, rowText, failure] = structuredValues.decode(text) as TableRecord;
      const before = this.#versions.get(id) ?? [];
      const version: Version =
        failure === undefined
          ? [partition, timestamp, rowText]
          : [partition, timestamp, rowText ?? before.find(([own]) => own === partition)?.[2] ?? null, failure];
      const after = [...before.filter(([own]) => own !== partition), version];
      const isGone = after.every(isTombstone);
      this.#versions.set(id, isGone && this.#deletes === undefined ? undefined : after);
      if (isGone) this.#deletes?.push(this.#context.nowMs + REMEMBER_DELETES_MS, id);
      this.#replace(id, latestOf(before), latestOf(after));
    }
  }

  drain(limit: number): boolean {
    return this.#deletes?.drain(this.#context.nowMs, limit, this.#forget) ?? false;
  }

  wakeAtMs(): number {
    return this.#deletes?.earliest ?? Number.POSITIVE_INFINITY;
  }

  #replace(id: string, before: Version | undefined, after: Version | undefined): void {
    const oldText = before?.[2] ?? null;
    const text = after?.[2] ?? null;
    const failure = after?.[3];
    if (oldText !== text || before?.[3] !== failure) this.#output.replace(id, this.#rowOf(oldText), this.#rowOf(text), failure);
  }

  #rowOf(text: string | null): Row | null {
    return text === null ? null : this.#codec.decode(text);
  }

  readonly #forget = ({ value: id }: DueEntry): void => {
    if (this.#versions.get(id)?.every(isTombstone)) this.#versions.set(id, undefined);
  };
}

function isTombstone(version: Version): boolean {
  return version[2] === null && version[3] === undefined;
}

function latestOf(versions: readonly Version[]): Version | undefined {
  let latest = versions[0];
  for (const version of versions) if (isLater(version, latest as Version)) latest = version;
  return latest;
}

/** With equal timestamps, a row wins over a tombstone, and then the higher partition wins. */
function isLater([partition, timestamp, text]: Version, [otherPartition, otherTimestamp, otherText]: Version): boolean {
  return (timestamp - otherTimestamp || Number(text !== null) - Number(otherText !== null) || partition - otherPartition) > 0;
}
