/** Condenses a run of any length into a bounded number of time steps for a page. */
import type { Checker } from '../checker.ts';
import type { FaultLine, LeaderLine, Line, Poll } from '../history.ts';

const FIRST_STEP_MS = 250;
/** Above this limit, adjacent steps are merged in pairs. */
const MOST_STEPS = 400;
/** A partition counts as unavailable after this long without an acknowledgement. */
const UNAVAILABLE_MS = 250;
/** The longest are kept. */
const MOST_OUTAGES = 1_000;

/** How often reader lag is sampled. */
const POLL_INTERVAL_MS = 10;

/** Latency buckets start at 10 µs, and each is 10% larger than the previous one. */
const SIZES = 200;
const GROWTH = 1.1;
const SMALLEST_MS = 0.01;

export interface Step {
  /** Calls that got a response, and the acknowledged records among them. */
  answered: number;
  acknowledged: number;
  /** Calls that got no response or were rejected. */
  unanswered: number;
  /** Records that were read for the first time. */
  read: number;
  /** The peak number of records that were acknowledged but unread. */
  unseen: number;
  /** The peak age of the oldest such record, measured from its acknowledgement. */
  lagMs: number;
  readonly latencies: Uint32Array;
}

/** A period in which a partition acknowledged nothing. */
export interface Outage {
  readonly partition: number;
  readonly begun: number;
  readonly ended: number;
}

interface Partition {
  acknowledgedAt: number | undefined;
  readTo: number;
  /** Acknowledged but unread offsets with their acknowledgement times, at least a millisecond apart. */
  waiting: { offset: number; readonly at: number }[];
}

export class Timeline {
  stepMs = FIRST_STEP_MS;
  steps: Step[] = [];
  readonly faults: FaultLine[] = [];
  readonly leaders: LeaderLine[] = [];
  outages: Outage[] = [];
  /** The time of the last line, in milliseconds. */
  endMs = 0;
  readonly #partitions = new Map<number, Partition>();
  #read = 0;
  #unseen = 0;
  #lookedAt = 0;

  /** Call this after the checker has processed the line. */
  add(line: Line, { read, unseen }: Pick<Checker, 'read' | 'unseen'>): void {
    const at = 'ended' in line ? line.ended : 'at' in line ? line.at : undefined;
    if (at === undefined) return;
    this.endMs = Math.max(this.endMs, at);
    if (line.type === 'fault') this.faults.push(line);
    if (line.type === 'leader') this.leaders.push(line);
    if (line.type === 'fault' || line.type === 'end') return;
    const step = this.#stepAt(at);
    step.unseen = Math.max(step.unseen, unseen);
    this.#unseen = unseen;
    if ('begun' in line && line.begun !== undefined) {
      if ('outcome' in line && line.outcome !== 'ok') step.unanswered++;
      else {
        step.answered++;
        const size = Math.ceil(Math.log(Math.max(1, (at - line.begun) / SMALLEST_MS)) / Math.log(GROWTH));
        const index = Math.min(SIZES - 1, size);
        step.latencies[index] = (step.latencies[index] as number) + 1;
      }
    }
    if (line.type === 'send' && line.outcome === 'ok') this.#acknowledged(step, line, at);
    if (line.type === 'poll') this.#polled(step, line, read);
    if (line.type === 'transaction') {
      if (line.outcome === 'ok') for (const sent of line.sends) this.#acknowledged(step, sent, at);
      for (const poll of line.polls) this.#polled(step, poll, read);
    }
    if (at < this.#lookedAt + POLL_INTERVAL_MS) return;
    this.#lookedAt = at;
    for (const partition of this.#partitions.values()) step.lagMs = Math.max(step.lagMs, lagOf(partition, at));
  }

  #polled(step: Step, { partition: number, records }: Pick<Poll, 'partition' | 'records'>, read: number): void {
    step.read += read - this.#read;
    this.#read = read;
    const partition = this.#partition(number);
    partition.readTo = Math.max(partition.readTo, records.at(-1)?.offset ?? -1);
  }

  #acknowledged(step: Step, { partition: number, offset }: { readonly partition: number; readonly offset: number }, at: number): void {
    step.acknowledged++;
    const partition = this.#partition(number);
    const before = partition.acknowledgedAt ?? at;
    partition.acknowledgedAt = Math.max(at, before);
    if (at - before >= UNAVAILABLE_MS) {
      this.outages.push({ partition: number, begun: before, ended: at });
      if (this.outages.length >= 2 * MOST_OUTAGES) {
        this.outages = this.outages.sort((a, b) => b.ended - b.begun - (a.ended - a.begun)).slice(0, MOST_OUTAGES);
      }
    }
    if (offset <= partition.readTo) return;
    const last = partition.waiting.at(-1);
    if (last !== undefined && at < last.at + 1) last.offset = Math.max(last.offset, offset);
    else partition.waiting.push({ offset, at });
  }

  #partition(number: number): Partition {
    let partition = this.#partitions.get(number);
    if (partition === undefined) {
      partition = { acknowledgedAt: undefined, readTo: -1, waiting: [] };
      this.#partitions.set(number, partition);
    }
    return partition;
  }

  #stepAt(at: number): Step {
    while (at >= this.stepMs * MOST_STEPS) {
      const { steps } = this;
      this.steps = Array.from({ length: Math.ceil(steps.length / 2) }, (_, i) => together(steps[2 * i] as Step, steps[2 * i + 1]));
      this.stepMs *= 2;
    }
    const index = Math.floor(Math.max(0, at) / this.stepMs);
    // Unread records stay unread during steps that have no lines.
    while (this.steps.length <= index) {
      const until = Math.min(at, (this.steps.length + 1) * this.stepMs);
      const lagMs = Math.max(0, ...[...this.#partitions.values()].map((partition) => lagOf(partition, until)));
      this.steps.push({ ...emptyStep(), unseen: this.#unseen, lagMs });
    }
    return this.steps[index] as Step;
  }
}

/** Returns a latency quantile of the step in milliseconds, accurate to 10%. Returns undefined if the step has no calls. */
export function quantile({ answered, latencies }: Step, share: number): number | undefined {
  let left = Math.ceil(answered * share);
  if (left === 0) return undefined;
  const size = latencies.findIndex((count) => {
    left -= count;
    return left <= 0;
  });
  return SMALLEST_MS * GROWTH ** size;
}

function lagOf({ waiting, readTo }: Partition, at: number): number {
  let read = 0;
  while (read < waiting.length && (waiting[read] as { offset: number }).offset <= readTo) read++;
  if (read > 0) waiting.splice(0, read);
  const oldest = waiting[0];
  return oldest === undefined ? 0 : at - oldest.at;
}

function emptyStep(): Step {
  return { answered: 0, acknowledged: 0, unanswered: 0, read: 0, unseen: 0, lagMs: 0, latencies: new Uint32Array(SIZES) };
}

function together(a: Step, b: Step = emptyStep()): Step {
  return {
    answered: a.answered + b.answered,
    acknowledged: a.acknowledged + b.acknowledged,
    unanswered: a.unanswered + b.unanswered,
    read: a.read + b.read,
    unseen: Math.max(a.unseen, b.unseen),
    lagMs: Math.max(a.lagMs, b.lagMs),
    latencies: a.latencies.map((count, size) => count + (b.latencies[size] as number)),
  };
}
