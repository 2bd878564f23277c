/** Reads the ticks of a simulated cluster as a plain consumer sees them. */
import { SCHEDULE_HEADER, TICK_HEADER } from 'flotilla/client';
import type { TestCluster } from 'flotilla/testing';

export async function ticksIn(cluster: TestCluster, topic = 'jobs') {
  const records = await cluster.records(topic, { isolation: 'read_uncommitted' });
  const ticks = records.map((record) => ({
    ...record,
    name: record.headers[SCHEDULE_HEADER],
    timeMs: Date.parse(record.headers[TICK_HEADER] ?? ''),
  }));
  return ticks.filter(({ name }) => name !== undefined).sort((a, b) => a.timeMs - b.timeMs);
}

/** The ticks of an interval, with both ends. */
export function series(firstMs = Number.NaN, lastMs = Number.NaN, everyMs = 1_000): number[] {
  return [firstMs, ...Array.from({ length: (lastMs - firstMs) / everyMs }, (_, at) => firstMs + (at + 1) * everyMs)];
}
