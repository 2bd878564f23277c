/**
 * Gives a task the records of its channels in the order of their watermarks. ADR 35 explains the rules.
 *
 * A record waits until every other channel has passed its watermark. It may overtake an empty channel, once that channel has delivered
 * everything that was written up to `quietAfter` after the record arrived. If that could make the channel's own records late, the channel
 * must also be idle. The exception is a table that is read ahead (see `InputTiming.readsAhead`).
 */
import type { Clock } from '../../base/environment.ts';
import { type InputTiming, Risk } from '../topology/timing.ts';
import { type ArrivalSnapshot, Arrivals } from './arrivals.ts';
import type { Channel, MergeInput } from './channel.ts';

export const DEFAULT_QUIET_AFTER_MS = 1_000;

/**
 * One channel (an ordered sequence of input records) of a task, together with what the merge has learned about it, such as whether it is
 * idle.
 */
export interface Lane {
  readonly channel: Channel;
  /** The index of the input that the channel belongs to, among the merge's inputs. */
  readonly input: number;
  readonly timing: InputTiming;
  /** Breaks ties between channels with equal watermarks. The lower rank goes first. */
  readonly rank: number;
  /**
   * Says which records of other channels need not wait for this channel while it is empty: those that already existed in this snapshot of
   * the inputs. Undefined if all must wait.
   */
  overtakers: ArrivalSnapshot | undefined;
  /** True if the channel counts as idle, so that it does not hold back the watermark of the inputs that it is merged with. */
  isIdle: boolean;
  completeAtMs: number;
  /** The channel's watermark at the last {@link Merge.watch}. `movedAtMs` is when it last changed. */
  watermark: number;
  movedAtMs: number;
}

export interface MergeOptions {
  readonly clock: Clock;
  /**
   * How long a channel (a partition, or one writer's records in it) must have no new records to count as idle. Infinity if no channel is
   * ever idle.
   */
  readonly quietAfterMs: number;
  /**
   * Returns the application's highest watermark in a time domain (a set of inputs whose records meet in a step), if this task must keep up
   * with that watermark. Otherwise returns -1.
   */
  highestOf(domain: number): number;
}

/** A watermark counts as being in the future only if it is more than this ahead of the clock, since machines' clocks differ a little. */
const CLOCK_SKEW_MS = 1_000;
/**
 * Ties between equal watermarks are broken by a channel's rank. Each input gets a range of this many ranks, which is more than the channels
 * that it can have.
 */
const RANKS_PER_INPUT = 2 ** 24;

/**
 * Chooses the next record of one task, and computes the watermarks of its inputs. It has one {@link Lane} for each channel. {@link next}
 * applies the ordering rules, and {@link watch} updates the time-dependent part: which lanes are idle or may be overtaken. Inputs share a
 * *time domain* if their records meet in a step.
 */
export class Merge {
  /** True if the record that {@link next} has chosen is read ahead. See `SourceRecord.isAhead`. */
  isAhead = false;
  readonly #inputs: readonly MergeInput[];
  readonly #options: MergeOptions;
  readonly #waitMs: number;
  readonly #arrivals: Arrivals;
  readonly #lanes: Lane[] = [];
  /** The indexes of the inputs that are read ahead. */
  readonly #aheadInputs = new Set<number>();
  #hasFeedback = false;
  #wallMs = 0;

  /** The caller may append to `inputs` later. */
  constructor(inputs: readonly MergeInput[], options: MergeOptions) {
    this.#inputs = inputs;
    this.#options = options;
    this.#waitMs = Number.isFinite(options.quietAfterMs) ? options.quietAfterMs : DEFAULT_QUIET_AFTER_MS;
    this.#arrivals = new Arrivals(this.#waitMs);
  }

  /** The channel that holds back the first waiting record or, if no record waits, the watermark. */
  get blocker(): Channel | undefined {
    const first = this.#first(undefined) ?? this.#lanes.find(({ channel }) => channel.head !== undefined);
    const isBehind = (lane: Lane) =>
      isOrdered(lane) && this.#watermarkLimitOf(lane, lane.timing.domain, undefined) < this.#highest(lane.timing.domain);
    const behind = this.#lanes.filter((lane) => (first === undefined ? isBehind(lane) : this.#holdsBack(lane, first)));
    return behind.sort((a, b) => a.channel.watermark - b.channel.watermark)[0]?.channel;
  }

  /**
   * The monotonic time up to which all of the task's inputs have delivered everything that was written, as of the last {@link watch}.
   * Undefined if an input is known to have more records.
   */
  get completeAtMs(): number | undefined {
    if (this.#lanes.some(({ channel }) => !channel.isCaughtUp)) return undefined;
    return Math.min(...this.#lanes.filter(isOrdered).map(({ completeAtMs }) => completeAtMs));
  }

  /**
   * Returns the channel (as a {@link Lane}) whose first record must be processed next, or undefined if the task must wait. Throws a
   * consumer's errors.
   */
  next(): Lane | undefined {
    for (;;) {
      const lane = this.#afterTables(this.#takeable());
      if (lane !== undefined) return lane;
      let hasChanged = false;
      for (const input of this.#inputs) hasChanged = input.fill() || hasChanged;
      if (!this.#addLanes() && !hasChanged) return undefined;
    }
  }

  /** Returns the watermark that an input has reached. `next` is the channel whose first record the task is about to process, if any. */
  watermarkOf(input: number, next: Lane | undefined): number {
    const { timing, hasOldRecords } = this.#inputs[input] as MergeInput;
    if (timing.risk === Risk.NONE || hasOldRecords || this.#lanes.length === 0) return -1;
    let lowest = Number.POSITIVE_INFINITY;
    for (const lane of this.#lanes) {
      if (!isOrdered(lane) || (lane.timing.isFeedback && lane.input !== input)) continue;
      lowest = Math.min(lowest, this.#watermarkLimitOf(lane, timing.domain, next));
    }
    return lowest;
  }

  /** Returns whether a record or a watermark is waiting for other channels, and so could advance if those became idle. */
  isWaiting(needsWatermarks: boolean): boolean {
    const ordered = this.#lanes.filter(isOrdered);
    if (ordered.length > 1 && ordered.some(({ channel }) => channel.head !== undefined)) return true;
    const canRise = ({ timing: { domain, risk } }: MergeInput, input: number) =>
      risk > Risk.NONE &&
      (ordered.length > 1 || this.#options.highestOf(domain) >= 0) &&
      this.watermarkOf(input, undefined) < endOf(this.#highest(domain));
    return needsWatermarks && this.#inputs.some(canRise);
  }

  /**
   * Records what has arrived by now, and works out which empty channels the others need no longer wait for. Call it often while {@link
   * isWaiting} is true.
   */
  watch(): void {
    const { clock, quietAfterMs } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#wallMs = Math.floor(clock.wallMs());
    if (this.#arrivals.isDue(nowMs)) {
      const domains = new Set(this.#inputs.map(({ timing }) => timing.domain));
      // Caps each watermark at the clock, so that a time in the future cannot make the records of other partitions late.
      const highest = new Map(Array.from(domains, (domain) => [domain, Math.min(this.#wallMs, endOf(this.#highest(domain)))]));
      this.#arrivals.add({ atMs: nowMs, ends: this.#inputs.map(({ end }) => end), highest });
    }
    for (const lane of this.#lanes.filter(isOrdered)) {
      const { channel, timing } = lane;
      const { completeAtMs, activeAtMs } = channel.completion();
      if (channel.watermark !== lane.watermark) {
        lane.watermark = channel.watermark;
        lane.movedAtMs = nowMs;
      }
      // Find since when the channel has been quiet: since its last new record. If no step here can treat its records as late, a watermark
      // that stands still counts as quiet too. Unordered timestamps soon stop advancing a watermark, and that must not block a query that
      // only forwards them.
      const quietSinceMs = timing.risk === Risk.LATE ? activeAtMs : Math.min(activeAtMs, lane.movedAtMs);
      lane.completeAtMs = completeAtMs;
      lane.overtakers = this.#arrivals.at(completeAtMs - this.#waitMs) ?? lane.overtakers;
      lane.isIdle = timing.risk === Risk.ORDER || (!timing.isHeld && completeAtMs >= quietSinceMs + quietAfterMs);
    }
  }

  /**
   * Lets the tables that are read ahead go before `next`, and sets {@link isAhead}. Returns undefined if `next` must wait for one of them.
   * Their watermarks promise nothing, because an earlier row may follow a later one.
   */
  #afterTables(next: Lane | undefined): Lane | undefined {
    this.isAhead = false;
    if (this.#aheadInputs.size === 0 || next === undefined || next.timing.readsAhead || !isOrdered(next)) return next;
    for (const input of this.#aheadInputs) {
      const row = this.#first(input);
      this.isAhead = row !== undefined && !this.#lanes.some((lane) => lane.input === input && this.#holdsBack(lane, row));
      if (this.isAhead) return row;
    }
    for (const lane of this.#lanes) if (lane.timing.readsAhead && !mayOvertake(next, lane)) return undefined;
    return next;
  }

  #takeable(): Lane | undefined {
    const first = this.#first(undefined);
    for (let input = 0; this.#hasFeedback && input < this.#inputs.length; input++) {
      const returned = this.#inputs[input]?.timing.isFeedback ? this.#first(input) : undefined;
      if (returned !== undefined && (first === undefined || precedes(returned, first)) && this.#isFree(returned)) return returned;
    }
    return first === undefined || this.#isFree(first) ? first : this.#aheadOfClock();
  }

  /**
   * Returns a channel whose first record has a watermark ahead of the wall clock and may be processed now. Such records are ordered by
   * their arrival, because by watermark they would wait behind every new record of the other channels.
   */
  #aheadOfClock(): Lane | undefined {
    const isFuture = ({ channel }: Lane) => channel.watermark > this.#wallMs + CLOCK_SKEW_MS;
    for (const next of this.#lanes) {
      if (next.channel.head === undefined || !isFuture(next)) continue;
      const ends = this.#arrivals.of(next.input, next.channel.headOffset)?.ends;
      const goesFirst = (lane: Lane) =>
        lane.channel.head !== undefined && (isFuture(lane) ? precedes(lane, next) : lane.channel.headOffset < (ends?.[lane.input] ?? 0));
      if (ends !== undefined && !this.#lanes.some(goesFirst) && this.#isFree(next)) return next;
    }
    return undefined;
  }

  /**
   * Returns the channel whose first record has the lowest watermark, among the channels of `input`. If `input` is undefined, it looks at
   * all inputs except those that feed the topology's own output back in.
   */
  #first(input: number | undefined): Lane | undefined {
    let first: Lane | undefined;
    for (const lane of this.#lanes) {
      if (lane.channel.head === undefined || (input === undefined ? lane.timing.isFeedback : lane.input !== input)) continue;
      if (first === undefined || precedes(lane, first)) first = lane;
    }
    return first;
  }

  #isFree(next: Lane): boolean {
    for (const lane of this.#lanes) if (this.#holdsBack(lane, next)) return false;
    return true;
  }

  #holdsBack(lane: Lane, next: Lane): boolean {
    const { channel, timing } = lane;
    if (channel.head !== undefined || precedes(next, lane)) return false;
    if (lane.input === next.input ? this.#inputs[lane.input]?.hasOldRecords : timing.isFeedback) return false;
    if (!isOrdered(lane) || !isOrdered(next)) return !channel.isCaughtUp;
    if (!mayOvertake(next, lane)) return true;
    const { watermark } = next.channel;
    return timing.domain === next.timing.domain && !lane.isIdle && channel.watermark < Math.floor(watermark) && watermark <= this.#wallMs;
  }

  /** Returns how far this channel lets the watermark of a time domain (a set of inputs whose records meet in a step) advance. */
  #watermarkLimitOf(lane: Lane, domain: number, next: Lane | undefined): number {
    const { channel, overtakers } = lane;
    const isOwn = lane.timing.domain === domain;
    if (channel.head !== undefined || overtakers === undefined || (isOwn && !lane.isIdle)) return channel.watermark;
    const reach = Math.max(channel.watermark, overtakers.highest.get(domain) ?? -1);
    if (next === undefined || !isOrdered(next) || !mayOvertake(next, lane)) return reach;
    if (!isOwn) return Math.max(reach, next.channel.watermark);
    return next.timing.domain === domain ? Math.max(reach, Math.min(next.channel.watermark, this.#wallMs)) : reach;
  }

  #highest(domain: number): number {
    let highest = this.#options.highestOf(domain);
    for (const lane of this.#lanes) if (isOrdered(lane) && lane.timing.domain === domain) highest = Math.max(highest, lane.channel.highest);
    return highest;
  }

  #addLanes(): boolean {
    if (this.#inputs.reduce((count, { channels }) => count + channels.length, 0) === this.#lanes.length) return false;
    const known = new Set(this.#lanes.map(({ channel }) => channel));
    const movedAtMs = this.#options.clock.monotonicMs();
    for (const [input, { channels, timing }] of this.#inputs.entries()) {
      this.#hasFeedback ||= timing.isFeedback;
      if (timing.readsAhead) this.#aheadInputs.add(input);
      for (const [at, channel] of channels.entries()) {
        if (known.has(channel)) continue;
        const rank = (input - (timing.isTable ? RANKS_PER_INPUT : 0)) * RANKS_PER_INPUT + at;
        const completeAtMs = Number.NEGATIVE_INFINITY;
        this.#lanes.push({ channel, input, timing, rank, overtakers: undefined, isIdle: false, completeAtMs, watermark: -1, movedAtMs });
      }
    }
    return true;
  }
}

/** Whether the order of the channel's records can affect results. */
function isOrdered({ timing }: Lane): boolean {
  return timing.risk > Risk.NONE;
}

function precedes(a: Lane, b: Lane): boolean {
  const difference = a.channel.watermark - b.channel.watermark;
  return difference < 0 || (difference === 0 && a.rank < b.rank);
}

function mayOvertake({ channel, input }: Lane, { overtakers }: Lane): boolean {
  return channel.headOffset < (overtakers?.ends[input] ?? 0);
}

/**
 * Returns the watermark plus half a millisecond. That value promises that no further record has the whole millisecond as its watermark, so
 * downstream tasks need not wait for ties.
 */
function endOf(watermark: number): number {
  return watermark < 0 ? watermark : Math.floor(watermark) + 0.5;
}
