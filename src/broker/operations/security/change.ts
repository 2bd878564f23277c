/** How every change of users, ACLs, quotas and tokens is made: planned on current metadata, decided by the controller, and told to the audit log. */
import type { Cryptography } from '../../../base/cryptography.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { checkLevel } from '../../../controller/operations.ts';
import { checkChangeCount, securityRecords } from '../../../controller/security.ts';
import { checkSecurityRecord } from '../../../controller/security-policy.ts';
import type { ChangeSecurity, Controller } from '../../../controller/types.ts';
import { SECURITY_LEVEL } from '../../../metadata/records.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { type SecurityRecord, withoutSecrets } from '../../../metadata/security-records.ts';
import type { Call } from '../call.ts';
import { type ControllerContext, decide } from '../decisions.ts';

export interface SecurityContext extends ControllerContext {
  readonly cryptography: Cryptography;
}

/** The things that one request names. */
export interface Batch<Item> {
  /** An error stands for an item that the protocol could not read. */
  readonly items: readonly (Item | FlotillaError)[];
  /** True: one bad item fails the request, as in our own protocol. False: the others are carried out, as in Kafka's. */
  readonly allOrNothing: boolean;
  /** Checks everything and changes nothing. */
  readonly validateOnly?: boolean;
}

export interface Changed<Result> {
  /** Where the change stands in the metadata log. */
  readonly index: number;
  readonly result: Result;
}

/** For each item of a batch its records, or why it was refused. */
export type Outcomes = readonly (readonly SecurityRecord[] | FlotillaError)[];

interface Plan<Result> extends Pick<ChangeSecurity, 'changes' | 'requiredUsers'> {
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
};

/**
 * Resolves once this broker obeys the change. `plan` sees every change that any broker had answered before the call.
 * Errors: those of `plan` and of securityRecords; UNSUPPORTED_VERSION below feature level 5; REQUEST_TIMED_OUT.
 */
export function changeSecurity<Result>(
  context: ControllerContext,
  call: Call,
  { what, validateOnly = false }: { readonly what: string; readonly validateOnly?: boolean | undefined },
  plan: (security: SecurityImage) => Plan<Result>,
): Promise<Changed<Result>> {
  const ask = async (controller: Controller, signal: AbortSignal) => {
    const security = await currentSecurity(context, controller, signal);
    const { result, ...change } = plan(security);
    const operation = { type: 'changeSecurity', ...change } as const;
    const effective = securityRecords(security, operation);
    const { index } = await controller.operate(operation, { validateOnly }, signal);
    for (const record of validateOnly ? [] : effective) {
      context.broker.audit.changed(call.caller, auditNames[record.type], { ...withoutSecrets(record), type: undefined });
    }
    return { index, result };
  };
  return decide(context, call, { what, validateOnly, ask });
}

/** As {@link changeSecurity}, for items that each make records of their own. `recordsOf` throws to refuse its item. */
export function changeEach<Item>(
  context: ControllerContext,
  call: Call,
  what: string,
  { items, allOrNothing, validateOnly }: Batch<Item>,
  recordsOf: (item: Item, security: SecurityImage) => readonly SecurityRecord[],
): Promise<Changed<Outcomes>> {
  checkChangeCount(items.length);
  return changeSecurity(context, call, { what, validateOnly }, (security) => {
    const result = items.map((item) => (item instanceof FlotillaError ? item : orRefusal(() => checked(recordsOf(item, security)))));
    const refusal = result.find((outcome) => outcome instanceof FlotillaError);
    if (allOrNothing && refusal !== undefined) throw refusal;
    return { changes: result.flatMap((outcome) => (outcome instanceof FlotillaError ? [] : outcome)), result };
  });
}

/** The result of the work, or the error that it refuses with. */
export function orRefusal<T>(work: () => T): T | FlotillaError {
  try {
    return work();
  } catch (error) {
    if (error instanceof FlotillaError) return error;
    throw error;
  }
}

/** Undefined: the item was carried out. */
export function refusalOf(outcome: Outcomes[number] | undefined): FlotillaError | undefined {
  return outcome instanceof FlotillaError ? outcome : undefined;
}

/** The keys that more than one item of a batch has. */
export function doubledKeys<Item>(items: Batch<Item>['items'], keyOf: (item: Item) => string): ReadonlySet<string> {
  const seen = new Set<string>();
  const doubled = new Set<string>();
  for (const item of items) {
    if (item instanceof FlotillaError) continue;
    const key = keyOf(item);
    (seen.has(key) ? doubled : seen).add(key);
  }
  return doubled;
}

function checked(records: readonly SecurityRecord[]): readonly SecurityRecord[] {
  for (const record of records) checkSecurityRecord(record);
  return records;
}

/** A broker that lags would miss an ACL that was just made through another one, and report that there was none to delete. */
async function currentSecurity(
  { broker: { metadata } }: ControllerContext,
  controller: Controller,
  signal: AbortSignal,
): Promise<SecurityImage> {
  try {
    const { index } = await controller.operate({ type: 'changeSecurity', changes: [] }, { validateOnly: true }, signal);
    await metadata.reached(index, signal);
    return metadata.image.security;
  } catch (error) {
    // A controller of an earlier release says only that it does not know the operation.
    if (error instanceof FlotillaError && error.code === 'UNSUPPORTED_VERSION') checkLevel(metadata.image, SECURITY_LEVEL);
    throw error;
  }
}
