/** An administrator is a principal that has `alter` on the cluster, and so can change users and ACLs. */
import { type Acl, CLUSTER_NAME } from './acl.ts';
import { Authorizer, type AuthorizerSettings } from './authorizer.ts';

/** Returns a test of whether a principal is an administrator when it calls from `host`. */
export function administratorTest(settings: AuthorizerSettings, acls: Iterable<Acl>, host: string): (principal: string) => boolean {
  const ofCluster = [...acls].filter(({ resourceType }) => resourceType === 'cluster');
  const authorizer = new Authorizer(settings, ofCluster);
  const right = { host, operation: 'alter', resourceType: 'cluster', resourceName: CLUSTER_NAME } as const;
  return (principal) => authorizer.decide({ ...right, principal }).allowed;
}
