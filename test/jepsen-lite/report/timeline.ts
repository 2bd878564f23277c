/** A run over time, in a bounded number of steps however long it was: what a page can show. */
import type { Checker } from '../checker.ts';
import type { FaultLine, LeaderLine, Line, Poll } from '../history.ts';

const FIRST_STEP_MS = 250;
/** When there are more, two become one. */
const MOST_STEPS = 400;
/** Without an acknowledgement for so long, a partition counts as unavailable. */
const UNAVAILABLE_MS = 250;
/** The longest are kept. */
const MOST_OUTAGES = 1_000;

/** For how far readers are behind. */
const LOOK_EVERY_MS = 10;

/** Latencies are counted by size, each size 10% above the one below it, from 10 µs on. */
const SIZES = 200;
const GROWTH = 1.1;
const SMALLEST_MS = 0.01;

export interface Step {
  /** Calls that were answered, and records among them that were acknowledged. */
  answered: number;
  acknowledged: number;
  /** Calls without an answer, or with a refusal. */
  unanswered: number;
  /** Records that somebody read for the first time. */
  read: number;
  /** Most records at a time that were acknowledged, and that nobody had read. */
  unseen: number;
  /** For how long the oldest of them had been acknowledged, at most. */
  lagMs: number;
  readonly latencies: Uint32Array;
}

/** A partition in which nothing was acknowledged. */
export interface Outage {
  readonly partition: number;
  readonly begun: number;
  readonly ended: number;
}

interface Partition {
  acknowledgedAt: number | undefined;
  readTo: number;
  /** Acknowledged and not read: offsets and since when, a millisecond apart at least. */
  waiting: { offset: number; readonly at: number }[];
}

export class Timeline {
  stepMs = FIRST_STEP_MS;
  steps: Step[] = [];
  readonly faults: FaultLine[] = [];
  readonly leaders: LeaderLine[] = [];
  outages: Outage[] = [];
  /** Of the last line, in milliseconds. */
  endMs = 0;
  readonly #partitions = new Map<number, Partition>();
  #read = 0;
  #unseen = 0;
  #lookedAt = 0;

  /** To be called after the checker has taken the line. */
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
    if (at < this.#lookedAt + LOOK_EVERY_MS) return;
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
    // What readers had not seen is not seen in steps without a line, either.
    while (this.steps.length <= index) {
      const until = Math.min(at, (this.steps.length + 1) * this.stepMs);
      const lagMs = Math.max(0, ...[...this.#partitions.values()].map((partition) => lagOf(partition, until)));
      this.steps.push({ ...emptyStep(), unseen: this.#unseen, lagMs });
    }
    return this.steps[index] as Step;
  }
}

/** The latency in milliseconds that so great a share of a step's calls did not exceed, to 10%; undefined: there were none. */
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
