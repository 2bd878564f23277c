/** ACLs, filters and questions as applications write them. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/shown.ts';
import { type Acl, type AclFilter, aclOperations, CLUSTER_NAME, patternTypes, permissions, resourceTypes } from '../../security/acl.ts';
import { userPrincipal } from '../../security/principal.ts';
import { filledText, type Read, type Reads, spelledAnyhow } from '../options/values.ts';
import { readStrictly } from './input.ts';

/** May this principal do this? */
export interface AccessCheck extends Pick<Acl, 'operation' | 'resourceType'> {
  /** `User:alice`, or just `alice`. */
  readonly principal: string;
  /** Only the cluster needs none. */
  readonly resourceName?: string | undefined;
  /** The address that the principal calls from. Default in a check: this client's. Default in an ACL: `*`, which is all. */
  readonly host?: string | undefined;
}

/** An {@link Acl} with defaults. */
export interface AclSpec extends AccessCheck {
  /** Default: literal. */
  readonly patternType?: Acl['patternType'] | undefined;
  /** Default: allow. */
  readonly permission?: Acl['permission'] | undefined;
}

/** Brokers compare the type by its exact letters, so a rule for `user:alice` would hold for nobody. */
export function principalOf(text: string): string {
  const name = text.replace(/^user:/i, '');
  return name === text && /^[A-Za-z]+:/.test(text) ? text : userPrincipal(name);
}

const principal: Read<string> = (value, name) => principalOf(filledText(value, name));

const checkReads: Reads<AccessCheck> = {
  principal,
  operation: spelledAnyhow(aclOperations),
  resourceType: spelledAnyhow(resourceTypes),
  resourceName: filledText,
  host: filledText,
};
const aclReads: Reads<AclSpec> = { ...checkReads, patternType: spelledAnyhow(patternTypes), permission: spelledAnyhow(permissions) };
const filterReads: Reads<AclFilter> = { ...aclReads, patternType: spelledAnyhow([...patternTypes, 'match']) };
const required = ['principal', 'operation', 'resourceType'] as const;

function resourceNameOf({ resourceType, resourceName }: AccessCheck, name: string): string {
  return filledText(resourceName ?? (resourceType === 'cluster' ? CLUSTER_NAME : undefined), `${name}.resourceName`);
}

export const readCheck: Read<AccessCheck> = (value, name) => {
  const check = readStrictly<AccessCheck, (typeof required)[number]>(name, value, checkReads, required);
  return { ...check, resourceName: resourceNameOf(check, name) };
};

export const readAcl: Read<Acl> = (value, name) => {
  const spec = readStrictly<AclSpec, (typeof required)[number]>(name, value, aclReads, required);
  const { host = '*', patternType = 'literal', permission = 'allow' } = spec;
  const resourceName = resourceNameOf(spec, name);
  if (spec.resourceType === 'topic' && resourceName !== '*' && resourceName.includes('*')) {
    const advice = "for a prefix, leave out the * and add patternType: 'prefixed'";
    throw new FlotillaError('INVALID_REQUEST', `no topic can be called ${quoted(resourceName)}: ${advice}`);
  }
  return { ...spec, resourceName, host, patternType, permission };
};

export const readFilter: Read<AclFilter> = (value, name) => readStrictly<AclFilter>(name, value, filterReads);

/** A field without a value selects all, so a variable that was never set would delete more than was meant. */
export const readDeletion: Read<AclFilter> = (value, name) => {
  const filter = readFilter(value, name);
  const unset = Object.keys(Object(value)).find((field) => !(field in filter));
  if (unset !== undefined) throw new FlotillaError('INVALID_REQUEST', `${name}.${unset} has no value: leave it out to select all`);
  if (Object.keys(filter).length > 0) return filter;
  throw new FlotillaError('INVALID_REQUEST', `${name} is empty and would delete every ACL: for that, pass what acls.list() gives`);
};
