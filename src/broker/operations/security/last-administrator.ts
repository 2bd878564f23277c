/** Keeps the last administrator from locking everybody out. An administrator can log in and has `alter` on the cluster. */
import { FlotillaError } from '../../../base/errors.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { applySecurityRecord } from '../../../metadata/security-apply.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import { CLUSTER_NAME } from '../../../security/acl.ts';
import { Authorizer } from '../../../security/authorizer.ts';
import { ANONYMOUS, principalName, userPrincipal } from '../../../security/principal.ts';
import type { Caller } from '../../access/caller.ts';
import type { SecurityConfig } from '../../config/security.ts';

/**
 * Returns the stored user that the cluster then depends on, if there is one. The controller must check that it still exists, because two
 * administrators may remove each other at once.
 *
 * Apart from the caller, only users with a password count. Nothing shows that anybody holds a token or a certificate for another name.
 * Errors: INVALID_REQUEST.
 */
export function remainingAdministrator(
  config: SecurityConfig,
  caller: Caller,
  before: SecurityImage,
  changes: readonly SecurityRecord[],
): string[] {
  if (!config.protectsLastAdministrator || !changes.some(mayLockOut)) return [];
  const after = changes.reduce(applySecurityRecord, before);
  const ofCluster = [...after.acls.values()].filter(({ resourceType }) => resourceType === 'cluster');
  const authorizer = new Authorizer(config, ofCluster);
  const right = { host: caller.host, operation: 'alter', resourceType: 'cluster', resourceName: CLUSTER_NAME } as const;
  const mayAlter = (principal: string) => !config.hasAuthorizer || authorizer.decide({ ...right, principal }).allowed;
  const [had, have] = [passwordUsers(config, before), passwordUsers(config, after)];
  const own = principalName(caller.principal);
  if ((caller.principal === ANONYMOUS || !had.has(own)) && mayAlter(caller.principal)) return [];
  const remaining = [...(have.has(own) ? [own] : []), ...have].find((name) => mayAlter(userPrincipal(name)));
  if (remaining !== undefined) return before.users.has(remaining) ? [remaining] : [];
  throw new FlotillaError(
    'INVALID_REQUEST',
    `${caller.principal} is the last known administrator, and could not alter the cluster after this change. Make the change as another administrator. To do it on purpose, run \`flotilla config set cluster flotilla.protect.last.administrator=false\` first.`,
  );
}

/** Even an ALLOW can lock out, because it ends `allow.everyone.if.no.acl.found` for its resource. */
function mayLockOut(change: SecurityRecord): boolean {
  return change.type === 'removeCredential' || ('acl' in change && change.acl.resourceType === 'cluster');
}

/** The names that have a password which some listener accepts. */
function passwordUsers({ listeners }: SecurityConfig, { users }: SecurityImage): ReadonlySet<string> {
  const all = [...listeners.values()].flatMap(({ sasl }) => sasl ?? []);
  const mechanisms = new Set(all.flatMap((sasl) => sasl.mechanisms));
  const stored = [...users].filter(([, credentials]) =>
    credentials.some((each) => mechanisms.has('PLAIN') || mechanisms.has(each.mechanism)),
  );
  return new Set([...all.flatMap(({ plainUsers }) => [...plainUsers.keys()]), ...stored.map(([name]) => name)]);
}
