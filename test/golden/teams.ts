/** The formats of feature level 13: groups of users, revocations, owners, and ACLs on what workers lend. */

import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import type { MetadataImage } from '../../src/metadata/image.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import { createStamp, readStamp } from '../../src/security/owner.ts';
import type { Format } from './formats.ts';

const rule = { resourceName: 'shop', patternType: 'prefixed', host: '*', operation: 'read', permission: 'allow' } as const;
const claim = { groups: ['büro', 'shop'], issuedMs: 1_800_000_000_000 };
const principal = 'User:alice';
const stamp = createStamp({ users: new Map([['alice', []]]), revocations: new Map(), lastRevocation: 2 }, { principal, claim });

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 13 },
  ...(['secret', 'path', 'cloud-identity'] as const).map(
    (resourceType) => ({ type: 'addAcl', acl: { ...rule, principal, resourceType } }) as const,
  ),
  { type: 'addAcl', acl: { ...rule, principal: 'Group:unconfirmed', resourceType: 'topic' } },
  { type: 'addGroupAcl', acl: { ...rule, principal: 'Group:shop', resourceType: 'topic' } },
  { type: 'setMember', group: 'shop', user: 'bob', isMember: true },
  { type: 'setMember', group: 'shop', user: 'carol', isMember: false },
  { type: 'revokeUser', user: 'carol', serial: 1 },
  { type: 'revokeUser', user: 'alice', serial: 2 },
  { type: 'setClaim', user: 'alice', claim },
  {
    type: 'addToken',
    token: { tokenId: 't', owner: principal, requester: principal, renewers: [], issuedMs: 1, expiresMs: 2, maxExpiresMs: 3 },
  },
  { type: 'setTokenClaim', tokenId: 't', claim },
  { type: 'setSettingOwner', groupId: 'g', key: 'a', owner: { principal, host: '10.0.0.1', stamp } },
  { type: 'setSettingOwner', groupId: 'g', key: 'b', owner: undefined },
];
const { image } = applyRecords(emptyImage, 1, records);

const imageText = ({ security }: MetadataImage) =>
  Object.fromEntries(Object.entries(security).map(([name, part]) => [name, typeof part === 'object' ? Object.fromEntries(part) : part]));

export const teamsFormats: readonly Format[] = [
  {
    name: 'metadata-teams-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v8',
    read: (bytes) => imageText(decodeImage(bytes)),
    says: imageText(image),
    uncovered: 'all',
  },
  {
    name: 'owner-stamp-v1',
    write: () => new TextEncoder().encode(stamp),
    read: (bytes) => readStamp(new TextDecoder().decode(bytes)),
    says: { after: 2, hasPassword: true, claim: { ...claim, isKept: true } },
    uncovered: 'all',
  },
];
