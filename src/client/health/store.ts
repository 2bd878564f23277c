/** Health findings about the object store and backups. Each broker reports its own problems, and this file combines the reports. */

import { byteSize } from '../../base/byte-size.ts';
import { commandLine } from '../../base/command-line.ts';
import { many, printable } from '../../base/format-value.ts';
import {
  mergeOldStores,
  RESTORABLE_KIND,
  STORE_FINDING_KINDS,
  type StoreFindingKind,
  type StoreHealth,
  type StoreReport,
  sumOfTiers,
} from '../../contracts/tiers.ts';
import { type HealthFinding, MAX_NAMED } from './findings.ts';
import type { HealthView } from './view.ts';

/** Sums up the brokers' reports on the object store. Returns undefined if no broker has or needs a store. */
export function storeHealth({ reports }: HealthView): StoreHealth | undefined {
  const stores = [...reports.values()].flatMap(({ store }) => store ?? []);
  if (stores.length === 0) return undefined;
  const ages = stores.flatMap(({ backupAgeMs }) => backupAgeMs ?? []);
  return {
    url: stores.find(({ url }) => url !== undefined)?.url,
    ...sumOfTiers(stores),
    backupIntervalMs: Math.max(...stores.map(({ backupIntervalMs }) => backupIntervalMs)),
    // Use the youngest backup, because a deposed controller may still report an older one.
    backupAgeMs: ages.length === 0 ? undefined : Math.min(...ages),
    backupVerifiedAgeMs: stores.find(({ backupAgeMs }) => backupAgeMs === Math.min(...ages))?.backupVerifiedAgeMs,
    oldStores: mergeOldStores(stores.flatMap(({ oldStores = [] }) => oldStores)),
  };
}

export function storeFindings(view: HealthView): HealthFinding[] {
  return STORE_FINDING_KINDS.flatMap((kind) => {
    const problems = problemsOf(view, kind);
    if (problems.length === 0) return [];
    const count = problems.reduce((sum, problem) => sum + problem.count, 0);
    const named = problems.flatMap((problem) => problem.named).slice(0, MAX_NAMED);
    return { kind, ...texts[kind](count, view), count, named: named.map(printable) };
  });
}

/** Returns the advice for offline partitions if a backup has some that have no replica left. Otherwise returns undefined. */
export function restoreRemedy(view: HealthView): string | undefined {
  const [restorable] = problemsOf(view, RESTORABLE_KIND);
  if (restorable === undefined) return undefined;
  const { count, named } = restorable;
  const which = count > named.length ? `${named.join(', ')} and ${count - named.length} more` : named.join(', ');
  const command =
    count > named.length
      ? 'flotilla partition recover --all-offline --from-backup'
      : commandLine`flotilla partition recover ${named} --from-backup`;
  const others = 'For any other partition, use `flotilla partition recover`, with `--empty` if no replica is left.';
  return printable(
    `Start the missing brokers. If they or their disks are permanently lost, run \`${command}\`, because the backup has ${which}. ${others}`,
  );
}

function problemsOf(view: HealthView, kind: StoreFindingKind | typeof RESTORABLE_KIND) {
  const reported = [...view.reports.values()].flatMap(({ store }) => store?.problems ?? []);
  return [...reported, ...idleController(view)].filter((problem) => problem.kind === kind);
}

/**
 * Reports a problem if backups are configured on some broker but not on the controller. Only the controller makes backups, and it cannot
 * see the other brokers' files.
 */
function idleController({ reports, controllerId = 0 }: HealthView): StoreReport['problems'] {
  const controller = reports.get(controllerId);
  if (controller === undefined || controller.store?.backupIntervalMs) return [];
  const isAsked = [...reports.values()].some(
    ({ store, metadataIndex }) => store?.backupIntervalMs && metadataIndex === controller.metadataIndex,
  );
  const cause = `backups are off on broker ${controllerId}, the controller: set flotilla.backup.interval.ms there too`;
  return isAsked ? [{ kind: 'backup-late', count: 1, named: [cause] }] : [];
}

/** Returns the severity and the texts of one kind of finding, given the number of affected items. */
type DescribeFinding = (count: number, view: HealthView) => Pick<HealthFinding, 'severity' | 'message' | 'remedy'>;

const texts: Readonly<Record<StoreFindingKind, DescribeFinding>> = {
  'store-missing': (count) => ({
    severity: 'degraded',
    message: `${many(count, 'broker')} without a store can neither upload records nor read those in the store.`,
    remedy: 'Set the same flotilla.remote.storage.url on all brokers and controllers, and restart those that lack it.',
  }),
  'store-unusable': (count) => ({
    severity: 'degraded',
    message: `The store fails or is not shared, according to ${many(count, 'broker')}.`,
    remedy: 'Fix the named cause. The brokers keep trying, and records stay on the disks meanwhile.',
  }),
  'objects-lost': (count) => ({
    severity: 'degraded',
    message: `${many(count, 'replica')} found objects in the store missing, damaged or without their key. Readers stop at those records.`,
    remedy:
      "Put the objects back, from the bucket's older versions or from a copy, or add their key. If they are gone for good, run `flotilla backup accept-loss`.",
  }),
  'not-compacted': (count) => ({
    severity: 'degraded',
    message: `Compaction does not reach the oldest records of ${many(count, 'partition')}, because they are only in the store.`,
    remedy: 'Copy the records to a new compacted topic, or set cleanup.policy=delete again.',
  }),
  'uploads-failing': (count, view) => ({
    severity: 'degraded',
    message: `Uploads, deletions or audits in the store fail for ${many(count, 'partition')}. ${backlogText(view)}`,
    remedy: 'Fix the named cause before the disks fill. The brokers keep trying, and producers can still write meanwhile.',
  }),
  // This is a notice until the backlog threatens a disk, because a newly tiered topic may take days to upload.
  'uploads-behind': (count, view) => ({
    severity: isBacklogLarge(view) ? 'degraded' : 'notice',
    message: `The uploads of ${many(count, 'partition')} are behind. ${backlogText(view)}`,
    remedy:
      'Unless the backlog shrinks, raise remote.log.manager.copier.thread.pool.size or remote.log.manager.copy.max.bytes.per.second, and check the link to the store.',
  }),
  'backup-incomplete': () => ({
    severity: 'degraded',
    message: 'The backup is not whole: objects that it needs are missing, damaged or without their key.',
    remedy:
      'The brokers upload again what their disks have. Put the other objects back and run `flotilla backup create`, or give their records up with `flotilla backup accept-loss`.',
  }),
  'backup-late': () => ({
    severity: 'degraded',
    message: 'The cluster has no backup as recent as flotilla.backup.interval.ms asks for.',
    remedy:
      'Fix any named cause and the other findings first. Otherwise a backup takes longer than its interval: raise that, or speed up the uploads.',
  }),
  // This is a notice until backups are also late, because a single attempt may fail whenever a leader changes.
  'backup-failing': (_, view) => ({
    severity: problemsOf(view, 'backup-late').length > 0 ? 'degraded' : 'notice',
    message: 'The last attempt to make or verify a backup, or to delete old ones, has failed.',
    remedy: 'The controller tries again. If this stays, fix the named cause.',
  }),
  'backup-stale': (count) => ({
    severity: 'degraded',
    message: `The newest backup has an older state, or nothing, of ${many(count, 'partition')}.`,
    remedy: 'Fix the named cause, which is usually a missing leader. The next backup then has them.',
  }),
};

function backlogText(view: HealthView): string {
  const pending = `${byteSize(storeHealth(view)?.pendingBytes ?? 0)} are not uploaded yet`;
  const free = [...view.reports.values()].flatMap(({ disk }) => disk?.freeBytes ?? []);
  return free.length === 0 ? `${pending}.` : `${pending}, and the fullest disk has ${byteSize(Math.min(...free))} free.`;
}

/**
 * Whether some broker's disk would be full if the backlog of uploads doubled. A broker's own backlog is multiplied by the replication
 * factor, because its disk also holds the backlog of the partitions that it follows.
 */
function isBacklogLarge({ reports, mostReplicas }: HealthView): boolean {
  return [...reports.values()].some(
    ({ store, disk }) => store && disk && store.pendingBytes * mostReplicas > disk.freeBytes - disk.watermarkBytes,
  );
}
