/** Checks the records of schedules that tick evenly and send all missed ticks. Times are milliseconds since the epoch, by a true clock. */
import type { FoundAnomaly } from '../workloads/workload.ts';
import { anomaliesOf, CLOCK_ERROR_MS } from './jobs.ts';

export interface TickHistory {
  readonly name: string;
  readonly firstAt: number;
  readonly everyMs: number;
  /** All ticks up to this time must have come. */
  readonly untilAt: number;
  /** The brokers' count. */
  readonly sent: number;
  readonly ticks: readonly { readonly plannedAt: number; readonly readAt: number }[];
}

export function checkTicks(schedules: readonly TickHistory[]): Record<string, FoundAnomaly> {
  const found = (verdict: string, timesOf: (schedule: TickHistory) => number[]) =>
    schedules.flatMap((schedule) => timesOf(schedule).map((at) => `the tick of ${schedule.name} at ${new Date(at).toJSON()} ${verdict}`));
  return anomaliesOf({
    'lost-tick': found('is missing', missing),
    'repeated-tick': found('came again', ({ ticks }) =>
      [...Map.groupBy(ticks, ({ plannedAt }) => plannedAt)].flatMap(([at, same]) => (same.length > 1 ? at : [])),
    ),
    'early-tick': found('came early', ({ ticks }) =>
      ticks.flatMap(({ plannedAt, readAt }) => (readAt < plannedAt - CLOCK_ERROR_MS ? plannedAt : [])),
    ),
    'stray-tick': found('was never planned', ({ ticks, firstAt, everyMs }) =>
      ticks.map(({ plannedAt }) => plannedAt).filter((at) => at < firstAt || (at - firstAt) % everyMs !== 0),
    ),
    'miscounted-ticks': schedules
      .filter(({ sent, ticks }) => sent !== ticks.length)
      .map(({ name, sent, ticks }) => `${name} counts ${sent} records, and the topic has ${ticks.length}`),
  });
}

function missing({ ticks, firstAt, everyMs, untilAt }: TickHistory): number[] {
  const read = new Set(ticks.map(({ plannedAt }) => plannedAt));
  const planned = Array.from({ length: Math.floor((untilAt - firstAt) / everyMs) + 1 }, (_, tick) => firstAt + tick * everyMs);
  return planned.filter((at) => !read.has(at));
}
