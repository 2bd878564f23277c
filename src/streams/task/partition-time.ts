import type { InContext } from '../../base/async-context.ts';
import type { Item } from '../topology/item.ts';
import type { Source, SourceRecord } from '../topology/node.ts';
import type { Input } from '../topology/subtopology.ts';
import type { TimeBound } from './time-bound.ts';

/** Scales any time to less than half a millisecond. Loaded records so precede all others, and keep their order among each other. */
const LOADED_SCALE = 2 ** -54;

/**
 * Computes the watermark of a user's partition: the highest event time so far. If several source nodes read the topic with different time
 * functions, the lowest of their times counts.
 */
export class PartitionTime {
  /**
   * The last record that was decoded to read its time, with the resulting item, so that the task need not decode it again. It is kept only
   * for the first source node.
   */
  decoded: { readonly record: SourceRecord; readonly source: Source; readonly item: Item | undefined } | undefined;
  readonly #clocks: readonly { readonly source: Source; highest: number }[];
  readonly #partition: number;
  readonly #loadedEnd: number;
  readonly #needsId: boolean;
  readonly #bound: TimeBound;
  readonly #inContext: InContext;

  /** `inContext` runs the user's serdes and the function that reads a record's time. */
  constructor(
    { decoders, loadedEnds }: Pick<Input, 'decoders' | 'loadedEnds'>,
    partition: number,
    needsId: boolean,
    bound: TimeBound,
    inContext: InContext = (read) => read(),
  ) {
    this.#clocks = decoders.map((source) => ({ source, highest: -1 }));
    this.#loadedEnd = loadedEnds?.[partition] ?? 0;
    this.#partition = partition;
    this.#needsId = needsId;
    this.#bound = bound;
    this.#inContext = inContext;
  }

  /** Returns the partition's watermark including this record. Call it once for each record, in order. */
  watermarkOf(record: SourceRecord): number {
    let watermark = Number.POSITIVE_INFINITY;
    for (const clock of this.#clocks) {
      const time = this.#timeOf(clock.source, record);
      if (time > clock.highest && this.#bound.allows(time)) clock.highest = time;
      if (clock.highest < watermark) watermark = clock.highest;
    }
    return watermark;
  }

  #timeOf(source: Source, record: SourceRecord): number {
    const time = source.hasOwnTime === true ? this.#ownTimeOf(source, record) : record.timestamp;
    const isLoaded = record.offset < this.#loadedEnd || source.isFirst?.(record, this.#partition);
    return isLoaded ? Math.max(0, time) * LOADED_SCALE : time;
  }

  #ownTimeOf(source: Source, record: SourceRecord): number {
    try {
      const item = this.#inContext(() => source.read(record, this.#needsId, this.#partition));
      if (source === this.#clocks[0]?.source) this.decoded = { record, source, item };
      // Ignore the time of a stream's tombstone that has only its write time and no event time. That recent time would make the partition's
      // remaining old records wait behind all other partitions.
      const hasNoTime = item === undefined || (item.value === null && item.timestamp === record.timestamp && source.isTable !== true);
      return hasNoTime ? -1 : item.timestamp;
    } catch {
      // An invalid record has no time. The task reports the error when it processes the record.
      return -1;
    }
  }
}
