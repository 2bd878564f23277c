/** The kinds of findings about tiered storage and backups. src/features/backups/health.ts detects them. */
import { many } from '../base/format-value.ts';
import { kindsOf, type ReportedKind } from './finding-kinds.ts';

/** What all brokers' reports together say about the store. */
export interface StoreFacts {
  /** A sentence about the bytes that are not uploaded yet. */
  readonly backlog: string;
  /** Whether twice the backlog would fill a disk. */
  readonly isBacklogLarge: boolean;
  readonly isBackupLate: boolean;
}

export const storeKinds = {
  'store-missing': {
    severity: 'degraded',
    meaning: 'A broker has no store, but backups are on, or one of its replicas is tiered or has records only in the store.',
    describe: (count) => ({
      message: `${many(count, 'broker')} without a store can neither upload records nor read those in the store.`,
      remedy: 'Set the same flotilla.remote.storage.url on all brokers and controllers, and restart those that lack it.',
    }),
  },
  'store-unusable': {
    severity: 'degraded',
    meaning:
      "A broker's test of the store has failed, another broker uses a different store, or a copy of the cluster uses the same. The test runs at the start, and then at intervals that grow to 5 minutes.",
    describe: (count) => ({
      message: `The store fails or is not shared, according to ${many(count, 'broker')}.`,
      remedy: 'Fix the named cause. The brokers keep trying, and records stay on the disks meanwhile.',
    }),
  },
  'objects-lost': {
    severity: 'degraded',
    meaning:
      'A reader or the audit has found an object [missing or damaged](../troubleshooting/store-fails.md#objects-are-missing-or-damaged).',
    describe: (count) => ({
      message: `${many(count, 'replica')} found objects in the store missing, damaged or without their key. Readers stop at those records.`,
      remedy:
        "Put the objects back, from the bucket's older versions or from a copy, or add their key. If they are gone for good, run `flotilla backup accept-loss`.",
    }),
  },
  'not-compacted': {
    severity: 'degraded',
    meaning:
      'A topic became compacted while some of its records were only in the store, as after a restore. Those records and all tombstones are never removed.',
    describe: (count) => ({
      message: `Compaction does not reach the oldest records of ${many(count, 'partition')}, because they are only in the store.`,
      remedy: 'Copy the records to a new compacted topic, or set cleanup.policy=delete again.',
    }),
  },
  'uploads-failing': {
    severity: 'degraded',
    meaning: "A partition's last upload, deletion or audit has failed.",
    describe: (count, { backlog }) => ({
      message: `Uploads, deletions or audits in the store fail for ${many(count, 'partition')}. ${backlog}`,
      remedy: 'Fix the named cause before the disks fill. The brokers keep trying, and producers can still write meanwhile.',
    }),
  },
  // This is a notice until the backlog threatens a disk, because a newly tiered topic may take days to upload.
  'uploads-behind': {
    severity: 'notice',
    meaning: 'Uploads are 5 minutes overdue. It becomes `degraded` once twice the backlog would fill a disk.',
    describe: (count, { backlog, isBacklogLarge }) => ({
      severity: isBacklogLarge ? 'degraded' : 'notice',
      message: `The uploads of ${many(count, 'partition')} are behind. ${backlog}`,
      remedy:
        'Unless the backlog shrinks, raise remote.log.manager.copier.thread.pool.size or remote.log.manager.copy.max.bytes.per.second, and check the link to the store.',
    }),
  },
  'backup-incomplete': {
    severity: 'degraded',
    meaning: 'The store lacks objects that the newest backup needs, or their key. See [lost objects](../operations/lost-objects.md).',
    describe: () => ({
      message: 'The backup is not whole: objects that it needs are missing, damaged or without their key.',
      remedy:
        'The brokers upload again what their disks have. Put the other objects back and run `flotilla backup create`, or give their records up with `flotilla backup accept-loss`.',
    }),
  },
  'backup-late': {
    severity: 'degraded',
    meaning:
      'The backup is older than one and a half intervals, and at least a minute overdue. Or other brokers have backups on, but the controller does not.',
    describe: () => ({
      message: 'The cluster has no backup as recent as flotilla.backup.interval.ms asks for.',
      remedy:
        'Fix any named cause and the other findings first. Otherwise a backup takes longer than its interval: raise that, or speed up the uploads.',
    }),
  },
  // This is a notice until backups are also late, because a single attempt may fail whenever a leader changes.
  'backup-failing': {
    severity: 'notice',
    meaning: 'The last backup, its verification, or the deletion of old ones, has failed. It becomes `degraded` once the backup is late.',
    describe: (_, { isBackupLate }) => ({
      severity: isBackupLate ? 'degraded' : 'notice',
      message: 'The last attempt to make or verify a backup, or to delete old ones, has failed.',
      remedy: 'The controller tries again. If this stays, fix the named cause.',
    }),
  },
  'backup-stale': {
    severity: 'degraded',
    meaning: 'The newest backup has an older state of a partition, or nothing of it.',
    describe: (count) => ({
      message: `The newest backup has an older state, or nothing, of ${many(count, 'partition')}.`,
      remedy: 'Fix the named cause, which is usually a missing leader. The next backup then has them.',
    }),
  },
} satisfies Record<string, ReportedKind<StoreFacts>>;

export const STORE_FINDING_KINDS = kindsOf(storeKinds);
/** The kind of a problem with tiered storage or backups in a health report. */
export type StoreFindingKind = keyof typeof storeKinds;
