/** Validates the ACLs, filters and access checks that applications pass in. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { principalOf } from '../../base/principal-text.ts';
import { type Acl, type AclFilter, aclOperations, CLUSTER_NAME, patternTypes, permissions, resourceTypes } from '../../security/acl.ts';
import { listOf, looseOneOf, nonEmptyText, type OptionReader, type OptionReaders } from '../options/values.ts';
import { readStrictly } from './input.ts';

/** Asks whether a principal may perform an operation on a resource. */
export interface AccessCheck extends Pick<Acl, 'operation' | 'resourceType'> {
  /** `User:alice` or just `alice`, or `Group:ops`. */
  readonly principal: string;
  /** Required for every resource type except `cluster`. */
  readonly resourceName?: string | undefined;
  /** The address that the principal connects from. Default: this client's address in a check, and `*` (any address) in an ACL. */
  readonly host?: string | undefined;
}

/**
 * Selects which login of a principal an access check is about. That matters because OAuth tokens of one user may claim different groups.
 * Default: this client's own login, or for another principal its newest OAuth token.
 */
export interface LoginChoice {
  /** An opaque value that identifies an earlier login. It comes from `whoAmI` or `acls.checkOwner`. */
  readonly stamp?: string | undefined;
  /** The user groups that the login's token claims. Groups that list the principal as a member apply in addition to these. */
  readonly groups?: readonly string[] | undefined;
}

/** Whether the user who owns something that runs unattended, such as a connector, still exists. */
export interface OwnerCheck {
  /**
   * `present`: the user exists. `removed`: the user was removed after the login that the given `stamp` identifies, or at any time if no
   * stamp was given. `unknown`: no removal is on record, but the name has no password, and the broker accepts neither tokens nor
   * certificates.
   */
  readonly state: 'present' | 'removed' | 'unknown';
  /**
   * An opaque value that identifies the user as of now. Pass it to a later check to detect a removal since. Absent unless `hasGrants` is
   * true.
   */
  readonly stamp?: string;
  /** Whether ACLs on secrets, paths and cloud identities apply. That requires an authorizer. */
  readonly hasGrants: boolean;
}

/** A stored {@link Acl}. */
export interface ListedAcl extends Acl {
  /**
   * Why the rule seems to have no effect, as a sentence. For example, no login may result in its principal. Absent if there is no problem.
   */
  readonly problem?: string;
}

/** An {@link Acl} in which fields that have a default are optional. */
export interface AclSpec extends AccessCheck {
  /** Default: literal. */
  readonly patternType?: Acl['patternType'] | undefined;
  /** Default: allow. */
  readonly permission?: Acl['permission'] | undefined;
}

const principal: OptionReader<string> = (value, name) => principalOf(nonEmptyText(value, name));

const checkReads: OptionReaders<AccessCheck> = {
  principal,
  operation: looseOneOf(aclOperations),
  resourceType: looseOneOf(resourceTypes),
  resourceName: nonEmptyText,
  host: nonEmptyText,
};
const aclReads: OptionReaders<AclSpec> = { ...checkReads, patternType: looseOneOf(patternTypes), permission: looseOneOf(permissions) };
/**
 * Reads the principal of an ACL filter. A name with a colon is not normalized, because an earlier release stored such names as they were
 * written. See {@link spellingsOf}.
 */
const filterPrincipal: OptionReader<string> = (value, name) => {
  const text = nonEmptyText(value, name);
  return /^(?!user:)[^:]+:/i.test(text) ? text : principalOf(text);
};
const filterReads: OptionReaders<AclFilter> = {
  ...aclReads,
  principal: filterPrincipal,
  patternType: looseOneOf([...patternTypes, 'match']),
};
const required = ['principal', 'operation', 'resourceType'] as const;

function resourceNameOf({ resourceType, resourceName }: AccessCheck, name: string): string {
  return nonEmptyText(resourceName ?? (resourceType === 'cluster' ? CLUSTER_NAME : undefined), `${name}.resourceName`);
}

const loginReads: OptionReaders<LoginChoice> = { stamp: nonEmptyText, groups: listOf(nonEmptyText, 'groups') };

export const readCheck: OptionReader<AccessCheck & LoginChoice> = (value, name) => {
  const check = readStrictly<AccessCheck & LoginChoice, (typeof required)[number]>(name, value, { ...checkReads, ...loginReads }, required);
  return { ...check, resourceName: resourceNameOf(check, name) };
};

/**
 * Returns an ACL as `acls.list` would show it, with its defaults and its principal in full. Use it to compare ACLs with the stored ones.
 * @param name how an error message refers to the ACL
 * @throws FlotillaError INVALID_REQUEST
 */
export function normalizeAcl(acl: AclSpec, name = 'acl'): Acl {
  return readAcl(acl, name);
}

export const readAcl: OptionReader<Acl> = (value, name) => {
  const spec = readStrictly<AclSpec, (typeof required)[number]>(name, withoutProblem(value), aclReads, required);
  const { host = '*', patternType = 'literal', permission = 'allow' } = spec;
  const resourceName = resourceNameOf(spec, name);
  if (spec.resourceType === 'topic' && resourceName !== '*' && resourceName.includes('*')) {
    const advice = "To match a prefix, omit the * and add patternType: 'prefixed'.";
    throw new FlotillaError('INVALID_REQUEST', `${quoted(resourceName)} is not a valid topic name. ${advice}`);
  }
  return { ...spec, resourceName, host, patternType, permission };
};

export const readFilter: OptionReader<AclFilter> = (value, name) => readStrictly<AclFilter>(name, withoutProblem(value), filterReads);

/** Returns the filter as it was written, followed by a copy with its principal normalized if that differs. */
export function spellingsOf(filter: AclFilter): AclFilter[] {
  const principal = filter.principal && principalOf(filter.principal);
  return principal === filter.principal ? [filter] : [filter, { ...filter, principal }];
}

/** Removes the `problem` field that `acls.list` adds, so that its results can be passed back to other calls. */
function withoutProblem(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || !('problem' in value)) return value;
  const { problem: _, ...acl } = value;
  return acl;
}

/** Reads a filter for deletion. An undefined field matches everything, so it is rejected: an unset variable would delete too much. */
export const readDeletion: OptionReader<AclFilter> = (value, name) => {
  const filter = readFilter(value, name);
  const unset = Object.keys(Object(withoutProblem(value))).find((field) => !(field in filter));
  if (unset !== undefined) throw new FlotillaError('INVALID_REQUEST', `${name}.${unset} has no value. Omit it to match all values.`);
  if (Object.keys(filter).length > 0) return filter;
  throw new FlotillaError('INVALID_REQUEST', `${name} is empty and would delete every ACL. To do that, pass the result of acls.list().`);
};
