/** What the balancer reports about itself (ADR 54). The controller produces it, and health, the SDK and the console show it. */
import type { MoveReason } from './move-reasons.ts';

/** The broker setting that holds the {@link BalancerMode}. */
export const BALANCER_MODE = 'flotilla.balancer.mode';
export const DEFAULT_BALANCER_MODE = 'full';

export const balancerModes = ['full', 'repair', 'off'] as const;

/**
 * What the balancer does without being asked.
 *
 * - `repair`: restores lost replicas, spreads replicas over racks and machines, and relieves full disks.
 * - `full`: also evens out the brokers.
 * - `off`: moves replicas only off brokers that an operator decommissions.
 */
export type BalancerMode = (typeof balancerModes)[number];

export const balancerStates = ['balanced', 'moving', 'waiting', 'blocked'] as const;

/**
 * - `moving`: replicas are being moved.
 * - `blocked`: nothing is moving, and a move that the cluster's safety needs is not possible.
 * - `waiting`: nothing is moving, and the balancer waits for something that usually ends by itself, such as a restart.
 * - `balanced`: the balancer has nothing to do in its mode.
 */
export type BalancerState = (typeof balancerStates)[number];

export const blockCauses = ['no-space', 'replica-limit', 'no-machine', 'broker-unavailable', 'no-majority', 'balancer-off'] as const;

/**
 * Why a move is not possible.
 *
 * - `no-space`: no suitable disk has room.
 * - `replica-limit`: every suitable broker has reached `flotilla.broker.replicas.max`.
 * - `no-machine`: every machine that takes replicas already has one of the partition.
 * - `broker-unavailable`: the broker that should get the replica is down or drained.
 * - `no-majority`: most of the partition's replicas are lost or down, so it cannot change its members.
 * - `balancer-off`: the mode is `off`.
 */
export type BlockCause = (typeof blockCauses)[number];

/**
 * A group of replica moves that the balancer needs but cannot make. They share the `reason` why they are needed and the `cause` that blocks
 * them.
 */
export interface BlockedMoves {
  readonly reason: MoveReason;
  readonly cause: BlockCause;
  /** The number of affected partitions. For `full-disk` it is the number of affected disks. */
  readonly count: number;
  /** The first affected partitions as TOPIC/PARTITION, at most 10. Empty for `full-disk`. */
  readonly partitions: readonly string[];
  /** The brokers that lack space, have reached their limit or are unavailable, by id. */
  readonly brokers: readonly number[];
  /** For `no-space`, the additional space that would unblock the moves. Otherwise empty. */
  readonly needs: readonly SpaceNeed[];
}

/** Disk space that the cluster lacks in one rack. */
export interface SpaceNeed {
  /** The rack's name, or undefined for brokers without `broker.rack`. */
  readonly rack: string | undefined;
  /** The brokers whose disks are too small. */
  readonly brokers: readonly number[];
  readonly bytes: number;
}

/** A broker's disk as the balancer sees it, in bytes. Moves in progress count as finished. */
export interface DiskUsage {
  /** Identifies the file system. Brokers that share one have the same id, and the same values in the other fields. */
  readonly diskId: string;
  /**
   * The bytes that replicas can occupy before the broker refuses records. It excludes the watermark (the space that the broker keeps free),
   * and all files other than replicas.
   */
  readonly capacityBytes: number;
  /** What the replicas occupy. */
  readonly usedBytes: number;
  /** What can be written now before the broker refuses records. It is below the unused capacity until deleted replicas are purged. */
  readonly freeBytes: number;
}

/** A broker that holds partitions, as the balancer sees it. */
export interface BrokerCapacity {
  readonly brokerId: number;
  /** The number of replicas, once the moves in progress have finished. */
  readonly replicas: number;
  /** The broker's `flotilla.broker.replicas.max`. Undefined until the broker has reported it. */
  readonly maxReplicas: number | undefined;
  /** The use of the broker's disk. Undefined until the broker has reported it. */
  readonly disk: DiskUsage | undefined;
}

/** The outcome of the balancer's last review of the cluster. */
export interface BalancerReport {
  readonly mode: BalancerMode;
  /** True if the mode is not set explicitly. The default then depends on how the cluster was formed. */
  readonly isDefaultMode: boolean;
  readonly state: BalancerState;
  /** What some or all moves are waiting for, as a phrase such as "broker 3 to return". Undefined if they wait for nothing. */
  readonly waitingFor: string | undefined;
  readonly blocked: readonly BlockedMoves[];
  /** The number of partitions whose placement an operator chose. */
  readonly pinnedPartitions: number;
  /** The capacity of each broker, sorted by id. */
  readonly brokers: readonly BrokerCapacity[];
}
