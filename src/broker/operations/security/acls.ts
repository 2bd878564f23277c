/** Lists, creates and deletes ACLs. This also works without an authorizer, so that operators can prepare ACLs. */
import { Cost } from '../../../base/budget.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { checkChangeCount } from '../../../controller/security.ts';
import { checkSecurityRecord } from '../../../controller/security-policy.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import type { Acl } from '../../../security/acl.ts';
import { type AclSelection, selectsAcl } from '../../../security/acl-filter.ts';
import { isGroup } from '../../../security/groups.ts';
import type { Caller } from '../../access/caller.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import type { ControllerContext } from '../decisions.ts';
import { type ChangeBatch, type CommittedChange, changeEach, type ItemOutcomes } from './change.ts';
import { denialCheck } from './denials.ts';

/**
 * Returns the ACLs that match the filter, sorted by resource. @throws CLUSTER_AUTHORIZATION_FAILED, and `filter` itself if it is an error.
 */
export function listAcls(broker: BrokerContext, caller: Caller, filter: AclSelection | FlotillaError): Acl[] {
  broker.authorizer.require(caller, 'describe-acls');
  if (filter instanceof FlotillaError) throw filter;
  const selected = [...broker.metadata.image.security.acls].filter(([, acl]) => selectsAcl(filter, acl));
  return selected.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, acl]) => acl);
}

export interface NewAcls extends ChangeBatch<Acl> {
  /** Accepts denials that deny nothing yet. */
  readonly prepare?: boolean;
}

/**
 * Adds ACLs. Adding one that already exists is not an error. If it is a rule for a user group that an earlier release stored, adding it
 * confirms it and puts it in force.
 * @throws CLUSTER_AUTHORIZATION_FAILED, and the errors of changeSecurity. Errors per item: INVALID_REQUEST.
 */
export async function createAcls(context: ControllerContext, call: Call, batch: NewAcls): Promise<CommittedChange<ItemOutcomes>> {
  context.broker.authorizer.require(call.caller, 'alter-acls');
  let checkDenial: ((acl: Acl) => void) | undefined;
  return changeEach(context, call, 'creating ACLs', batch, (acl) => {
    const record = { type: isGroup(acl.principal) ? 'addGroupAcl' : 'addAcl', acl } as const;
    // Refuse a malformed rule first, because `prepare` is no advice for it.
    checkSecurityRecord(record);
    checkDenial ??= denialCheck(context.broker);
    if (!batch.prepare) checkDenial(acl);
    return [record];
  });
}

/**
 * Deletes the ACLs that match the filters, and resolves with those that each filter selected.
 * @throws CLUSTER_AUTHORIZATION_FAILED, and the errors of changeSecurity. Errors per item: INVALID_REQUEST.
 */
export async function deleteAcls(
  context: ControllerContext,
  call: Call,
  batch: ChangeBatch<AclSelection>,
): Promise<CommittedChange<readonly (readonly Acl[] | FlotillaError)[]>> {
  context.broker.authorizer.require(call.caller, 'alter-acls');
  let select: ((filter: AclSelection) => Acl[]) | undefined;
  const { index, result } = await changeEach(context, call, 'deleting ACLs', batch, (filter, security) => {
    select ??= selectorOf(security, call);
    const selected = select(filter);
    for (const acl of selected) context.broker.late.features.value.checkAclDeletion(context.broker.metadata.image, acl);
    return selected.map((acl) => ({ type: 'removeAcl', acl }));
  });
  const aclsOf = (outcome: ItemOutcomes[number]) =>
    outcome instanceof FlotillaError ? outcome : outcome.flatMap((record) => (record.type === 'removeAcl' ? [record.acl] : []));
  return { index, result: result.map(aclsOf) };
}

/** Returns a function that applies the filters of one request and enforces the request's limits. */
function selectorOf({ acls }: SecurityImage, { budget }: Call): (filter: AclSelection) => Acl[] {
  const all = [...acls.values()];
  const byName = Map.groupBy(all, ({ resourceName }) => resourceName);
  let count = 0;
  return (filter) => {
    const { resourceName, patternType } = filter;
    const candidates = resourceName === undefined || patternType === 'match' ? all : (byName.get(resourceName) ?? []);
    budget?.charge(candidates.length * Cost.value);
    const selected = candidates.filter((acl) => selectsAcl(filter, acl));
    checkChangeCount(count + selected.length);
    count += selected.length;
    return selected;
  };
}
