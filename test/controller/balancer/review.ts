/** Runs the balancer's review on an image, for tests that need no controller. */

import { runToEnd } from '../../../src/base/effort.ts';
import type { BrokerId } from '../../../src/base/ids.ts';
import { decisionRecords } from '../../../src/controller/balancer/move-records.ts';
import { type ReviewOptions, reviewCluster } from '../../../src/controller/balancer/review.ts';
import { goneBrokers } from '../../../src/controller/balancer/survey.ts';
import { UsageReports } from '../../../src/controller/balancer/usage-reports.ts';
import type { MetadataImage } from '../../../src/metadata/image.ts';

/** The input of a placement on brokers without limits. */
export const unlimited = (seed: number) => ({ seed, limitsOf: () => ({}) });

/** The reports of brokers whose release knows no limits, so that everything fits. */
export function reportsWithoutLimits(image: MetadataImage): UsageReports {
  const reports = new UsageReports();
  for (const { brokerId, incarnation } of image.brokers.values()) reports.record({ brokerId, incarnation }, 0);
  return reports;
}

export function review(image: MetadataImage, options: Partial<ReviewOptions> = {}) {
  const settled = { areBrokersSettled: true, areRequestsSettled: true, isEvening: false };
  const reports = options.reports ?? reportsWithoutLimits(image);
  const reviewed = runToEnd(reviewCluster({ image, reports, mode: 'repair', gone: new Set(), ...settled, ...options }));
  return { ...reviewed, records: decisionRecords(image, reviewed) };
}

/** Returns the records of the next repairs, and the number of partitions whose repair is blocked. */
export function repairs(image: MetadataImage, isOverdue: (brokerId: BrokerId) => boolean = () => false) {
  const { records, report } = review(image, { gone: goneBrokers(image, isOverdue), areBrokersSettled: false });
  return { records, stuck: report.blocked.reduce((sum, { count }) => sum + count, 0) };
}
