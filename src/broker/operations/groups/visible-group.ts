/** A described group without the topics that the caller may not describe. */

import type { Group } from '../../../coordinator/group/state/image.ts';
import { type PartitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../context.ts';
import type { DescribedMember } from './described-member.ts';

/** A group and its members, without the topics that the caller may not describe. */
export interface VisibleGroup {
  readonly group: Group;
  readonly members: readonly DescribedMember[];
  /** True if assignments were omitted because the caller may not describe their topics. */
  readonly hidesAssignments?: boolean;
  /** True if offsets were omitted for that reason. */
  readonly hidesOffsets?: boolean;
}

export function visibleGroup({ authorizer, metadata }: BrokerContext, caller: Caller, { group, members }: VisibleGroup): VisibleGroup {
  if (!authorizer.isEnforced) return { group, members };
  const maySee = (name: string | undefined) => name === undefined || authorizer.allows(caller, 'describe-topic', name);
  const isVisible = (key: PartitionKey) => maySee(metadata.image.topics.get(topicOf(key))?.name);
  const visibleMember = ({ member, assigned, revoked, ...rest }: DescribedMember): DescribedMember => ({
    ...rest,
    assigned: assigned.filter(isVisible),
    revoked: revoked.filter(isVisible),
    member: {
      ...member,
      subscription: { ...member.subscription, topics: member.subscription.topics.filter(maySee) },
      target: new Set([...member.target].filter(isVisible)),
      held: new Map([...member.held].filter(([key]) => isVisible(key))),
    },
  });
  return {
    group: { ...group, offsets: PersistentMap.from([...group.offsets].filter(([key]) => isVisible(key))) },
    members: members.map(visibleMember),
    hidesOffsets: ![...group.offsets.keys()].every(isVisible),
    hidesAssignments: members.some(({ member, assigned }) => ![...member.target, ...assigned].every(isVisible)),
  };
}
