/**
 * Authorizes the copying of dead letters. Two settings of a group decide what is copied and to which topic. Each setting has an owner, the
 * user who set it last, and the broker copies with the permissions of those owners. A group may begin to read a new topic at any time, so
 * the permissions are checked for every copy.
 */
import { commandLine, quotedCommand } from '../../../base/command-line.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { groupValue } from '../../../broker/config/group-settings.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { grantAdvice } from '../../../contracts/grant-advice.ts';
import type { SetGroupConfigs } from '../../../controller/types.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { selectsAcl } from '../../../security/acl-filter.ts';
import { groupPrincipal, groupsOf } from '../../../security/groups.ts';
import { createStamp, type Owner, readStamp, wasRemoved } from '../../../security/owner.ts';
import { BROKER, userPrincipal } from '../../../security/principal.ts';
import type { DeadLetterRoute } from '../context.ts';

export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
const COPIES_RECORDS = 'errors.deadletterqueue.copy.record.enable';

type Context = Pick<BrokerContext, 'authorizer' | 'metadata'>;

/** The principals that {@link findGainer} considers. `tuners` are those who may change the group's settings. */
type Candidates = 'everybody' | 'tuners';

/** Caches the results of {@link findGainer} for each version of the security metadata, by its other arguments. */
const gainers = new WeakMap<SecurityImage, Map<string, string | undefined>>();

/**
 * Returns the change with the caller recorded as the owner of each dead letter setting that it modifies. Dead letters are copied with the
 * owner's permissions.
 *
 * `named` lists the keys that the request sets, changed or not. A caller who may write to the dead letter topic can become the owner by
 * setting a key to its current value.
 * @throws TOPIC_AUTHORIZATION_FAILED.
 */
export function withOwners(
  context: Context,
  { caller, forwarded }: Call,
  change: SetGroupConfigs,
  named: readonly string[] = [],
): SetGroupConfigs {
  // A forwarded change keeps the owners that the forwarding broker recorded. The caller here is that broker and not the user, and on a
  // PLAINTEXT listener it would appear as anonymous.
  if (forwarded || caller.principal === BROKER) return change;
  if (!context.authorizer.isEnforced) return { ...change, owners: {} };
  const { authorizer, metadata } = context;
  const { configs, before } = change;
  const target = configs[DEAD_LETTER_TOPIC]?.trim();
  const keys = keysInUse(new Map(Object.entries(configs)));
  const changed = keys.filter((key) => configs[key] !== before[key]);
  if (target && changed.length > 0) authorizer.require(caller, 'produce', target);
  const mayWrite = !target || authorizer.allows(caller, 'produce', target);
  const owned = keys.filter((key) => changed.includes(key) || (mayWrite && named.includes(key)));
  const owner = { principal: caller.principal, host: caller.host, stamp: createStamp(metadata.image.security, caller) };
  return { ...change, owners: Object.fromEntries(owned.map((key) => [key, owner])) };
}

/**
 * Checks that the users who set the group's dead letter settings (their owners) may read the source topic and write to the dead letter
 * topic.
 * @throws TOPIC_AUTHORIZATION_FAILED with the command that fixes it, INVALID_UPDATE_VERSION.
 */
export function checkCopy(context: Context, route: DeadLetterRoute): void {
  if (!context.authorizer.isEnforced) return;
  const { groupId, target, hasContent } = route;
  const { groupConfigs, security } = context.metadata.image;
  const configs = groupConfigs.get(groupId) ?? new Map<string, string>();
  const keys = keysInUse(configs);
  // Refuses a batch that was built under earlier dead letter settings, because the users who made the current settings never authorized it.
  if (configs.get(DEAD_LETTER_TOPIC)?.trim() !== target || (hasContent && groupValue(configs, COPIES_RECORDS) !== true))
    throw new FlotillaError('INVALID_UPDATE_VERSION', 'The settings have just changed. The broker tries again.');
  for (const key of keys) {
    const owner = security.settingOwners.get(groupId)?.get(key);
    const problem = owner === undefined ? problemWithoutOwner(context, route) : problemOfOwner(context, route, owner);
    if (problem === undefined) continue;
    const advice = `The records wait. A user with the rights on both topics can take over: \`${takeOverCommand(groupId, configs)}\`.`;
    throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `${problem} ${advice}`);
  }
  if (hasContent && !configs.has(COPIES_RECORDS)) checkDefaultContent(context, route);
}

/**
 * Returns the groups whose dead letter settings have no owner, which is the user whose permissions apply to the copies. Such settings were
 * made before owners were recorded, or while no authorizer was enabled.
 */
export function groupsWithoutOwner(context: Context): string[] {
  if (!context.authorizer.isEnforced) return [];
  const { groupConfigs, security } = context.metadata.image;
  return [...groupConfigs].flatMap(([groupId, configs]) => {
    const keys = keysInUse(configs);
    return keys.includes(DEAD_LETTER_TOPIC) && keys.some((key) => !security.settingOwners.get(groupId)?.has(key)) ? groupId : [];
  });
}

function keysInUse(configs: ReadonlyMap<string, string>): string[] {
  return [
    ...(configs.get(DEAD_LETTER_TOPIC)?.trim() ? [DEAD_LETTER_TOPIC] : []),
    ...(configs.get(COPIES_RECORDS)?.trim().toLowerCase() === 'true' ? [COPIES_RECORDS] : []),
  ];
}

function takeOverCommand(groupId: string, configs: ReadonlyMap<string, string>): string {
  const settings = keysInUse(configs).map((key) => `${key}=${configs.get(key)?.trim()}`);
  return commandLine`flotilla queue config ${groupId} ${settings}`;
}

/**
 * Returns why the owner (the user who made a dead letter setting) may not make this copy, or undefined if they may. Even a copy without the
 * record's content needs read access, because it has the worker's error message, which may quote the record.
 */
function problemOfOwner({ authorizer, metadata }: Context, { source, target }: DeadLetterRoute, owner: Owner): string | undefined {
  const { principal, host } = owner;
  const stamp = readStamp(owner.stamp);
  if (wasRemoved(metadata.image.security, principal, stamp)) return `${principal} set this up, and was removed.`;
  const who = { principal, host, claim: stamp.claim };
  const lacks = (action: 'fetch' | 'produce', operation: string, name: string) => {
    if (authorizer.allows(who, action, name)) return undefined;
    const advice = grantAdvice({ principal, operation, resourceType: 'topic', name }, authorizer.forbids(who, action, name));
    return `${principal} set this up, and may not ${operation} the topic ${name}. ${advice}`;
  };
  return lacks('fetch', 'read', source) ?? lacks('produce', 'write', target);
}

/**
 * Checks a dead letter setting for which no owner (the user who made it) is recorded. Returns why it must not be used, or undefined if it
 * may be. It is refused only if some user could have made it to get copies of a topic that they may not read.
 */
function problemWithoutOwner(context: Context, route: DeadLetterRoute): string | undefined {
  const gainer = cachedGainer(context, route, 'tuners');
  return gainer && `The setting has no owner, and ${gainer} may change it and read ${route.target}, but may not read ${route.source}.`;
}

/**
 * Checks a copy that has the records' content only because that is the default. It must show them to nobody who may not read them in their
 * own topic, because no user has chosen that.
 * @throws TOPIC_AUTHORIZATION_FAILED.
 */
function checkDefaultContent(context: Context, route: DeadLetterRoute): void {
  const gainer = cachedGainer(context, route, 'everybody');
  if (gainer === undefined) return;
  const command = quotedCommand`flotilla queue config ${route.groupId} ${COPIES_RECORDS}=true`;
  throw new FlotillaError(
    'TOPIC_AUTHORIZATION_FAILED',
    `${gainer} may read ${route.target}, but may not read ${route.source}. The records wait. To show them there, run ${command}. With false, copies have no key or value.`,
  );
}

function cachedGainer(context: Context, route: DeadLetterRoute, among: Candidates): string | undefined {
  const { security } = context.metadata.image;
  const known = gainers.get(security) ?? new Map<string, string | undefined>();
  const key = `${among} ${route.source} ${route.target} ${route.groupId}`;
  if (!known.has(key)) known.set(key, findGainer(context, route, among));
  gainers.set(security, known);
  return known.get(key);
}

/** Finds a principal who may read the dead letter topic, but may not read the source topic. */
function findGainer(
  { authorizer, metadata }: Context,
  { groupId, source, target }: DeadLetterRoute,
  among: Candidates,
): string | undefined {
  const { acls, memberships, claims } = metadata.image.security;
  const rules = [...acls.values()].filter((acl) =>
    [groupId, source, target].some((resourceName) => selectsAcl({ resourceName, patternType: 'match' }, acl)),
  );
  const members = [...memberships.keys(), ...claims.keys()].map(userPrincipal);
  const principals = new Set(['User:*', ...rules.map(({ principal }) => principal), ...members]);
  const bound = Map.groupBy(
    rules.filter(({ host }) => host !== '*'),
    ({ principal }) => principal,
  );
  return [...principals].find((principal) => {
    const groups = groupsOf(metadata.image.security, { principal, claim: 'newest' }).map(groupPrincipal);
    const own = [principal, 'User:*', ...groups].flatMap((each) => bound.get(each) ?? []);
    // Lists the client addresses to test. An address range is tested with its first address, and `*` represents any address that no ACL
    // names.
    const hosts = ['*', ...own.map(({ host }) => host.replace(/\/.*/, ''))];
    const may = (action: 'fetch' | 'alter-group-configs', name: string) =>
      hosts.some((host) => authorizer.allows({ principal, host, claim: 'newest' }, action, name));
    return (among === 'everybody' || may('alter-group-configs', groupId)) && may('fetch', target) && !may('fetch', source);
  });
}
