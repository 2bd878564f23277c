/**
 * Checks the rights of a worker's callers. A worker calls the cluster with its own login, so it first asks the brokers whether the user for
 * whom it acts (a REST caller, or the owner of a connector or query) may do the same.
 */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/format-value.ts';
import { isWorkersOwn } from '../base/internal-topics.ts';
import { principalOf } from '../base/principal-text.ts';
import type { Acl, AclOperation, OwnerCheck, SchemaAdmin } from '../client/index.ts';
import { adviceToGrant, grantAdvice } from '../contracts/grant-advice.ts';
import { topicOfSubject } from '../schema/framing.ts';
import { portableOwner } from '../security/owner.ts';
import type { Access } from './compacted-log.ts';

/** A principal, and the address that it called from. To record it as the owner of a connector or query, store the whole object as JSON. */
export interface Caller {
  readonly principal: string;
  readonly host: string;
  /**
   * The brokers' opaque record of the login: the groups of its token, and which removals of users came before it. It is not a credential.
   * Absent without an authorizer, and in what an earlier release stored.
   */
  readonly stamp?: string | undefined;
}

/** Returns a key for caching by caller. Two callers with the same key have the same rights. */
export function callerKey({ principal, host, stamp }: Caller): string {
  return JSON.stringify([principal, host, stamp]);
}

/**
 * Returns the owner to store when an administrator gives a connector or query to another user. `user` is `alice` or `User:alice`. The owner
 * gets the groups of that user's newest token. This function checks no permission.
 * @throws FlotillaError INVALID_REQUEST if the name is a group's, OWNER_REMOVED if the user was removed and cannot log in any more
 */
export async function resolveOwner({ client }: Access, user: string, host: string, signal: AbortSignal): Promise<Caller> {
  const principal = principalOf(user);
  if (!principal.startsWith('User:') || principal === 'User:*')
    throw new FlotillaError('INVALID_REQUEST', `${quoted(user)} cannot be an owner. Name one user.`);
  const { stamp, state: before } = await client.admin.acls.checkOwner({ principal }, { signal });
  if (before === 'removed' && (await client.admin.acls.checkOwner({ principal, stamp }, { signal })).state !== 'present')
    throw new FlotillaError('OWNER_REMOVED', `${principal} was removed. Name another user.`);
  return { principal, host, ...(stamp !== undefined && { stamp }) };
}

/** The stamp that means the same as none: any removal of the name counts, and the groups are those of the user's newest token. */
const ABSENT_STAMP = JSON.stringify({ after: 0, claim: 'newest' });

/**
 * Returns the owner to store for something that a link has copied. It has only the rights of its user in this cluster, whatever its stamp
 * claimed at the source, and none if the source had removed it.
 */
export function localOwnerOf({ principal, host, stamp = ABSENT_STAMP }: Caller, wasRemoved: boolean): Caller {
  return portableOwner({ principal: String(principal), host, stamp }, wasRemoved);
}

/**
 * Rethrows the error of a change of owner. If the cluster does not know the new owner, the message says that first. An unknown owner alone
 * is no reason to refuse, because brokers do not know the certificates that a worker's port accepts.
 */
export async function refuseHandover(access: Access, owner: Caller, error: unknown, signal: AbortSignal): Promise<never> {
  if (!(error instanceof FlotillaError)) throw error;
  const isRefusal = error.code === 'INVALID_CONFIG' || error.code.endsWith('_AUTHORIZATION_FAILED');
  if (!isRefusal || (await new Rights(access, owner).ownerState(signal)) !== 'unknown') throw error;
  const unknown = `The cluster knows no user ${quoted(owner.principal.replace(/^User:/, ''))}. Check the name with \`flotilla user list\`.`;
  throw new FlotillaError(error.code, `${unknown} If it is the name in a certificate for a worker's port: ${error.message}`);
}

const CODES = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  connector: 'CONNECTOR_AUTHORIZATION_FAILED',
  secret: 'CONNECTOR_AUTHORIZATION_FAILED',
  path: 'CONNECTOR_AUTHORIZATION_FAILED',
  'cloud-identity': 'CONNECTOR_AUTHORIZATION_FAILED',
} as const;
/** A type of resource on which a worker checks its callers' rights. */
export type Resource = keyof typeof CODES;
/**
 * The result of a permission check. `not-granted`: no ACL allows it. `denied`: an ACL forbids it. `reserved`: the topic or group is one of
 * the workers' own.
 */
type Decision = 'allowed' | 'not-granted' | 'denied' | 'reserved';

/** An operation on a resource, for which a caller needs permission. */
export interface Right {
  readonly operation: AclOperation;
  readonly resourceType: Resource;
  readonly name: string | undefined;
}

type RefusedRight = Right & { readonly decision: Decision };

/** Whose rights to check. Without a host, the brokers use this client's address. */
type Subject = Pick<Caller, 'principal'> & Partial<Caller>;

const LENT: readonly Resource[] = ['secret', 'path', 'cloud-identity'];
const belongsToWorkers = (type: Resource, name = '') => (type === 'topic' || type === 'group') && isWorkersOwn(name);

/** How long a confirmed right is cached. A revoked right takes effect after at most this long. */
export const RIGHTS_MS = 5_000;
const MAX_REMEMBERED = 100_000;
/** The cache key that means "has every right". With it, a listing needs one check instead of one for each topic. */
const ALL = '*';
const keyOf = (operation: AclOperation, resourceType: Resource, name: string | undefined) => `${operation} ${resourceType} ${name}`;

/** Checks one caller's permissions by asking the brokers. Granted rights are cached for {@link RIGHTS_MS}. */
export class Rights {
  readonly #access: Access;
  readonly #caller: Subject;
  /** When each right was last confirmed. */
  readonly #confirmedMs = new Map<string, number>();
  #owner: { readonly check: OwnerCheck; readonly atMs: number } | undefined;

  constructor(access: Access, caller: Subject) {
    this.#access = access;
    this.#caller = caller;
  }

  /** The rights of the client's own login. */
  static async ofLogin(access: Access, signal: AbortSignal): Promise<Rights> {
    const { principal } = await access.client.admin.whoAmI({ signal });
    return new Rights(access, { principal });
  }

  /** Whether the brokers have confirmed the right lately. False means only that they must be asked. */
  isConfirmed(operation: AclOperation, resourceType: Resource, name: string | undefined): boolean {
    const sinceMs = this.#access.environment.monotonicMs() - RIGHTS_MS;
    const isFresh = (right: string) => (this.#confirmedMs.get(right) ?? sinceMs) > sinceMs;
    return isFresh(ALL) || isFresh(keyOf(operation, resourceType, name));
  }

  /** Whether the caller has the right. Every secret, path and cloud identity is allowed unless the cluster {@link hasGrants}. */
  async allows(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<boolean> {
    return (await this.#decide(operation, resourceType, name, signal)) === 'allowed';
  }

  /** @throws FlotillaError TOPIC_, GROUP_, CLUSTER_ or CONNECTOR_AUTHORIZATION_FAILED, with the command that grants the right */
  async require(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<void> {
    await this.requireAll([{ operation, resourceType, name }], signal);
  }

  /** @throws FlotillaError as {@link require}, with all the rights that are missing */
  async requireAll(rights: readonly Right[], signal: AbortSignal): Promise<void> {
    const { missing, message } = await this.examine(rights, signal);
    if (missing[0] !== undefined) throw new FlotillaError(CODES[missing[0].resourceType], message);
  }

  /**
   * Returns those of `rights` that the caller lacks, and one error message that covers them all. Both are empty if the caller has every
   * right.
   */
  async examine(rights: readonly Right[], signal: AbortSignal): Promise<{ readonly missing: Right[]; readonly message: string }> {
    const missing: RefusedRight[] = [];
    for (const right of rights) {
      const decision = await this.#decide(right.operation, right.resourceType, right.name, signal);
      if (decision !== 'allowed') missing.push({ ...right, decision });
    }
    return { missing, message: missing.length === 0 ? '' : refusalOf(this.#caller.principal, missing) };
  }

  async #decide(operation: AclOperation, resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<Decision> {
    if (belongsToWorkers(resourceType, name)) return 'reserved';
    const { client, environment } = this.#access;
    if (this.isConfirmed(operation, resourceType, name)) return 'allowed';
    if (LENT.includes(resourceType) && !(await this.hasGrants(signal))) return 'allowed';
    const nowMs = environment.monotonicMs();
    const question = { ...this.#caller, operation, resourceType, resourceName: name };
    const { allowed, reason, acl } = await client.admin.acls.check(question, { signal });
    if (!allowed) return acl?.permission === 'deny' ? 'denied' : 'not-granted';
    if (this.#confirmedMs.size >= MAX_REMEMBERED) this.#confirmedMs.clear();
    this.#confirmedMs.set(reason === 'no-authorizer' || reason === 'super-user' ? ALL : keyOf(operation, resourceType, name), nowMs);
    return 'allowed';
  }

  /** Whether ACLs on secrets, paths and cloud identities apply. That requires an authorizer. */
  async hasGrants(signal: AbortSignal): Promise<boolean> {
    return (await this.#checkOwner(signal)).hasGrants;
  }

  /** Lists all principals' ACLs that match the resource, or without a name its type. Empty unless the cluster {@link hasGrants}. */
  async aclsOn(resourceType: Resource, name: string | undefined, signal: AbortSignal): Promise<Acl[]> {
    if (!(await this.hasGrants(signal))) return [];
    return this.#access.client.admin.acls.list({ resourceType, resourceName: name, patternType: 'match' }, { signal });
  }

  /** Whether anybody's ACL applies to the resource. */
  async isCovered(resourceType: Resource, name: string, signal: AbortSignal): Promise<boolean> {
    return (await this.aclsOn(resourceType, name, signal)).length > 0;
  }

  /** Returns whether the caller's user is present, unknown or removed. The answer is cached for up to {@link RIGHTS_MS}. */
  async ownerState(signal: AbortSignal): Promise<OwnerCheck['state']> {
    return (await this.#checkOwner(signal)).state;
  }

  /**
   * Checks that the user has not been removed. Whatever runs in a user's name must call it regularly, because a removed user's ACLs remain.
   * @throws FlotillaError OWNER_REMOVED
   */
  async requireOwner(signal: AbortSignal): Promise<void> {
    if ((await this.ownerState(signal)) !== 'removed') return;
    throw new FlotillaError('OWNER_REMOVED', `The owner ${this.#caller.principal} was removed. An administrator can name a new owner.`);
  }

  async #checkOwner(signal: AbortSignal): Promise<OwnerCheck> {
    const { client, environment } = this.#access;
    const { principal, stamp } = this.#caller;
    const atMs = environment.monotonicMs();
    if (this.#owner === undefined || atMs - this.#owner.atMs >= RIGHTS_MS)
      this.#owner = { check: await client.admin.acls.checkOwner({ principal, stamp }, { signal }), atMs };
    return this.#owner.check;
  }

  /** Returns the schema registry as the caller may use it. A subject has the rights of its topic. */
  registry(signal: AbortSignal): Pick<SchemaAdmin, 'register' | 'lookUp' | 'get' | 'byId'> {
    const { schemas } = this.#access.client.admin;
    const require = (operation: 'describe' | 'write', subject: string) => this.require(operation, 'topic', topicOfSubject(subject), signal);
    return {
      register: (subject, spec, options) => require('write', subject).then(() => schemas.register(subject, spec, { ...options, signal })),
      lookUp: (subject, spec, options) => require('describe', subject).then(() => schemas.lookUp(subject, spec, { ...options, signal })),
      get: (subject, options) => require('describe', subject).then(() => schemas.get(subject, { ...options, signal })),
      // Returns the schema if the caller may describe any one of its subjects, which is also a broker's rule.
      byId: async (id, options) => {
        const schema = await schemas.byId(id, { ...options, signal });
        const subjects = await schemas.subjectsOf(id, { subject: options?.subject, signal });
        for (const subject of subjects) if (await this.allows('describe', 'topic', topicOfSubject(subject), signal)) return schema;
        const advice = 'Grant the right describe on the topic of one of its subjects.';
        throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `${this.#caller.principal} may not read the schema ${id}. ${advice}`);
      },
    };
  }
}

function refusalOf(principal: string, missing: readonly RefusedRight[]): string {
  const what = ({ resourceType, name }: Right) => (name === undefined ? resourceType : `${resourceType} ${quoted(name)}`);
  const needs = (right: Right) => `${principal} needs the right ${right.operation} on the ${what(right)}`;
  const { reserved = [], denied = [], 'not-granted': grantable = [] } = Object.groupBy(missing, ({ decision }) => decision);
  // Name only the first missing right in prose, because a warning must fit into a header. The suggested commands list them all.
  const more = grantable.length > 1 ? `, and ${grantable.length - 1} more` : '';
  return [
    ...new Set(reserved.map((right) => `The ${what(right)} belongs to the workers. No connector or query may use it.`)),
    ...denied.map((right) => `${needs(right)}. ${grantAdvice({ ...right, principal }, true)}`),
    ...grantable.slice(0, 1).map((first) => `${needs(first)}${more}. ${adviceToGrant(principal, grantable)}`),
  ].join(' ');
}
