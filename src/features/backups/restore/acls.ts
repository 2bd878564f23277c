/** Keeps a topic that is restored under another name from being readable by those who may not read the original. */
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import type { StoredAcl } from '../../../security/acl.ts';
import { selectsAcl } from '../../../security/acl-filter.ts';
import { isGroup } from '../../../security/groups.ts';

/**
 * Returns the records that give the name `to` the denials that apply to `from`. If no rule applies to `to` yet, it gets the other rules
 * too, because `allow.everyone.if.no.acl.found` would open it to all.
 */
export function renamedAclRecords({ acls }: SecurityImage, from: string, to: string): MetadataRecord[] {
  const appliesTo = (resourceName: string, acl: StoredAcl) =>
    selectsAcl({ resourceType: 'topic', resourceName, patternType: 'match' }, acl);
  const inEffect = [...acls.values()].filter(({ principal, isConfirmed }) => isConfirmed || !isGroup(principal));
  const hasRules = inEffect.some((acl) => appliesTo(to, acl));
  const missing = inEffect.filter((acl) => appliesTo(from, acl) && !appliesTo(to, acl) && (acl.permission === 'deny' || !hasRules));
  return missing.map(({ principal, host, operation, permission }) => ({
    type: isGroup(principal) ? 'addGroupAcl' : 'addAcl',
    acl: { resourceType: 'topic', resourceName: to, patternType: 'literal', principal, host, operation, permission },
  }));
}
