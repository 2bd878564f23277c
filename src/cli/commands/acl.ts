/** `flotilla acl`: manages ACLs, and checks a user's rights. */

import { printable } from '../../base/format-value.ts';
import { membershipText, principalOf, UNCONFIRMED_RULE } from '../../base/principal-text.ts';
import type { AccessDecision, Acl, AclFilter, Admin, ListedAcl } from '../../client/index.ts';
import { groupPrincipal, isGroup } from '../../security/groups.ts';
import { ANONYMOUS, principalName } from '../../security/principal.ts';
import { type AclWords, aclsOf, aclText, assertMeaningful, parseOperation, parseResource, resourceText } from '../access/acl-words.ts';
import { Exit, Failure, UsageError } from '../failures.ts';
import { count } from '../output/format.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';
import { groupNameOf } from './user-group.ts';

const NO_AUTHORIZER = 'the brokers have no authorizer (authorizer.class.name), so everything is allowed';

export async function listAcls(session: Session, resource: string | undefined, { forUser }: { readonly forUser?: string }): Promise<void> {
  const filter = resource === undefined ? {} : filterOf(resource);
  await using client = await session.connect();
  const all = await client.admin.acls.list(filter, session.call);
  const principals = forUser === undefined ? undefined : await fetchPrincipals(session, client.admin, forUser, all);
  const acls = all.filter(({ principal }) => principals?.includes(principal) ?? true);
  if (session.json) return void (await session.out.json(acls));
  if (acls.length > 0) await session.out.line(aclTable(session, acls));
  else session.note(resource === undefined && forUser === undefined ? 'There are no ACLs.' : 'There are no such ACLs.');
  noteProblems(session, acls);
  await noteIfUnused(session, client.admin);
}

/**
 * Returns the principals whose ACLs apply to a user: the user, the wildcard and the user's groups. It asks the cluster for the groups only
 * if some valid ACL names a group.
 */
async function fetchPrincipals(session: Session, admin: Admin, user: string, acls: readonly ListedAcl[]): Promise<string[]> {
  const own = principalOf(user);
  const hasGroups = !isGroup(own) && acls.some(({ principal, problem }) => isGroup(principal) && problem === undefined);
  const groups = hasGroups ? await admin.users.listGroups(session.call) : [];
  const joined = groups.filter(({ members, claimedBy }) => [...members, ...claimedBy].includes(principalName(own)));
  return [user, own, principalOf('*'), ...joined.map(({ name }) => groupPrincipal(name))];
}

function noteProblems(session: Session, acls: readonly ListedAcl[]): void {
  for (const acl of acls)
    if (acl.problem !== undefined) session.note(`The rule "${aclText(acl)}" seems to have no effect. ${printable(acl.problem)}`);
}

/** `topic:*` lists the rules of all topics, a prefix the rules with that prefix, and a name every rule that applies to it. */
function filterOf(text: string): AclFilter {
  const resource = parseResource(text);
  if (resource.resourceName === '*') return { resourceType: resource.resourceType };
  return resource.patternType === 'prefixed' ? resource : { ...resource, patternType: 'match' };
}

export async function addAcls(session: Session, words: AclWords & { readonly prepare?: boolean }): Promise<void> {
  const acls = aclsOf(words);
  for (const acl of acls) assertMeaningful(acl);
  await using client = await session.connect();
  await client.admin.acls.create(acls, { ...session.call, prepare: words.prepare });
  if (session.json) return void (await session.out.json({ added: acls }));
  await session.out.line(`Added ${count(acls.length, 'rule')}:\n${aclTable(session, acls)}`);
  if (/consumer/i.test(words.operations) && !words.deny && !acls.some(({ resourceType }) => resourceType === 'group')) {
    session.note('A consumer in a group also needs that group: add group:NAME.');
  }
  const stored = await client.admin.acls.list({ principal: acls[0]?.principal }, session.call).catch(() => []);
  noteProblems(session, stored);
  await noteDenials(session, client.admin, acls);
  await noteIfUnused(session, client.admin);
}

/**
 * Warns if a deny rule overrides a new grant on a single resource. Grants on a prefix or a wildcard are not checked, because it is normal
 * to deny some of their resources as an exception. Errors are ignored.
 */
async function noteDenials(session: Session, admin: Admin, added: readonly Acl[]): Promise<void> {
  for (const grant of added) {
    const { principal, permission, operation, resourceType, resourceName, patternType } = grant;
    if (permission === 'deny' || patternType !== 'literal' || resourceName === '*') continue;
    const decision = await admin.acls.check({ principal, operation, resourceType, resourceName }, session.call).catch(() => undefined);
    if (decision?.acl?.permission === 'deny') session.note(`The rule "${aclText(decision.acl)}" overrides "${aclText(grant)}".`);
  }
}

export async function removeAcls(session: Session, words: AclWords): Promise<void> {
  const acls = aclsOf(words);
  await using client = await session.connect();
  // Pass the user exactly as it was written, so that a stored rule with a malformed principal can be removed too.
  const removed = await client.admin.acls.delete(
    acls.map((acl) => ({ ...acl, principal: words.user })),
    session.call,
  );
  if (removed.length === 0) {
    throw new Failure('There is no such rule. The operation, --deny and --host must be as `flotilla acl list` shows them.');
  }
  if (session.json) return void (await session.out.json({ removed }));
  await session.out.line(`Removed ${count(removed.length, 'rule')}:\n${aclTable(session, removed)}`);
  if (removed.length < acls.length) session.note(`${count(acls.length - removed.length, 'rule')} did not exist.`);
}

export async function confirmAcls(session: Session, group: string): Promise<void> {
  const principal = groupPrincipal(groupNameOf(group));
  await using client = await session.connect();
  const stored = await client.admin.acls.list({ principal }, session.call);
  if (stored.length === 0) throw new Failure(`No rule names ${printable(principal)}. See \`flotilla acl list\`.`);
  const confirmed = stored.flatMap(({ problem, ...acl }) => (problem === UNCONFIRMED_RULE ? acl : []));
  await client.admin.acls.create(confirmed, { ...session.call, prepare: true });
  if (session.json) return void (await session.out.json({ confirmed }));
  if (confirmed.length === 0) return session.note(`No rule for ${printable(principal)} awaits confirmation.`);
  await session.out.line(`Confirmed ${count(confirmed.length, 'rule')}:\n${aclTable(session, confirmed)}`);
}

/** The question that `flotilla acl` checks: whether this user may perform this operation on this resource. */
export interface AccessCheckOptions {
  readonly user: string;
  readonly operation: string;
  readonly resource: string;
  readonly host?: string;
  readonly groups?: readonly string[];
}

export async function checkAccess(session: Session, question: AccessCheckOptions): Promise<void> {
  const operation = parseOperation(question.operation);
  const { patternType, ...resource } = parseResource(question.resource);
  if (patternType === 'prefixed') throw new UsageError('A check applies to one resource. Give its full name, without a *.');
  assertMeaningful({ operation, ...resource });
  await using client = await session.connect();
  const { user: principal, host, groups } = question;
  const decision = await client.admin.acls.check({ principal, operation, ...resource, host, groups }, session.call);
  if (!decision.allowed) session.exitCode = Exit.failed;
  await (session.json ? session.out.json(decision) : session.out.line(`${decision.allowed ? 'yes' : 'no'}: ${reasonOf(decision)}`));
  if (!session.json && resource.resourceType === 'path' && decision.reason === 'no-match')
    session.note("A path needs a rule only once an ACL, another owner's connector or a placeholder claims it.");
}

function reasonOf({ reason, acl, group }: AccessDecision): string {
  if (acl !== undefined && group !== undefined) return `the rule "${aclText(acl)}" applies, because ${printable(membershipText(group))}`;
  if (acl !== undefined) return `the rule "${aclText(acl)}" applies`;
  if (reason === 'no-authorizer') return NO_AUTHORIZER;
  if (reason === 'super-user') return 'the user is in super.users';
  return reason === 'no-acl' ? 'the resource has no rule, and allow.everyone.if.no.acl.found is on' : 'no rule allows it';
}

function aclTable({ colour }: Session, acls: readonly Acl[]): string {
  const rows = acls.map((acl) => [acl.principal, acl.permission, acl.operation, resourceText(acl), acl.host]);
  return table(['USER', 'PERMISSION', 'OPERATION', 'RESOURCE', 'HOST'], rows, colour);
}

/** Warns that rules have no effect if the cluster has no authorizer. It ignores errors, because the command has already succeeded. */
async function noteIfUnused(session: Session, admin: Admin): Promise<void> {
  const question = { principal: ANONYMOUS, operation: 'describe', resourceType: 'cluster' } as const;
  const decision = await admin.acls.check(question, session.call).catch(() => undefined);
  if (decision?.reason === 'no-authorizer') session.note(`The rules have no effect: ${NO_AUTHORIZER}.`);
}
