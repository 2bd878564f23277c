import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { MAX_SECURITY_CHANGES, MAX_TOKENS_PER_REQUESTER, MAX_TOTALS, securityRecords } from '../../src/controller/security.ts';
import type { ChangeSecurity } from '../../src/controller/types.ts';
import { operationFromWire, operationToWire } from '../../src/controller/wire.ts';
import { OperateRequestSchema } from '../../src/gen/flotilla/v1/admin_pb.ts';
import { emptySecurity, type SecurityImage } from '../../src/metadata/security.ts';
import { applySecurityRecord, KEPT_REVOCATIONS } from '../../src/metadata/security-apply.ts';
import type { SecurityRecord } from '../../src/metadata/security-records.ts';
import type { Acl } from '../../src/security/acl.ts';
import type { ScramCredential } from '../../src/security/credential.ts';
import type { QuotaEntity, QuotaKey } from '../../src/security/quota.ts';
import { acl, credential, token } from '../metadata/security-examples.ts';

const user = (name: string, fields: Partial<ScramCredential> = {}) =>
  ({ type: 'setCredential', user: name, credential: { ...credential(fields.mechanism), ...fields } }) as const;
const rule = (fields: Partial<Acl> = {}) => ({ type: 'addAcl', acl: acl(fields) }) as const;
const quota = (entity: QuotaEntity, key: QuotaKey, value: number) => ({ type: 'setQuota', entity, key, value }) as const;
const issued = (fields: Parameters<typeof token>[0] = {}) => ({ type: 'addToken', token: token(fields) }) as const;
const stateOf = (...records: SecurityRecord[]) => records.reduce(applySecurityRecord, emptySecurity);

function decided(before: SecurityImage, changes: readonly SecurityRecord[], more: Partial<ChangeSecurity> = {}): SecurityRecord[] | string {
  try {
    return securityRecords(before, { type: 'changeSecurity', changes, ...more });
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    return `${error.code}: ${error.message}`;
  }
}

test.each<[SecurityRecord, RegExp]>([
  [user(''), /^UNACCEPTABLE_CREDENTIAL.*1 to 512 bytes/],
  [user('é'.repeat(257)), /^UNACCEPTABLE_CREDENTIAL.*not 514/],
  [user('a', { iterations: 4095 }), /^UNACCEPTABLE_CREDENTIAL.*4096 to 16384/],
  [user('a', { iterations: 16_385 }), /^UNACCEPTABLE_CREDENTIAL/],
  [user('a', { salt: new Uint8Array() }), /^UNACCEPTABLE_CREDENTIAL.*salt/],
  [user('a', { storedKey: new Uint8Array(64) }), /^UNACCEPTABLE_CREDENTIAL.*32 bytes/],
  [rule({ resourceName: '' }), /^INVALID_REQUEST/],
  [rule({ resourceType: 'cluster', resourceName: '*' }), /kafka-cluster/],
  ...['alice', 'User:', 'user:alice', ' User:alice', '"User:alice"'].map((principal): [SecurityRecord, RegExp] => [
    rule({ principal }),
    /User:NAME/,
  ]),
  ...['', 'localhost', '10.0.0.1\r', '10.0.0.*', '10.0.0.0/33', '10.0.0.0/', '::/129', '::ffff:10.0.0.0/24'].map(
    (host): [SecurityRecord, RegExp] => [rule({ host }), /^INVALID_REQUEST.*do not look up host names/],
  ),
  [quota({}, 'producer_byte_rate', 1), /A quota applies to/],
  [quota({ user: 'a', ip: null }, 'producer_byte_rate', 1), /A quota applies to/],
  [quota({ clientId: '' }, 'producer_byte_rate', 1), /client id must have 1 to/],
  [quota({ ip: 'localhost' }, 'connection_creation_rate', 1), /not an IP address/],
  [quota({ ip: null }, 'producer_byte_rate', 1), /does not apply to this entity/],
  [quota({ user: null }, 'connection_creation_rate', 1), /does not apply to this entity/],
  ...[0, -1, Number.NaN, Number.POSITIVE_INFINITY].map((value): [SecurityRecord, RegExp] => [
    quota({ user: 'a' }, 'request_percentage', value),
    /greater than 0/,
  ]),
  [quota({ user: 'a' }, 'consumer_byte_rate', 1.5), /whole number/],
  [quota({ ip: null }, 'connection_creation_rate', 2 ** 31), /whole number/],
  [issued({ owner: 'Broker:cluster' }), /^INVALID_PRINCIPAL_TYPE/],
  [issued({ renewers: ['Group:ops'] }), /^INVALID_PRINCIPAL_TYPE/],
  [issued({ renewers: new Array(300).fill('User:bob') }), /fewer renewers/],
  [{ type: 'setTokenExpiry', tokenId: 'removed', expiresMs: 1 }, /^DELEGATION_TOKEN_NOT_FOUND/],
])('bad change %# fails the whole operation', (change, error) => {
  expect(decided(emptySecurity, [rule(), change])).toMatch(error);
});

describe('a change', () => {
  const hosts = ['*', '10.0.0.1', '10.0.0.0/8', '0.0.0.0/0', '::1', 'fd00::/8'];
  const changes = [user('alice'), ...hosts.map((host) => rule({ host })), quota({ user: null }, 'request_percentage', 0.5), issued()];

  test('is recorded only once if it is repeated', () => {
    expect(decided(emptySecurity, [...changes, ...changes])).toEqual(changes);
    expect(decided(stateOf(...changes), changes)).toEqual([]);
  });

  test('reaches the controller unchanged, and cannot carry other record types', () => {
    const requiredAdministrator = { principal: 'User:alice', host: '10.0.0.1', allowsWithoutAcl: true };
    const conditions = { onlyAsFirstUsers: true, requiredUsers: ['alice'], seenPasswords: new Map([['bob', '']]), requiredAdministrator };
    const operation = { type: 'changeSecurity', changes, ...conditions } as const;
    expect(operationFromWire(create(OperateRequestSchema, { operation: operationToWire(operation) }))).toEqual(operation);
    const featureLevel = Uint8Array.of(0, 1, 0, 0, 0, 0, 1, 9);
    const smuggled = create(OperateRequestSchema, { operation: { case: 'changeSecurity', value: { changes: featureLevel } } });
    expect(() => operationFromWire(smuggled)).toThrow(/not valid records of users/);
  });
});

describe('a user', () => {
  const remove = (mechanism: ScramCredential['mechanism']) => ({ type: 'removeCredential', user: 'alice', mechanism }) as const;
  const other = issued({ tokenId: 'of-bob', owner: 'User:bob', renewers: ['User:alice'] });
  const before = stateOf(user('alice'), issued(), other);

  test('loses its tokens with any of its credentials, and not when it gains a mechanism', () => {
    expect(decided(before, [remove('SCRAM-SHA-256')])).toEqual([
      remove('SCRAM-SHA-256'),
      { type: 'removeToken', tokenId: 'token-1' },
      { type: 'revokeUser', user: 'alice', serial: 1 },
    ]);
    const swap = [remove('SCRAM-SHA-256'), user('alice', { mechanism: 'SCRAM-SHA-512' })];
    expect(decided(before, swap)).toEqual([...swap, { type: 'removeToken', tokenId: 'token-1' }]);
    expect(decided(before, swap.slice(1))).toEqual(swap.slice(1));
  });

  test('gets no token after it is removed, and is not recreated as an initial user', () => {
    const removed = stateOf(user('alice'), remove('SCRAM-SHA-256'));
    expect(decided(removed, [issued()], { requiredUsers: ['alice'] })).toMatch(/^RESOURCE_NOT_FOUND/);
    expect(decided(removed, [user('alice')], { onlyAsFirstUsers: true })).toEqual([]);
  });
});

test('limits apply per request, per requester and per cluster', () => {
  expect(decided(emptySecurity, new Array(MAX_SECURITY_CHANGES + 1).fill(rule()))).toMatch(/Split it/);
  const tokens = stateOf(...Array.from({ length: MAX_TOKENS_PER_REQUESTER }, (_, at) => issued({ tokenId: `${at}` })));
  expect(decided(tokens, [issued()])).toMatch(/Expire some/);
  expect(decided(tokens, [issued({ requester: 'User:bob' })])).toHaveLength(1);
  const full = stateOf(...Array.from({ length: MAX_TOTALS.users }, (_, at) => ({ ...user('a'), user: `${at}` })));
  expect(decided(full, [user('more')])).toMatch(/at most 10000 users/);
  expect(decided(full, [user('7', { iterations: 8192 })])).toHaveLength(1);
});

test('a removal is recorded and old revocations make room', () => {
  const added = user('ann');
  const revoked = (name: string, serial: number) => ({ type: 'revokeUser', user: name, serial }) as const;
  const security = stateOf(added, revoked('old', 1), revoked('recent', 2 * KEPT_REVOCATIONS - 1));
  const removal = { type: 'removeCredential', user: 'ann', mechanism: added.credential.mechanism } as const;
  const revocation = revoked('ann', 2 * KEPT_REVOCATIONS);
  expect(decided(security, [removal])).toEqual([removal, revocation]);
  expect([...applySecurityRecord(security, revocation).revocations.keys()].sort()).toEqual(['ann', 'recent']);
});
