/** The input and output types of the planner, which decides on which brokers replicas go. */

import type { Location } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import type { DiskUsage } from '../../contracts/balancer-status.ts';
import type { MoveReason } from '../../contracts/move-reasons.ts';

/** What a broker can hold. A limit that is not known restricts nothing. */
export interface BrokerLimits {
  readonly disk?: DiskUsage | undefined;
  readonly maxReplicas?: number | undefined;
}

export interface PlannerBroker extends Location, BrokerLimits {
  readonly brokerId: BrokerId;
  /** True if the broker may gain and lose replicas and leaderships. */
  readonly eligible: boolean;
  /** True if the broker is not eligible now, but is expected to be again, as after a restart. Default: false. */
  readonly awaited?: boolean;
}

export interface PlannerPartition {
  readonly topic: string;
  readonly partition: number;
  /** The brokers of its replicas, the preferred leader first. During a move, the brokers that it is moving to. */
  readonly replicas: readonly BrokerId[];
  /** The size of one replica. */
  readonly bytes: number;
  /**
   * The largest size that a replica has had recently. The planner evens out disks by this size, so that a log which grows and is then cut
   * by retention causes no moves. Default: `bytes`.
   */
  readonly peakBytes?: number | undefined;
  /** The cost of leading the partition, in any consistent unit. Default: its bytes. */
  readonly load?: number | undefined;
  /**
   * True if the planner must not move the partition, except as its `repair` says. It still counts towards its brokers' load. For example,
   * it may be moving already, or have a replica that is down.
   */
  readonly fixed?: boolean;
  /** True if an operator chose the brokers. The partition then moves only for a repair, or to relieve a full disk. */
  readonly pinned?: boolean;
  /** The racks in which its topic prefers leaders, best first. Default: none. */
  readonly leaderRacks?: readonly string[];
  /**
   * The replicas that must be restored or moved off their brokers. Undefined if there are none, or if the partition lacks the majority that
   * a membership change needs.
   */
  readonly repair?: Repair | undefined;
}

/** The replicas that a partition needs. Each list holds brokers from the partition's `replicas`. */
export interface Repair {
  /** Live brokers that have lost their replica. Each gets a new one, or is replaced if it has no room. */
  readonly rebuild: readonly BrokerId[];
  /** Brokers that are gone, and whose replica must be restored on another broker. */
  readonly replace: readonly BrokerId[];
  /** Brokers that leave the cluster, and whose replica is still intact. */
  readonly retire: readonly BrokerId[];
  /** The number of replicas to add, because the partition has fewer than it should, as after a recovery. */
  readonly add: number;
  /** Brokers outside `replicas` that still have a complete copy, because the partition is moving away from them. */
  readonly formerBrokers: readonly BrokerId[];
  /** Repairs with a lower rank are planned first. */
  readonly rank: number;
}

/** A planned change of a partition's brokers, or only of their order. */
export interface PlannedMove extends PlannerPartition {
  /** The new brokers, the preferred leader first. */
  readonly target: readonly BrokerId[];
  /** The most urgent goal that the move serves. Not set if only the preferred leader changes. */
  readonly reason?: MoveReason;
  /** The brokers that keep their position, but get a new replica for a lost one. Not set if there are none. */
  readonly rebuilt?: readonly BrokerId[];
}
