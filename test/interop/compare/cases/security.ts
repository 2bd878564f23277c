/** Users, quotas, delegation tokens and SASL, on a listener without a login. */
import { alterClientQuotas } from '../../../../src/kafka/api/alter-client-quotas.ts';
import { alterUserScramCredentials } from '../../../../src/kafka/api/alter-user-scram-credentials.ts';
import { createDelegationToken } from '../../../../src/kafka/api/create-delegation-token.ts';
import { describeClientQuotas } from '../../../../src/kafka/api/describe-client-quotas.ts';
import { describeDelegationToken } from '../../../../src/kafka/api/describe-delegation-token.ts';
import { describeUserScramCredentials } from '../../../../src/kafka/api/describe-user-scram-credentials.ts';
import { expireDelegationToken } from '../../../../src/kafka/api/expire-delegation-token.ts';
import { renewDelegationToken } from '../../../../src/kafka/api/renew-delegation-token.ts';
import { saslAuthenticate } from '../../../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../../../src/kafka/api/sasl-handshake.ts';
import { type Case, requestCase } from '../case.ts';

const password = { name: 'compared', mechanism: 1, iterations: 4096, salt: Uint8Array.of(1), saltedPassword: new Uint8Array(32) };
const setting = (what: string, ...passwords: Partial<typeof password>[]) =>
  requestCase(alterUserScramCredentials, what, () => ({ deletions: [], upsertions: passwords.map((each) => ({ ...password, ...each })) }));
const removing = (what: string, name: string) =>
  requestCase(alterUserScramCredentials, what, () => ({ deletions: [{ name, mechanism: 1 }], upsertions: [] }));

const limiting = (what: string, entityType: string, entityName: string | null, key: string, value: number) =>
  requestCase(alterClientQuotas, what, () => ({
    entries: [{ entity: [{ entityType, entityName }], ops: [{ key, value, remove: false }] }],
    validateOnly: true,
  }));
const selecting = (what: string, ...components: [string, number, string?][]) =>
  requestCase(describeClientQuotas, what, () => ({
    components: components.map(([entityType, matchType, match = null]) => ({ entityType, matchType, match })),
    strict: false,
  }));

const hmac = new Uint8Array(64);

export const security: readonly Case[] = [
  requestCase(describeUserScramCredentials, 'a user that there is not', () => ({ users: [{ name: 'never' }] })),
  requestCase(describeUserScramCredentials, 'a user twice', () => ({ users: [{ name: 'never' }, { name: 'never' }] })),
  setting('a password', {}),
  setting('a password twice', {}, {}),
  setting('no name', { name: '' }),
  setting('too few iterations', { iterations: 1 }),
  setting('a mechanism that there is not', { mechanism: 7 }),
  removing('the removal of a password', password.name),
  removing('a user that there is not', 'never'),
  limiting('a user', 'user', 'compared', 'producer_byte_rate', 1024),
  limiting('the default of addresses', 'ip', null, 'connection_creation_rate', 10),
  limiting('an empty name', 'client-id', '', 'producer_byte_rate', 1024),
  limiting('a type that there is not', 'topic', 'a', 'producer_byte_rate', 1024),
  limiting('a quota of addresses for a user', 'user', 'compared', 'connection_creation_rate', 10),
  limiting('zero', 'user', 'compared', 'request_percentage', 0),
  limiting('half a byte', 'user', 'compared', 'producer_byte_rate', 0.5),
  selecting('a user without quotas', ['user', 0, 'never']),
  selecting('an address and a user', ['ip', 2], ['user', 2]),
  selecting('a type that there is not', ['topic', 2]),
  requestCase(createDelegationToken, 'without a login', () => ({ renewers: [], maxLifetimeMs: -1 })),
  requestCase(renewDelegationToken, 'without a login', () => ({ hmac, renewPeriodMs: -1 })),
  requestCase(expireDelegationToken, 'without a login', () => ({ hmac, expiryTimePeriodMs: -1 })),
  requestCase(describeDelegationToken, 'without a login', () => ({ owners: null })),
  requestCase(saslHandshake, 'where no login is asked for', () => ({ mechanism: 'PLAIN' })),
  requestCase(saslAuthenticate, 'where no login is asked for', () => ({ authBytes: new Uint8Array() })),
];
