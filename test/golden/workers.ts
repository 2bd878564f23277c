/** The formats of feature level 10: assignment data, and ACLs of connectors. */
import { groupRecord, newGroup } from '../../src/coordinator/group/members/membership.ts';
import { applyGroupRecords, noGroups } from '../../src/coordinator/group/state/apply.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import type { GroupsImage } from '../../src/coordinator/group/state/image.ts';
import { type GroupRecord, groupCodec } from '../../src/coordinator/group/state/records.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import type { MetadataImage } from '../../src/metadata/image.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const groupId = 'arbeiter-ä';
const subscription = { topics: [], pattern: '', assignor: 'tasks', userData: Uint8Array.of(7) };
const details = { instanceId: '', clientId: 'c', host: 'h', rack: '', rebalanceTimeoutMs: 300, sessionTimeoutMs: 400, subscription };

const records: readonly GroupRecord[] = [
  groupRecord(newGroup(groupId), { epoch: 2, assignmentEpoch: 2, assignor: 'tasks' }),
  { type: 'member', groupId, member: { ...details, memberId: 'm' } },
  { type: 'member', groupId, member: { ...details, memberId: 'n' } },
  { type: 'assignmentData', groupId, memberId: 'm', data: Uint8Array.of(0, 255, 1) },
];
const { state: withoutLog } = applyGroupRecords(noGroups, records);
const { state: withLog } = applyGroupRecords(withoutLog, [{ type: 'offsetsLog', nowMs: 1_800_000_000_000, names: new Map() }]);

const groupsText = ({ groups, offsetsLog }: GroupsImage) => ({
  members: ['m', 'n'].map((memberId) => groups.get(groupId)?.members.get(memberId)),
  clockMs: offsetsLog?.clockMs,
});

const rule = { principal: 'User:alice', host: '*', operation: 'alter', permission: 'allow' } as const;
const aclRecords: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 10 },
  { type: 'addAcl', acl: { ...rule, resourceType: 'connector', resourceName: 'orders', patternType: 'prefixed' } },
];
const { image } = applyRecords(emptyImage, 1, aclRecords);

const imageText = ({ featureLevel, security }: MetadataImage) => ({ featureLevel, acls: [...security.acls.values()] });

export const workersFormats: readonly Format[] = [
  {
    name: 'assignment-data-records-v0',
    write: () => encodeRecords(groupCodec, records),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  ...Object.entries({ 'groups-v5': withLog, 'groups-v5-without-log': withoutLog }).map(
    ([name, groups]): Format => ({
      name,
      read: (bytes) => groupsText(decodeGroups(bytes)),
      says: groupsText(groups),
      uncovered: 'all',
    }),
  ),
  {
    name: 'metadata-connector-acls-v0',
    write: () => encodeRecords(metadataCodec, aclRecords),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: aclRecords,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v7',
    read: (bytes) => imageText(decodeImage(bytes)),
    says: imageText(image),
    uncovered: 'all',
  },
];
