/** Findings about security: listeners that are open to other machines, and certificates that need renewing. */

import { isOrAre, many } from '../../base/format-value.ts';
import { finding, type HealthFinding, Tally } from './findings.ts';
import type { CertificateReport } from './reports.ts';
import type { HealthView } from './view.ts';

const DAY_MS = 86_400_000;
/**
 * A certificate that expires within this time is reported. cert-manager and Let's Encrypt renew 30 days ahead, so such a certificate has
 * missed its renewal.
 */
const NOTICE_MS = 21 * DAY_MS;

export function securityFindings(view: HealthView): HealthFinding[] {
  return [...exposedFindings(view), ...certificateFindings(view)];
}

/** Reports listeners that other machines can reach without both TLS and a login. It is a notice, because the network may be trusted. */
function exposedFindings({ reports }: HealthView): HealthFinding[] {
  const tally = new Tally();
  for (const [brokerId, { exposedListeners }] of reports) {
    for (const listener of exposedListeners) tally.add(() => `${listener} of broker ${brokerId}`);
  }
  const message = `${many(tally.count, 'listener')} ${isOrAre(tally.count)} open to other machines without both TLS and a login.`;
  return finding(
    'listener-exposed',
    tally,
    message,
    'Make sure that the network is trusted, or secure the cluster with `flotilla security init`.',
  );
}

function certificateFindings({ reports }: HealthView): HealthFinding[] {
  const expired = new Tally();
  const expiring = new Tally();
  const stale = new Tally();
  for (const [brokerId, { certificates }] of reports) {
    // List each certificate once, even if several listeners use it.
    const relevant = certificates.filter(isRelevant);
    const byCertificate = (list: readonly CertificateReport[]) => list.map((each) => [`${each.subject} ${each.leftMs}`, each] as const);
    const distinct = new Map([...byCertificate(relevant), ...byCertificate(relevant.filter(isRequired))]);
    for (const certificate of distinct.values()) {
      const { subject, leftMs, isAuthority } = certificate;
      const name = `${isAuthority ? 'authority ' : ''}${subject} on broker ${brokerId}`;
      if (leftMs <= 0) (isRequired(certificate) ? expired : expiring).add(() => `${name} (expired)`);
      else if (leftMs < NOTICE_MS) expiring.add(() => `${name} (${timeLeft(leftMs)} left)`);
    }
    for (const problem of new Set(certificates.flatMap(({ problem }) => problem ?? []))) stale.add(() => `broker ${brokerId}: ${problem}`);
  }
  const renew =
    'Replace the files, for example with `flotilla security issue`. For an authority, put its renewed certificate in the keystore or truststore that has the old one. Brokers load the files without a restart.';
  const refused = `${many(expired.count, 'certificate')} expired. Clients and brokers refuse new connections.`;
  const unloaded = `${many(stale.count, 'changed certificate file')} could not be loaded, or would be rejected. The brokers keep using the previous certificates, but a restart would fail or cut them off.`;
  return [
    ...finding('certificate-expired', expired, refused, renew),
    ...finding(
      'certificate-not-loaded',
      stale,
      unloaded,
      'Correct the files, or put the previous ones back. Do not restart these brokers until then.',
    ),
    ...finding('certificate-expiring', expiring, `${many(expiring.count, 'certificate')} will expire within 21 days.`, renew),
  ];
}

/** Whether connections fail once this certificate has expired. */
function isRequired({ isAuthority, neededBy }: CertificateReport): boolean {
  return !isAuthority || neededBy === 'listener';
}

/**
 * Whether a certificate's expiry is worth reporting. An authority that is trusted only for client certificates is reported before it
 * expires, but not afterwards. A certificate that nobody needs is never reported.
 */
function isRelevant({ neededBy, leftMs }: CertificateReport): boolean {
  return neededBy !== 'nobody' && (neededBy !== 'clients' || leftMs > 0);
}

function timeLeft(ms: number): string {
  return ms >= 2 * DAY_MS ? many(Math.floor(ms / DAY_MS), 'day') : many(Math.floor(ms / 3_600_000), 'hour');
}
