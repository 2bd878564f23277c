/** Lists, creates, deletes and evaluates ACLs. This also works without an authorizer, so that operators can prepare ACLs. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { checkAclLevel } from '../../../controller/operations.ts';
import { checkChangeCount } from '../../../controller/security.ts';
import { checkPrincipal } from '../../../controller/security-policy.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { type AccessDecision, type AccessRequest, type Acl, CLUSTER_NAME } from '../../../security/acl.ts';
import { type AclSelection, selectsAcl } from '../../../security/acl-filter.ts';
import { addressBytes, plainAddress } from '../../../security/address.ts';
import type { Caller } from '../../access/caller.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import type { ControllerContext } from '../decisions.ts';
import { type Batch, type Changed, changeEach, type Outcomes } from './change.ts';

/** Limit on comparisons of a filter with an ACL per request. It keeps the event loop blocked for well under a second. */
const MAX_COMPARISONS = 5_000_000;

/** Sorted by resource. Errors: CLUSTER_AUTHORIZATION_FAILED, and `filter` itself if it is an error. */
export function listAcls(broker: BrokerContext, caller: Caller, filter: AclSelection | FlotillaError): Acl[] {
  broker.authorizer.require(caller, 'describe-acls');
  if (filter instanceof FlotillaError) throw filter;
  const selected = [...broker.metadata.image.security.acls].filter(([, acl]) => selectsAcl(filter, acl));
  return selected.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, acl]) => acl);
}

/**
 * An ACL that already exists is not an error. Errors: CLUSTER_AUTHORIZATION_FAILED, those of changeSecurity. Errors per item:
 * INVALID_REQUEST, UNSUPPORTED_VERSION.
 */
export async function createAcls(context: ControllerContext, call: Call, batch: Batch<Acl>): Promise<Changed<Outcomes>> {
  context.broker.authorizer.require(call.caller, 'alter-acls');
  return changeEach(context, call, 'creating ACLs', batch, (acl) => {
    // The controller checks this too, but one of an earlier release could not even read the request.
    checkAclLevel(context.broker.metadata.image, acl);
    return [{ type: 'addAcl', acl }];
  });
}

/**
 * Resolves with the ACLs that each filter selected. Errors: CLUSTER_AUTHORIZATION_FAILED, those of changeSecurity. Errors per item:
 * INVALID_REQUEST.
 */
export async function deleteAcls(
  context: ControllerContext,
  call: Call,
  batch: Batch<AclSelection>,
): Promise<Changed<readonly (readonly Acl[] | FlotillaError)[]>> {
  context.broker.authorizer.require(call.caller, 'alter-acls');
  let select: ((filter: AclSelection) => Acl[]) | undefined;
  const { index, result } = await changeEach(context, call, 'deleting ACLs', batch, (filter, security) => {
    select ??= selectorOf(security);
    return select(filter).map((acl) => ({ type: 'removeAcl', acl }));
  });
  const aclsOf = (outcome: Outcomes[number]) =>
    outcome instanceof FlotillaError ? outcome : outcome.flatMap((record) => (record.type === 'removeAcl' ? [record.acl] : []));
  return { index, result: result.map(aclsOf) };
}

/** Returns a function that applies the filters of one request and enforces the request's limits. */
function selectorOf({ acls }: SecurityImage): (filter: AclSelection) => Acl[] {
  const all = [...acls.values()];
  const byName = Map.groupBy(all, ({ resourceName }) => resourceName);
  let comparisons = 0;
  let count = 0;
  return (filter) => {
    const { resourceName, patternType } = filter;
    const candidates = resourceName === undefined || patternType === 'match' ? all : (byName.get(resourceName) ?? []);
    comparisons += candidates.length;
    if (comparisons > MAX_COMPARISONS) throw new FlotillaError('INVALID_REQUEST', 'The request has too many broad filters. Split it.');
    const selected = candidates.filter((acl) => selectsAcl(filter, acl));
    checkChangeCount(count + selected.length);
    count += selected.length;
    return selected;
  };
}

/** Anybody may ask about their own access from their own address. Errors: CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST. */
export function checkAccess(broker: BrokerContext, caller: Caller, requested: AccessRequest | FlotillaError): AccessDecision {
  const isOwn =
    !(requested instanceof FlotillaError) && requested.principal === caller.principal && plainAddress(requested.host) === caller.host;
  if (!isOwn) broker.authorizer.require(caller, 'describe-acls');
  if (requested instanceof FlotillaError) throw requested;
  const { principal, host, resourceType, resourceName } = requested;
  checkPrincipal(principal);
  if (host !== caller.host && addressBytes(host) === undefined)
    throw new FlotillaError('INVALID_REQUEST', `The host ${quoted(host)} is not an IP address. Use an address such as 10.0.0.7.`);
  return broker.authorizer.decideRequest({
    ...requested,
    host: plainAddress(host),
    resourceName: resourceType === 'cluster' ? CLUSTER_NAME : resourceName,
  });
}
