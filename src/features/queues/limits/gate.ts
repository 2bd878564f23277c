/** Applies a group's limits to its queue on one partition. Under a limit, each new lock needs a permit of the group's coordinator. */
import { assert } from '../../../base/assert.ts';
import type { Clock } from '../../../base/environment.ts';
import type { QueueSettings } from '../../../broker/config/queue-settings.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { QueueState } from '../../../queue/queue-state.ts';
import type { ChangeWriter } from '../change-writer.ts';
import { type LockReport, PERMIT_MS, type Turn } from './protocol.ts';

/** A queue counts as limited for this long after a worker got no record because of a limit. */
const LIMITED_MS = 15_000;

/** The methods with which a {@link Gate} asks the group's coordinator for permits to lock records. PermitClient implements them. */
export interface GateClient {
  readonly problem: string;
  withPermits<T>(gates: readonly Gate[], maxRecords: number, select: () => Promise<T>): Promise<T>;
  awaitTurn(gate: Gate): void;
  reportSoon(): void;
}

/** The parts of a QueueContext that are needed to enforce a group's rate and concurrency limits. */
interface GateContext {
  readonly environment: Clock;
  readonly partition: Partition;
  readonly writer: ChangeWriter;
  readonly settingsOf: (groupId: string) => QueueSettings;
  readonly permitClients: {
    readonly options: { readonly metadataVersion: () => number };
    join(gate: Gate): GateClient;
    leave(gate: Gate): void;
    reportOf(partition: Partition, locks: number, wanted: number): LockReport;
  };
}

/** The parts of a Queue that are used by its {@link Gate}, which enforces the group's limits. */
export interface GatedQueue {
  readonly context: GateContext;
  readonly groupId: string;
  readonly state: QueueState;
  /** About how many records could be taken without the limits. It need not count beyond `limit`. */
  available(limit: number): number;
  /** Checks again which waiting workers can get records, and wakes them. */
  wakeWorkers(): void;
}

/**
 * Enforces a group's limits on one queue, by deciding how many records the queue may lock. It has three modes.
 *
 * `open`: the group has no limits.
 *
 * `shut`: nothing may be locked. The group is paused, the queue is closed, or this broker's metadata is older than the fence (the metadata
 * version at which the coordinator last enforced the limits).
 *
 * `permits`: each new lock uses one permit from the coordinator. Permits expire, and each new lock report to the coordinator gives up all
 * earlier permits.
 */
export class Gate {
  readonly queue: GatedQueue;
  /** The number of locks that the coordinator believes this partition has, or Infinity if that is unknown. */
  reportedLocks = 0;
  #client: GateClient | undefined;
  /** The most recent lock report to the coordinator. Only the permits that the coordinator granted in answer to this report are valid. */
  #lastReport: LockReport | undefined;
  #permits = 0;
  #permitsEndMs = 0;
  #usedPermits = 0;
  #uncommittedLocks = 0;
  #turn: { readonly permits: number; readonly endMs: number } | undefined;
  #limitedMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(queue: GatedQueue) {
    this.queue = queue;
  }

  get mode(): 'open' | 'shut' | 'permits' {
    const { limits } = this.queue.context.settingsOf(this.queue.groupId);
    if (this.#isClosed || this.#isFenced || limits?.isPaused) return 'shut';
    return limits === undefined ? 'open' : 'permits';
  }

  /** The number of records that may be locked now, or Infinity. */
  get allowance(): number {
    const { mode } = this;
    if (mode === 'open') return Number.POSITIVE_INFINITY;
    return mode === 'permits' && this.#nowMs < this.#permitsEndMs ? this.#permits : 0;
  }

  /**
   * True if the queue may not freely add locks, because the gate is shut or the group has a concurrency limit. A late worker then cannot
   * simply get its expired lock back. A rate limit alone leaves this false.
   */
  get countsLocks(): boolean {
    return this.mode === 'shut' || this.queue.context.settingsOf(this.queue.groupId).limits?.concurrency !== undefined;
  }

  /** This broker's permit client for the group, joined on first use. Use it only in the mode `permits`. */
  get client(): GateClient {
    this.#client ??= this.queue.context.permitClients.join(this);
    return this.#client;
  }

  get owesReport(): boolean {
    return this.#locks < this.reportedLocks && this.mode === 'permits';
  }

  /** Whether a limit has lately kept records from a worker. */
  get isLimited(): boolean {
    return this.#nowMs - this.#limitedMs < LIMITED_MS;
  }

  /** A message that says why the group gets fewer records than its limits allow, or an empty string if there is no such problem. */
  get problem(): string {
    if (this.#isFenced) return "The partition's leader may not know the group's limits, because its metadata is behind the controller's.";
    return this.mode === 'permits' ? (this.#client?.problem ?? '') : '';
  }

  /**
   * Returns how many of the `available` records may be offered to waiting workers. Under a limit, that is 0 until the coordinator gives
   * this partition a turn (a notice that permits are free), so this method asks for a turn if necessary.
   */
  offered(available: number): number {
    const mode = available > 0 ? this.mode : 'open';
    if (mode === 'open') return available;
    if (mode === 'shut') this.heldBack();
    else if (this.#turn !== undefined && this.#nowMs < this.#turn.endMs) return Math.min(available, this.#turn.permits);
    else this.client.awaitTurn(this);
    return 0;
  }

  beginTurn({ permits, durationMs }: Turn): void {
    this.#turn = { permits, endMs: this.#nowMs + durationMs };
    this.queue.wakeWorkers();
  }

  /** Notes that a worker got no record because of a limit. */
  heldBack(): void {
    this.#turn = undefined;
    this.#limitedMs = this.#nowMs;
  }

  /**
   * Builds a report that tells the coordinator this queue's number of locks, and asks for `wanted` permits to lock more records. All
   * earlier permits become invalid, including those that are still in transit.
   */
  report(wanted: number): LockReport {
    const { partition, permitClients } = this.queue.context;
    if (wanted > 0) this.#turn = undefined;
    this.#permits = 0;
    this.#permitsEndMs = this.#nowMs + PERMIT_MS;
    this.#lastReport = permitClients.reportOf(partition, this.#locks, wanted);
    this.#reported(this.#locks);
    return this.#lastReport;
  }

  /** Stores the permits that were granted for a report. Returns false if a newer report has made them invalid. */
  granted(report: LockReport, permits: number): boolean {
    if (report !== this.#lastReport) return false;
    this.#permits = permits;
    this.#reported(report.locks + permits);
    return true;
  }

  /** Uses up permits for new locks. Call it after the locks were passed to the writer, if the {@link allowance} was finite. */
  use(permits: number): void {
    assert(permits <= this.#permits, 'each lock of a limited group has a permit', permits);
    this.#permits -= permits;
    this.#usedPermits += permits;
    this.#uncommittedLocks += permits;
    const committed = () => {
      this.#uncommittedLocks -= permits;
      this.advanced();
    };
    this.queue.context.writer.committed().then(committed, () => undefined);
  }

  /** Discards the remaining permits to lock records. Returns how many permits were used since the last call. */
  dropPermits(): number {
    const used = this.#usedPermits;
    this.#permits = 0;
    this.#usedPermits = 0;
    return used;
  }

  /** Schedules a report if locks have ended since the last one. Call it after each commit of the partition. */
  advanced(): void {
    if (this.owesReport) this.client.reportSoon();
  }

  close(): void {
    this.#isClosed = true;
    if (this.#client !== undefined) this.queue.context.permitClients.leave(this);
  }

  #reported(locks: number): void {
    this.reportedLocks = this.countsLocks ? locks : 0;
  }

  /** The most locks that a later leader could inherit. A lock counts from when it is proposed until its end has committed. */
  get #locks(): number {
    return this.queue.state.locks.size + this.#uncommittedLocks;
  }

  get #isFenced(): boolean {
    const { state, context } = this.queue;
    return state.fence > 0 && context.permitClients.options.metadataVersion() < state.fence;
  }

  get #nowMs(): number {
    return this.queue.context.environment.monotonicMs();
  }
}
