/**
 * Tracks when each group last changed an offset and last rebalanced, so that one health check can detect a stalled group. The time of the
 * last commit would not show that, because Kafka's clients commit the same offset again and again. This is soft state: a new coordinator
 * counts from its own start.
 */
import type { Clock } from '../../base/environment.ts';
import { type Group, type GroupsImage, sizeOf } from './state/image.ts';
import type { PartitionKey } from './state/partition-key.ts';
import type { GroupRecord, WrittenOffsets } from './state/records.ts';

/** The period over which the rate of records is averaged and rebalances are counted. */
const WINDOW_MS = 60_000;
const LEAST_MEASURED_MS = 5_000;
const MAX_REBALANCES = 20;
const MIN_PRUNED = 1_000;

/** A group's recent progress and rebalances. The fields are those of `GroupActivity` and `TopicPositions` in group.proto. */
export interface Activity {
  readonly sinceRebalanceMs: number;
  /** The number of rebalances in the last minute. */
  readonly rebalances: number;
  /** The shorter of the last two pauses between commits that changed an offset. */
  readonly commitGapMs: number;
  /** True if the last commit came over Flotilla's own protocol, and not over Kafka's. */
  readonly usesSdk: boolean;
  readonly recordsPerSecond: number;
  /** Returns for how long the partition's committed offset has not changed. */
  stillMs(partition: PartitionKey): number;
}

/** What this coordinator has seen of one group. A "move" is a commit that changes an offset. */
class GroupHistory {
  readonly moves = new Map<PartitionKey, { readonly offset: number; readonly atMs: number }>();
  /** When the group last got its first member. */
  startedMs: number | undefined;
  movedMs: number | undefined;
  /** The last two intervals between commits that changed an offset. */
  gapsMs: readonly [number, number] = [0, 0];
  rebalancesMs: readonly number[] = [];
  preparedMs = Number.NEGATIVE_INFINITY;
  usesSdk = false;
  /** The number of records that the group has consumed, as an exponentially decaying sum as of `movedMs`. */
  records = 0;

  recordsAt(nowMs: number): number {
    return this.records * Math.exp(((this.movedMs ?? nowMs) - nowMs) / WINDOW_MS);
  }
}

/** Keeps the history of each group from the records that the coordinator decides, and summarizes it as an {@link Activity}. */
export class GroupActivities {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #histories = new Map<string, GroupHistory>();
  #sinceMs = 0;
  /** The number of histories at which those of idle groups are dropped. */
  #pruneAt = MIN_PRUNED;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  restart(): void {
    this.#histories.clear();
    this.#sinceMs = this.#clock.monotonicMs();
  }

  /** Updates the histories from newly decided records. The image is the one that the records were decided on. */
  decided({ groups }: GroupsImage, records: readonly GroupRecord[]): void {
    if (this.#histories.size >= this.#pruneAt) {
      for (const groupId of this.#histories.keys()) if (!groups.isLoose(groupId)) this.#histories.delete(groupId);
      this.#pruneAt = this.#histories.size + Math.max(MIN_PRUNED, this.#histories.size / 4);
    }
    for (const record of records) {
      if (!('groupId' in record)) continue;
      const { groupId } = record;
      const group = groups.get(groupId);
      if (record.type === 'offsets' || record.type === 'pendingOffsets') this.#committed(group, record);
      else if (record.type === 'group' && record.epoch > (group?.epoch ?? 0)) this.#rebalanced(groupId, group);
      else if (record.type === 'groupRemoved') this.#histories.delete(groupId);
      else if (record.type === 'offsetsRemoved') for (const key of record.partitions) this.#histories.get(groupId)?.moves.delete(key);
    }
  }

  /** Notes that a classic group has begun a rebalance. The records do not show that, because its epoch rises only at the end. */
  preparing(groupId: string): void {
    this.#historyOf(groupId).preparedMs = this.#clock.monotonicMs();
  }

  /** Notes the protocol of a commit or of a member. */
  noteProtocol(groupId: string, usesSdk: boolean): void {
    const history = this.#histories.get(groupId);
    if (history !== undefined) history.usesSdk = usesSdk;
  }

  /**
   * Returns the group's activity as of now. Pass `isJoining` if the group's first members are still joining through the classic protocol,
   * and so are not in the replicated state yet.
   */
  of(group: Group, isJoining: boolean): Activity {
    const nowMs = this.#clock.monotonicMs();
    const history = this.#histories.get(group.groupId) ?? new GroupHistory();
    const { moves, rebalancesMs, gapsMs, usesSdk, startedMs = this.#sinceMs } = history;
    const measuredMs = Math.max(LEAST_MEASURED_MS, nowMs - startedMs);
    return {
      sinceRebalanceMs: isJoining ? 0 : nowMs - Math.max(history.preparedMs, rebalancesMs.at(-1) ?? this.#sinceMs),
      rebalances: rebalancesMs.filter((atMs) => nowMs - atMs < WINDOW_MS).length,
      commitGapMs: Math.min(...gapsMs),
      usesSdk,
      recordsPerSecond: history.recordsAt(nowMs) / ((WINDOW_MS / 1000) * (1 - Math.exp(-measuredMs / WINDOW_MS))),
      stillMs: (partition) => (isJoining ? 0 : nowMs - Math.max(startedMs, moves.get(partition)?.atMs ?? startedMs)),
    };
  }

  #committed(group: Group | undefined, { groupId, offsets }: WrittenOffsets): void {
    const history = this.#historyOf(groupId);
    const atMs = this.#clock.monotonicMs();
    if (group === undefined) history.startedMs = atMs;
    let records: number | undefined;
    for (const [key, { offset }] of offsets) {
      const before = (history.moves.get(key) ?? group?.offsets.get(key))?.offset;
      if (offset === before) continue;
      history.moves.set(key, { offset, atMs });
      records = (records ?? 0) + Math.max(0, offset - (before ?? offset));
    }
    if (records === undefined) return;
    history.records = history.recordsAt(atMs) + records;
    history.gapsMs = [history.gapsMs[1], atMs - (history.movedMs ?? atMs)];
    history.movedMs = atMs;
  }

  #rebalanced(groupId: string, before: Group | undefined): void {
    const history = this.#historyOf(groupId);
    const nowMs = this.#clock.monotonicMs();
    const { startedMs, movedMs = -Infinity, rebalancesMs } = history;
    // Detect a consumer that keeps crashing on a record and restarting. The group then keeps its original start time, so that each restart
    // does not reset the time for which it counts as stalled.
    const isCrashLoop = startedMs !== undefined && movedMs < startedMs && nowMs - (rebalancesMs.at(-1) ?? 0) < WINDOW_MS;
    if ((before === undefined || sizeOf(before) === 0) && !isCrashLoop) {
      history.startedMs = nowMs;
      history.records = 0;
    }
    history.rebalancesMs = [...rebalancesMs, nowMs].slice(-MAX_REBALANCES);
  }

  #historyOf(groupId: string): GroupHistory {
    return this.#histories.getOrInsertComputed(groupId, () => new GroupHistory());
  }
}
