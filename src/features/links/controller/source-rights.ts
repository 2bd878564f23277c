/**
 * Reads the ACLs of a link's source cluster. If that cluster runs Flotilla, a Flotilla-specific call also shows its user groups, and which
 * ACLs are copies.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { emptySecurity } from '../../../metadata/security.ts';
import { recordsOf } from '../../../metadata/security-checkpoint.ts';
import { type SecurityRecord, securityCodec } from '../../../metadata/security-records.ts';
import { decodeRecords, encodeRecords, MalformedRecordError } from '../../../rsm/codec.ts';
import type { Acl, StoredAcl } from '../../../security/acl.ts';
import { isGroup } from '../../../security/groups.ts';
import { callSource } from '../mirrors/source-call.ts';
import type { SyncRound } from './sync.ts';

/** The ACLs and the user groups of a cluster link's source cluster. */
export interface SourceRights {
  readonly acls: readonly Acl[];
  /** The members of each user group. Undefined unless the source is a Flotilla. */
  readonly members: ReadonlyMap<string, readonly string[]> | undefined;
  /** True if the source has a link that copies ACLs from this cluster. Those copies are left out of `acls`. */
  readonly followsUs: boolean;
}

/**
 * Runs on the source cluster, and lists its ACLs and user groups for a link. It leaves out the ACLs that were themselves copied from the
 * calling cluster. Otherwise an ACL that the caller has just revoked would be copied back to it.
 * @throws CLUSTER_AUTHORIZATION_FAILED.
 */
export function listLocalRights(broker: BrokerContext, { caller }: Call, clusterId: string) {
  const { authorizer, metadata } = broker;
  authorizer.require(caller, 'describe-acls');
  const { links, security } = metadata.image;
  const isCallers = ({ link: name }: StoredAcl) => {
    const link = name === undefined ? undefined : links?.get(name);
    return link?.sourceClusterId === clusterId && !link.isSwitched;
  };
  const all = [...security.acls.values()];
  const offered = all.filter((acl) => !isCallers(acl) && (acl.isConfirmed || !isGroup(acl.principal)));
  const acls = offered.map((acl): SecurityRecord => ({ type: 'addAcl', acl }));
  const records = encodeRecords(securityCodec, [...acls, ...recordsOf({ ...emptySecurity, memberships: security.memberships })]);
  return { hasAuthorizer: authorizer.isEnforced, records, followsCaller: all.some(isCallers) };
}

/** At the link: fetches the source's ACLs. Resolves with undefined if the source has no authorizer. @throws The errors of LinkSource. */
export async function fetchSourceRights({ context, source, metadata, signal }: SyncRound): Promise<SourceRights | undefined> {
  if (!metadata.isFlotilla) {
    const acls = await source.acls(signal);
    return acls && { acls, members: undefined, followsUs: false };
  }
  const clusterId = context.broker.metadata.image.clusterId ?? '';
  const { rights } = await callSource(source, undefined, { case: 'rights', value: { clusterId } }, signal);
  if (!rights?.hasAuthorizer) return undefined;
  const records = decodeRights(rights.records);
  const memberships = records.filter((record) => record.type === 'setMember');
  const byGroup = Map.groupBy(memberships, ({ group }) => group);
  return {
    followsUs: rights.followsCaller,
    acls: records.flatMap((record) => (record.type === 'addAcl' ? [record.acl] : [])),
    members: new Map(Array.from(byGroup, ([group, listed]) => [group, listed.map(({ user }) => user)])),
  };
}

function decodeRights(records: Uint8Array): readonly SecurityRecord[] {
  try {
    return decodeRecords(securityCodec, records);
  } catch (error) {
    if (!(error instanceof MalformedRecordError)) throw error;
    throw new FlotillaError('LINK_SOURCE_FAILED', `The source's ACLs cannot be read. ${error.message} Upgrade this cluster.`);
  }
}
