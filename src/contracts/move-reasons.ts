/** The reasons for which the balancer moves replicas (ADR 54). The controller, the SDK and the console share them. */

/**
 * The reasons for a move, most urgent first. The metadata stores a reason as its position in this list, so a new one must be added at the
 * end.
 */
export const moveReasons = ['lost-replica', 'decommission', 'spread', 'full-disk', 'leader-rack', 'disk-usage', 'replica-count'] as const;

/** Why the balancer moves a replica. */
export type MoveReason = (typeof moveReasons)[number];

const moveReasonTexts: Readonly<Record<MoveReason, string>> = {
  'lost-replica': 'restores a lost replica',
  decommission: 'empties a broker that leaves',
  spread: 'spreads over racks and machines',
  'full-disk': 'relieves a full disk',
  'leader-rack': "reaches the topic's leader racks",
  'disk-usage': 'evens out disk usage',
  'replica-count': 'evens out replica counts',
};

/** A move in progress. `replicas` are the present brokers, and `target` the new ones. */
interface OngoingMove {
  readonly replicas: readonly number[];
  readonly target: readonly number[];
  readonly reason?: MoveReason | undefined;
}

/** Explains to an operator why a partition is moving. A reason from a newer release is shown as it is. */
export function describeMove({ replicas, target, reason }: OngoingMove): string {
  if (reason !== undefined) return moveReasonTexts[reason] ?? reason;
  if (replicas.length !== target.length || target.some((brokerId) => !replicas.includes(brokerId))) return 'was requested';
  return replicas.join() === target.join() ? 'ends a cancelled move' : 'changes the preferred leader';
}

/**
 * Whether a move only improves a cluster that is already safe. Such a move is copied slowly, so that producers do not notice it. All other
 * moves are copied as fast as the broker's limits for catching up allow.
 */
export function isBackgroundMove(reason: MoveReason | undefined): boolean {
  return reason === 'leader-rack' || reason === 'disk-usage' || reason === 'replica-count';
}
