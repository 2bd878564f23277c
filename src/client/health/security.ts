/** Findings about security: listeners that are open to other machines, and certificates that need renewing. */
import { finding, type HealthFinding, isOrAre, many, Tally } from './findings.ts';
import type { HealthView } from './view.ts';

const DAY_MS = 86_400_000;
/** cert-manager and Let's Encrypt renew 30 days before the end, so a certificate with less left was missed. */
const NOTICE_MS = 21 * DAY_MS;

export function securityFindings(view: HealthView): HealthFinding[] {
  return [...exposedFindings(view), ...certificateFindings(view)];
}

/** A notice only: the network may be trusted. */
function exposedFindings({ reports }: HealthView): HealthFinding[] {
  const tally = new Tally();
  for (const [brokerId, { exposedListeners = [] }] of reports) {
    for (const listener of exposedListeners) tally.add(() => `${listener} of broker ${brokerId}`);
  }
  const message = `${many(tally.count, 'listener')} ${isOrAre(tally.count)} open to other machines without both TLS and a login`;
  return finding('listener-exposed', 'notice', tally, message, 'keep the network trusted, or close the cluster: `flotilla security init`');
}

function certificateFindings({ reports }: HealthView): HealthFinding[] {
  const [expired, expiring, stale] = [new Tally(), new Tally(), new Tally()];
  for (const [brokerId, { certificates = [] }] of reports) {
    // Several listeners may use the same one.
    const distinct = new Map(certificates.map((certificate) => [`${certificate.subject} ${certificate.leftMs}`, certificate]));
    for (const { subject, leftMs, isAuthority } of distinct.values()) {
      const name = `${isAuthority ? 'authority ' : ''}${subject} on broker ${brokerId}`;
      // A truststore may keep an old authority that signs nothing any more.
      if (leftMs <= 0) (isAuthority ? expiring : expired).add(() => `${name} (expired)`);
      else if (leftMs < NOTICE_MS) expiring.add(() => `${name} (${timeLeft(leftMs)} left)`);
    }
    for (const problem of new Set(certificates.flatMap(({ problem }) => problem ?? []))) stale.add(() => `broker ${brokerId}: ${problem}`);
  }
  const renew = 'replace the files, for example with `flotilla security issue`: brokers take them up without a restart';
  const refused = `${many(expired.count, 'certificate')} expired: clients and brokers refuse new connections`;
  const unloaded = `${many(stale.count, 'changed certificate file')} could not be loaded: brokers go on with what they had, and would not start again`;
  return [
    ...finding('certificate-expired', 'degraded', expired, refused, renew),
    ...finding('certificate-not-loaded', 'degraded', stale, unloaded, 'correct the files'),
    ...finding('certificate-expiring', 'notice', expiring, `${many(expiring.count, 'certificate')} will expire within 21 days`, renew),
  ];
}

function timeLeft(ms: number): string {
  return ms >= 2 * DAY_MS ? many(Math.floor(ms / DAY_MS), 'day') : many(Math.floor(ms / 3_600_000), 'hour');
}
