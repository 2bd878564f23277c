/** Decides changes of users, ACLs, quotas and delegation tokens: all of them or none, and no record for what is so already. */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/shown.ts';
import type { SecurityImage } from '../metadata/security.ts';
import { applySecurityRecord } from '../metadata/security-apply.ts';
import type { SecurityRecord } from '../metadata/security-records.ts';
import { userPrincipal } from '../security/principal.ts';
import { checkSecurityRecord } from './security-policy.ts';
import type { ChangeSecurity } from './types.ts';

/** In one operation, as in Kafka. Its records must also fit into one entry: MAX_OPERATION_BYTES. */
export const MAX_SECURITY_CHANGES = 10_000;
/** In a cluster. Every broker holds them in memory, and a checkpoint with all of them travels as one message. */
export const MAX_TOTALS = { users: 10_000, acls: 50_000, quotas: 10_000, tokens: 10_000 } as const;
/** Every user may make tokens, and one of them must not use up the cluster's. */
export const MAX_TOKENS_PER_REQUESTER = 1_000;

const kinds = { users: 'users', acls: 'ACLs', quotas: 'entities with quotas', tokens: 'delegation tokens' } as const;

/** Errors: those of checkSecurityRecord; INVALID_REQUEST beyond a bound; RESOURCE_NOT_FOUND; DELEGATION_TOKEN_NOT_FOUND. */
export function securityRecords(
  before: SecurityImage,
  { changes, onlyAsFirstUsers, requiredUsers = [] }: ChangeSecurity,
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
    const next = applySecurityRecord(after, change);
    if (next !== after) records.push(change);
    after = next;
  }
  checkTotals(before, after);
  return [...records, ...orphanedTokens(after, records)];
}

/** Errors: INVALID_REQUEST. */
export function checkChangeCount(count: number): void {
  if (count > MAX_SECURITY_CHANGES)
    throw new FlotillaError('INVALID_REQUEST', `One request makes at most ${MAX_SECURITY_CHANGES} changes, not ${count}. Split it.`);
}

function checkTokenChange({ tokens }: SecurityImage, change: SecurityRecord): void {
  if (change.type === 'setTokenExpiry' && !tokens.has(change.tokenId))
    throw new FlotillaError('DELEGATION_TOKEN_NOT_FOUND', 'The delegation token was removed. Make a new one.');
  if (change.type !== 'addToken' || tokens.has(change.token.tokenId)) return;
  const { requester } = change.token;
  if ([...tokens.values()].filter((token) => token.requester === requester).length >= MAX_TOKENS_PER_REQUESTER)
    throw new FlotillaError('INVALID_REQUEST', `${requester} has made ${MAX_TOKENS_PER_REQUESTER} delegation tokens. Expire some first.`);
}

function checkTotals(before: SecurityImage, after: SecurityImage): void {
  for (const kind of ['users', 'acls', 'quotas', 'tokens'] as const) {
    if (after[kind].size > Math.max(MAX_TOTALS[kind], before[kind].size))
      throw new FlotillaError('INVALID_REQUEST', `A cluster has at most ${MAX_TOTALS[kind]} ${kinds[kind]}. Remove some first.`);
  }
}

/** A token logs in as its owner, so it goes when the owner's last credential does. */
function orphanedTokens({ users, tokens }: SecurityImage, records: readonly SecurityRecord[]): SecurityRecord[] {
  const removed = records.flatMap((record) => (record.type === 'removeCredential' && !users.has(record.user) ? [record.user] : []));
  if (removed.length === 0) return [];
  const owners = new Set(removed.map(userPrincipal));
  return [...tokens.values()].flatMap(({ tokenId, owner }) => (owners.has(owner) ? [{ type: 'removeToken', tokenId }] : []));
}
