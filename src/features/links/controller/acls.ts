/** Copies the source's ACLs, and removes those that the source has revoked. The metadata marks the rules that are a link's. */
import type { MetadataImage } from '../../../metadata/image.ts';
import { aclKey } from '../../../security/acl.ts';
import { aclFindings } from './acl-findings.ts';
import { type AclChange, type AclPlanInput, planAcls, wouldCloseCluster } from './acl-plan.ts';
import { controllerOf } from './context.ts';
import { finding } from './findings.ts';
import { fetchSourceRights } from './source-rights.ts';
import type { LinkSync, SyncRound } from './sync.ts';

/** The most ACL changes in one metadata entry, which keeps it below 1 MiB even with the longest names. */
const CHANGES_PER_ENTRY = 500;

const NO_AUTHORIZER =
  'The source has no authorizer, so it has no ACLs to copy. This cluster enforces its own. Give the clients their rights with flotilla acl add.';

export const aclsSync: LinkSync = {
  name: 'ACLs',
  intervalMs: ({ copiesAcls, aclsIntervalMs }, { isSwitched }) => (copiesAcls && !isSwitched ? aclsIntervalMs : undefined),
  async run(round) {
    const { config, metadata } = round.context.broker;
    const rights = await fetchSourceRights(round);
    // If the source has no authorizer, keep the ACLs copied earlier. The source has not revoked them: it now allows everything.
    if (rights === undefined) return config.security.hasAuthorizer ? [finding('warning', 'source-without-acls', NO_AUTHORIZER)] : [];
    const { image } = metadata;
    const plan = planAcls(planInputOf(round, image), rights.acls);
    for (let at = 0; at < plan.changes.length && round.purpose !== 'check'; at += CHANGES_PER_ENTRY)
      await commit(round, plan.changes.slice(at, at + CHANGES_PER_ENTRY));
    return aclFindings(round, image, rights, plan);
  },
};

/**
 * Gathers what is needed to decide which of the source's ACLs to copy. A dedicated controller may lack the brokers' settings, so it assumes
 * that allow.everyone.if.no.acl.found is on.
 */
export function planInputOf({ context, link }: SyncRound, image: MetadataImage): AclPlanInput {
  const { security, roles } = context.broker.config;
  return { image, link, mayAllowWithoutAcl: security.allowsWithoutAcl || !roles.broker };
}

/** Commits and audits those changes that still apply. An administrator may have changed the link or the ACLs since the plan was made. */
async function commit(round: SyncRound, changes: readonly AclChange[]): Promise<void> {
  const { context, link, signal } = round;
  let made: readonly AclChange[] = [];
  await controllerOf(context).commit((image) => {
    const newest = image.links?.get(link.name);
    const isClusterOpen = wouldCloseCluster(planInputOf(round, image));
    const isDue = ({ type, acl }: AclChange) => {
      const stored = image.security.acls.get(aclKey(acl));
      if (type === 'removeAcl') return stored?.link === link.name;
      return stored === undefined && !(isClusterOpen && acl.resourceType === 'cluster');
    };
    made = newest?.configs === link.configs && !newest.isSwitched ? changes.filter(isDue) : [];
    return made;
  }, signal);
  const caller = { principal: `Link:${link.name}`, host: '', clientId: '', listener: '' };
  for (const { type, acl } of made)
    context.broker.audit.changed(caller, type === 'removeAcl' ? 'acl-deleted' : 'acl-created', { acl, link: link.name });
}
