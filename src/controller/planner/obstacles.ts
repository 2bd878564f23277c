/** Collects the moves that are needed but not possible, and works out what the cluster lacks for them. */

import { formatGroupName } from '../../base/group-name.ts';
import type { BlockCause, BlockedMoves, SpaceNeed } from '../../contracts/balancer-status.ts';
import type { MoveReason } from '../../contracts/move-reasons.ts';
import { type LayoutBroker, type LayoutPartition, othersOf } from './layout.ts';
import { BALANCE_FILL_LIMIT, compareDestinations, type DiskState, REPAIR_FILL_LIMIT } from './rules.ts';
import type { PlannerPartition } from './types.ts';

/** The number of partitions that are named for each reason and cause. */
const MAX_NAMED = 10;
/**
 * The factor by which a reported need for disk space is raised. A larger disk also has a larger watermark (the space that a broker keeps
 * free), which uses up part of the added space.
 */
const NEED_MARGIN = 1.05;

type PartitionName = Pick<PlannerPartition, 'topic' | 'partition'>;

/** The partitions that are blocked for one reason and cause, and the disk space that they lack. */
interface BlockedMovesTally {
  readonly reason: MoveReason;
  readonly cause: BlockCause;
  count: number;
  readonly partitions: string[];
  readonly brokers: Set<number>;
  /** For each disk that is too small, the bytes that it lacks and one of the brokers that use it. */
  readonly lacking: Map<DiskState, { readonly broker: LayoutBroker; readonly bytes: number }>;
  /** The partition that was counted last, so that a partition with several blocked replicas is counted only once. */
  last: PartitionName | undefined;
}

/** Collects the blocked moves of one plan, grouped by the reason for the move and by the cause that blocks it. */
export class Obstacles {
  /** True if a move needs space that other moves have freed or will free, and that is not available yet. */
  awaitsFreedSpace = false;
  readonly #tallies = new Map<string, BlockedMovesTally>();
  /** The bytes of the blocked replicas that each disk would get if it were large enough. */
  readonly #wantedBytes = new Map<DiskState, number>();

  /** Records a partition that cannot move. `brokerId` is the broker that it waits for, if any. */
  add(partition: PartitionName, reason: MoveReason, cause: BlockCause, brokerId?: number): void {
    const tally = this.#tallyOf(reason, cause);
    if (brokerId !== undefined) tally.brokers.add(brokerId);
    if (tally.last === partition) return;
    tally.last = partition;
    tally.count++;
    if (tally.partitions.length < MAX_NAMED)
      tally.partitions.push(formatGroupName({ topic: partition.topic, partition: partition.partition }));
  }

  /**
   * Records a replica that cannot be placed because none of the `candidates` has room, although their racks and machines would be suitable.
   * Its size is added to the space needed on the best candidate, so that the report says how much space to add in which racks.
   */
  addWithoutRoom(
    partition: LayoutPartition,
    from: LayoutBroker | undefined,
    reason: MoveReason,
    candidates: readonly LayoutBroker[],
  ): void {
    const { input } = partition;
    const others = othersOf(partition, from);
    const belowLimit = candidates.filter((broker) => broker === from || broker.replicaCount < broker.maxReplicas);
    const compare = (a: LayoutBroker, b: LayoutBroker): number =>
      compareDestinations(a, b, others, input.leaderRacks ?? []) || this.#lackingBytes(a.disk) - this.#lackingBytes(b.disk);
    let best: LayoutBroker | undefined;
    for (const candidate of belowLimit) if (best === undefined || compare(candidate, best) < 0) best = candidate;
    if (best?.disk === undefined) {
      for (const { brokerId } of candidates) this.add(input, reason, 'replica-limit', brokerId);
      return;
    }
    const { disk } = best;
    this.#wantedBytes.set(disk, (this.#wantedBytes.get(disk) ?? 0) + input.bytes);
    const bytes = this.#lackingBytes(disk);
    if (bytes <= 0) {
      this.awaitsFreedSpace = true;
      return;
    }
    this.add(input, reason, 'no-space', best.brokerId);
    this.#tallyOf(reason, 'no-space').lacking.set(disk, { broker: best, bytes });
  }

  /** Records a disk that is too full, and that no move can relieve. */
  addFullDisk(broker: LayoutBroker, disk: DiskState): void {
    const tally = this.#tallyOf('full-disk', 'no-space');
    tally.count++;
    tally.brokers.add(broker.brokerId);
    tally.lacking.set(disk, { broker, bytes: disk.usedBytes / BALANCE_FILL_LIMIT - disk.capacityBytes });
  }

  /** Returns one entry for each reason and cause. */
  summarize(): BlockedMoves[] {
    return Array.from(this.#tallies.values(), (tally) => ({
      reason: tally.reason,
      cause: tally.cause,
      count: tally.count,
      partitions: tally.partitions,
      brokers: [...tally.brokers].sort((a, b) => a - b),
      needs: needsByRack(tally),
    }));
  }

  /** Returns how much larger the disk would have to be for its own and its blocked replicas. */
  #lackingBytes(disk: DiskState | undefined): number {
    if (disk === undefined) return 0;
    const wantedBytes = this.#wantedBytes.get(disk) ?? 0;
    return (disk.usedBytes + wantedBytes) / REPAIR_FILL_LIMIT - disk.capacityBytes;
  }

  #tallyOf(reason: MoveReason, cause: BlockCause): BlockedMovesTally {
    const key = `${reason} ${cause}`;
    const known = this.#tallies.get(key);
    if (known !== undefined) return known;
    const tally: BlockedMovesTally = { reason, cause, count: 0, partitions: [], brokers: new Set(), lacking: new Map(), last: undefined };
    this.#tallies.set(key, tally);
    return tally;
  }
}

/** Adds up the needs of each rack. A broker without a rack has a need of its own. */
function needsByRack({ lacking }: BlockedMovesTally): SpaceNeed[] {
  const needs = new Map<string, SpaceNeed>();
  const byBrokerId = [...lacking.values()].sort((a, b) => a.broker.brokerId - b.broker.brokerId);
  for (const { broker, bytes } of byBrokerId) {
    const before = needs.get(broker.rack) ?? { brokers: [], bytes: 0 };
    needs.set(broker.rack, {
      rack: broker.rackName,
      brokers: [...before.brokers, broker.brokerId],
      bytes: before.bytes + Math.ceil(bytes * NEED_MARGIN),
    });
  }
  return [...needs.values()];
}
