/** Checks the history of a queue's jobs. Times are milliseconds of one monotonic clock. */
import type { FoundAnomaly } from '../workloads/workload.ts';

/** A broker takes small steps of its clock for corrections, and `clock-strobe` can add up a few of them. */
export const CLOCK_ERROR_MS = 1_000;
const EVIDENCE = 5;

/** One worker's work on one job. */
export interface JobDelivery {
  readonly id: number;
  /** Numbers the sends of a job that has a `jobId`. */
  readonly copy?: number | undefined;
  /** Set if the group hands out one record of each key at a time. */
  readonly key: string | undefined;
  readonly attempt: number;
  readonly begun: number;
  /** When the worker stopped working on it, was told to, or was killed. */
  ended: number;
  /** How long before its due time it came. */
  readonly earlyMs: number;
  /** Whether the worker tried to accept it, and when that was confirmed. */
  isAccepting: boolean;
  accepted: number | undefined;
}

export interface JobHistory {
  /** The jobs whose send was acknowledged. */
  readonly sent: readonly number[];
  readonly deliveries: readonly JobDelivery[];
  /** The dead letters at the end. */
  readonly dead: ReadonlySet<number>;
}

export function checkJobs({ sent, deliveries, dead }: JobHistory): Record<string, FoundAnomaly> {
  const byId = Map.groupBy(deliveries, ({ id }) => id);
  const accepted = deliveries.filter(({ accepted }) => accepted !== undefined);
  const isDone = (id: number) => dead.has(id) || byId.get(id)?.some(({ isAccepting }) => isAccepting);
  return anomaliesOf({
    'lost-job': sent.filter((id) => !isDone(id)).map((id) => `job ${id} is neither accepted nor dead`),
    'early-job': deliveries
      .filter(({ earlyMs }) => earlyMs > CLOCK_ERROR_MS)
      .map(({ id, earlyMs }) => `job ${id} came ${earlyMs} ms early`),
    'repeated-job': accepted
      .filter((first) => dead.has(first.id) || byId.get(first.id)?.some(({ begun }) => begun > (first.accepted as number)))
      .map(({ id, attempt }) => `job ${id} came again, or died, after attempt ${attempt} was accepted`),
    'two-holders': [...Map.groupBy(deliveries, ({ id, key }) => key ?? id).values()].flatMap(overlaps),
  });
}

/** Counts the occurrences of each kind, and keeps the first few. */
export function anomaliesOf(found: Readonly<Record<string, readonly string[]>>): Record<string, FoundAnomaly> {
  return Object.fromEntries(Object.entries(found).map(([name, all]) => [name, { count: all.length, evidence: all.slice(0, EVIDENCE) }]));
}

function overlaps(deliveries: readonly JobDelivery[]): string[] {
  const found: string[] = [];
  let longest: JobDelivery | undefined;
  for (const next of deliveries.toSorted((a, b) => a.begun - b.begun)) {
    if (longest !== undefined && next.begun < Math.min(longest.ended, next.ended))
      found.push(`attempt ${next.attempt} of job ${next.id} began during attempt ${longest.attempt} of job ${longest.id}`);
    if (longest === undefined || next.ended > longest.ended) longest = next;
  }
  return found;
}
