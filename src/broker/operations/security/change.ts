/**
 * Applies changes to users, ACLs, quotas and tokens. Each change is planned on current metadata, decided by the controller and written to
 * the audit log.
 */
import type { Cryptography } from '../../../base/cryptography.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { checkChangeCount, securityRecords } from '../../../controller/security.ts';
import { checkSecurityRecord } from '../../../controller/security-policy.ts';
import type { ChangeSecurity, Controller } from '../../../controller/types.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { type SecurityRecord, withoutSecrets } from '../../../metadata/security-records.ts';
import type { Call } from '../call.ts';
import { type ControllerContext, decide } from '../decisions.ts';
import { remainingAdministrator } from './last-administrator.ts';

/** The context of operations that change users, ACLs, quotas or tokens through the controller. */
export interface SecurityContext extends ControllerContext {
  readonly cryptography: Cryptography;
}

/** The items of one request. */
export interface ChangeBatch<Item> {
  /** The items. An item that the protocol could not read is replaced by its error. */
  readonly items: readonly (Item | FlotillaError)[];
  /** If true, one bad item fails the request, as in Flotilla's protocol. If false, the other items are applied, as in Kafka's. */
  readonly allOrNothing: boolean;
  /** Checks everything and changes nothing. */
  readonly validateOnly?: boolean;
}

export interface CommittedChange<Result> {
  /** The position of the change in the metadata log. */
  readonly index: number;
  readonly result: Result;
}

/** For each item of a request, the metadata records that apply it, or the error with which it was refused. */
export type ItemOutcomes = readonly (readonly SecurityRecord[] | FlotillaError)[];

/** The metadata records of a change to users, ACLs, quotas or tokens, and the result for the caller once they are committed. */
interface SecurityChangePlan<Result> extends Pick<ChangeSecurity, 'changes' | 'requiredUsers' | 'seenPasswords'> {
  readonly result: Result;
}

const auditNames: Readonly<Record<SecurityRecord['type'], string>> = {
  setCredential: 'password-set',
  removeCredential: 'password-removed',
  addAcl: 'acl-created',
  removeAcl: 'acl-deleted',
  setQuota: 'quota-changed',
  addToken: 'token-created',
  setTokenExpiry: 'token-expiry-changed',
  removeToken: 'token-removed',
  addGroupAcl: 'acl-created',
  addCopiedAcl: 'acl-created',
  setMember: 'member-changed',
  setClaim: 'claim-changed',
  setTokenClaim: 'token-claim-set',
  revokeUser: 'user-revoked',
  setSettingOwner: 'owner-changed',
};

/**
 * Plans a change, commits it and audits it. Resolves once it is in effect on this broker. `plan` sees every change that any broker
 * acknowledged before the call.
 * @throws The errors of `plan`, securityRecords and remainingAdministrator, and REQUEST_TIMED_OUT.
 */
export function changeSecurity<Result>(
  context: ControllerContext,
  call: Call,
  { what, validateOnly = false }: { readonly what: string; readonly validateOnly?: boolean | undefined },
  plan: (security: SecurityImage) => SecurityChangePlan<Result>,
): Promise<CommittedChange<Result>> {
  const send = async (controller: Controller, signal: AbortSignal) => {
    const security = await currentSecurity(context, controller, signal);
    const { result, ...change } = plan(security);
    const effective = securityRecords(security, { type: 'changeSecurity', ...change });
    const remaining = remainingAdministrator(context.broker.config.security, call.caller, security, effective);
    const requiredUsers = [...(change.requiredUsers ?? []), ...(remaining.requiredUsers ?? [])];
    const operation = { type: 'changeSecurity', ...change, ...remaining, requiredUsers } as const;
    const { index } = await controller.operate(operation, { validateOnly }, signal);
    for (const record of validateOnly ? [] : effective) {
      context.broker.audit.changed(call.caller, auditNames[record.type], { ...withoutSecrets(record), type: undefined });
    }
    return { index, result };
  };
  return decide(context, call, { what, validateOnly, send });
}

/** Like {@link changeSecurity}, for items that each produce their own records. `recordsOf` throws to refuse an item. */
export function changeEach<Item>(
  context: ControllerContext,
  call: Call,
  what: string,
  { items, allOrNothing, validateOnly }: ChangeBatch<Item>,
  recordsOf: (item: Item, security: SecurityImage) => readonly SecurityRecord[],
): Promise<CommittedChange<ItemOutcomes>> {
  checkChangeCount(items.length);
  const checked = (records: readonly SecurityRecord[]) => {
    for (const record of records) checkSecurityRecord(record);
    return records;
  };
  return changeSecurity(context, call, { what, validateOnly }, (security) => {
    const result = items.map((item) => (item instanceof FlotillaError ? item : orRefusal(() => checked(recordsOf(item, security)))));
    const refusal = result.find((outcome) => outcome instanceof FlotillaError);
    if (allOrNothing && refusal !== undefined) throw refusal;
    return { changes: result.flatMap((outcome) => (outcome instanceof FlotillaError ? [] : outcome)), result };
  });
}

/** Returns the result of the work, or the FlotillaError that it throws. */
export function orRefusal<T>(work: () => T): T | FlotillaError {
  try {
    return work();
  } catch (error) {
    if (error instanceof FlotillaError) return error;
    throw error;
  }
}

/** Returns an item's error, or undefined if the item was applied. */
export function refusalOf(outcome: ItemOutcomes[number] | undefined): FlotillaError | undefined {
  return outcome instanceof FlotillaError ? outcome : undefined;
}

/** The keys that occur in more than one item of a batch. */
export function duplicateKeys<Item>(items: ChangeBatch<Item>['items'], keyOf: (item: Item) => string): ReadonlySet<string> {
  const seen = new Set<string>();
  const doubled = new Set<string>();
  for (const item of items) {
    if (item instanceof FlotillaError) continue;
    const key = keyOf(item);
    if (seen.has(key)) doubled.add(key);
    seen.add(key);
  }
  return doubled;
}

/**
 * Waits for current metadata. A lagging broker would miss an ACL that was just created through another broker, and report that there was
 * none to delete.
 */
async function currentSecurity(
  { broker: { metadata } }: ControllerContext,
  controller: Controller,
  signal: AbortSignal,
): Promise<SecurityImage> {
  const { index } = await controller.operate({ type: 'changeSecurity', changes: [] }, { validateOnly: true }, signal);
  await metadata.reached(index, signal);
  return metadata.image.security;
}
