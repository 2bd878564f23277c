import { FlotillaError } from '../../../base/errors.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import { orRefusal } from '../../../broker/operations/security/change.ts';
import { MAX_TOTALS } from '../../../controller/security.ts';
import { checkSecurityRecord } from '../../../controller/security-policy.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../metadata/links.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import { type Acl, type AclOperation, aclKey, type ResourceType, type StoredAcl } from '../../../security/acl.ts';
import { aclText } from '../../../security/acl-problems.ts';
import { isGroup } from '../../../security/groups.ts';
import { isReserved } from '../../../security/reserved-names.ts';

export const EVERYBODY = 'User:*';
const COPIED_TYPES: readonly ResourceType[] = ['topic', 'group', 'transactional-id', 'cluster'];
/** The operations on the cluster resource that applications need. All others are administrative, and are not copied. */
const CLIENT_OPERATIONS: readonly AclOperation[] = ['create', 'describe', 'describe-configs', 'idempotent-write'];

/** A metadata record that adds an ACL copied by a link, or removes one. */
export type AclChange = Extract<SecurityRecord, { readonly type: 'addCopiedAcl' | 'removeAcl' }>;

/**
 * Why a rule of the source is not copied:
 * - `filtered`: by acl.filters, or because it names a topic that is promoted or is this cluster's own.
 * - `privileged`: it concerns the administration of the cluster, its workers or its tokens.
 * - `refused`: this cluster does not take it.
 * - `withheld`: it allows what a rule that cannot be copied denies, or its addition would lock the administrators out.
 * - `full`: this cluster has as many ACLs as it can.
 */
export type OmissionReason = 'filtered' | 'privileged' | 'refused' | 'withheld' | 'full';

/** What a link must change so that this cluster has the source's ACLs, and which of those ACLs it leaves out. */
export interface AclPlan {
  /** The additions and removals, ordered so that no intermediate state allows more than the state before or after them does. */
  readonly changes: readonly AclChange[];
  /** The ACLs that belong to the link after the changes. */
  readonly copied: readonly Acl[];
  readonly omitted: Readonly<Record<OmissionReason, readonly Acl[]>>;
}

/** The state of this cluster for which a link's ACLs are planned. */
export interface AclPlanInput {
  readonly image: MetadataImage;
  readonly link: LinkImage;
  /** True unless allow.everyone.if.no.acl.found is known to be off. */
  readonly mayAllowWithoutAcl: boolean;
}

export function planAcls(input: AclPlanInput, source: readonly Acl[]): AclPlan {
  const { image, link } = input;
  const { acls } = image.security;
  const omitted: Record<OmissionReason, Acl[]> = { filtered: [], privileged: [], refused: [], withheld: [], full: [] };
  const wanted = new Map<string, Acl>();
  const isClusterOpen = wouldCloseCluster(input);
  const isSelected = linkSettingsOf(link).acls;
  const isOthers = (acl: Acl) => {
    const stored = acls.get(aclKey(acl));
    return stored !== undefined && stored.link !== link.name;
  };
  for (const rule of source.filter((acl) => !isOthers(acl))) {
    if (!isSelected(rule) || namesOtherTopic(input, rule)) omitted.filtered.push(rule);
    else if (isRefused(rule)) omitted.refused.push(rule);
    else {
      const parts = clientPartsOf(rule);
      if (parts[0] !== rule) omitted.privileged.push(rule);
      for (const acl of parts) if (!isOthers(acl)) wanted.set(aclKey(acl), acl);
    }
  }
  const denials = [...omitted.refused, ...omitted.privileged].filter(({ permission }) => permission === 'deny');
  for (const [key, acl] of wanted) {
    const isUnsafe = acl.permission === 'allow' && denials.some((denial) => overlap(denial, acl));
    if (!isUnsafe && !(isClusterOpen && acl.resourceType === 'cluster')) continue;
    omitted.withheld.push(acl);
    wanted.delete(key);
  }
  const additions = denialsFirst([...wanted].filter(([key]) => !acls.has(key)).map(([, acl]) => acl));
  omitted.full = additions.splice(Math.max(0, MAX_TOTALS.acls - acls.size));
  const gone = [...acls].filter(([key, acl]) => acl.link === link.name && !wanted.has(key) && !namesPromotedTopic(image, link, acl));
  const removals = denialsFirst(gone.map(([, { link: _link, isConfirmed: _isConfirmed, ...acl }]) => acl)).reverse();
  const changes = [
    ...additions.map((acl): AclChange => ({ type: 'addCopiedAcl', acl, link: link.name })),
    ...removals.map((acl): AclChange => ({ type: 'removeAcl', acl })),
  ];
  return { changes, copied: [...wanted.values()], omitted };
}

/**
 * Whether copying a first ACL on the cluster resource could lock users out. With allow.everyone.if.no.acl.found, that ACL would end the
 * access of everybody whom it does not name.
 */
export function wouldCloseCluster({ image, mayAllowWithoutAcl }: AclPlanInput): boolean {
  const isOwn = ({ resourceType, link }: StoredAcl) => resourceType === 'cluster' && link === undefined;
  return mayAllowWithoutAcl && ![...image.security.acls.values()].some(isOwn);
}

/** Returns the link that would copy the ACL again if it were deleted here, or undefined if there is none. */
export function linkThatKeeps(image: MetadataImage, acl: StoredAcl): LinkImage | undefined {
  const link = acl.link === undefined ? undefined : image.links?.get(acl.link);
  if (link === undefined || link.isSwitched || namesPromotedTopic(image, link, acl)) return undefined;
  const { isPaused, copiesAcls } = linkSettingsOf(link);
  return copiesAcls && !isPaused ? link : undefined;
}

/** Whether some request could match both rules. Hosts are not compared, and any user may be in a group. */
export function overlap(denial: Acl, allowance: Acl): boolean {
  const isWide = ({ principal }: Acl) => principal === EVERYBODY || isGroup(principal);
  const sharesName = coversName(denial, allowance.resourceName) || coversName(allowance, denial.resourceName);
  // A DENY of a describe operation overlaps with any ALLOW, because most operations imply the right to describe.
  const isImplied = denial.operation.startsWith('describe') && allowance.resourceType !== 'cluster';
  const sharesOperation =
    denial.operation === allowance.operation || denial.operation === 'all' || allowance.operation === 'all' || isImplied;
  // A wildcard or prefix rule does not apply to reserved names, so it cannot overlap with a rule on one.
  if (denial.resourceType !== allowance.resourceType || isReserved(denial) !== isReserved(allowance)) return false;
  return sharesName && sharesOperation && (denial.principal === allowance.principal || isWide(denial) || isWide(allowance));
}

export function coversName({ resourceName, patternType }: Acl, name: string): boolean {
  return patternType === 'prefixed' ? name.startsWith(resourceName) : resourceName === name || resourceName === '*';
}

/** Returns the parts of an ACL that are safe to copy. A DENY on the cluster is never copied, because it could hit an administrator. */
function clientPartsOf(acl: Acl): Acl[] {
  if (!COPIED_TYPES.includes(acl.resourceType) || isReserved(acl)) return [];
  if (acl.resourceType !== 'cluster') return [acl];
  if (acl.permission === 'deny') return [];
  if (acl.operation === 'all') return CLIENT_OPERATIONS.map((operation) => ({ ...acl, operation }));
  return CLIENT_OPERATIONS.includes(acl.operation) ? [acl] : [];
}

function isRefused(acl: Acl): boolean {
  return orRefusal(() => checkSecurityRecord({ type: 'addCopiedAcl', acl, link: '' })) instanceof FlotillaError;
}

/**
 * Whether the ACL is left out because it names a local topic that this link does not mirror. A DENY on a topic that was created in this
 * cluster is still copied, because a copied wildcard or prefix ALLOW may cover that topic.
 */
function namesOtherTopic({ image, link }: AclPlanInput, acl: Acl): boolean {
  const topic = topicNamedBy(image, acl);
  if (topic === undefined || (isMirroring(topic) && topic.mirror.link === link.name)) return false;
  return acl.permission === 'allow' || namesPromotedTopic(image, link, acl);
}

/**
 * Whether the ACL names a topic that was promoted from the link's source, by any link. Such ACLs no longer follow the source, since the
 * source's operator may lock or clean up the old topic.
 */
function namesPromotedTopic(image: MetadataImage, link: LinkImage, acl: Acl): boolean {
  const mirror = topicNamedBy(image, acl)?.mirror;
  return mirror?.sourceClusterId === link.sourceClusterId && mirror.promotion !== undefined;
}

function topicNamedBy(image: MetadataImage, { resourceType, patternType, resourceName }: Acl) {
  return resourceType === 'topic' && patternType === 'literal' ? imageOfTopic(image, resourceName) : undefined;
}

function denialsFirst(acls: readonly Acl[]): Acl[] {
  return acls.toSorted((a, b) => Number(a.permission === 'allow') - Number(b.permission === 'allow'));
}

/** Refuses to delete an ACL that a link copies. The link would add it again, and silently undo the revocation. */
export function checkNotCopied(image: MetadataImage, acl: StoredAcl): void {
  const link = linkThatKeeps(image, acl)?.name;
  if (link === undefined) return;
  const advice = `Delete it there, add a rule that denies it here, or run flotilla link pause ${link} first.`;
  throw new FlotillaError('INVALID_REQUEST', `The link ${link} copies the rule "${aclText(acl)}" from its source. ${advice}`);
}
