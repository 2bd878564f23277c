/** The work of a partition's leader for the remote tier: uploads, retention in both tiers, and audits. */

import { RemoteStorageError } from '../../base/object-store.ts';
import { isExcludedFromBackups } from '../../broker/config/backup-rules.ts';
import type { PartialRetention } from '../../broker/maintenance/partial-retention.ts';
import { measureLocalRanges } from '../../broker/maintenance/retained-log.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { TrustedClock } from '../../broker/time/trusted-clock.ts';
import { bytesOf } from '../../bucket/row-tree.ts';
import { settledOffsetOf } from '../links/cuts/limits.ts';
import { rewind } from './audit.ts';
import { Auditor, type AuditorContext } from './auditor.ts';
import { Copier } from './copier.ts';
import { Deleter } from './deleter.ts';
import { expireRows } from './expiry.ts';
import { findExpiredEnds } from './local-retention.ts';
import { ManifestWriter, type TierContext } from './manifest-writer.ts';
import type { Uploader } from './uploader.ts';

export interface PartitionTierContext extends TierContext, AuditorContext {
  readonly uploader: Uploader;
  /** Called when a restored partition no longer needs one of the folders that it was restored from. */
  readonly copyFinished: () => void;
  readonly clock: Pick<TrustedClock, 'nowMs'>;
  /** Kafka's log.retention.check.interval.ms. */
  readonly checkIntervalMs: () => number;
  readonly partialRetention: (partition: Partition) => PartialRetention;
  /** Moves the log's start to the offset, and reports the consumer groups that lose unread records by that. */
  readonly deleteRecords: (partition: Partition, offset: number, deadlineMs: number) => Promise<void>;
}

/**
 * Returns true if a partition's records are uploaded as segments. Those of a compacted topic are not: each backup stores them in its own
 * objects instead.
 */
export function isUploaded({ tiering, compaction }: Partition, hasBackups: boolean): boolean {
  return !compaction.compacts && (hasBackups || (tiering.isEnabled && !tiering.isCopyDisabled));
}

/** Returns true if backups are on, and include the partition's topic. */
export function isInBackups({ topic, isBackedUp }: Partition, { config }: Pick<TierContext, 'config'>): boolean {
  return config().backupIntervalMs > 0 && !isExcludedFromBackups(topic, isBackedUp);
}

/**
 * Decides what one partition needs from the remote tier during one term of leadership, and does it. Tiers calls {@link upload} and
 * {@link maintain} when they are due, one at a time.
 *
 * Each step follows from the committed manifest and the log. The fields only schedule work, so a new leader can start without them. Records
 * leave the disks only after an audit has found their objects in the bucket.
 */
export class PartitionTier {
  readonly writer: ManifestWriter;
  readonly auditor: Auditor;
  readonly copier: Copier;
  readonly #context: PartitionTierContext;
  readonly #partition: Partition;
  readonly #deleter: Deleter;
  /**
   * The value that the log's counter `appendedBytes` had at the end of the uploaded records. The counter's current value minus this one is
   * the number of bytes that wait for an upload. Undefined until it is first measured.
   */
  #uploadedMark: number | undefined;
  /** Since when records have been waiting for an upload, in monotonic milliseconds. Each upload resets it. */
  #waitingSinceMs: number | undefined;
  /** Records below this offset are uploaded at once, without waiting for enough records to fill a segment. */
  #urgentOffset = 0;
  /** If the topic delays its uploads (a copy lag), only the records below this offset may be uploaded. */
  #laggedOffset = 0;
  /** The log's start offset at the time when objects below the start were last removed from the manifest. */
  #expiredTo = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(context: PartitionTierContext, partition: Partition) {
    this.writer = new ManifestWriter(context, partition);
    this.#context = context;
    this.#partition = partition;
    this.#deleter = new Deleter(this.writer);
    this.copier = new Copier(this.writer, context.uploader, context.copyFinished);
    this.auditor = new Auditor(context, this.writer, () => {
      this.#uploadedMark = undefined;
    });
  }

  /** About how many bytes wait for their upload. */
  get pendingBytes(): number {
    const { log } = this.#partition;
    if (!this.#isUploaded || this.#uploadedTo >= log.nextOffset) return 0;
    return Math.min(log.sizeBytes, Math.max(0, log.appendedBytes - (this.#uploadedMark ?? log.appendedBytes)));
  }

  get isUploadDue(): boolean {
    const { environment, config } = this.#context;
    if (!this.#isUploaded || this.#uploadedTo >= this.#uploadableTo) return false;
    this.#waitingSinceMs ??= environment.monotonicMs();
    if (environment.monotonicMs() - this.#waitingSinceMs >= config().segmentMs) this.#urgentOffset = this.#uploadableTo;
    return this.#uploadedTo < this.#urgentOffset || this.#uploadedTo < this.#closedTo || this.#readyBytes >= config().segmentBytes;
  }

  get isMaintenanceDue(): boolean {
    return this.#partition.logStartOffset > this.#expiredTo || this.#isCheckDue;
  }

  /** Uploads a few segments, and commits them. */
  async upload(): Promise<void> {
    const { uploader, config } = this.#context;
    const { segmentBytes, concurrentUploads } = config();
    const { log } = this.#partition;
    if (this.#uploadedTo < log.localStartOffset) throw this.#gapError();
    const count = Math.min(concurrentUploads, Math.max(1, Math.floor(this.#readyBytes / segmentBytes)));
    const { nextOffset, appendedBytes } = log;
    const added = await uploader.upload(this.writer, this.#uploadedTo, this.#uploadableTo, count);
    await this.writer.commit({ rows: [...this.writer.manifest.rows, ...added] });
    this.#waitingSinceMs = undefined;
    // Retention may have moved the log's start past some of the new segments during their upload. Makes the next maintenance remove those
    // from the manifest.
    if (added.some((row) => row.nextOffset <= log.logStartOffset)) this.#expiredTo = 0;
    if (this.#uploadedTo >= nextOffset) this.#uploadedMark = appendedBytes;
    else if (this.#uploadedMark !== undefined) this.#uploadedMark += bytesOf(added);
  }

  /** Does a bounded amount of the work for retention in both tiers. */
  async maintain(): Promise<void> {
    const { log, logStartOffset } = this.#partition;
    if (this.#uploadedMark === undefined) {
      const { appendedBytes } = log;
      this.#uploadedMark = (await measureLocalRanges(log, this.#uploadedTo)).reduce((mark, { bytes }) => mark - bytes, appendedBytes);
    }
    await expireRows(this.writer, logStartOffset);
    this.#expiredTo = logStartOffset;
    if (this.#isCheckDue) {
      await this.#followSettings();
      const mayDropMore = await this.#applyLocalRetention();
      const mayDeleteMore = await this.#deleter.step();
      if (!mayDropMore && !mayDeleteMore) this.#checkedMs = this.#context.environment.monotonicMs();
    }
  }

  get #isUploaded(): boolean {
    return isUploaded(this.#partition, isInBackups(this.#partition, this.#context));
  }

  get #uploadedTo(): number {
    const { remote, logStartOffset } = this.#partition.log;
    return Math.max(remote?.endOffset ?? 0, logStartOffset);
  }

  get #uploadableTo(): number {
    const settled = Math.min(this.#partition.lastStableOffset, settledOffsetOf(this.#context.metadata.image, this.#partition));
    return this.#hasCopyLag ? Math.min(settled, this.#laggedOffset) : settled;
  }

  /**
   * Estimates how many of the bytes that wait for an upload may be uploaded now. Bytes from an open transaction on do not count. Otherwise
   * every advance of the last stable offset would produce a small object.
   */
  get #readyBytes(): number {
    return (this.pendingBytes * (this.#uploadableTo - this.#uploadedTo)) / (this.#partition.log.nextOffset - this.#uploadedTo);
  }

  /**
   * The end of the last closed local segment, or 0 if it cannot be uploaded yet. As in Kafka, a closed segment is uploaded without delay.
   */
  get #closedTo(): number {
    const closedTo = this.#partition.log.lastSnapshot?.nextOffset ?? 0;
    return closedTo <= this.#uploadableTo ? closedTo : 0;
  }

  get #hasCopyLag(): boolean {
    const { copyLagMs, copyLagBytes } = this.#partition.tiering;
    return copyLagMs !== 0 && copyLagBytes !== 0 && !isInBackups(this.#partition, this.#context);
  }

  get #isCheckDue(): boolean {
    return this.#context.environment.monotonicMs() - this.#checkedMs >= this.#context.checkIntervalMs();
  }

  /**
   * Empties the manifest of a topic that no longer uses the bucket. Records that exist only in the bucket are kept, unless the topic is set
   * to delete them when tiering is turned off.
   */
  async #followSettings(): Promise<void> {
    const { writer } = this;
    const { topic, partition, tiering, compaction, tiered, log } = this.#partition;
    if (tiering.isTurnedOff && tiering.deletesOnDisable && writer.manifest.isTiered) {
      await this.#context.deleteRecords(this.#partition, log.localStartOffset, writer.deadlineMs);
      await expireRows(writer, log.logStartOffset);
      await writer.commit({ isTiered: false });
      this.#context.log.info('remote.turned-off', { topic, partition, to: log.logStartOffset });
    }
    const isUsed = this.#isUploaded || (tiering.isEnabled && !compaction.compacts) || tiered.isPartlyRemote;
    if (isUsed || writer.manifest.rows.length === 0) return;
    await rewind(writer, []);
    this.#uploadedMark = undefined;
  }

  /**
   * Raises the local start offset, so that replicas drop old segments, after an audit has found their objects in the bucket. Resolves with
   * whether there may be more to drop.
   */
  async #applyLocalRetention(): Promise<boolean> {
    const { topic, partition, tiering, compaction, log, replica } = this.#partition;
    if (!isUploaded(this.#partition, false)) return false;
    const { clock, probe } = this.#context;
    const partial = this.#context.partialRetention(this.#partition);
    const ends = await findExpiredEnds(log, tiering.localRetentionMs, tiering.localRetentionBytes, clock.nowMs(), partial);
    const lagged = this.#hasCopyLag ? await findExpiredEnds(log, tiering.copyLagMs, tiering.copyLagBytes, clock.nowMs()) : [];
    this.#laggedOffset = Math.max(ends.at(-1) ?? 0, lagged.at(-1) ?? 0);
    this.#urgentOffset = Math.max(this.#urgentOffset, this.#laggedOffset);
    const wanted = ends.findLast((end) => end <= (log.remote?.endOffset ?? 0));
    if (wanted === undefined || !probe.isSharedBy(replica.configuration.voters)) return false;
    // Checks that the bucket has the objects before their records are dropped from the disks. The check includes the object just before the
    // local records. If that object is missing, this broker may be using the wrong store.
    const { lost, nextOffset } = await this.auditor.auditRange(Math.max(log.logStartOffset, log.localStartOffset - 1), wanted);
    if (lost.length > 0 || this.#partition.compaction !== compaction) return false;
    const localStartOffset = Math.min(wanted, nextOffset);
    await this.writer.commit({ localStartOffset, isTiered: true });
    this.#context.log.info('local-retention.applied', { topic, partition, to: localStartOffset });
    return localStartOffset < wanted;
  }

  /**
   * Builds the error for offsets that neither tier has. That can happen after a recovery from a replica that was still catching up, and
   * whose manifest lacks some objects (ADR 13).
   */
  #gapError(): RemoteStorageError {
    const { localStartOffset } = this.#partition.log;
    const gap = `Neither tier has the offsets from ${this.#uploadedTo} to ${localStartOffset}.`;
    return new RemoteStorageError('missing', `${gap} Delete the records before offset ${localStartOffset}, so that uploads can continue.`);
  }
}
