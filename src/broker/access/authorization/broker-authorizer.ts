/**
 * Authorizes callers, using the table of actions and the ACLs in this broker's metadata. Every operation checks here before it does
 * anything.
 */
import type { Scheduler } from '../../../base/environment.ts';
import { type ErrorCode, FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { TopicId } from '../../../base/ids.ts';
import { grantAdvice } from '../../../contracts/grant-advice.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import { type AccessDecision, type AccessRequest, type Acl, CLUSTER_NAME, type ResourceType } from '../../../security/acl.ts';
import { aclProblemFinder } from '../../../security/acl-problems.ts';
import { Authorizer } from '../../../security/authorizer.ts';
import { groupsOf, type Identity, isSuperseded, type KnownGroups } from '../../../security/groups.ts';
import { BROKER } from '../../../security/principal.ts';
import { isReserved, RESERVED_PREFIX } from '../../../security/reserved-names.ts';
import { configuredUsers, type SecurityConfig } from '../../config/security.ts';
import type { Caller } from '../caller.ts';
import { type Action, type ActionRow, actions, rowOfPermission } from './actions.ts';
import type { Audit } from './audit.ts';

export interface BrokerAuthorizerOptions {
  readonly security: Pick<SecurityConfig, 'hasAuthorizer' | 'allowsWithoutAcl' | 'superUsers' | 'listeners'>;
  readonly metadata: MetadataView;
  readonly environment: Pick<Scheduler, 'soon'>;
  readonly audit: Pick<Audit, 'access'>;
}

/** The name of a resource, or the id of a topic. Actions on the cluster need none. */
export type Target = string | { readonly topicId: TopicId };

/** Who asks for which operation on which resource. The authorizer looks up the groups itself. */
export type AuthorizationQuestion = Omit<AccessRequest, 'groups'> & Identity;

export interface AclProblem {
  readonly acl: Acl;
  /** A sentence on why the ACL has no effect. */
  readonly problem: string;
}

const NO_AUTHORIZER: AccessDecision = { allowed: true, reason: 'no-authorizer' };
/**
 * Matches resource names that may be quoted in a suggested command. A `*` would grant too much, and a long name would swell the response.
 */
const PLAIN_NAME = /^[\w.:@/-]{1,249}$/;

const codes: Readonly<Record<ResourceType, ErrorCode>> = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'delegation-token': 'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
  user: 'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
  connector: 'CONNECTOR_AUTHORIZATION_FAILED',
  secret: 'CONNECTOR_AUTHORIZATION_FAILED',
  path: 'CONNECTOR_AUTHORIZATION_FAILED',
  'cloud-identity': 'CONNECTOR_AUTHORIZATION_FAILED',
};

/**
 * Decides a caller's actions from the current ACLs and groups, audits the decisions, and tells long-lived streams when they must check
 * again. Its index of the ACLs is brought up to date before each decision.
 */
export class BrokerAuthorizer {
  /** False if there is no authorizer, in which case everything is allowed. */
  readonly isEnforced: boolean;
  /** Denials since startup, by action. */
  readonly denials = new Map(Object.keys(actions).map((action) => [action, 0]));
  readonly #options: BrokerAuthorizerOptions;
  readonly #authorizer: Authorizer;
  readonly #watchers = new Set<() => void>();
  /** The ACLs that {@link #authorizer} has indexed. */
  #indexed = PersistentMap.empty<string, Acl>();
  /**
   * The group memberships, and the groups that users' tokens claim, as of the last metadata change. They are kept to detect when watchers
   * must be notified.
   */
  #groups: KnownGroups;
  #isNotifyScheduled = false;
  #examined: { readonly inputs: readonly unknown[]; readonly problems: ReadonlyMap<string, AclProblem> } | undefined;

  constructor(options: BrokerAuthorizerOptions) {
    this.#options = options;
    this.isEnforced = options.security.hasAuthorizer;
    this.#authorizer = new Authorizer(options.security);
    this.#groups = options.metadata.image.security;
    if (this.isEnforced) options.metadata.subscribe(() => this.#follow());
  }

  /**
   * Checks the right and audits the decision. Throws TOPIC_, GROUP_, CLUSTER_, TRANSACTIONAL_ID_ or DELEGATION_TOKEN_AUTHORIZATION_FAILED,
   * or UNKNOWN_TOPIC_ID.
   */
  require(caller: Caller, action: Action, target?: Target): void {
    const refusal = this.#evaluate(caller, action, target, true);
    if (refusal !== undefined) throw refusal;
  }

  /** Like {@link require}, but returns the error. Use it for one of many items in a request. */
  refusal(caller: Caller, action: Action, target?: Target): FlotillaError | undefined {
    return this.#evaluate(caller, action, target, true);
  }

  /** Like {@link require}, but audits only a denial. Use it for a preliminary or repeated check. */
  check(caller: Caller, action: Action, target?: Target): void {
    const refusal = this.#evaluate(caller, action, target, false);
    if (refusal !== undefined) throw refusal;
  }

  /** Whether the action is allowed, without an audit record. Use it to filter lists, which omit what the caller may not see. */
  allows(caller: Identity, action: Action, target?: Target): boolean {
    if (!this.isEnforced || this.#authorizer.isSuperUser(caller.principal)) return true;
    const name = this.#nameOf(target);
    return name !== undefined && this.#decideRow(caller, actions[action], name).allowed;
  }

  /** Whether the action is allowed on some resource, which need not exist. Nothing is audited. */
  allowsAny(who: Identity, action: Action): boolean {
    const { principal, host, claim } = who;
    const { operation, resourceType, orOnCluster } = actions[action];
    if (!this.isEnforced || resourceType === 'cluster') return this.allows(who, action);
    if (this.#withGroups(who, (groups) => this.#current().decideAny({ principal, groups, host, operation, resourceType })).allowed)
      return true;
    const onCluster = { principal, host, claim, resourceType: 'cluster', resourceName: CLUSTER_NAME } as const;
    return orOnCluster !== undefined && this.decide({ ...onCluster, operation: orOnCluster }).allowed;
  }

  /** Whether an ACL denies the action, as opposed to none allowing it. Nothing is audited. */
  forbids(caller: Identity, action: Action, name: string): boolean {
    return this.isEnforced && this.#decideRow(caller, actions[action], name).acl?.permission === 'deny';
  }

  /** Returns the decision on exactly this right, as Kafka's authorized operations show it. Nothing is audited. */
  decide(request: AuthorizationQuestion): AccessDecision {
    return this.isEnforced ? this.#withGroups(request, (groups) => this.#current().decide({ ...request, groups })) : NO_AUTHORIZER;
  }

  /**
   * Like {@link decide}, but returns the decision that a real request would get. An alternative right may allow such a request, such as
   * `create` on the cluster for creating a topic.
   */
  decideRequest(request: AuthorizationQuestion): AccessDecision {
    return this.isEnforced ? this.#decideRow(request, rowOfPermission(request), request.resourceName) : NO_AUTHORIZER;
  }

  /**
   * Returns the stored ACLs that seem to have no effect, by `aclKey`. It also works without an authorizer, while ACLs are being prepared.
   */
  problems(): ReadonlyMap<string, AclProblem> {
    const { acls, users, memberships } = this.#options.metadata.image.security;
    const inputs = [acls, users, memberships];
    if (this.#examined?.inputs.every((input, at) => input === inputs[at])) return this.#examined.problems;
    const problemOf = this.problemFinder();
    const problems = new Map<string, AclProblem>();
    for (const [key, acl] of acls) {
      const problem = problemOf(acl);
      if (problem !== undefined) problems.set(key, { acl, problem });
    }
    this.#examined = { inputs, problems };
    return problems;
  }

  /** Returns a function that says why an ACL seems to have no effect with the current users and groups. */
  problemFinder(): ReturnType<typeof aclProblemFinder> {
    const { security, metadata } = this.#options;
    const { users, memberships } = metadata.image.security;
    const takesClaims = [...security.listeners.values()].some(({ sasl }) => sasl?.oauth?.groupsClaim !== undefined);
    const groups = takesClaims ? undefined : new Set([...memberships.values()].flat());
    return aclProblemFinder([...users.keys(), ...configuredUsers(security)], security.superUsers, groups);
  }

  /** Calls `changed` after ACLs or groups have changed, before any more I/O is done. Returns a function that stops the watch. */
  watch(changed: () => void): () => void {
    if (this.isEnforced) this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  #evaluate(caller: Caller, action: Action, target: Target | undefined, auditsAllowed: boolean): FlotillaError | undefined {
    const row = actions[action];
    // A forwarded request was authorized and audited by the broker that the client called.
    if ((!this.isEnforced && row.isChange !== true) || caller.principal === BROKER) return undefined;
    const name = this.#nameOf(target);
    if (name === undefined) return this.allows(caller, action, target) ? undefined : unknownTopic(target);
    const decision = this.isEnforced ? this.#decideRow(caller, row, name) : NO_AUTHORIZER;
    if (auditsAllowed || !decision.allowed) this.#options.audit.access(caller, action, name, decision);
    if (decision.allowed) return undefined;
    this.denials.set(action, (this.denials.get(action) ?? 0) + 1);
    // ACLs refer to names, so the error names a topic that was requested by id, but only if the caller may describe that topic.
    const mayLearnName = typeof target === 'object' && this.allows(caller, 'describe-topic', name);
    return authorizationError(caller, row, decision.acl?.permission === 'deny', mayLearnName ? name : target);
  }

  /**
   * Calls `decide` with the caller's groups. If the caller logged in with an older token than the user's newest, the action must be allowed
   * both with the older token's groups and with the newest token's.
   */
  #withGroups(who: Identity, decide: (groups: readonly string[]) => AccessDecision): AccessDecision {
    const { security } = this.#options.metadata.image;
    const decision = decide(groupsOf(security, who));
    if (!decision.allowed || !isSuperseded(security, who)) return decision;
    return decide(groupsOf(security, { principal: who.principal, claim: 'newest' }));
  }

  #decideRow(who: Identity, row: ActionRow, resourceName: string): AccessDecision {
    return this.#withGroups(who, (groups) => this.#decideAsMember(who, groups, row, resourceName));
  }

  #decideAsMember({ principal, host }: Identity, groups: readonly string[], row: ActionRow, resourceName: string): AccessDecision {
    const { operation, resourceType, orOnCluster, orOnAnyTopic } = row;
    const authorizer = this.#current();
    const own = authorizer.decide({ principal, groups, host, operation, resourceType, resourceName });
    if (own.allowed || isReserved({ resourceType, resourceName })) return own;
    const other =
      (orOnCluster &&
        authorizer.decide({ principal, groups, host, operation: orOnCluster, resourceType: 'cluster', resourceName: CLUSTER_NAME })) ??
      (orOnAnyTopic && authorizer.decideAny({ principal, groups, host, operation: orOnAnyTopic, resourceType: 'topic' }));
    return other?.allowed ? other : own;
  }

  /** Returns the target's resource name, or undefined if no topic has the id. */
  #nameOf(target: Target = CLUSTER_NAME): string | undefined {
    return typeof target === 'string' ? target : this.#options.metadata.image.topics.get(target.topicId)?.name;
  }

  #follow(): void {
    this.#current();
    const { memberships, claims, tokens } = this.#options.metadata.image.security;
    // The stored group claims affect an open connection only if it logged in with a delegation token. So a change of claims matters only if
    // tokens exist.
    if (memberships !== this.#groups.memberships || (claims !== this.#groups.claims && tokens.size > 0)) this.#notifyWatchers();
    this.#groups = { memberships, claims };
  }

  /**
   * Returns the authorizer after updating it with the current ACLs. Only changed ACLs are indexed, so that many small changes stay cheap.
   */
  #current(): Authorizer {
    const { acls } = this.#options.metadata.image.security;
    if (acls === this.#indexed) return this.#authorizer;
    const now = PersistentMap.from(acls);
    const { removed, added } = now.changesSince(this.#indexed);
    for (const acl of removed) this.#authorizer.remove(acl);
    for (const acl of added) this.#authorizer.add(acl);
    this.#indexed = now;
    if (removed.length + added.length > 0) this.#notifyWatchers();
    return this.#authorizer;
  }

  #notifyWatchers(): void {
    if (this.#isNotifyScheduled) return;
    this.#isNotifyScheduled = true;
    this.#options.environment.soon(() => {
      this.#isNotifyScheduled = false;
      for (const changed of this.#watchers) changed();
    });
  }
}

/** Converts a topic, given by id or by name as in produce and fetch requests, to the target of an authorization check. */
export function topicTarget(topic: TopicId | { readonly name: string }): Target {
  return typeof topic === 'string' ? { topicId: topic } : topic.name;
}

/** Builds the authorization error. If `target` is a topic's id, the error does not reveal the topic's name. */
function authorizationError(
  { principal }: Caller,
  { operation, resourceType, orOnCluster, orOnAnyTopic }: ActionRow,
  isDenied: boolean,
  target: Target = '',
): FlotillaError {
  const named = typeof target === 'string' ? `${resourceType} ${quoted(target)}` : `the topic with id ${target.topicId}`;
  if (!isDenied && typeof target === 'string' && isReserved({ resourceType, resourceName: target })) {
    const advice = `Only a rule whose own name begins with ${RESERVED_PREFIX} grants it.`;
    return new FlotillaError(codes[resourceType], `${principal} needs the right ${operation} on ${named}. ${advice}`);
  }
  const permissions = [
    `${operation} on ${resourceType === 'cluster' ? 'the cluster' : named}`,
    ...(orOnCluster === undefined ? [] : [`${orOnCluster} on the cluster`]),
    ...(orOnAnyTopic === undefined ? [] : [`${orOnAnyTopic} on any topic`]),
  ];
  const name = resourceType !== 'cluster' && typeof target === 'string' && PLAIN_NAME.test(target) ? target : undefined;
  const general = isDenied ? 'A rule denies it, and must be removed first.' : 'An administrator grants it with flotilla acl add.';
  const hasCommand = resourceType === 'cluster' || name !== undefined;
  const advice = hasCommand ? grantAdvice({ principal, operation, resourceType, name }, isDenied) : general;
  return new FlotillaError(codes[resourceType], `${principal} needs the right ${permissions.join(', or ')}. ${advice}`);
}

/** Builds the error for an unknown topic id. ACLs refer to names, so such a request cannot be authorized. */
function unknownTopic(target: Target | undefined): FlotillaError {
  const id = typeof target === 'object' ? target.topicId : target;
  return new FlotillaError('UNKNOWN_TOPIC_ID', `No topic has the id ${id}. It was deleted, or this broker does not know it yet.`);
}
