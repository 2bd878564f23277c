import { expect, it } from 'vitest';
import { assessHealth } from '../../../src/client/health/health.ts';
import type { BrokerReport, CertificateReport } from '../../../src/client/health/reports.ts';
import { cluster } from './fixtures.ts';

const DAY_MS = 86_400_000;
const certificate = (more: Partial<CertificateReport>): CertificateReport => ({
  subject: 'CN=broker-2',
  leftMs: 300 * DAY_MS,
  isAuthority: false,
  problem: undefined,
  ...more,
});

function judged(ofSecond: Partial<BrokerReport>) {
  const { status, findings } = assessHealth(cluster({ report: (brokerId) => (brokerId === 2 ? ofSecond : {}) }));
  return [status, ...findings.map(({ kind, named }) => `${kind}: ${named.join('; ')}`)];
}

it('an open listener is a notice, so that an open cluster stays healthy', () => {
  expect(judged({ exposedListeners: ['PLAINTEXT'] })).toEqual(['healthy', 'listener-exposed: PLAINTEXT of broker 2']);
});

it.each([
  [{ leftMs: 21 * DAY_MS }, ['healthy']],
  [{ leftMs: 20.9 * DAY_MS }, ['healthy', 'certificate-expiring: CN=broker-2 on broker 2 (20 days left)']],
  [{ leftMs: DAY_MS }, ['healthy', 'certificate-expiring: CN=broker-2 on broker 2 (24 hours left)']],
  [{ leftMs: -1 }, ['degraded', 'certificate-expired: CN=broker-2 on broker 2 (expired)']],
  [{ leftMs: -1, isAuthority: true }, ['healthy', 'certificate-expiring: authority CN=broker-2 on broker 2 (expired)']],
  [
    { leftMs: -1, isAuthority: true, neededBy: 'listener' },
    ['degraded', 'certificate-expired: authority CN=broker-2 on broker 2 (expired)'],
  ],
  [
    { leftMs: DAY_MS, isAuthority: true, neededBy: 'clients' },
    ['healthy', 'certificate-expiring: authority CN=broker-2 on broker 2 (24 hours left)'],
  ],
  [{ leftMs: -1, isAuthority: true, neededBy: 'clients' }, ['healthy']],
  [{ leftMs: DAY_MS, isAuthority: true, neededBy: 'nobody' }, ['healthy']],
  [{ problem: 'the key does not match' }, ['degraded', 'certificate-not-loaded: broker 2: the key does not match']],
])('a certificate with %j that two listeners use is named once', (more, expected) => {
  expect(judged({ certificates: [certificate(more), certificate(more)] })).toEqual(expected);
});
