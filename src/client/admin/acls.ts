import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import {
  type AclSchema,
  CheckAccessRequestSchema,
  CreateAclsRequestSchema,
  DeleteAclsRequestSchema,
  ListAclsRequestSchema,
  Security,
  type Acl as WireAcl,
} from '../../gen/flotilla/v1/security_pb.ts';
import type { AccessDecision, Acl, AclFilter } from '../../security/acl.ts';
import { selectsAcl } from '../../security/acl-filter.ts';
import { principalName } from '../../security/principal.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { flag, listOf, type OptionReader } from '../options/values.ts';
import {
  type AccessCheck,
  type AclSpec,
  type ListedAcl,
  type LoginChoice,
  type OwnerCheck,
  readAcl,
  readCheck,
  readDeletion,
  readFilter,
  spellingsOf,
} from './acl-input.ts';
import { ChangeQueue } from './changes.ts';
import { readCall } from './input.ts';
import { changeEverywhere } from './security-changes.ts';

export interface CreateAclsOptions extends CallOptions {
  /**
   * If true, a denial is accepted although it denies nothing yet, because its user, its group's members or the authorizer come later.
   * Default: false.
   */
  readonly prepare?: boolean | undefined;
}

/**
 * Manages access control lists, which work as in Kafka. Kafka's spellings, such as `DESCRIBE_CONFIGS`, are accepted at run time. Unknown
 * fields are rejected. Each call takes `signal` and `timeoutMs`, and throws CLUSTER_AUTHORIZATION_FAILED if the caller lacks permission.
 */
export class AclAdmin {
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use `client.admin.acls` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
  }

  /** Lists the ACLs that match the filter, or all ACLs if there is no filter. */
  async list(filter?: AclFilter, options?: CallOptions): Promise<ListedAcl[]> {
    const filters = spellingsOf(readFilter(filter, 'filter'));
    const call = this.#read('acls.list', options);
    return (await Promise.all(filters.map((each) => this.#list(each, call)))).flat();
  }

  /**
   * Adds ACLs atomically. Adding an ACL that already exists is not an error. A rule for a user group that an earlier release stored
   * matches nobody until it is confirmed, and adding it again confirms it.
   *
   * ```ts
   * await admin.acls.create({ principal: 'alice', operation: 'write', resourceType: 'topic', resourceName: 'orders' });
   * ```
   * @throws INVALID_REQUEST, also for a denial that would deny nothing
   */
  async create(specs: AclSpec | readonly AclSpec[], options?: CreateAclsOptions): Promise<void> {
    const acls = oneOrMore(readAcl, specs, 'acl');
    const reads = { ...callReads, prepare: flag };
    const { prepare = false, ...call } = readCall<CreateAclsOptions>(this.#cluster.observer, 'acls.create', options, reads);
    if (acls.length === 0) return;
    const request = (timeoutMs: number) => create(CreateAclsRequestSchema, { acls, prepare, timeoutMs });
    await this.#changes.make('ACLs', call, (left) => changeEverywhere(this.#cluster, Security.method.createAcls, request, errorOf, left));
  }

  /**
   * Deletes the ACLs that match any of the filters, and returns them. If a response was lost and the call was retried, the result omits the
   * ACLs that the first attempt deleted.
   * @throws INVALID_REQUEST if a filter is empty or has a field without a value, or if the last administrator would lose its rights
   */
  async delete(selected: AclFilter | readonly AclFilter[], options?: CallOptions): Promise<Acl[]> {
    const given = oneOrMore(readDeletion, selected, 'filter');
    const call = this.#read('acls.delete', options);
    if (given.length === 0) return [];
    const filters = (await this.#asStored(given, call)).map(filterToWire);
    const request = (timeoutMs: number) => create(DeleteAclsRequestSchema, { filters, timeoutMs });
    const change = (left: CallOptions | undefined) => changeEverywhere(this.#cluster, Security.method.deleteAcls, request, errorOf, left);
    return (await this.#changes.make('ACLs', call, change)).deleted.map(aclOf);
  }

  /** Returns whether a broker would allow the operation, and why. */
  async check(question: AccessCheck & LoginChoice, options?: CallOptions): Promise<AccessDecision> {
    const { allowed, reason, acl, groupSource } = await this.#check(readCheck(question, 'question'), this.#read('acls.check', options));
    const group = acl && groupSource && { name: principalName(acl.principal), source: groupSource as 'list' | 'claim' };
    return { allowed, reason: reason as AccessDecision['reason'], ...(acl && { acl: aclOf(acl) }), ...(group && { group }) };
  }

  /** Checks whether a user still exists, for a service that acts on that user's behalf. */
  async checkOwner(owner: { readonly principal: string } & LoginChoice, options?: CallOptions): Promise<OwnerCheck> {
    const question = readCheck({ ...owner, operation: 'describe', resourceType: 'cluster' }, 'owner');
    const { ownerState, stamp, hasGrants } = await this.#check(question, this.#read('acls.checkOwner', options));
    return { state: ownerState as OwnerCheck['state'], ...(stamp && { stamp }), hasGrants };
  }

  #check({ host = '', resourceName = '', stamp = '', groups, ...fields }: AccessCheck & LoginChoice, call: CallOptions) {
    const claimed = groups && { claimed: { groups: [...groups] } };
    const request = create(CheckAccessRequestSchema, { ...fields, host, resourceName, stamp, ...claimed });
    return callAny(this.#cluster, Security.method.checkAccess, () => request, errorOf, call);
  }

  async #list(filter: AclFilter, call: CallOptions): Promise<ListedAcl[]> {
    const request = create(ListAclsRequestSchema, { filter: filterToWire(filter) });
    const { acls, problems } = await callAny(this.#cluster, Security.method.listAcls, () => request, errorOf, call);
    return acls.map((acl, at) => ({ ...aclOf(acl), ...(problems[at] !== undefined && { problem: problems[at] }) }));
  }

  /**
   * Chooses how each filter spells its principal: as written if that matches a stored ACL, and otherwise normalized. An earlier release
   * could store a rule with a malformed principal. Deleting that rule must not also delete the corrected rule that replaces it.
   */
  async #asStored(filters: readonly AclFilter[], call: CallOptions): Promise<AclFilter[]> {
    const isAmbiguous = filters.some((filter) => spellingsOf(filter).length > 1);
    const stored = isAmbiguous ? (await this.#list({}, call)).filter(({ principal }) => !principal.startsWith('User:')) : [];
    return filters.map((filter) => (stored.some((acl) => selectsAcl(filter, acl)) ? filter : (spellingsOf(filter)[1] ?? filter)));
  }

  #read(call: string, options: unknown): CallOptions {
    return readCall(this.#cluster.observer, call, options, callReads);
  }
}

function errorOf({ error }: { readonly error?: WireError | undefined }): WireError | undefined {
  return error;
}

function oneOrMore<T>(read: OptionReader<T>, given: unknown, name: string): T[] {
  return Array.isArray(given) ? [...listOf(read, `${name}s`)(given, `${name}s`)] : [read(given, name)];
}

/** Converts a filter to its protocol form. A cast is enough, because validation has removed the fields that have no value. */
function filterToWire(filter: AclFilter): MessageInitShape<typeof AclSchema> {
  return filter as Partial<Acl>;
}

function aclOf({ principal, permission, operation, resourceType, resourceName, patternType, host }: WireAcl): Acl {
  return { principal, permission, operation, resourceType, resourceName, patternType, host } as Acl;
}
