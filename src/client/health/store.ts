/** Health findings about the object store and backups. Each broker reports its own problems, and this file combines the reports. */

import { byteSize } from '../../base/byte-size.ts';
import { commandLine } from '../../base/command-line.ts';
import { printable } from '../../base/format-value.ts';
import { STORE_FINDING_KINDS, type StoreFindingKind, storeKinds } from '../../contracts/store-kinds.ts';
import { mergeOldStores, RESTORABLE_KIND, type StoreHealth, type StoreReport, sumOfTiers } from '../../contracts/tiers.ts';
import { type HealthFinding, mergedFinding } from './findings.ts';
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
  const isBackupLate = problemsOf(view, 'backup-late').length > 0;
  const facts = { backlog: backlogText(view), isBacklogLarge: isBacklogLarge(view), isBackupLate };
  return STORE_FINDING_KINDS.flatMap((kind) => mergedFinding(kind, storeKinds[kind], problemsOf(view, kind), facts));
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
