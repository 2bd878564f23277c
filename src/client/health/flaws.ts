/**
 * Builds the health findings about misconfigured topics, settings and ACLs. The brokers detect these problems, because only they know what
 * each topic and rule needs.
 */
import { many, printable } from '../../base/format-value.ts';
import { finding, type HealthFinding, type Severity, Tally } from './findings.ts';
import type { HealthView } from './view.ts';

const texts: Readonly<
  Record<string, { readonly severity: Severity; readonly describe: (count: number) => string; readonly remedy: string }>
> = {
  'internal-topic-damaged': {
    severity: 'degraded',
    describe: (count) => `Internal topics have ${many(count, 'problem')} that can lose or refuse their records.`,
    remedy:
      'Set the needed values with `flotilla topic alter`. To remove partitions from `_schemas`, see "Repair" in docs/schema-registry.md.',
  },
  // Like other past losses this is only a notice, because it lasts for as long as the topic exists.
  'schemas-lost': {
    severity: 'notice',
    describe: () => 'The schema registry has lost schemas, so records that refer to them cannot be decoded.',
    remedy: 'Import the schemas again under their old ids. See "Repair" in docs/schema-registry.md.',
  },
  'internal-topic-unprotected': {
    severity: 'notice',
    describe: (count) => `Clients can delete or overwrite ${many(count, 'internal topic')}.`,
    remedy: 'When you are done, run `flotilla config unset cluster flotilla.unprotected.topics`.',
  },
  'dead-letters-without-owner': {
    severity: 'notice',
    describe: (count) => `The dead letter topic of ${many(count, 'queue')} has no owner, so no user's rights limit what is copied there.`,
    remedy:
      "Check each group's errors.deadletterqueue settings with `flotilla queue config GROUP`, and set them again to become their owner.",
  },
  'leader-racks-unmet': {
    severity: 'notice',
    describe: (count) => `Topics name ${many(count, 'rack')} in flotilla.leader.racks where their partitions cannot be led.`,
    remedy: 'Run `flotilla cluster balance` to move replicas there. If a rack has no broker, add one, or remove the rack from the setting.',
  },
  'leaders-outside-racks': {
    severity: 'notice',
    describe: (count) => `${many(count, 'topic')} ${count === 1 ? 'has' : 'have'} leaders outside the preferred rack.`,
    remedy:
      "Leaders return once the rack's brokers are up, active and in sync. With auto.leader.rebalance.enable=false, run `flotilla leader elect --preferred --all`.",
  },
  'client-metrics-dropped': {
    severity: 'notice',
    describe: (count) => `${many(count, 'broker')} dropped metrics that clients pushed in the last 10 minutes.`,
    remedy: 'Subscribe to fewer metrics or clients, or raise the limit. See "Limits" in docs/operations/client-metrics.md.',
  },
};

export function flawFindings({ reports }: HealthView): HealthFinding[] {
  const flaws = [...reports.values()].flatMap((report) => report.flaws);
  return Object.entries(texts).flatMap(([kind, { severity, describe, remedy }]) => {
    const tally = new Tally();
    for (const detail of new Set(flaws.flatMap((flaw) => (flaw.kind === kind ? [flaw.detail] : [])))) tally.add(() => printable(detail));
    return finding(kind, severity, tally, describe(tally.count), remedy);
  });
}
