/** Which certificates a listener depends on. Real handshakes check that OpenSSL agrees about those that have expired. */
import { createPrivateKey } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { expect, test } from 'vitest';
import { invalidCertificates, requiredCertificates } from '../../../src/platform/tls/certification-path.ts';
import { contextOf } from '../../../src/platform/tls/context.ts';
import { trialHandshake } from '../../../src/platform/tls/trial-handshake.ts';
import { authority, bundleOf, type Issued, leaf } from '../../security/chains.ts';

const CHOICES = { protocols: ['TLSv1.3'], cipherSuites: [] } as const;

const root = await authority('root', { until: 300 });
const issuing = await authority('issuing', { by: root, until: 200 });
const own = await leaf('broker', { by: issuing });
const oldRoot = await authority('old root', { until: -1 });
const rootByOldRoot = await authority('root', { by: oldRoot, copyOf: root, until: -2 });
const expiredRoot = await authority('root', { copyOf: root, until: -3 });
const expiredIssuing = await authority('issuing', { by: root, copyOf: issuing, until: -4 });
const expiringIssuing = await authority('issuing', { by: root, copyOf: issuing, until: 5 });
const expiringRoot = await authority('root', { copyOf: root, until: 6 });
const namesake = await authority('root', { until: 7 });

test.each<[string, issuers: Issued[], truststore: Issued[], firstToExpire: Issued]>([
  ['an intermediate', [issuing], [root], issuing],
  ['an expired intermediate', [expiredIssuing], [root], expiredIssuing],
  ['an expired root', [issuing], [expiredRoot], expiredRoot],
  ['a root that expires first', [issuing], [expiringRoot], expiringRoot],
  ['an intermediate that only the truststore has', [], [issuing, root], issuing],
  ['an expired root above a trusted intermediate', [issuing], [issuing, expiredRoot], expiredRoot],
  ['an expired intermediate in the keystore, and its renewal in the truststore', [expiredIssuing], [issuing, root], expiredIssuing],
  ['an expired intermediate in the truststore, and its renewal in the keystore', [issuing], [expiredIssuing, root], expiredIssuing],
  ['an unrelated expired root', [issuing], [oldRoot, root], issuing],
  ['an expired cross-signed root in the keystore', [issuing, rootByOldRoot], [oldRoot, root], issuing],
  ['an expired copy of the root in the keystore', [issuing, expiredRoot], [root], issuing],
  ['an expired copy of the root in the truststore', [issuing], [expiredRoot, root], issuing],
  ['an expired copy of the intermediate', [expiredIssuing, issuing], [root], issuing],
  ['an intermediate whose renewal will take over', [expiringIssuing, issuing], [root], issuing],
  ['a root whose renewal will take over', [issuing], [expiringRoot, root], issuing],
  ['another root of the same name', [issuing], [root, namesake], issuing],
])('the first expiry is found with %s', async (_, issuers, truststore, firstToExpire) => {
  const chain = [own.parsed, ...issuers.map(({ parsed }) => parsed)] as const;
  const stores = { chain, authorities: truststore.map(({ parsed }) => parsed) };
  const [first] = requiredCertificates(stores, Date.now()).sort((a, b) => a.validToDate.getTime() - b.validToDate.getTime());
  expect(first).toBe(firstToExpire.parsed);

  const broker = contextOf({ key: createPrivateKey(own.key), chain }, stores.authorities, CHOICES);
  const client = createSecureContext({ ca: bundleOf(...truststore.filter(({ name }) => name !== 'issuing')) });
  const errors = [await trialHandshake(broker, 'server', broker), await trialHandshake(broker, 'server', client)];
  const hasExpired = firstToExpire.parsed.validToDate < new Date();
  expect([...new Set(errors.flatMap((error) => error?.code ?? []))]).toEqual(hasExpired ? ['CERT_HAS_EXPIRED'] : []);
  expect(invalidCertificates(stores, Date.now())).toEqual(hasExpired ? [firstToExpire.parsed] : []);
});

test('without a trusted root, the chain is followed as far as the keystore has it', () => {
  const stores = { chain: [own.parsed, issuing.parsed], authorities: [] } as const;
  expect(requiredCertificates(stores, Date.now())).toEqual([own.parsed, issuing.parsed]);
});
