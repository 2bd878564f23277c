/** Reports where this cluster's access rights still differ from the source cluster's, after a link has copied the ACLs that it can. */
import { isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { MAX_TOTALS } from '../../../controller/security.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { type Acl, aclKey } from '../../../security/acl.ts';
import { aclText } from '../../../security/acl-problems.ts';
import { administratorTest } from '../../../security/administrators.ts';
import { isGroup } from '../../../security/groups.ts';
import { PrefixTree } from '../../../security/prefix-tree.ts';
import { principalName } from '../../../security/principal.ts';
import { type AclPlan, coversName, EVERYBODY, overlap } from './acl-plan.ts';
import { topicsOf } from './context.ts';
import { finding, findingAbout } from './findings.ts';
import type { SourceRights } from './source-rights.ts';
import type { SyncRound } from './sync.ts';

/**
 * The most pairs of a DENY that is not copied and an ALLOW that are checked for an overlap. If there are more, every such DENY is reported
 * without the check.
 */
const MAX_COMPARISONS = 1_000_000;

const isDenial = ({ permission }: Acl) => permission === 'deny';
const isAllowance = ({ permission }: Acl) => permission === 'allow';

/** Returns all findings about a link's ACLs. `image` must be the one from which the plan was made. */
export function aclFindings(round: SyncRound, image: MetadataImage, rights: SourceRights, plan: AclPlan): LinkFinding[] {
  return [
    ...reportOmissions(round, plan),
    ...reportSecuritySettings(round, plan),
    ...reportOwnTopics(round, image, plan),
    ...reportOwnRules(round, image, rights, plan),
    ...reportUserGroups(image, rights, plan),
  ];
}

/** Builds one finding about the ACLs. In a promotion of some topics, it ignores ACLs on other topics, so that they do not block it. */
function findingAboutAcls(
  { only }: SyncRound,
  acls: readonly Acl[],
  severity: LinkFinding['severity'],
  kind: string,
  message: string,
): LinkFinding[] {
  const names = only && [...only];
  const matters = (acl: Acl) => names === undefined || acl.resourceType !== 'topic' || names.some((name) => coversName(acl, name));
  return findingAbout(acls.filter(matters).map(aclText), severity, kind, message);
}

function reportOmissions(round: SyncRound, { omitted: { filtered, privileged, refused, withheld, full }, copied }: AclPlan): LinkFinding[] {
  const denials = filtered.filter(isDenial);
  const allowances = copied.filter(isAllowance);
  const isCheap = denials.length * allowances.length <= MAX_COMPARISONS;
  const lifted = isCheap ? denials.filter((denial) => allowances.some((acl) => overlap(denial, acl))) : denials;
  const invalid = 'Flotilla does not take these rules. It needs User:NAME or Group:NAME, and an IP address, a range or * as the host.';
  const fix = `${invalid} Correct or delete them at the source.`;
  const unsafe =
    'These rules are not copied, because a DENY that limits them is not, or because a first rule on the cluster could lock its administrators out. Add those that you need with flotilla acl add.';
  const own =
    'A link does not copy the rules that administer or deny the cluster, or those on workers, connectors and tokens. Add those that you need with flotilla acl add.';
  const more = 'These rules are not copied, but some that they limit are. So their users may do more here than at the source.';
  return [
    ...findingAboutAcls(round, refused.filter(isDenial), 'error', 'acls-refused', fix),
    ...findingAboutAcls(round, refused.filter(isAllowance), 'warning', 'acls-refused', invalid),
    ...findingAboutAcls(
      round,
      full,
      'error',
      'too-many-acls',
      `A cluster can have at most ${MAX_TOTALS.acls} ACLs. Remove some, or set acl.filters.`,
    ),
    ...findingAboutAcls(round, withheld, 'warning', 'acls-withheld', unsafe),
    ...findingAboutAcls(round, privileged, 'warning', 'acls-privileged', own),
    ...findingAboutAcls(round, lifted, 'warning', 'denials-left-out', more),
  ];
}

function reportSecuritySettings({ context }: SyncRound, { copied }: AclPlan): LinkFinding[] {
  const { hasAuthorizer, allowsWithoutAcl, superUsers } = context.broker.config.security;
  const unenforced = "This cluster has no authorizer, so the source's ACLs are stored but not enforced. Set authorizer.class.name.";
  if (!hasAuthorizer) return [finding('warning', 'no-authorizer', unenforced)];
  const open =
    'allow.everyone.if.no.acl.found is on here. Everybody may use what no rule names, and a copied rule ends that for what it names. Check that the source does the same.';
  const raised = copied.map(({ principal }) => principal).filter((principal) => superUsers.has(principal));
  return [
    ...(allowsWithoutAcl ? [finding('warning', 'allows-everyone', open)] : []),
    ...findingAbout(raised, 'warning', 'super-users', 'The source has rules for these users, but here they are in super.users.'),
  ];
}

function reportOwnTopics({ link }: SyncRound, image: MetadataImage, { copied }: AclPlan): LinkFinding[] {
  const mirrors = new Set(topicsOf(image, link).map(({ name }) => name));
  const own = [...image.topicIds.keys()].filter((name) => !mirrors.has(name) && !isInternal(name) && !isWorkersOwn(name));
  const message = "The source's rules also apply to these topics of this cluster's own. Set acl.filters if they should not.";
  return findingAbout(own.filter(namedBy(copied)), 'warning', 'acls-reach-own-topics', message);
}

function reportOwnRules(round: SyncRound, image: MetadataImage, rights: SourceRights, { copied }: AclPlan): LinkFinding[] {
  const { context, link } = round;
  const isAdministrator = administratorTest({ ...context.broker.config.security, allowsWithoutAcl: false }, image.security, '');
  const mirrors = topicsOf(image, link);
  const keys = new Set(rights.acls.map(aclKey));
  const principals = new Set(rights.acls.map(({ principal }) => principal));
  // After a reversal, check all of this cluster's own rules. The new source may have copied any of them while it was the mirror, and
  // revoked it since.
  const isReversed = mirrors.some(({ mirror }) => mirror.isReversed && mirror.promotion === undefined);
  const names = new Set(mirrors.filter(({ mirror }) => mirror.promotion === undefined).map(({ name }) => name));
  const reachesMirror = (acl: Acl) => names.has(acl.resourceName) || (isBroad(acl) && [...names].some((name) => coversName(acl, name)));
  const extra = [...(rights.followsUs ? [] : image.security.acls)].flatMap(([key, acl]) => {
    if (acl.link === link.name || keys.has(key) || !isAllowance(acl) || acl.resourceType !== 'topic') return [];
    const isOfSource = isReversed || acl.principal === EVERYBODY || principals.has(acl.principal);
    return isOfSource && !isAdministrator(acl.principal) && reachesMirror(acl) ? [acl] : [];
  });
  const wide = copied.filter((acl) => isDenial(acl) && (acl.principal === EVERYBODY || isAdministrator(acl.principal)));
  const denies =
    'These rules deny everybody, or an administrator of this cluster. If one only closes the source, delete it there before the promotion.';
  return [
    ...findingAboutAcls(
      round,
      extra,
      'warning',
      'acls-only-here',
      'These rules open mirrors, and the source lacks them. The link does not remove them.',
    ),
    ...findingAboutAcls(round, wide, 'warning', 'wide-denials', denies),
  ];
}

function reportUserGroups({ security }: MetadataImage, { members }: SourceRights, { copied }: AclPlan): LinkFinding[] {
  const here = new Map<string, Set<string>>();
  for (const [user, groups] of security.memberships) for (const group of groups) here.getOrInsertComputed(group, () => new Set()).add(user);
  const differs = (group: string) => {
    const ours = here.get(group) ?? new Set();
    const theirs = members?.get(group) ?? [];
    return members === undefined ? ours.size === 0 : ours.size !== theirs.length || theirs.some((user) => !ours.has(user));
  };
  const named = new Set(copied.filter(({ principal }) => isGroup(principal)).map(({ principal }) => principalName(principal)));
  const message = 'Copied rules name these groups of users, whose members are not copied. Give them the same with flotilla user group.';
  return findingAbout([...named].filter(differs), 'warning', 'user-groups', message);
}

function isBroad({ patternType, resourceName }: Acl): boolean {
  return patternType === 'prefixed' || resourceName === '*';
}

/** Returns a test of whether any of the rules names a topic. */
function namedBy(acls: readonly Acl[]): (topic: string) => boolean {
  const literal = new Set<string>();
  const prefixed = new PrefixTree<true>();
  for (const { resourceType, patternType, resourceName } of acls) {
    if (resourceType !== 'topic') continue;
    if (patternType === 'prefixed') prefixed.update(resourceName, () => true);
    else literal.add(resourceName);
  }
  return (topic) => {
    const found: true[] = [];
    prefixed.collect(topic, found);
    return found.length > 0 || literal.has(topic) || literal.has('*');
  };
}
