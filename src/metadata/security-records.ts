/**
 * The records of the metadata log that hold users, ACLs, quotas and delegation tokens. They are written from feature level 5 on, from
 * level 13 for 39 to 44, and from level 16 for 55.
 *
 * Mechanisms, resource types, pattern types, operations and permissions have Kafka's numbers. Since feature level 10, the resource
 * type 128 is a connector. Since level 13, 129 is a secret, 130 a path and 131 a cloud identity.
 */

import { viewOf } from '../base/bytes.ts';
import { MalformedRecordError } from '../rsm/codec.ts';
import {
  blob,
  boolean,
  converted,
  type Layout,
  names,
  optional,
  type RecordOf,
  record,
  recordCodec,
  string,
  struct,
  u8,
  varint,
} from '../rsm/layout.ts';
import type { Acl } from '../security/acl.ts';
import type { ScramCredential } from '../security/credential.ts';
import type { DelegationToken } from '../security/delegation-token.ts';
import type { Claim } from '../security/groups.ts';
import { kafkaNumbers, type Numbering, storedResourceTypes } from '../security/kafka-numbers.ts';
import type { Owner } from '../security/owner.ts';
import { type QuotaEntity, type QuotaKey, quotaKeys } from '../security/quota.ts';

function numbered<Name>(numbering: Numbering<Name>): Layout<Name> {
  return converted(
    u8,
    (name) => numbering.numberOf(name),
    (number) => {
      const name = numbering.nameOf(number);
      if (name === undefined) throw new MalformedRecordError(`Unknown ${numbering.what} ${number}.`);
      return name;
    },
  );
}

const mechanism = numbered(kafkaNumbers.mechanism);
const credential: Layout<ScramCredential> = struct({ mechanism, iterations: varint, salt: blob, storedKey: blob, serverKey: blob });

const acl: Layout<Acl> = struct({
  resourceType: numbered(storedResourceTypes),
  resourceName: string,
  patternType: numbered(kafkaNumbers.patternType),
  principal: string,
  host: string,
  operation: numbered(kafkaNumbers.operation),
  permission: numbered(kafkaNumbers.permission),
});

const entityParts = ['user', 'clientId', 'ip'] as const;

/** For each part: u8 0 if the entity lacks it, u8 1 for the default, or u8 2 and a string. */
const quotaEntity: Layout<QuotaEntity> = {
  minBytes: entityParts.length,
  write(w, entity) {
    for (const part of entityParts) {
      const name = entity[part];
      if (typeof name === 'string') w.u8(2).string(name);
      else w.u8(name === null ? 1 : 0);
    }
  },
  read(r) {
    const entity: { -readonly [Part in keyof QuotaEntity]: QuotaEntity[Part] } = {};
    for (const part of entityParts) {
      const kind = r.u8();
      if (kind > 2) throw new MalformedRecordError(`Unknown kind ${kind} of a name in a quota entity.`);
      if (kind > 0) entity[part] = kind === 1 ? null : r.string();
    }
    return entity;
  },
};

const quotaKey = converted(
  string,
  (key: QuotaKey) => key,
  (text) => {
    const key = quotaKeys.find((known) => known === text);
    if (key === undefined) throw new MalformedRecordError(`Unknown quota ${text}.`);
    return key;
  },
);

/** IEEE 754, big-endian. */
const f64: Layout<number> = {
  minBytes: 8,
  write(w, value) {
    const bytes = new Uint8Array(8);
    viewOf(bytes).setFloat64(0, value);
    w.bytes(bytes);
  },
  read: (r) => viewOf(r.bytes(8)).getFloat64(0),
};

const token: Layout<DelegationToken> = struct({
  tokenId: string,
  owner: string,
  requester: string,
  renewers: names,
  issuedMs: varint,
  expiresMs: varint,
  maxExpiresMs: varint,
});

const claim: Layout<Claim> = struct({ issuedMs: varint, groups: names });
const owner: Layout<Owner> = struct({ principal: string, host: string, stamp: string });

export const securityRecords = {
  setCredential: record(27, { user: string, credential }),
  /** A user is removed with its last credential. */
  removeCredential: record(28, { user: string, mechanism }),
  addAcl: record(29, { acl }),
  removeAcl: record(30, { acl }),
  /** Without a value, it removes the quota. */
  setQuota: record(31, { entity: quotaEntity, key: quotaKey, value: optional(f64) }),
  addToken: record(32, { token }),
  setTokenExpiry: record(33, { tokenId: string, expiresMs: varint }),
  removeToken: record(34, { tokenId: string }),
  /** Adds a rule for a group, or confirms one that addAcl has added. */
  addGroupAcl: record(39, { acl }),
  setMember: record(40, { group: string, user: string, isMember: boolean }),
  /** Has no effect unless it is newer than the user's claim. */
  setClaim: record(41, { user: string, claim }),
  setTokenClaim: record(42, { tokenId: string, claim }),
  /** Also removes the user's claim. */
  revokeUser: record(43, { user: string, serial: varint }),
  setSettingOwner: record(44, { groupId: string, key: string, owner: optional(owner) }),
  /** Has no effect if the rule exists. A rule for a group is confirmed. A later addAcl or addGroupAcl takes the rule from the link. */
  addCopiedAcl: record(55, { acl, link: string }),
};

/** A metadata record that changes users, ACLs, quotas, delegation tokens or the members of user groups. */
export type SecurityRecord = RecordOf<typeof securityRecords>;
export type SetQuotaRecord = RecordOf<typeof securityRecords, 'setQuota'>;

/** Reads these records and no others. */
export const securityCodec = recordCodec(securityRecords, 0);

export function isSecurityRecord(record: { readonly type: string }): record is SecurityRecord {
  return Object.hasOwn(securityRecords, record.type);
}

/** Returns the record in a form that is safe to display. A credential is reduced to its mechanism and iterations. */
export function withoutSecrets(record: SecurityRecord): object {
  if (record.type !== 'setCredential') return record;
  return { type: record.type, user: record.user, mechanism: record.credential.mechanism, iterations: record.credential.iterations };
}
