/** Findings about security: listeners that are open to other machines, and certificates that need renewing. */

import { many } from '../../base/format-value.ts';
import { type Finding, finding, isOrAre, Tally } from './findings.ts';
import type { HealthView } from './view.ts';

const DAY_MS = 86_400_000;
/** cert-manager and Let's Encrypt renew 30 days before expiry, so a certificate with less time than this left was missed. */
const NOTICE_MS = 21 * DAY_MS;

export function securityFindings(view: HealthView): Finding[] {
  return [...exposedFindings(view), ...certificateFindings(view)];
}

/** Only a notice, because the network may be trusted. */
function exposedFindings({ reports }: HealthView): Finding[] {
  const tally = new Tally();
  for (const [brokerId, { exposedListeners = [] }] of reports) {
    for (const listener of exposedListeners) tally.add(() => `${listener} of broker ${brokerId}`);
  }
  const message = `${many(tally.count, 'listener')} ${isOrAre(tally.count)} open to other machines without both TLS and a login.`;
  return finding(
    'listener-exposed',
    'notice',
    tally,
    message,
    'Make sure that the network is trusted, or secure the cluster with `flotilla security init`.',
  );
}

function certificateFindings({ reports }: HealthView): Finding[] {
  const [expired, expiring, stale] = [new Tally(), new Tally(), new Tally()];
  for (const [brokerId, { certificates = [] }] of reports) {
    // Several listeners may use the same certificate.
    const distinct = new Map(certificates.map((certificate) => [`${certificate.subject} ${certificate.leftMs}`, certificate]));
    for (const { subject, leftMs, isAuthority } of distinct.values()) {
      const name = `${isAuthority ? 'authority ' : ''}${subject} on broker ${brokerId}`;
      // An expired authority is only a notice, because a truststore may keep one that no longer signs anything.
      if (leftMs <= 0) (isAuthority ? expiring : expired).add(() => `${name} (expired)`);
      else if (leftMs < NOTICE_MS) expiring.add(() => `${name} (${timeLeft(leftMs)} left)`);
    }
    for (const problem of new Set(certificates.flatMap(({ problem }) => problem ?? []))) stale.add(() => `broker ${brokerId}: ${problem}`);
  }
  const renew = 'Replace the files, for example with `flotilla security issue`. Brokers load them without a restart.';
  const refused = `${many(expired.count, 'certificate')} expired. Clients and brokers refuse new connections.`;
  const unloaded = `${many(stale.count, 'changed certificate file')} could not be loaded. The brokers keep using the previous certificates, but would fail to restart.`;
  return [
    ...finding('certificate-expired', 'degraded', expired, refused, renew),
    ...finding('certificate-not-loaded', 'degraded', stale, unloaded, 'Correct the files.'),
    ...finding('certificate-expiring', 'notice', expiring, `${many(expiring.count, 'certificate')} will expire within 21 days.`, renew),
  ];
}

function timeLeft(ms: number): string {
  return ms >= 2 * DAY_MS ? many(Math.floor(ms / DAY_MS), 'day') : many(Math.floor(ms / 3_600_000), 'hour');
}
