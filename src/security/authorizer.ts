/**
 * Decides who may do what, as Kafka's StandardAuthorizer does. ACLs are indexed by resource, then principal, then host, so that a decision
 * looks only at the ACLs that apply to it, however many others there are.
 */
import { type AccessDecision, type AccessQuestion, type Acl, type AclOperation, aclKey, type ResourceType } from './acl.ts';
import { addressBytes } from './address.ts';
import { PrefixTree } from './prefix-tree.ts';
import { BROKER } from './principal.ts';

export interface AuthorizerSettings {
  /** `super.users`. */
  readonly superUsers: ReadonlySet<string>;
  /** `allow.everyone.if.no.acl.found`. */
  readonly allowsWithoutAcl: boolean;
}

/** The ACLs of one resource pattern: by principal, then by {@link hostKey}. */
type PatternAcls = Map<string, PrefixTree<readonly Acl[]>>;

interface TypeAcls {
  readonly literal: Map<string, PatternAcls>;
  readonly prefixed: PrefixTree<PatternAcls>;
  readonly byPrincipal: Map<string, Map<string, Acl>>;
}

const EVERYBODY = 'User:*';
const MAX_KNOWN_HOSTS = 10_000;

const SUPER_USER: AccessDecision = { allowed: true, reason: 'super-user' };
const NO_ACL: AccessDecision = { allowed: true, reason: 'no-acl' };
const NO_MATCH: AccessDecision = { allowed: false, reason: 'no-match' };

/** What an ALLOW of an operation allows besides. A DENY implies nothing. */
const implied: Readonly<Partial<Record<AclOperation, AclOperation>>> = {
  read: 'describe',
  write: 'describe',
  delete: 'describe',
  alter: 'describe',
  'alter-configs': 'describe-configs',
};

export class Authorizer {
  readonly #settings: AuthorizerSettings;
  readonly #types = new Map<ResourceType, TypeAcls>();
  /** The keys of callers' hosts: reading an address takes longer than a decision. */
  readonly #hostKeys = new Map<string, string>();

  constructor(settings: AuthorizerSettings, acls: Iterable<Acl> = []) {
    this.#settings = settings;
    for (const acl of acls) this.add(acl);
  }

  /** Adding an ACL that is there changes nothing. */
  add(acl: Acl): void {
    this.#put(acl, true);
  }

  /** Removing an ACL that is not there changes nothing. */
  remove(acl: Acl): void {
    this.#put(acl, false);
  }

  /** Whether no ACL can stop the principal. */
  isSuperUser(principal: string): boolean {
    return principal === BROKER || this.#settings.superUsers.has(principal);
  }

  /** A super user may do everything. Otherwise any DENY that applies refuses, and then any ALLOW that applies allows. */
  decide(question: AccessQuestion): AccessDecision {
    if (this.isSuperUser(question.principal)) return SUPER_USER;
    const patterns = this.#patternsOf(question, true);
    if (patterns.length === 0) return this.#settings.allowsWithoutAcl ? NO_ACL : NO_MATCH;
    return this.#decideBy(patterns, question);
  }

  /** Whether the principal may do this with some resource of the type, whether or not that exists. Kafka: `authorizeByResourceType`. */
  decideAny(question: Omit<AccessQuestion, 'resourceName'>): AccessDecision {
    const { principal, resourceType, operation } = question;
    if (this.isSuperUser(principal)) return SUPER_USER;
    const { literal, byPrincipal } = this.#ofType(resourceType);
    if (this.#settings.allowsWithoutAcl && !literal.has('*')) return NO_ACL;
    for (const acl of [...(byPrincipal.get(principal)?.values() ?? []), ...(byPrincipal.get(EVERYBODY)?.values() ?? [])]) {
      if (acl.permission === 'deny' || !covers(acl, operation)) continue;
      const isAll = acl.patternType === 'literal' && acl.resourceName === '*';
      const probe = { ...question, resourceName: isAll ? '' : acl.resourceName };
      // A literal DENY leaves other names of a prefix open.
      const decision = this.#decideBy(this.#patternsOf(probe, acl.patternType === 'literal' && !isAll), probe);
      if (decision.allowed) return decision;
    }
    return NO_MATCH;
  }

  /** The patterns that name the resource, the widest first. */
  #patternsOf({ resourceType, resourceName }: AccessQuestion, withLiteral: boolean): PatternAcls[] {
    const { literal, prefixed } = this.#ofType(resourceType);
    const all = literal.get('*');
    const patterns = all === undefined ? [] : [all];
    prefixed.collect(resourceName, patterns);
    const named = withLiteral ? literal.get(resourceName) : undefined;
    if (named !== undefined) patterns.push(named);
    return patterns;
  }

  #decideBy(patterns: readonly PatternAcls[], { principal, host, operation }: AccessQuestion): AccessDecision {
    const key = this.#keyOfCaller(host);
    const applying: (readonly Acl[])[] = [];
    for (const pattern of patterns) {
      pattern.get(EVERYBODY)?.collect(key, applying);
      pattern.get(principal)?.collect(key, applying);
    }
    let allowing: Acl | undefined;
    for (const acls of applying) {
      for (const acl of acls) {
        if (!covers(acl, operation)) continue;
        if (acl.permission === 'deny') return { allowed: false, reason: 'acl', acl };
        allowing = acl;
      }
    }
    return allowing === undefined ? NO_MATCH : { allowed: true, reason: 'acl', acl: allowing };
  }

  #keyOfCaller(host: string): string {
    const known = this.#hostKeys.get(host);
    if (known !== undefined) return known;
    if (this.#hostKeys.size >= MAX_KNOWN_HOSTS) this.#hostKeys.clear();
    const key = addressKey(host);
    this.#hostKeys.set(host, key);
    return key;
  }

  #ofType(type: ResourceType): TypeAcls {
    const known = this.#types.get(type);
    if (known !== undefined) return known;
    const made: TypeAcls = { literal: new Map(), prefixed: new PrefixTree(), byPrincipal: new Map() };
    this.#types.set(type, made);
    return made;
  }

  #put(acl: Acl, isPresent: boolean): void {
    const { resourceName, principal } = acl;
    const { literal, prefixed, byPrincipal } = this.#ofType(acl.resourceType);
    const key = aclKey(acl);
    const own = byPrincipal.get(principal) ?? new Map<string, Acl>();
    const before = own.get(key);
    keep(own, key, isPresent ? acl : undefined);
    keep(byPrincipal, principal, own.size > 0 ? own : undefined);
    const changed = (pattern: PatternAcls = new Map()) => {
      const hosts = pattern.get(principal) ?? new PrefixTree();
      hosts.update(hostKey(acl.host), (acls = []) => {
        const after = [...acls.filter((each) => each !== before), ...(isPresent ? [acl] : [])];
        return after.length > 0 ? after : undefined;
      });
      keep(pattern, principal, hosts.isEmpty ? undefined : hosts);
      return pattern.size > 0 ? pattern : undefined;
    };
    if (acl.patternType === 'prefixed') prefixed.update(resourceName, changed);
    else keep(literal, resourceName, changed(literal.get(resourceName)));
  }
}

function covers({ operation: named, permission }: Acl, operation: AclOperation): boolean {
  return named === operation || named === 'all' || (permission === 'allow' && implied[named] === operation);
}

function keep<V>(map: Map<string, V>, key: string, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

/** The host of an ACL as a text with which the {@link addressKey} of each of its addresses begins. */
function hostKey(host: string): string {
  if (host === '*') return '';
  const [, network = '', digits] = /^(.+)\/(\d{1,3})$/.exec(host) ?? [];
  const bytes = addressBytes(network);
  if (bytes === undefined) return addressKey(host);
  // An IPv4 range that is written inside IPv6 counts the 96 bits before it too.
  const bits = Number(digits) - (bytes.length === 4 && network.includes(':') ? 96 : 0);
  return bits < 0 || bits > 8 * bytes.length ? addressKey(host) : addressKey(network).slice(0, 1 + bits);
}

/** The family of an address and then its bits. A text that is no address matches only itself. */
function addressKey(host: string): string {
  const bytes = addressBytes(host);
  if (bytes === undefined) return JSON.stringify(host);
  return [bytes.length === 4 ? '4' : '6', ...bytes.map((byte) => byte.toString(2).padStart(8, '0'))].join('');
}
