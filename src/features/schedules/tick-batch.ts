/**
 * Builds a record batch of ticks (the records that schedules send). It also notes a step for each schedule: how far the batch advances it.
 */
import { cached } from '../../base/cache.ts';
import { TICKS_PRODUCER_ID } from '../../broker/partition/producer-state.ts';
import { SCHEDULE_HEADER, TICK_HEADER } from '../../contracts/schedules.ts';
import type { ScheduleSettings, ScheduleStep } from '../../queue/schedules/changes.ts';
import { BatchBuilder, recordSizeBound } from '../../record/builder.ts';
import type { Crc32c } from '../../record/types.ts';
import type { DueTicks } from './due-ticks.ts';

const encoder = new TextEncoder();
const timeBytes = cached(1_000, (timeMs: number) => encoder.encode(new Date(timeMs).toISOString()));

/**
 * Converts the serial number of a batch of ticks to the producer sequence in its header. A leader later uses that sequence to tell whether
 * the batch was appended.
 */
export const sequenceOf = (serial: number): number => serial % 2 ** 31;

export class TickBatch {
  readonly steps: ScheduleStep[] = [];
  /** True once a tick did not fit into the batch. */
  isFull = false;
  readonly nowMs: number;
  readonly #builder: BatchBuilder;
  readonly #maxBytes: number;

  /**
   * `maxBytes` limits the batch's size, but the first tick is always accepted. All records get `nowMs` as their timestamp instead of their
   * tick's time, because retention might immediately delete the record of a long-missed tick.
   */
  constructor(crc32c: Crc32c, maxBytes: number, nowMs: number) {
    this.#builder = new BatchBuilder({ crc32c, initialBytes: 512 });
    this.#maxBytes = maxBytes;
    this.nowMs = nowMs;
  }

  get sizeBytes(): number {
    return this.#builder.sizeBytes;
  }

  /** Adds as many of the schedule's due ticks as fit. `fromMs` is the time up to which the schedule had been processed before. */
  add({ name, record }: ScheduleSettings, fromMs: number, { ticks, skipped }: DueTicks): void {
    const { key, value } = record;
    const named = { key: SCHEDULE_HEADER, value: encoder.encode(name) };
    let sent = 0;
    for (const tickMs of ticks) {
      const headers = [...record.headers, named, { key: TICK_HEADER, value: timeBytes(tickMs) }];
      this.isFull = this.#builder.count > 0 && this.sizeBytes + recordSizeBound(key, value, headers) > this.#maxBytes;
      if (this.isFull) break;
      this.#builder.append(key, value, headers, this.nowMs);
      sent++;
    }
    if (sent > 0) this.steps.push({ name, fromMs, firstMs: ticks[0] as number, throughMs: ticks[sent - 1] as number, sent, skipped });
  }

  build(serial: number): Uint8Array {
    this.#builder.setProducer(TICKS_PRODUCER_ID, 0, sequenceOf(serial));
    return this.#builder.build();
  }
}
