/** Plans which settings, users and ACLs a restored cluster takes from the backup. What the operator has set in the new cluster is kept. */
import { FlotillaError } from '../../../base/errors.ts';
import { many } from '../../../base/format-value.ts';
import type { BrokerConfig } from '../../../broker/config/config.ts';
import { validateDynamicConfig } from '../../../broker/config/dynamic-config.ts';
import { checkLevel } from '../../../controller/operations.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { ADOPTED_CLUSTERS, COPY_RESTORED } from '../../../metadata/restores.ts';
import type { SecurityImage } from '../../../metadata/security.ts';
import { applySecurityRecord } from '../../../metadata/security-apply.ts';
import { recordsOf } from '../../../metadata/security-checkpoint.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import { CLUSTER_NAME } from '../../../security/acl.ts';
import { administratorTest } from '../../../security/administrators.ts';
import { formatCredential } from '../../../security/credential.ts';
import type { StoredBackup } from '../backup/stored-backup.ts';
import type { ClusterDefaults } from './defaults-plan.ts';
import { formerGroupDefaults } from './former-defaults.ts';
import { withOrigin } from './topics.ts';

/** The identity of the caller who asks for the restore. */
export interface RestoreCaller {
  readonly principal: string;
  readonly host: string;
  readonly claimedGroups: readonly string[];
}

export interface SettingsPlan {
  /** The metadata records to commit. Each is idempotent, so an interrupted restore can apply it again. */
  readonly records: readonly MetadataRecord[];
  /** Sentences for the operator about what will differ from the backup. */
  readonly notes: readonly string[];
}

/** @throws INVALID_REQUEST if the operator would be locked out, UNSUPPORTED_VERSION if the backup has a higher feature level. */
export function planSettings(
  config: BrokerConfig,
  image: MetadataImage,
  stored: MetadataImage,
  origin: string,
  by: RestoreCaller,
): SettingsPlan {
  checkLevel(image, stored.featureLevel);
  const cluster = planClusterConfigs(config, image, stored);
  const security = planSecurity(config, image.security, stored.security, by);
  const records = [...security.records, ...cluster.records];
  for (const [groupId, configs] of stored.groupConfigs)
    if (!image.groupConfigs.has(groupId)) records.push({ type: 'groupConfigs', groupId, configs });
  for (const [name, configs] of stored.metricsSubscriptions)
    if (!image.metricsSubscriptions.has(name)) records.push({ type: 'metricsSubscription', name, configs });
  const { schemaIds } = stored;
  if (schemaIds !== undefined) {
    const { registryTopicId, lastIds } = schemaIds;
    // Restore the registry's id counters in reverse order. The number of counters is limited, and contexts beyond the limit share one
    // counter, which sorts first. Restored first, it would use up the slot of a named context.
    for (const [context, lastId] of [...lastIds].toReversed()) records.push({ type: 'schemaIds', registryTopicId, context, lastId });
  }
  for (const deleted of stored.tombstones?.values() ?? []) {
    const source = deleted.source && { ...deleted.source, origin: deleted.source.origin || origin };
    const tombstone = { ...deleted, folders: withOrigin(deleted.folders, origin), ...(source && { source }) };
    if (!image.tombstones?.has(deleted.topicId)) records.push({ type: 'setTombstone', tombstone });
  }
  return { records, notes: [...cluster.notes, ...security.notes] };
}

function planClusterConfigs(config: BrokerConfig, image: MetadataImage, stored: MetadataImage): SettingsPlan {
  const own = image.brokerConfigs.get(undefined) ?? new Map<string, string>();
  const all = [...(stored.brokerConfigs.get(undefined) ?? [])].filter(([key]) => key !== ADOPTED_CLUSTERS && key !== COPY_RESTORED);
  const wanted = all.filter(([key]) => !own.has(key));
  const problemOf = (added: typeof all) => findClusterSettingsProblem(config, image, added);
  const notes = all.filter(([key, value]) => (own.get(key) ?? value) !== value).map(([key]) => `${key} keeps this cluster's value.`);
  // Validate all settings at once first, because some are valid only together. If that fails, take those that are valid one by one.
  const areValid = problemOf(wanted) === undefined;
  const taken: typeof all = [];
  for (const setting of wanted) {
    const problem = areValid ? undefined : problemOf([...taken, setting]);
    if (problem === undefined) taken.push(setting);
    else notes.push(`The cluster's setting ${setting[0]} is not restored. ${problem}`);
  }
  for (const [brokerId, configs] of stored.brokerConfigs)
    if (brokerId !== undefined) notes.push(`The settings of broker ${brokerId} are not restored: ${[...configs.keys()].join(', ')}.`);
  return { records: taken.map(([key, value]) => ({ type: 'brokerConfig', brokerId: undefined, key, value })), notes };
}

/**
 * Plans cluster settings for the old brokers' defaults that decide when offsets and jobs are given up, where this cluster's differ. `image`
 * must already have the backup's own cluster settings.
 */
export function planGroupDefaults(config: BrokerConfig, image: MetadataImage, backup: StoredBackup, here: ClusterDefaults): SettingsPlan {
  const records: MetadataRecord[] = [];
  const notes: string[] = [];
  for (const [key, value] of formerGroupDefaults(backup).values) {
    if (here.brokers.every(({ values }) => values.get(key) === value)) continue;
    const isSet = image.brokerConfigs.get(undefined)?.has(key);
    const problem = isSet ? 'This cluster keeps its own setting.' : findClusterSettingsProblem(config, image, [[key, value]]);
    if (problem === undefined) records.push({ type: 'brokerConfig', brokerId: undefined, key, value });
    notes.push(`The old brokers had ${key}=${value}, and these have another value. ${problem ?? 'It becomes a setting of the cluster.'}`);
  }
  return { records, notes };
}

/** Returns why the cluster cannot have the `added` settings, or undefined if it can. */
function findClusterSettingsProblem(
  config: BrokerConfig,
  image: MetadataImage,
  added: readonly (readonly [string, string])[],
): string | undefined {
  const after = new Map([...(image.brokerConfigs.get(undefined) ?? []), ...added]);
  try {
    validateDynamicConfig(config, image, Object.fromEntries(added), new Map(image.brokerConfigs).set(undefined, after));
    return undefined;
  } catch (error) {
    if (error instanceof FlotillaError) return error.message;
    throw error;
  }
}

/**
 * Plans the users, ACLs and quotas. Delegation tokens are not restored: whoever may list them on a test restore could log in to production.
 */
function planSecurity(config: BrokerConfig, own: SecurityImage, stored: SecurityImage, by: RestoreCaller): SettingsPlan {
  const hasOwnPassword = (user: string) =>
    own.users.get(user)?.some((credential) => !stored.users.get(user)?.map(formatCredential).includes(formatCredential(credential)));
  const users = new Map([...stored.users].filter(([user]) => !hasOwnPassword(user)));
  const revocations = new Map([...stored.revocations].filter(([user, serial]) => serial > (own.revocations.get(user) ?? 0)));
  // Links to other clusters are not restored, so the ACLs that a link had copied from its source become this cluster's own.
  const acls = new Map(Array.from(stored.acls, ([key, { link: _, ...acl }]) => [key, acl]));
  const all = [...recordsOf({ ...stored, users, acls, revocations, tokens: new Map() })];
  const records = all.filter((record) => applySecurityRecord(own, record) !== own);
  const notes = [...stored.users.keys()].filter(hasOwnPassword).map((user) => `User ${user} keeps the password of this cluster.`);
  if (stored.tokens.size > 0) notes.push(`The backup has ${many(stored.tokens.size, 'delegation token')}. Tokens are not restored.`);
  if (!config.security.hasAuthorizer) {
    if (stored.acls.size > 0) notes.push('The backup has ACLs, and these brokers enforce none. Set authorizer.class.name.');
    return { records, notes };
  }
  const kept = keepOperatorAccess(config, own, records, by);
  return { records: kept.records, notes: [...notes, ...kept.notes] };
}

/**
 * Reorders the security records so that an ACL that lets the operator alter the cluster comes first. It adds such an ACL if the backup has
 * none. The operator can then resume the restore wherever it is interrupted.
 */
function keepOperatorAccess(config: BrokerConfig, own: SecurityImage, records: readonly SecurityRecord[], by: RestoreCaller): SettingsPlan {
  const { principal, host, claimedGroups } = by;
  const mayAlter = (changes: readonly SecurityRecord[]) =>
    administratorTest(config.security, changes.reduce(applySecurityRecord, own), host)(principal, claimedGroups);
  const rules = records.filter((record) => 'acl' in record && record.acl.resourceType === 'cluster');
  const resource = { resourceType: 'cluster', resourceName: CLUSTER_NAME, patternType: 'literal' } as const;
  const grant = { type: 'addAcl', acl: { ...resource, principal, host, operation: 'alter', permission: 'allow' } } as const;
  const first = rules.length === 0 ? [] : [rules.find((rule) => mayAlter([rule])) ?? grant];
  if (!mayAlter([...first, ...records]))
    throw new FlotillaError('INVALID_REQUEST', `The backup's ACLs deny ${principal} alter on the cluster. Restore as one of super.users.`);
  const notes = first.includes(grant) ? [`${principal} gets alter on the cluster from ${host}, to stay an administrator.`] : [];
  return { records: [...first, ...records], notes };
}
