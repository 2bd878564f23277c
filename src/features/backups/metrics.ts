/** The metrics of tiered storage and backups: part of the table in metrics.ts. A broker that has no store and needs none reports none. */

import type { Metric, Sample } from '../../broker/metrics/metric.ts';
import type { ObservedStore } from '../../broker/metrics/observation.ts';
import type { RemoteStorage } from '../../broker/operations/remote-storage.ts';
import { STORE_FINDING_KINDS } from '../../contracts/tiers.ts';

function ofStore(read: (store: ObservedStore) => readonly Sample[]): Metric['read'] {
  return ({ components }) => (components?.store === undefined ? [] : read(components.store));
}

function ofRemote(read: (remote: RemoteStorage) => readonly Sample[]): Metric['read'] {
  return ({ components }) => (components?.context.remote === undefined ? [] : read(components.context.remote));
}

const one = (value: number) => [{ labels: {}, value }];
const byRequest = (counts: Readonly<Record<string, number>>) =>
  Object.entries(counts).map(([request, value]) => ({ labels: { request }, value }));

export const storeMetrics: readonly Metric[] = [
  {
    name: 'flotilla_remote_size_bytes',
    type: 'gauge',
    help: 'Bytes of records in the store, for the partitions that this broker leads. flotilla_log_size_bytes has those on disk.',
    labels: ['topic'],
    read: ofStore(({ topics }) => topics.map(({ topic, remoteBytes }) => ({ labels: { topic }, value: remoteBytes }))),
  },
  {
    name: 'flotilla_remote_pending_bytes',
    type: 'gauge',
    help: 'About how many bytes are not uploaded yet, for the partitions that this broker leads.',
    labels: ['topic'],
    read: ofStore(({ topics }) => topics.map(({ topic, pendingBytes }) => ({ labels: { topic }, value: pendingBytes }))),
  },
  {
    name: 'flotilla_remote_behind_seconds',
    type: 'gauge',
    help: 'About how long the slowest upload is overdue. It is 0 while records only wait for their object to fill.',
    labels: [],
    read: ofStore(({ behindMs }) => one(behindMs / 1000)),
  },
  {
    name: 'flotilla_remote_problems',
    type: 'gauge',
    help: 'Problems with the store and with backups, by the kind of their finding in `flotilla cluster health`.',
    labels: ['kind'],
    read: ofStore(({ problems }) =>
      STORE_FINDING_KINDS.map((kind) => ({ labels: { kind }, value: problems.find((each) => each.kind === kind)?.count ?? 0 })),
    ),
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
    read: ofStore(({ backupAgeMs }) => (backupAgeMs === undefined ? [] : one(backupAgeMs / 1000))),
  },
  {
    name: 'flotilla_backup_verified_age_seconds',
    type: 'gauge',
    help: 'Time since the controller found all objects of its newest backup in the store. Absent while the backup is not whole.',
    labels: [],
    read: ofStore(({ backupVerifiedAgeMs: ageMs }) => (ageMs === undefined ? [] : one(ageMs / 1000))),
  },
];
