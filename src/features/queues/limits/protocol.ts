/** What the leaders of a limited group and its coordinator tell each other. proto/flotilla/v1/queue_limits.proto describes the fields. */

/**
 * A permit to lock a record expires this long after it was requested. Otherwise a broker that was frozen could use old permits, and exceed
 * the rate in a burst.
 */
export const PERMIT_MS = 1_000;
/** The longest time for which the coordinator holds a broker's request that waits for free permits. */
export const TURN_WAIT_MS = 1_000;
/** A failure is shown to operators once it has lasted this long. An election takes less. */
export const PROBLEM_AFTER_MS = 5_000;

/** A partition leader's count of one group's locks, and the number of further permits that it wants. */
export interface LockReport {
  readonly partition: string;
  readonly leaderEpoch: number;
  readonly serial: number;
  readonly locks: number;
  readonly wanted: number;
}

/** The coordinator's notice that a waiting partition may ask for up to `permits` permits during the next `durationMs`. */
export interface Turn {
  readonly partition: string;
  readonly permits: number;
  readonly durationMs: number;
}

/** Identifies the group, the calling broker and that broker's metadata version in a call to the coordinator. */
export interface Sender {
  readonly groupId: string;
  readonly brokerId: number;
  readonly metadataVersion: number;
}

/**
 * A broker's request for permits to lock records. `maxPermits` limits the total for all partitions in `reports`. `unused` is the number of
 * permits from the previous grant that the broker returns.
 */
export interface PermitRequest {
  readonly reports: LockReport[];
  readonly maxPermits: number;
  readonly unused: number;
}

/**
 * The number of permits granted for each report of the request. `problem` says why the group gets less than its limits allow, or is empty.
 */
export interface PermitResponse {
  readonly permits: number[];
  readonly problem: string;
}

/** The partitions that may now ask for permits. `problem` says why the group gets less than its limits allow, or is empty. */
export interface TurnResponse {
  readonly turns: Turn[];
  readonly problem: string;
}

/**
 * The coordinator's request to a leader to count a group's locks on some partitions. If `fences` is true, the leader also writes
 * `metadataVersion` to each log, so that a leader with older metadata locks no records.
 */
export interface CountRequest {
  readonly groupId: string;
  readonly metadataVersion: number;
  readonly partitions: string[];
  readonly fences: boolean;
}

/** The calls with which brokers enforce a group's limits. The peer may be another broker or this broker itself. */
export interface LimitPeer {
  takePermits(request: Sender & PermitRequest, signal: AbortSignal): Promise<PermitResponse>;
  awaitTurns(request: Sender & { readonly partitions: string[] }, signal: AbortSignal): Promise<TurnResponse>;
  countLocks(request: CountRequest, signal: AbortSignal): Promise<{ readonly reports: LockReport[] }>;
}
