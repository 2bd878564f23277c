/** Builds what health and metrics report about this broker's object store and the backups. It makes no request to the store. */

import { byteSize } from '../../base/byte-size.ts';
import { many } from '../../base/format-value.ts';
import { formatGroupName } from '../../base/group-name.ts';
import type { BrokerConfig } from '../../broker/config/config.ts';
import type { BrokerContext } from '../../broker/operations/context.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { clusterUrl } from '../../bucket/folder-kinds.ts';
import { describeLostRange } from '../../bucket/lost-ranges.ts';
import type { StoreFindingKind } from '../../contracts/store-kinds.ts';
import {
  formatLostRecords,
  mergeOldStores,
  type OldStoreUse,
  RESTORABLE_KIND,
  type StoreReport,
  sumOfTiers,
} from '../../contracts/tiers.ts';
import type { StoreProbe } from '../tiers/probe.ts';
import { tiersOf } from '../tiers/sizes.ts';
import type { Tiers } from '../tiers/tiers.ts';
import { backupPartitionKey } from './backup/format.ts';
import type { BackupStatus } from './backup/status.ts';
import { findLostPartitions } from './restore/lost-partition/eligibility.ts';

const MAX_NAMED = 10;
const MINUTE_MS = 60_000;
const BEHIND_AFTER_MS = 5 * MINUTE_MS;
/** A backup is late once it is overdue by this share of its interval, and by at least MIN_LATE_MS. A change of controller takes less. */
const LATE_SHARE = 0.5;
const MIN_LATE_MS = MINUTE_MS;

/** A problem's kind, and a function that describes it. The text is lazy, because only the first few of each kind are described. */
type StoreProblemItem = readonly [kind: StoreFindingKind | typeof RESTORABLE_KIND, describe: () => string];
/** Returns true if the caller may see the topic. */
type IsVisible = (topic: string) => boolean;

/** What one broker knows about the store. All but `broker` are undefined if it has none. */
export interface StoreView {
  readonly broker: BrokerContext;
  readonly tiers?: Pick<Tiers, 'statusOf' | 'oldStoresOf'> | undefined;
  readonly probe?: Pick<StoreProbe, 'problem'> | undefined;
  /** The task that deletes the objects of deleted topics. `problem` says why it has failed on this controller. */
  readonly purge?: { readonly problem: string | undefined } | undefined;
  /** The schedule of backups. Its status is defined only on the active controller, while backups are on. */
  readonly backups?: { status(): BackupStatus | undefined } | undefined;
}

/** Reports this broker's use of the object store, and any problems. Returns undefined if the broker has no store and needs none. */
export function storeReport(view: StoreView, isVisible: IsVisible): StoreReport | undefined {
  const { broker, tiers } = view;
  const { url, backupIntervalMs } = broker.config.remote;
  const partitions = [...broker.partitions.all()].filter(({ topic }) => isVisible(topic));
  const backup = view.backups?.status();
  const verified = backup?.verification;
  const problems = summarizeProblems([
    ...(url === undefined ? needsOfStore(broker.config, partitions) : storeProblems(view, partitions)),
    ...(backup === undefined ? [] : backupProblems(broker, backup, isVisible)),
    ...restorablePartitions(broker, backup, isVisible),
  ]);
  if (url === undefined && problems.length === 0) return undefined;
  return {
    url,
    ...sumOfTiers(partitions.flatMap((partition) => tiersOf(tiers, partition) ?? [])),
    localBytes: partitions.reduce((sum, { log }) => sum + log.sizeBytes, 0),
    backupIntervalMs,
    backupAgeMs: backup?.newest && Math.max(0, Math.round(broker.environment.wallMs() - backup.newest.timeMs)),
    backupVerifiedAgeMs: verified?.problemCount === 0 ? Math.max(0, Math.round(broker.environment.wallMs() - verified.atMs)) : undefined,
    oldStores: mergeOldStores([
      ...[...broker.partitions.all()].flatMap((partition) => tiers?.oldStoresOf(partition) ?? []),
      ...oldStoresOfBackup(broker, backup),
    ]),
    problems,
  };
}

/**
 * Returns what the controller's last verification says about the stores of earlier clusters. Only it can call one unused, because it
 * covers all partitions, including those whose leaders do not answer.
 */
function oldStoresOfBackup({ metadata, remote, config }: BrokerContext, backup: BackupStatus | undefined): OldStoreUse[] {
  const { restore } = metadata.image;
  const leavesItToController = config.remote.backupIntervalMs > 0 && backup === undefined;
  if (remote === undefined || restore === undefined || leavesItToController) return [];
  const source = clusterUrl(remote.buckets.at(restore.origin).url, restore.clusterId);
  const verified = backup?.verification;
  if (verified === undefined) return [{ url: source, state: 'unverified', bytes: 0 }];
  const isUnused = verified.problemCount === 0 && verified.coversAll && !verified.otherStores.includes(source);
  return [
    { url: source, state: isUnused ? 'unused' : 'unverified', bytes: 0 },
    ...verified.otherStores.map((url) => ({ url, state: 'unverified', bytes: 0 })),
  ];
}

function* needsOfStore({ nodeId, remote }: BrokerConfig, partitions: readonly Partition[]): Generator<StoreProblemItem> {
  const unreadable = partitions.find(({ tiered }) => tiered.isPartlyRemote);
  const tiered = partitions.find(({ tiering, compaction }) => tiering.isEnabled && !compaction.compacts);
  const because = (reason: string): StoreProblemItem => ['store-missing', () => `broker ${nodeId} (${reason})`];
  if (unreadable !== undefined) yield because(`${formatGroupName(unreadable)} has records that are only in the store`);
  else if (tiered !== undefined) yield because(`${tiered.topic} is tiered`);
  else if (remote.backupIntervalMs > 0) yield because('backups are on');
}

function* storeProblems({ broker, tiers, probe, purge }: StoreView, partitions: readonly Partition[]): Generator<StoreProblemItem> {
  const self = `broker ${broker.config.nodeId}`;
  const problem = probe?.problem ?? broker.remote?.reader.problem ?? purge?.problem;
  if (problem !== undefined) yield ['store-unusable', () => `${self}: ${problem}`];
  const causes = new Set<string>();
  for (const partition of partitions) {
    const name = formatGroupName(partition);
    const failure = tiers?.statusOf(partition)?.failure;
    const { pendingBytes = 0, behindMs = 0 } = tiersOf(tiers, partition) ?? {};
    if (failure !== undefined) {
      const cause = causes.has(failure) ? '' : `: ${failure}`;
      causes.add(failure);
      yield ['uploads-failing', () => name + cause];
    } else if (behindMs >= BEHIND_AFTER_MS) {
      yield ['uploads-behind', () => `${name} (${byteSize(pendingBytes)}, ${many(Math.floor(behindMs / MINUTE_MS), 'minute')})`];
    }
    if (partition.isLeader && partition.compaction.compacts && partition.tiered.isPartlyRemote)
      yield ['not-compacted', () => `${name} (before offset ${partition.log.localStartOffset})`];
    yield* lostObjects(partition, `${name} on ${self}`);
  }
}

function* lostObjects(partition: Partition, replica: string): Generator<StoreProblemItem> {
  const { log, tiered, isLeader } = partition;
  if (log.remote === undefined) return;
  const lost = tiered.damage.from(log.logStartOffset).sort((one, other) => one.baseOffset - other.baseOffset);
  const [first] = lost;
  if (first === undefined) {
    // After a restart, only the manifest knows of the loss, until the leader has audited the partition again.
    const stored = isLeader ? tiered.lostRanges : [];
    if (stored.length > 0)
      yield ['objects-lost', () => stored.map((range) => formatLostRecords(describeLostRange(partition, range))).join(' ')];
    return;
  }
  const offsets = `from offset ${first.baseOffset} to before ${Math.max(...lost.map(({ nextOffset }) => nextOffset))}`;
  yield ['objects-lost', () => `${replica} (${many(lost.length, 'object')}, ${offsets}): ${first.message}`];
}

function* backupProblems({ config, environment }: BrokerContext, status: BackupStatus, isVisible: IsVisible): Generator<StoreProblemItem> {
  const { newest, onSinceMs, failure, verification } = status;
  if (verification !== undefined && verification.problemCount > 0) {
    const { backupId, unreadable = 'It lacks records of topics that you may not describe.' } = verification;
    const visible = verification.lost.filter(({ topic }) => isVisible(topic));
    for (const lost of visible) yield ['backup-incomplete', () => formatLostRecords(lost)];
    if (visible.length === 0) yield ['backup-incomplete', () => `backup ${backupId}: ${unreadable}`];
  }
  const { backupIntervalMs } = config.remote;
  const overdueMs = environment.wallMs() - (newest?.timeMs ?? onSinceMs) - backupIntervalMs;
  if (overdueMs > Math.max(MIN_LATE_MS, backupIntervalMs * LATE_SHARE))
    yield ['backup-late', () => (newest ? `the newest is from ${timeText(newest.timeMs)}` : `none since ${timeText(onSinceMs)}`)];
  if (failure !== undefined) yield ['backup-failing', () => failure];
  for (const stale of newest?.stale.filter(({ topic }) => isVisible(topic)) ?? []) {
    const { isAbsent, sinceMs, reason } = stale;
    yield ['backup-stale', () => `${formatGroupName(stale)} (${isAbsent ? 'absent since' : 'as of'} ${timeText(sinceMs)}): ${reason}`];
  }
}

/** Yields the partitions that have no replica left, and that `partition recover --from-backup` can restore from the newest backup. */
function* restorablePartitions(
  { metadata }: BrokerContext,
  status: BackupStatus | undefined,
  isVisible: IsVisible,
): Generator<StoreProblemItem> {
  const newest = status?.newest;
  if (newest === undefined) return;
  for (const lost of findLostPartitions(metadata.image))
    if (isVisible(lost.topic) && newest.partitions.has(backupPartitionKey(lost))) yield [RESTORABLE_KIND, () => formatGroupName(lost)];
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

function summarizeProblems(problems: readonly StoreProblemItem[]): StoreReport['problems'] {
  return Array.from(
    Map.groupBy(problems, ([kind]) => kind),
    ([kind, all]) => ({ kind, count: all.length, named: all.slice(0, MAX_NAMED).map(([, describe]) => describe()) }),
  );
}
