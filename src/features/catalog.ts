/** What the features offer, as far as it must be known before a broker has assembled them: their gRPC services and their metrics. */

import type { DescService } from '@bufbuild/protobuf';
import type { Metric } from '../broker/metrics/metric.ts';
import { coreMetrics } from '../broker/metrics/metrics.ts';
import type { Sample } from '../broker/metrics/sample.ts';
import { BackupCatalog } from '../gen/flotilla/v1/backup_catalog_pb.ts';
import { BackupPeers, Backups } from '../gen/flotilla/v1/backup_pb.ts';
import { Jobs } from '../gen/flotilla/v1/jobs_pb.ts';
import { LinkCutPeers } from '../gen/flotilla/v1/link_cut_pb.ts';
import { LinkPeers, Links } from '../gen/flotilla/v1/link_pb.ts';
import { QueuePeers, Queues } from '../gen/flotilla/v1/queue_pb.ts';
import { RecoveryPeers } from '../gen/flotilla/v1/recovery_pb.ts';
import { RestorePeers, Restores } from '../gen/flotilla/v1/restore_pb.ts';
import { SchedulePeers, Schedules } from '../gen/flotilla/v1/schedule_pb.ts';
import { storeMetrics } from './backups/metrics.ts';
import { linkMetrics } from './links/metrics.ts';
import { queueMetrics } from './queues/metrics.ts';
import { scheduleMetrics } from './schedules/metrics.ts';

export const featureServices: readonly DescService[] = [
  Queues,
  Jobs,
  QueuePeers,
  Schedules,
  SchedulePeers,
  Backups,
  BackupCatalog,
  BackupPeers,
  Restores,
  RestorePeers,
  RecoveryPeers,
  Links,
  LinkPeers,
  LinkCutPeers,
];

/** All metrics of a broker. docs/reference/metrics.md is generated from them, and src/http/metrics.ts serves them. */
export const metrics: readonly Metric[] = [
  ...coreMetrics,
  ...[...queueMetrics, ...scheduleMetrics, ...storeMetrics, ...linkMetrics].map(
    (metric): Metric => ({ ...metric, read: ({ components }) => components?.featureSamples.get(metric.name) ?? [] }),
  ),
];

/** Reads a feature's metrics from its state. A feature without a state reports none. */
export function sampleAll<State>(own: readonly Metric<State>[], state: State | undefined): [string, readonly Sample[]][] {
  return state === undefined ? [] : own.map(({ name, read }) => [name, read(state)]);
}
