/** The metrics of tiered storage and backups. A broker that has no store and needs none reports none. */

import type { Metric } from '../../broker/metrics/metric.ts';
import type { Sample } from '../../broker/metrics/sample.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import { STORE_FINDING_KINDS } from '../../contracts/store-kinds.ts';
import { type StoreReport, sumOfTiers, type TierSizes } from '../../contracts/tiers.ts';
import { tiersOf } from '../tiers/sizes.ts';
import { type StoreView, storeReport } from './health.ts';

/** This broker's use of the object store, as one metrics scrape sees it. */
interface ObservedStore extends StoreReport {
  /** The sizes by storage tier of the partitions that this broker leads, summed by topic as in TopicTotals. */
  readonly topics: readonly (TierSizes & { readonly topic: string })[];
  readonly remote: RemoteStorage | undefined;
}

export function observeStore(view: StoreView): ObservedStore | undefined {
  const report = storeReport(view, () => true);
  if (report === undefined) return undefined;
  const topics = [...Map.groupBy(view.broker.partitions.all(), ({ load }) => load.totals.topic)].flatMap(([topic, partitions]) => {
    const sizes = partitions.flatMap((partition) => tiersOf(view.tiers, partition) ?? []);
    return sizes.length === 0 ? [] : { topic, ...sumOfTiers(sizes) };
  });
  return { ...report, topics, remote: view.broker.remote };
}

function ofRemote(read: (remote: RemoteStorage) => readonly Sample[]): Metric<ObservedStore>['read'] {
  return ({ remote }) => (remote === undefined ? [] : read(remote));
}

const one = (value: number) => [{ labels: {}, value }];
const byRequest = (counts: Readonly<Record<string, number>>) =>
  Object.entries(counts).map(([request, value]) => ({ labels: { request }, value }));

export const storeMetrics: readonly Metric<ObservedStore>[] = [
  {
    name: 'flotilla_remote_size_bytes',
    type: 'gauge',
    help: 'Bytes of records in the store, for the partitions that this broker leads. flotilla_log_size_bytes has those on disk.',
    labels: ['topic'],
    read: ({ topics }) => topics.map(({ topic, remoteBytes }) => ({ labels: { topic }, value: remoteBytes })),
  },
  {
    name: 'flotilla_remote_pending_bytes',
    type: 'gauge',
    help: 'About how many bytes are not uploaded yet, for the partitions that this broker leads.',
    labels: ['topic'],
    read: ({ topics }) => topics.map(({ topic, pendingBytes }) => ({ labels: { topic }, value: pendingBytes })),
  },
  {
    name: 'flotilla_remote_behind_seconds',
    type: 'gauge',
    help: 'About how long the slowest upload is overdue. It is 0 while records only wait for their object to fill.',
    labels: [],
    read: ({ behindMs }) => one(behindMs / 1000),
  },
  {
    name: 'flotilla_remote_problems',
    type: 'gauge',
    help: 'Problems with the store and with backups, by the kind of their finding in `flotilla cluster health`.',
    labels: ['kind'],
    read: ({ problems }) =>
      STORE_FINDING_KINDS.map((kind) => ({ labels: { kind }, value: problems.find((each) => each.kind === kind)?.count ?? 0 })),
  },
  {
    name: 'flotilla_remote_requests_total',
    type: 'counter',
    help: 'Requests to the store, including retries: `put`, `get`, `list` or `delete`.',
    labels: ['request'],
    read: ofRemote(({ buckets }) => byRequest(buckets.traffic.requests)),
  },
  {
    name: 'flotilla_remote_failed_requests_total',
    type: 'counter',
    help: 'Requests to the store that failed or timed out.',
    labels: ['request'],
    read: ofRemote(({ buckets }) => byRequest(buckets.traffic.failures)),
  },
  {
    name: 'flotilla_remote_uploaded_bytes_total',
    type: 'counter',
    help: 'Bytes written to the store, including backups.',
    labels: [],
    read: ofRemote(({ buckets }) => one(buckets.traffic.uploadedBytes)),
  },
  {
    name: 'flotilla_remote_downloaded_bytes_total',
    type: 'counter',
    help: 'Bytes read from the store.',
    labels: [],
    read: ofRemote(({ buckets }) => one(buckets.traffic.downloadedBytes)),
  },
  {
    name: 'flotilla_remote_cache_bytes',
    type: 'gauge',
    help: 'Memory that holds downloads from the store. `flotilla.remote.cache.bytes` limits it.',
    labels: [],
    read: ofRemote(({ reader }) => one(reader.cachedBytes)),
  },
  {
    name: 'flotilla_backup_age_seconds',
    type: 'gauge',
    help: 'Age of the newest backup. Only the controller reports it, once it knows of a backup.',
    labels: [],
    read: ({ backupAgeMs }) => (backupAgeMs === undefined ? [] : one(backupAgeMs / 1000)),
  },
  {
    name: 'flotilla_backup_verified_age_seconds',
    type: 'gauge',
    help: 'Time since the controller found all objects of its newest backup in the store. Absent while the backup is not whole.',
    labels: [],
    read: ({ backupVerifiedAgeMs: ageMs }) => (ageMs === undefined ? [] : one(ageMs / 1000)),
  },
];
