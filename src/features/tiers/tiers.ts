/** Schedules the remote tier's work for the partitions that this broker leads, a few partitions at a time. */

import { exponentialMs } from '../../base/backoff.ts';
import { FlotillaError } from '../../base/errors.ts';
import { isInternal } from '../../base/internal-topics.ts';
import { RemoteStorageError } from '../../base/object-store.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { OldStoreUse } from '../../contracts/tiers.ts';
import type { Auditor } from './auditor.ts';
import { isInBackups, isUploaded, PartitionTier, type PartitionTierContext } from './partition-tier.ts';
import type { BrokerProcess } from './probe-objects.ts';
import { Uploader } from './uploader.ts';

const MIN_RETRY_MS = 500;
const MAX_RETRY_MS = 15_000;
/**
 * How many partitions may do their tiering work at once, for each allowed concurrent upload. It is above 1 because a partition spends part
 * of that time waiting for commits and listings.
 */
const TURNS_PER_UPLOAD = 4;
/** Without backups, a loss in one partition starts an audit of all that this broker leads, at most once in this time. */
const AUDIT_ALL_MS = 600_000;
const LOSS_REPORT_RETRY_MS = 2_000;

export interface TiersOptions extends Omit<PartitionTierContext, 'uploader' | 'signal' | 'lossChanged' | 'copyFinished'> {
  /** Tells the controller that objects were found lost, repaired or copied, so that it makes a backup and verifies it. */
  readonly reportLoss: (signal: AbortSignal) => Promise<void>;
  readonly self: BrokerProcess;
  readonly partitions: { all(): Iterable<Partition> };
}

/** The uploads of a partition that this broker leads. */
export interface UploadStatus {
  /** About how many bytes are not in the bucket yet. */
  readonly pendingBytes: number;
  /** For how many milliseconds the partition has continuously had an upload due. 0 if its uploads have caught up. */
  readonly behindMs: number;
  /** Why the last upload failed or, if it did not, the last deletion or audit. Undefined once they have succeeded. */
  readonly failure: string | undefined;
}

/**
 * The kinds of tiering work for a partition. They fail and back off separately, so that a store that refuses deletions still gets uploads.
 * - `upload` writes new segments to the bucket.
 * - `upkeep` is PartitionTier.maintain, which applies retention.
 * - `audit` compares the manifest with the bucket.
 * - `copy` brings a restored partition's segments into its own folder.
 */
type TierJob = 'upload' | 'upkeep' | 'audit' | 'copy';
const JOBS: readonly TierJob[] = ['upkeep', 'audit', 'upload', 'copy'];

/** The scheduling state of one partition that this broker leads: its failed jobs, and since when an upload has been due. */
interface ScheduledPartition {
  readonly tier: PartitionTier;
  readonly failures: Record<TierJob, { readonly message: string; readonly count: number; readonly retryAtMs: number } | undefined>;
  behindSinceMs: number | undefined;
}

/**
 * Looks periodically for partitions with due work, and gives them turns in the order in which they became due. In a turn, a partition runs
 * its maintenance, its upload and, if it was restored, a step of its copy. A partition is idle, waiting or running, and never runs two
 * turns at once.
 */
export class Tiers {
  readonly #options: TiersOptions;
  readonly #context: PartitionTierContext;
  readonly #task: PeriodicTask;
  readonly #scheduled = new WeakMap<Partition, ScheduledPartition>();
  readonly #waiting = new Set<ScheduledPartition>();
  readonly #running = new Map<ScheduledPartition, Promise<void>>();
  readonly #lossReports: PeriodicTask;
  #hasUnreportedLoss = false;
  #hasFinishedCopy = false;
  #auditedAllMs = Number.NEGATIVE_INFINITY;

  constructor(options: TiersOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => options.config().taskIntervalMs,
      async () => this.#findWork(),
    );
    const shared = { ...options, signal: this.#task.signal };
    this.#lossReports = new PeriodicTask(
      options.environment,
      () => (this.#hasUnreportedLoss ? LOSS_REPORT_RETRY_MS : 0),
      () => this.#spreadSuspicion(),
    );
    const lossChanged = () => {
      this.#hasUnreportedLoss = true;
      this.#lossReports.runNow();
    };
    const copyFinished = () => {
      this.#hasFinishedCopy = true;
    };
    this.#context = { ...shared, uploader: new Uploader(shared), lossChanged, copyFinished };
  }

  start(): void {
    this.#task.start();
  }

  reschedule(): void {
    this.#task.reschedule();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#task.stop(), this.#lossReports.stop()]);
    await Promise.all(this.#running.values());
  }

  /** Returns undefined if this broker does not lead the partition, or the partition does not use the bucket. */
  statusOf(partition: Partition): UploadStatus | undefined {
    const scheduled = this.#scheduled.get(partition);
    if (!scheduled?.tier.writer.isLeading) return undefined;
    const { tier, failures, behindSinceMs } = scheduled;
    const behindMs = behindSinceMs === undefined ? 0 : Math.round(this.#options.environment.monotonicMs() - behindSinceMs);
    return {
      pendingBytes: tier.pendingBytes,
      behindMs,
      failure: (failures.upload ?? failures.upkeep ?? failures.audit ?? failures.copy)?.message,
    };
  }

  /** Returns the auditor of a partition that this broker leads, or undefined. */
  auditorOf(partition: Partition): Auditor | undefined {
    return this.#ledTier(partition)?.auditor;
  }

  /** Returns the old stores from which a restored partition that this broker leads may still read. */
  oldStoresOf(partition: Partition): OldStoreUse[] {
    return this.#ledTier(partition)?.copier.oldStores ?? [];
  }

  /** Has the store's objects checked, because one of them has vanished or is damaged. */
  suspectLoss(): void {
    this.#context.lossChanged();
  }

  /** Looks for due work at once. */
  runNow(): void {
    this.#task.runNow();
  }

  /** Has the other objects checked after a loss, because whatever deleted one object has probably deleted more. */
  async #spreadSuspicion(): Promise<void> {
    const { partitions, environment, config, reportLoss } = this.#options;
    this.#hasUnreportedLoss = false;
    if (config().backupIntervalMs > 0) {
      await reportLoss(this.#lossReports.signal).catch((error: unknown) => {
        if (!(error instanceof FlotillaError)) throw error;
        this.#hasUnreportedLoss = true;
      });
    } else if (environment.monotonicMs() - this.#auditedAllMs >= AUDIT_ALL_MS) {
      this.#auditedAllMs = environment.monotonicMs();
      for (const partition of partitions.all()) void this.auditorOf(partition)?.request();
    }
  }

  #findWork(): void {
    const { metadata, self, partitions } = this.#options;
    const registered = metadata.image.brokers.get(self.brokerId);
    // Wait until the metadata has this process's registration. Before that, the broker may still be replaying outdated settings.
    const isCurrent = registered?.directoryId === self.directoryId && registered.incarnation === self.incarnation;
    if (!isCurrent) return;
    for (const partition of partitions.all()) {
      const usesBucket = partition.log.remote !== undefined || isUploaded(partition, isInBackups(partition, this.#options));
      const known = this.#scheduled.get(partition);
      if (known?.tier.writer.isLeading) this.#enqueueIfDue(known);
      else if (usesBucket && partition.isLeader && !isInternal(partition.topic)) this.#enqueueIfDue(this.#register(partition));
      else this.#scheduled.delete(partition);
    }
    if (this.#hasFinishedCopy) this.#reportFinishedCopies();
    this.#startTurns();
  }

  /** Asks for a verified backup once all of this broker's copies have ended. Only such a backup shows that an old store can be deleted. */
  #reportFinishedCopies(): void {
    const { partitions, config } = this.#options;
    for (const partition of partitions.all()) if (this.#ledTier(partition)?.copier.isDue) return;
    this.#hasFinishedCopy = false;
    if (config().backupIntervalMs > 0) this.#context.lossChanged();
  }

  #ledTier(partition: Partition): PartitionTier | undefined {
    const tier = this.#scheduled.get(partition)?.tier;
    return tier?.writer.isLeading ? tier : undefined;
  }

  #register(partition: Partition): ScheduledPartition {
    const tier = new PartitionTier(this.#context, partition);
    const scheduled = {
      tier,
      failures: { upload: undefined, upkeep: undefined, audit: undefined, copy: undefined },
      behindSinceMs: undefined,
    };
    this.#scheduled.set(partition, scheduled);
    return scheduled;
  }

  #enqueueIfDue(scheduled: ScheduledPartition): void {
    if (scheduled.tier.isUploadDue) scheduled.behindSinceMs ??= this.#options.environment.monotonicMs();
    else {
      scheduled.behindSinceMs = undefined;
      scheduled.failures.upload = undefined;
    }
    if (!scheduled.tier.auditor.isDue) scheduled.failures.audit = undefined;
    if (!scheduled.tier.copier.isDue) scheduled.failures.copy = undefined;
    if (!this.#running.has(scheduled) && JOBS.some((job) => this.#isDue(scheduled, job))) this.#waiting.add(scheduled);
  }

  #isDue({ tier, failures }: ScheduledPartition, job: TierJob): boolean {
    if (!tier.writer.isSettled || this.#options.environment.monotonicMs() < (failures[job]?.retryAtMs ?? 0)) return false;
    if (job === 'audit') return tier.auditor.isDue;
    if (job === 'copy') return tier.copier.isDue;
    return job === 'upload' ? tier.isUploadDue : tier.isMaintenanceDue;
  }

  #startTurns(): void {
    for (const scheduled of this.#waiting) {
      if (this.#task.signal.aborted || this.#running.size >= this.#options.config().concurrentUploads * TURNS_PER_UPLOAD) return;
      this.#waiting.delete(scheduled);
      this.#running.set(scheduled, this.#takeTurn(scheduled));
    }
  }

  async #takeTurn(scheduled: ScheduledPartition): Promise<void> {
    // Yield to the event loop first. The work of thousands of partitions may need no I/O, and would otherwise run in one go and starve
    // Raft.
    await new Promise<void>((resolve) => this.#options.environment.nextTurn(resolve));
    for (const job of JOBS) if (this.#isDue(scheduled, job)) await this.#attempt(scheduled, job);
    this.#running.delete(scheduled);
    this.#enqueueIfDue(scheduled);
    this.#startTurns();
  }

  async #attempt({ tier, failures }: ScheduledPartition, job: TierJob): Promise<void> {
    const { environment, log } = this.#options;
    try {
      if (job === 'audit') await tier.auditor.step();
      else if (job === 'copy') await tier.copier.step();
      else await (job === 'upload' ? tier.upload() : tier.maintain());
      failures[job] = undefined;
    } catch (error) {
      if (!(error instanceof FlotillaError || isSystemError(error))) throw error;
      if (!tier.writer.isLeading || this.#task.signal.aborted) return;
      if (job === 'audit' && error instanceof RemoteStorageError) tier.auditor.rejectRequests(error);
      const count = failures[job]?.count ?? 0;
      const retryAtMs = environment.monotonicMs() + exponentialMs(count, MIN_RETRY_MS, MAX_RETRY_MS);
      failures[job] = { message: error.message, count: count + 1, retryAtMs };
      const { topic, partition } = tier.writer.partition;
      // In the log event, whose values are public, audits belong to `upkeep`.
      if (count === 0) log.warn('remote.failed', { topic, partition, job: job === 'audit' ? 'upkeep' : job, error: error.message });
    }
  }
}

/** Whether the error comes from the operating system, such as a failed read of the local disk. */
function isSystemError(error: unknown): error is Error {
  return error instanceof Error && 'code' in error && /^E[A-Z]+$/.test(String(error.code));
}
