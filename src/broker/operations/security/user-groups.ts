/** Lists the groups of users, and changes their lists of members. A group exists while it has members. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { Caller } from '../../access/caller.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import type { ControllerContext } from '../decisions.ts';
import { type CommittedChange, changeEach, type ItemOutcomes } from './change.ts';

export interface UserGroup {
  readonly name: string;
  readonly members: string[];
  /** The users whose newest token claims the group. */
  readonly claimedBy: string[];
}

export interface MemberChange {
  readonly name: string;
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

/** Lists the groups and their members, all sorted by name. @throws CLUSTER_AUTHORIZATION_FAILED. */
export function listUserGroups({ authorizer, metadata }: BrokerContext, caller: Caller): UserGroup[] {
  authorizer.require(caller, 'describe-users');
  const { memberships, claims } = metadata.image.security;
  const found = new Map<string, UserGroup>();
  const named = (name: string) => {
    const group = found.get(name) ?? { name, members: [], claimedBy: [] };
    found.set(name, group);
    return group;
  };
  for (const [user, groups] of byName(memberships)) for (const name of groups) named(name).members.push(user);
  for (const [user, { groups }] of byName(claims)) for (const name of groups) named(name).claimedBy.push(user);
  return byName(found).map(([, group]) => group);
}

/**
 * Adds and removes members of a group.
 * @throws CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST, and the errors of changeSecurity.
 */
export async function alterUserGroup(context: ControllerContext, call: Call, change: MemberChange): Promise<CommittedChange<ItemOutcomes>> {
  context.broker.authorizer.require(call.caller, 'alter-users');
  const added = new Set(change.add);
  const both = change.remove.find((user) => added.has(user));
  if (both !== undefined) throw new FlotillaError('INVALID_REQUEST', `The request both adds and removes ${quoted(both)}. Name it once.`);
  return changeEach(context, call, 'changing a group of users', { items: [...added, ...change.remove], allOrNothing: true }, (user) => [
    { type: 'setMember', group: change.name, user, isMember: added.has(user) },
  ]);
}

function byName<V>(map: ReadonlyMap<string, V>): [string, V][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
