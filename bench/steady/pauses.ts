/** Reads the pauses that tracer.ts has recorded, and sorts them by their largest cause. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sum } from '../figures.ts';

export const MIN_PAUSE_MS = 10;
export const CAUSES = ['collecting', 'running', 'waiting for a core', 'blocked', 'writing'] as const;
type Cause = (typeof CAUSES)[number];

/** A time in which a broker's event loop, or its write-ahead log, made no progress. */
export interface Pause {
  /** Milliseconds since the epoch. */
  readonly endedAtMs: number;
  readonly ms: number;
  /** In milliseconds. `collecting` overlaps with the others. */
  readonly causes: Partial<Record<Cause, number>>;
}

/** The pauses of these processes that ended after `sinceMs`, in milliseconds since the epoch. */
export function pausesOf(pids: readonly number[], directory: string, sinceMs: number): Pause[] {
  const paths = pids.map((pid) => join(directory, `${pid}.pauses`)).filter((path) => existsSync(path));
  const lines = paths.flatMap((path) => readFileSync(path, 'utf8').split('\n').slice(0, -1));
  return lines.map((line) => JSON.parse(line) as Pause).filter(({ endedAtMs }) => endedAtMs > sinceMs);
}

/** A collection is the cause of a pause if it took half of it, whatever its thread did meanwhile. */
export function causeOf({ ms, causes }: Pause): Cause {
  if ((causes.collecting ?? 0) >= ms / 2) return 'collecting';
  return CAUSES.slice(1).reduce((largest, cause) => ((causes[cause] ?? 0) > (causes[largest] ?? 0) ? cause : largest));
}

/** One line for each cause. `totalMs` is the time for which the pauses were recorded, summed over the brokers. */
export function describePauses(pauses: readonly Pause[], totalMs: number): string[] {
  return CAUSES.flatMap((cause) => {
    const times = pauses.filter((pause) => causeOf(pause) === cause).map(({ ms }) => ms);
    if (times.length === 0) return [];
    const share = ((100 * sum(times)) / totalMs).toFixed(2);
    return `${cause}: ${times.length} pauses, ${share}% of a broker's time, the longest ${Math.round(Math.max(...times))} ms`;
  });
}
