/** Groups as Kafka clients see them. */

import type { ListedGroup } from '../../broker/operations/groups/groups.ts';
import type { ShareGroup } from '../../features/queues/operations/share-groups.ts';

export type GroupType = 'classic' | 'consumer' | 'streams';

const classicStates = { empty: 'Empty', preparing: 'PreparingRebalance', completing: 'CompletingRebalance', stable: 'Stable' } as const;
const consumerStates = { empty: 'Empty', assigning: 'Assigning', reconciling: 'Reconciling', stable: 'Stable' } as const;

/**
 * Returns the group type that Kafka's clients see. Members that use Flotilla's SDK follow KIP-848, so their group has the type `consumer`.
 *
 * An empty group keeps the type of its last members. `metadataIndex` shows which that was: it is set only when the coordinator computes an
 * assignment, which it never does for a classic group.
 */
export function typeOf({ group, size, classic }: ListedGroup): GroupType {
  if (classic === undefined && group.streams !== undefined) return 'streams';
  return classic === undefined && (size > 0 || group.metadataIndex > 0) ? 'consumer' : 'classic';
}

export function stateOf({ state, size, classic, isReady }: ListedGroup): string {
  if (size > 0 && !isReady) return 'NotReady';
  return classic === undefined ? consumerStates[state] : classicStates[classic.phase];
}

export function shareStateOf({ members }: ShareGroup): string {
  return members.size === 0 ? 'Empty' : 'Stable';
}

/** Returns the group's protocol type, such as `consumer`. Empty if the group has never had a member. */
export function protocolTypeOf({ group, classic }: ListedGroup): string {
  return classic?.protocolType ?? (group.epoch === 0 ? '' : group.protocolType);
}

/** An address in Java's format, which tools expect. */
export function hostOf({ host }: { readonly host: string }): string {
  return `/${host}`;
}
