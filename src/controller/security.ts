/** Decides changes to users, ACLs, quotas and delegation tokens atomically. A change without effect produces no record. */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/format-value.ts';
import type { SecurityImage } from '../metadata/security.ts';
import { applySecurityRecord } from '../metadata/security-apply.ts';
import type { SecurityRecord } from '../metadata/security-records.ts';
import { administratorTest } from '../security/administrators.ts';
import { formatCredential, includesCredential } from '../security/credential.ts';
import { userPrincipal } from '../security/principal.ts';
import { checkSecurityRecord } from './security-policy.ts';
import type { ChangeSecurity } from './types.ts';

/** The maximum number of changes per operation, as in Kafka. The records must also fit in one entry (MAX_OPERATION_BYTES). */
export const MAX_SECURITY_CHANGES = 10_000;
/** The limits per cluster. Every broker holds these items in memory, and a checkpoint with all of them is sent as one message. */
export const MAX_TOTALS = { users: 10_000, acls: 50_000, quotas: 10_000, tokens: 10_000 } as const;
/** The limit on delegation tokens per user. Every user may create tokens, so no single user must be able to use up the cluster's limit. */
export const MAX_TOKENS_PER_REQUESTER = 1_000;
/** The limit on group memberships per cluster. A user counts once for each group that lists it. */
export const MAX_MEMBERS = 50_000;
/**
 * The limit on the total characters of the user and group names that are stored from users' newest login tokens (their group claims). The
 * group claims stored with delegation tokens have a separate limit of the same size.
 */
export const MAX_CLAIM_CHARS = 4_000_000;

const kinds = { users: 'users', acls: 'ACLs', quotas: 'entities with quotas', tokens: 'delegation tokens' } as const;

/**
 * Returns the records for the changes that have an effect, followed by the token removals and revocations that they imply. A user who
 * loses its last password is revoked too.
 * @throws The errors of checkSecurityRecord, INVALID_REQUEST, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE or DELEGATION_TOKEN_NOT_FOUND.
 */
export function securityRecords(
  before: SecurityImage,
  { changes, onlyAsFirstUsers, requiredUsers = [], seenPasswords, requiredAdministrator }: ChangeSecurity,
): SecurityRecord[] {
  if (onlyAsFirstUsers === true && before.hadUsers) return [];
  checkChangeCount(changes.length);
  const gone = requiredUsers.find((user) => !before.users.has(user));
  if (gone !== undefined) throw new FlotillaError('RESOURCE_NOT_FOUND', `User ${quoted(gone)} was removed.`);
  const records: SecurityRecord[] = [];
  let after = before;
  for (const change of changes) {
    checkSecurityRecord(change);
    checkTokenChange(after, change);
    if (change.type === 'revokeUser') continue;
    const next = applySecurityRecord(after, change);
    if (next !== after) records.push(change);
    after = next;
  }
  // A repeated operation has no effect, and must not fail because of its own first attempt.
  if (records.length > 0) for (const [user, seen] of seenPasswords ?? []) checkPasswords(before, user, seen);
  checkTotals(before, after);
  if (requiredAdministrator !== undefined) checkAdministrator(after, requiredAdministrator);
  const removed = records.flatMap((record) => (record.type === 'removeCredential' && !after.users.has(record.user) ? record.user : []));
  const named = changes.flatMap((change) => (change.type === 'revokeUser' ? change.user : []));
  const revocations = Array.from(
    new Set([...named, ...removed]),
    (user, at): SecurityRecord => ({ type: 'revokeUser', user, serial: before.lastRevocation + 1 + at }),
  );
  return [...records, ...orphanedTokens(after, [...named, ...usersWhoLosePasswords(before, after, records)]), ...revocations];
}

/** Returns a user's credentials as one text, for {@link ChangeSecurity.seenPasswords}. It is empty if there is no such user. */
export function passwordsOf({ users }: SecurityImage, user: string): string {
  return users.get(user)?.map(formatCredential).join() ?? '';
}

function checkPasswords(security: SecurityImage, user: string, seen: string): void {
  if (passwordsOf(security, user) === seen) return;
  throw seen === ''
    ? new FlotillaError('DUPLICATE_RESOURCE', `Somebody else has just added the user ${quoted(user)}. Nothing was changed.`)
    : new FlotillaError('RESOURCE_NOT_FOUND', `The password of ${quoted(user)} was just replaced. Log in again.`);
}

/** Throws INVALID_REQUEST if there are too many changes. */
export function checkChangeCount(count: number): void {
  if (count > MAX_SECURITY_CHANGES)
    throw new FlotillaError('INVALID_REQUEST', `One request can make at most ${MAX_SECURITY_CHANGES} changes, not ${count}. Split it.`);
}

function checkTokenChange({ tokens }: SecurityImage, change: SecurityRecord): void {
  if (change.type === 'setTokenExpiry' && !tokens.has(change.tokenId))
    throw new FlotillaError('DELEGATION_TOKEN_NOT_FOUND', 'The delegation token was removed. Create a new one.');
  if (change.type !== 'addToken' || tokens.has(change.token.tokenId)) return;
  const { requester } = change.token;
  if ([...tokens.values()].filter((token) => token.requester === requester).length >= MAX_TOKENS_PER_REQUESTER)
    throw new FlotillaError(
      'INVALID_REQUEST',
      `${requester} has already created ${MAX_TOKENS_PER_REQUESTER} delegation tokens. Expire some first.`,
    );
}

function checkTotals(before: SecurityImage, after: SecurityImage): void {
  for (const kind of ['users', 'acls', 'quotas', 'tokens'] as const) {
    if (after[kind].size > Math.max(MAX_TOTALS[kind], before[kind].size))
      throw new FlotillaError('INVALID_REQUEST', `A cluster can have at most ${MAX_TOTALS[kind]} ${kinds[kind]}. Remove some first.`);
  }
  if (after.memberships !== before.memberships && [...after.memberships.values()].flat().length > MAX_MEMBERS)
    throw new FlotillaError('INVALID_REQUEST', `All groups together can have at most ${MAX_MEMBERS} members. Remove some first.`);
  if (after.claims !== before.claims && claimChars(after) > MAX_CLAIM_CHARS)
    throw new FlotillaError(
      'INVALID_REQUEST',
      'The cluster has no room for more claims. Run `flotilla user revoke` for users who have left.',
    );
  if (after.tokens.size > before.tokens.size && tokenClaimChars(after) > MAX_CLAIM_CHARS)
    throw new FlotillaError('INVALID_REQUEST', 'The cluster has no room for more delegation tokens with groups. Expire some first.');
}

function tokenClaimChars({ tokens }: SecurityImage): number {
  return [...tokens.values()].reduce((sum, { claim }) => sum + (claim?.groups.join('').length ?? 0), 0);
}

function claimChars({ claims }: SecurityImage): number {
  let chars = 0;
  for (const [user, { groups }] of claims) chars += groups.reduce((sum, { length }) => sum + length, user.length);
  return chars;
}

function checkAdministrator(security: SecurityImage, required: NonNullable<ChangeSecurity['requiredAdministrator']>): void {
  const { principal, host, allowsWithoutAcl, claimedGroups } = required;
  if (administratorTest({ superUsers: new Set(), allowsWithoutAcl }, security, host)(principal, claimedGroups)) return;
  throw new FlotillaError(
    'INVALID_REQUEST',
    `Another change has just taken the right to alter the cluster from ${principal}, so this one could lock everybody out. Look at \`flotilla acl list\`, and try again.`,
  );
}

/** Returns the users who had a password that the records replace or remove. */
function usersWhoLosePasswords(before: SecurityImage, after: SecurityImage, records: readonly SecurityRecord[]): string[] {
  const changed = records.flatMap((record) => (record.type === 'setCredential' || record.type === 'removeCredential' ? record.user : []));
  return changed.filter((user) => before.users.get(user)?.some((credential) => !includesCredential(after.users.get(user), credential)));
}

/**
 * Returns records that remove the delegation tokens that these users own or have requested. Whoever could log in as one of them may know
 * such a token, and could go on logging in with it.
 */
function orphanedTokens({ tokens }: SecurityImage, users: readonly string[]): SecurityRecord[] {
  if (users.length === 0) return [];
  const principals = new Set(users.map(userPrincipal));
  const orphans = [...tokens.values()].filter(({ owner, requester }) => principals.has(owner) || principals.has(requester));
  return orphans.map(({ tokenId }) => ({ type: 'removeToken', tokenId }));
}
