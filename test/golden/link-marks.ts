/** The marks on the offsets and ACLs that a link has copied, from feature level 16. */
import type { TopicId } from '../../src/base/ids.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import { partitionKey } from '../../src/coordinator/group/state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../../src/coordinator/group/state/records.ts';
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import { type Acl, aclKey } from '../../src/security/acl.ts';
import type { Format } from './formats.ts';

const topicId = '0123456789abcdef0123456789abcdef' as TopicId;
const own = partitionKey(topicId, 0);
const copied = partitionKey(topicId, 300);
const position = { offset: 10_000_000_000, leaderEpoch: -1, metadata: 'später', acknowledged: [] };
const committedAtMs = 1_800_000_000_000;
const mark: GroupRecord = { type: 'offsetsCopied', groupId: 'billing', partitions: new Set([copied]) };

const ofUser: Acl = {
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'prefixed',
  principal: 'User:alice',
  host: '*',
  operation: 'read',
  permission: 'allow',
};
const ofGroup: Acl = { ...ofUser, principal: 'Group:ops', permission: 'deny' };
const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 16 },
  { type: 'addCopiedAcl', acl: ofUser, link: 'old' },
  { type: 'addCopiedAcl', acl: ofGroup, link: 'older' },
];

export const linkMarkFormats: readonly Format[] = [
  {
    name: 'copied-offsets-records-v0',
    write: () => encodeRecords(groupCodec, [mark]),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: [mark],
    uncovered: 'all',
  },
  {
    name: 'groups-copied-v7',
    read: (bytes) => [own, copied].map((key) => decodeGroups(bytes).groups.get('billing')?.offsets.get(key)),
    says: [
      { ...position, committedAtMs },
      { ...position, committedAtMs, isCopied: true },
    ],
    uncovered: 'all',
  },
  {
    name: 'metadata-copied-acls-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-copied-acls-v11',
    read: (bytes) => [ofUser, ofGroup].map((acl) => decodeImage(bytes).security.acls.get(aclKey(acl))),
    says: [
      { ...ofUser, link: 'old' },
      { ...ofGroup, link: 'older', isConfirmed: true },
    ],
    uncovered: 'all',
  },
];
