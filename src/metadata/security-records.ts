/**
 * The records of the metadata log that hold users, ACLs, quotas and delegation tokens. All are version 0, and are written from feature
 * level 5 on, from level 13 for 39 to 44, and from level 16 for 55. See src/rsm/codec.ts for framing, integers and strings.
 *
 *   type  record            body
 *   27    setCredential     string user, u8 mechanism, varint iterations, blob salt, blob storedKey, blob serverKey
 *   28    removeCredential  string user, u8 mechanism. A user is removed with its last credential.
 *   29    addAcl            u8 resourceType, string resourceName, u8 patternType, string principal, string host, u8 operation,
 *                           u8 permission
 *   30    removeAcl         as addAcl
 *   31    setQuota          name user, name clientId, name ip, string key, u8 present, [f64 value]
 *   32    addToken          string tokenId, string owner, string requester, varint renewers, for each: string principal,
 *                           varint issuedMs, varint expiresMs, varint maxExpiresMs
 *   33    setTokenExpiry    string tokenId, varint expiresMs
 *   34    removeToken       string tokenId
 *   39    addGroupAcl       as addAcl. It adds a rule for a group, or confirms one that addAcl has added.
 *   40    setMember         string group, string user, u8 isMember
 *   41    setClaim          string user, claim. It has no effect unless it is newer than the user's claim.
 *   42    setTokenClaim     string tokenId, claim
 *   43    revokeUser        string user, varint serial. It also removes the user's claim.
 *   44    setSettingOwner   string groupId, string key, u8 present, [string principal, string host, string stamp]
 *   55    addCopiedAcl      as addAcl, then string link. It has no effect if the rule exists. A rule for a group is confirmed. A later
 *                           addAcl or addGroupAcl takes the rule from the link.
 *
 * A `blob` is a varint length followed by the bytes. An `f64` is IEEE 754, big-endian.
 * A `claim` is varint issuedMs, varint groups, for each: string name.
 * A `name` is u8 0 (not part of the entity), 1 (the default), or 2 followed by a string.
 * Mechanisms, resource types, pattern types, operations and permissions have Kafka's numbers. Since feature level 10, the resource
 * type 128 is a connector. Since level 13, 129 is a secret, 130 a path and 131 a cloud identity.
 */
import { copyOf } from '../base/bytes.ts';
import { type BodyCodecs, type ByteReader, type ByteWriter, MalformedRecordError, recordCodec } from '../rsm/codec.ts';
import type { Acl } from '../security/acl.ts';
import type { ScramCredential, ScramMechanism } from '../security/credential.ts';
import type { DelegationToken } from '../security/delegation-token.ts';
import type { Claim } from '../security/groups.ts';
import { kafkaNumbers, type Numbering, storedResourceTypes as resourceType } from '../security/kafka-numbers.ts';
import type { Owner } from '../security/owner.ts';
import { type QuotaEntity, type QuotaKey, quotaKeys } from '../security/quota.ts';

/** A metadata record that changes users, ACLs, quotas, delegation tokens or the members of user groups. */
export type SecurityRecord =
  | { readonly type: 'setCredential'; readonly user: string; readonly credential: ScramCredential }
  | { readonly type: 'removeCredential'; readonly user: string; readonly mechanism: ScramMechanism }
  | { readonly type: 'addAcl'; readonly acl: Acl }
  | { readonly type: 'removeAcl'; readonly acl: Acl }
  | SetQuotaRecord
  | { readonly type: 'addToken'; readonly token: DelegationToken }
  | { readonly type: 'setTokenExpiry'; readonly tokenId: string; readonly expiresMs: number }
  | { readonly type: 'removeToken'; readonly tokenId: string }
  | { readonly type: 'addGroupAcl'; readonly acl: Acl }
  | { readonly type: 'addCopiedAcl'; readonly acl: Acl; readonly link: string }
  | { readonly type: 'setMember'; readonly group: string; readonly user: string; readonly isMember: boolean }
  | { readonly type: 'setClaim'; readonly user: string; readonly claim: Claim }
  | { readonly type: 'setTokenClaim'; readonly tokenId: string; readonly claim: Claim }
  | { readonly type: 'revokeUser'; readonly user: string; readonly serial: number }
  | { readonly type: 'setSettingOwner'; readonly groupId: string; readonly key: string; readonly owner: Owner | undefined };

export interface SetQuotaRecord {
  readonly type: 'setQuota';
  readonly entity: QuotaEntity;
  readonly key: QuotaKey;
  /** Undefined removes the quota. */
  readonly value: number | undefined;
}

const { mechanism, patternType, operation, permission } = kafkaNumbers;

export const securityBodies: BodyCodecs<SecurityRecord> = {
  setCredential: {
    number: 27,
    write: (w, r) => writeCredential(w.string(r.user), r.credential),
    read: (r) => ({ type: 'setCredential', user: r.string(), credential: readCredential(r) }),
  },
  removeCredential: {
    number: 28,
    write: (w, r) => w.string(r.user).u8(mechanism.numberOf(r.mechanism)),
    read: (r) => ({ type: 'removeCredential', user: r.string(), mechanism: readNumbered(r, mechanism) }),
  },
  addAcl: { number: 29, write: (w, r) => writeAcl(w, r.acl), read: (r) => ({ type: 'addAcl', acl: readAcl(r) }) },
  removeAcl: { number: 30, write: (w, r) => writeAcl(w, r.acl), read: (r) => ({ type: 'removeAcl', acl: readAcl(r) }) },
  setQuota: { number: 31, write: writeQuota, read: readQuota },
  addToken: { number: 32, write: (w, r) => writeToken(w, r.token), read: (r) => ({ type: 'addToken', token: readToken(r) }) },
  setTokenExpiry: {
    number: 33,
    write: (w, r) => w.string(r.tokenId).varint(r.expiresMs),
    read: (r) => ({ type: 'setTokenExpiry', tokenId: r.string(), expiresMs: r.varint() }),
  },
  removeToken: { number: 34, write: (w, r) => w.string(r.tokenId), read: (r) => ({ type: 'removeToken', tokenId: r.string() }) },
  addGroupAcl: { number: 39, write: (w, r) => writeAcl(w, r.acl), read: (r) => ({ type: 'addGroupAcl', acl: readAcl(r) }) },
  setMember: {
    number: 40,
    write: (w, r) => w.string(r.group).string(r.user).u8(Number(r.isMember)),
    read: (r) => ({ type: 'setMember', group: r.string(), user: r.string(), isMember: r.u8() === 1 }),
  },
  setClaim: {
    number: 41,
    write: (w, r) => writeClaim(w.string(r.user), r.claim),
    read: (r) => ({ type: 'setClaim', user: r.string(), claim: readClaim(r) }),
  },
  setTokenClaim: {
    number: 42,
    write: (w, r) => writeClaim(w.string(r.tokenId), r.claim),
    read: (r) => ({ type: 'setTokenClaim', tokenId: r.string(), claim: readClaim(r) }),
  },
  revokeUser: {
    number: 43,
    write: (w, r) => w.string(r.user).varint(r.serial),
    read: (r) => ({ type: 'revokeUser', user: r.string(), serial: r.varint() }),
  },
  setSettingOwner: {
    number: 44,
    write: (w, r) => writeOwner(w.string(r.groupId).string(r.key), r.owner),
    read: (r) => ({ type: 'setSettingOwner', groupId: r.string(), key: r.string(), owner: readOwner(r) }),
  },
  addCopiedAcl: {
    number: 55,
    write: (w, r) => {
      writeAcl(w, r.acl);
      w.string(r.link);
    },
    read: (r) => ({ type: 'addCopiedAcl', acl: readAcl(r), link: r.string() }),
  },
};

/** Reads these records and no others. */
export const securityCodec = recordCodec(securityBodies, 0);

export function isSecurityRecord(record: { readonly type: string }): record is SecurityRecord {
  return Object.hasOwn(securityBodies, record.type);
}

/** Returns the record in a form that is safe to display. A credential is reduced to its mechanism and iterations. */
export function withoutSecrets(record: SecurityRecord): object {
  if (record.type !== 'setCredential') return record;
  return { type: record.type, user: record.user, mechanism: record.credential.mechanism, iterations: record.credential.iterations };
}

function readNumbered<Name>(r: ByteReader, numbering: Numbering<Name>): Name {
  const number = r.u8();
  const name = numbering.nameOf(number);
  if (name === undefined) throw new MalformedRecordError(`Unknown ${numbering.what} ${number}.`);
  return name;
}

function writeCredential(w: ByteWriter, credential: ScramCredential): void {
  w.u8(mechanism.numberOf(credential.mechanism)).varint(credential.iterations);
  for (const blob of [credential.salt, credential.storedKey, credential.serverKey]) w.varint(blob.length).bytes(blob);
}

function readCredential(r: ByteReader): ScramCredential {
  // Copies the bytes, because a view would keep the whole entry or checkpoint in memory.
  const blob = () => copyOf(r.bytes(r.varint()));
  return { mechanism: readNumbered(r, mechanism), iterations: r.varint(), salt: blob(), storedKey: blob(), serverKey: blob() };
}

function writeAcl(w: ByteWriter, acl: Acl): void {
  w.u8(resourceType.numberOf(acl.resourceType)).string(acl.resourceName).u8(patternType.numberOf(acl.patternType));
  w.string(acl.principal).string(acl.host).u8(operation.numberOf(acl.operation)).u8(permission.numberOf(acl.permission));
}

function readAcl(r: ByteReader): Acl {
  return {
    resourceType: readNumbered(r, resourceType),
    resourceName: r.string(),
    patternType: readNumbered(r, patternType),
    principal: r.string(),
    host: r.string(),
    operation: readNumbered(r, operation),
    permission: readNumbered(r, permission),
  };
}

const entityParts = ['user', 'clientId', 'ip'] as const;

function writeQuota(w: ByteWriter, { entity, key, value }: SetQuotaRecord): void {
  for (const part of entityParts) {
    const name = entity[part];
    if (typeof name === 'string') w.u8(2).string(name);
    else w.u8(name === null ? 1 : 0);
  }
  w.string(key).u8(value === undefined ? 0 : 1);
  if (value === undefined) return;
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value);
  w.bytes(bytes);
}

function readQuota(r: ByteReader): SetQuotaRecord {
  const entity: { -readonly [Part in keyof QuotaEntity]: QuotaEntity[Part] } = {};
  for (const part of entityParts) {
    const kind = r.u8();
    if (kind > 2) throw new MalformedRecordError(`Unknown kind ${kind} of a name in a quota entity.`);
    if (kind > 0) entity[part] = kind === 1 ? null : r.string();
  }
  const text = r.string();
  const key = quotaKeys.find((known) => known === text);
  if (key === undefined) throw new MalformedRecordError(`Unknown quota ${text}.`);
  const value = r.u8() === 0 ? undefined : new DataView(copyOf(r.bytes(8)).buffer).getFloat64(0);
  return { type: 'setQuota', entity, key, value };
}

function writeToken(w: ByteWriter, token: DelegationToken): void {
  w.string(token.tokenId).string(token.owner).string(token.requester).varint(token.renewers.length);
  for (const renewer of token.renewers) w.string(renewer);
  w.varint(token.issuedMs).varint(token.expiresMs).varint(token.maxExpiresMs);
}

function readToken(r: ByteReader): DelegationToken {
  return {
    tokenId: r.string(),
    owner: r.string(),
    requester: r.string(),
    renewers: Array.from({ length: r.count(1) }, () => r.string()),
    issuedMs: r.varint(),
    expiresMs: r.varint(),
    maxExpiresMs: r.varint(),
  };
}

function writeClaim(w: ByteWriter, { issuedMs, groups }: Claim): void {
  w.varint(issuedMs).varint(groups.length);
  for (const group of groups) w.string(group);
}

function readClaim(r: ByteReader): Claim {
  return { issuedMs: r.varint(), groups: Array.from({ length: r.count(1) }, () => r.string()) };
}

function writeOwner(w: ByteWriter, owner: Owner | undefined): void {
  if (owner === undefined) w.u8(0);
  else w.u8(1).string(owner.principal).string(owner.host).string(owner.stamp);
}

function readOwner(r: ByteReader): Owner | undefined {
  return r.u8() === 0 ? undefined : { principal: r.string(), host: r.string(), stamp: r.string() };
}
