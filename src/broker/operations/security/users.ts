/** Lists and changes the users whose passwords the cluster keeps. */
import { copyOf } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import { deriveCredential, type SaltedPassword, type ScramMechanism, scramHashes, scramMechanisms } from '../../../security/credential.ts';
import type { Caller } from '../../access/caller.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import { type ChangeBatch, type CommittedChange, changeEach, duplicateKeys, type ItemOutcomes, type SecurityContext } from './change.ts';
import { checkNotReused } from './reused-names.ts';

/** The public description of a user. It never includes a salt or a key. */
export interface DescribedUser {
  readonly name: string;
  readonly mechanisms: readonly { readonly mechanism: ScramMechanism; readonly iterations: number }[];
}

export interface UserChange {
  readonly name: string;
  readonly set: readonly SaltedPassword[];
  /**
   * `others` removes all mechanisms that `set` does not name. A user left without a password is removed.
   */
  readonly remove: readonly ScramMechanism[] | 'others';
  /** Whether a new user may take over the rights of a removed user with its name. */
  readonly inherit?: boolean;
}

/** Lists the users that have a password, sorted by name. @throws CLUSTER_AUTHORIZATION_FAILED. */
export function listUsers(broker: BrokerContext, caller: Caller): DescribedUser[] {
  broker.authorizer.require(caller, 'describe-users');
  const users = [...broker.metadata.image.security.users].sort(([a], [b]) => (a < b ? -1 : 1));
  return users.map(([name, credentials]) => ({
    name,
    mechanisms: credentials.map(({ mechanism, iterations }) => ({ mechanism, iterations })),
  }));
}

/**
 * Sets and removes users' passwords. The logins and delegation tokens of a replaced or removed password end.
 * @throws CLUSTER_AUTHORIZATION_FAILED, and the errors of changeSecurity. Errors per item: UNACCEPTABLE_CREDENTIAL, DUPLICATE_RESOURCE,
 * RESOURCE_NOT_FOUND.
 */
export async function alterUsers(
  context: SecurityContext,
  call: Call,
  batch: ChangeBatch<UserChange>,
): Promise<CommittedChange<ItemOutcomes>> {
  context.broker.authorizer.require(call.caller, 'alter-users');
  const doubled = duplicateKeys(batch.items, ({ name }) => name);
  return changeEach(context, call, 'changing users', batch, (change, security) => {
    const { name, set, remove } = change;
    const named = [...set.map(({ mechanism }) => mechanism), ...(remove === 'others' ? [] : remove)];
    if (doubled.has(name) || new Set(named).size < named.length)
      throw new FlotillaError('DUPLICATE_RESOURCE', `The request changes a password of user ${quoted(name)} twice. Name it once.`);
    checkPresent(change, security);
    if (set.length > 0 && !change.inherit) checkNotReused(security, name);
    const removed = remove === 'others' ? scramMechanisms.filter((mechanism) => !named.includes(mechanism)) : remove;
    return [
      ...set.map((password) => credentialRecord(context, name, password)),
      ...removed.map((mechanism) => ({ type: 'removeCredential', user: name, mechanism }) as const),
    ];
  });
}

/**
 * Revokes a user, which stops everything that runs in the user's name, such as connectors and queries. It works however that user logs in.
 * @throws CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST, and the errors of changeSecurity.
 */
export async function revokeUser(context: SecurityContext, call: Call, name: string): Promise<CommittedChange<ItemOutcomes>> {
  context.broker.authorizer.require(call.caller, 'alter-users');
  // The serial is a placeholder, which the controller replaces.
  return changeEach(context, call, 'revoking a user', { items: [name], allOrNothing: true }, (user) => [
    { type: 'revokeUser', user, serial: 0 },
  ]);
}

/** Builds the record that sets a password. It has only the derived keys, because anyone who has the salted password can log in. */
function credentialRecord({ cryptography }: SecurityContext, user: string, password: SaltedPassword): SecurityRecord {
  const { mechanism, saltedPassword } = password;
  const { bytes } = scramHashes[mechanism];
  if (saltedPassword.length !== bytes)
    throw new FlotillaError(
      'UNACCEPTABLE_CREDENTIAL',
      `A salted password of ${mechanism} must have ${bytes} bytes, not ${saltedPassword.length}.`,
    );
  // Copy the salt, because it is a view of the request's buffer, which also contains the salted password.
  return { type: 'setCredential', user, credential: deriveCredential(cryptography, { ...password, salt: copyOf(password.salt) }) };
}

function checkPresent({ name, set, remove }: UserChange, { users }: SecurityImage): void {
  // An empty name is refused later, with its own error.
  if (name === '') return;
  if (remove === 'others') {
    if (set.length === 0 && !users.has(name)) throw noSuchUser(name);
    return;
  }
  const missing = remove.find((mechanism) => !users.get(name)?.some((credential) => credential.mechanism === mechanism));
  if (missing !== undefined) throw new FlotillaError('RESOURCE_NOT_FOUND', `User ${quoted(name)} has no password for ${missing}.`);
}

export function noSuchUser(name: string): FlotillaError {
  return new FlotillaError('RESOURCE_NOT_FOUND', `There is no user ${quoted(name)}.`);
}
