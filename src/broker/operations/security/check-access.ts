/** Answers questions about a principal's rights, for administrators and for the workers that act in its name. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { checkPrincipal } from '../../../controller/security-policy.ts';
import { type AccessDecision, type AccessRequest, CLUSTER_NAME } from '../../../security/acl.ts';
import { addressBytes, plainAddress } from '../../../security/address.ts';
import { claimedGroups, groupsOf, type HeldClaim, isGroup } from '../../../security/groups.ts';
import { createStamp, type Stamp, wasRemoved } from '../../../security/owner.ts';
import { ANONYMOUS, principalName } from '../../../security/principal.ts';
import type { Caller } from '../../access/caller.ts';
import { takesUnstoredUser } from '../../config/security.ts';
import type { BrokerContext } from '../context.ts';

/**
 * A CheckAccess request (proto/flotilla/v1/security.proto). Here `groups` has only the groups that the user's token claims, and not the
 * memberships that the cluster stores. `stamp` identifies the login with which the principal set up a connector or a similar resource.
 */
export interface AccessQuestion extends AccessRequest {
  readonly stamp?: Stamp | undefined;
}

/** The answer to CheckAccess: the decision on the right, and whether the user still exists. See proto/flotilla/v1/security.proto. */
export interface AccessAnswer extends AccessDecision {
  readonly ownerState: 'present' | 'removed' | 'unknown';
  /** An opaque value that identifies the user as of now, so that a later check can detect a removal. Empty unless `hasGrants` is true. */
  readonly stamp: string;
  /** True if ACLs on secrets, paths and cloud identities apply. That needs an authorizer. */
  readonly hasGrants: boolean;
}

/**
 * Decides whether a principal has a right. Anybody may ask about their own access from their own address.
 * @throws CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST.
 */
export function checkAccess(broker: BrokerContext, caller: Caller, question: AccessQuestion | FlotillaError): AccessAnswer {
  const { authorizer } = broker;
  const { security } = broker.metadata.image;
  if (question instanceof FlotillaError || !isOwn(broker, caller, question)) authorizer.require(caller, 'describe-acls');
  if (question instanceof FlotillaError) throw question;
  const { principal, host, operation, resourceType } = question;
  if (!isGroup(principal)) checkPrincipal(principal);
  if (host !== caller.host && addressBytes(host) === undefined)
    throw new FlotillaError('INVALID_REQUEST', `The host ${quoted(host)} is not an IP address. Use an address such as 10.0.0.7.`);
  const who = { principal, host: plainAddress(host), claim: claimOf(caller, question) };
  const resourceName = resourceType === 'cluster' ? CLUSTER_NAME : question.resourceName;
  const decision = authorizer.decideRequest({ ...who, operation, resourceType, resourceName });
  if (!authorizer.isEnforced) return { ...decision, ownerState: 'present', stamp: '', hasGrants: false };
  return {
    ...decision,
    group: decidingGroup(broker, principal, decision),
    ownerState: ownerStateOf(broker, question),
    stamp: createStamp(security, who),
    hasGrants: true,
  };
}

function claimOf(caller: Caller, { principal, stamp, groups }: AccessQuestion): HeldClaim {
  if (stamp !== undefined) return stamp.claim;
  if (groups !== undefined) return { groups, issuedMs: 0 };
  return principal === caller.principal ? caller.claim : 'newest';
}

/** Whether the question is about the caller's own principal, address and groups. A question about other groups would reveal their rules. */
function isOwn({ metadata: { image } }: BrokerContext, caller: Caller, question: AccessQuestion): boolean {
  const { principal, host } = question;
  if (principal !== caller.principal || plainAddress(host) !== caller.host) return false;
  const own = new Set(groupsOf(image.security, caller));
  return claimedGroups(image.security, { principal, claim: claimOf(caller, question) }).every((group) => own.has(group));
}

function decidingGroup({ metadata }: BrokerContext, principal: string, { acl }: AccessDecision): AccessDecision['group'] {
  if (acl === undefined || !isGroup(acl.principal) || isGroup(principal)) return undefined;
  const name = principalName(acl.principal);
  return { name, source: groupsOf(metadata.image.security, { principal }).includes(name) ? 'list' : 'claim' };
}

function ownerStateOf({ metadata, config }: BrokerContext, { principal, stamp }: AccessQuestion): AccessAnswer['ownerState'] {
  const { security } = metadata.image;
  if (wasRemoved(security, principal, stamp)) return 'removed';
  const name = principalName(principal);
  // If the stamp (the record of the owner's login) carries a claim of groups, that login used a token, or a certificate at a worker's port.
  // Such a user need not be stored in this cluster.
  if (principal === ANONYMOUS || security.users.has(name) || typeof stamp?.claim === 'object') return 'present';
  return takesUnstoredUser(config.security, name) ? 'present' : 'unknown';
}
