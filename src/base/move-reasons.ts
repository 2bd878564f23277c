/** The reasons for which the balancer moves replicas (docs/adr/0054). The controller, the SDK and the console share them. */

/** Most urgent first. The metadata stores a reason as its position in this list, so a new one must be added at the end. */
export const moveReasons = ['lost-replica', 'decommission', 'spread', 'full-disk', 'leader-rack', 'disk-usage', 'replica-count'] as const;

/** Why the balancer moves a replica. */
export type MoveReason = (typeof moveReasons)[number];

/** Explains each reason to an operator. `requested` stands for a move that the balancer did not start. */
export const moveReasonTexts: Readonly<Record<MoveReason | 'requested', string>> = {
  'lost-replica': 'restores a lost replica',
  decommission: 'empties a broker that leaves',
  spread: 'spreads over racks and machines',
  'full-disk': 'relieves a full disk',
  'leader-rack': "reaches the topic's leader racks",
  'disk-usage': 'evens out disk usage',
  'replica-count': 'evens out replica counts',
  requested: 'was requested',
};

/**
 * Whether a move only improves a cluster that is already safe. Such a move is copied slowly, so that producers do not notice it. All other
 * moves are copied as fast as the broker's limits for catching up allow.
 */
export function isBackgroundMove(reason: MoveReason | undefined): boolean {
  return reason === 'leader-rack' || reason === 'disk-usage' || reason === 'replica-count';
}
