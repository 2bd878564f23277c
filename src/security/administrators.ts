/** An administrator is a principal that has `alter` on the cluster, and so can change users and ACLs. */
import { type Acl, CLUSTER_NAME } from './acl.ts';
import { Authorizer, type AuthorizerSettings } from './authorizer.ts';
import { groupsOf, type KnownGroups } from './groups.ts';

/** Returns a test of whether a principal is an administrator when it calls from `host`, with a token that claims these groups. */
export function administratorTest(
  settings: AuthorizerSettings,
  security: KnownGroups & { readonly acls: ReadonlyMap<string, Acl> },
  host: string,
): (principal: string, claimed?: readonly string[]) => boolean {
  const ofCluster = [...security.acls.values()].filter(({ resourceType }) => resourceType === 'cluster');
  const authorizer = new Authorizer(settings, ofCluster);
  const right = { host, operation: 'alter', resourceType: 'cluster', resourceName: CLUSTER_NAME } as const;
  return (principal, claimed = []) =>
    authorizer.decide({ ...right, principal, groups: [...groupsOf(security, { principal }), ...claimed] }).allowed;
}
