/**
 * A broker's side of a cut, which captures all partitions in one consistent state for a backup. proto/flotilla/v1/backup.proto describes
 * the steps, and cut.ts is the controller's side.
 */

import { create } from '@bufbuild/protobuf';
import type { DecisionHold } from '../../../base/decision-hold.ts';
import type { Timer } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { slicesOf } from '../../../base/slices.ts';
import { missingKeyError } from '../../../broker/config/backup-encryption.ts';
import { isExcludedFromBackups } from '../../../broker/config/backup-rules.ts';
import type { DefaultValues } from '../../../broker/config/default-values.ts';
import type { CleaningPauses } from '../../../broker/maintenance/cleaning-pauses.ts';
import { replicaTerms, votersOf } from '../../../broker/partition/leader-confirmation.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { timeOfId } from '../../../bucket/keys.ts';
import {
  type CaptureCutRequest,
  type CapturedPartition,
  CapturedPartitionSchema,
  type CutRequest,
  type PrepareCutRequest,
  type ReleaseCutResponse,
  type UploadCutRequest,
  type UploadCutResponse,
} from '../../../gen/flotilla/v1/backup_pb.ts';
import { captureBounds, capturePartition, fingerprintOf, type PartitionCapture, stageOf } from './capture.ts';
import type { BackupContext } from './context.ts';
import { backupPartitionKey, decodeTable, encodeTable } from './format.ts';
import { PackWriter } from './packs.ts';
import { type UploadOptions, uploadCaptures } from './upload.ts';

/** The longest time for which a backup may hold back the decisions of transaction coordinators and queues while it captures partitions. */
export const HOLD_MS = 2_000;
/** How long a backup waits for transaction and queue decisions to commit that were made before it began to hold new ones back. */
const SETTLE_MS = 1_000;
/** A broker drops what it has captured for a backup if the upload has not begun after this time. */
const CUT_MS = 30_000;
const PARTITIONS_PER_TURN = 500;
const STATE_BYTES_PER_TURN = 1 << 20;

export interface ParticipantOptions
  extends Pick<BackupContext, 'clusterId' | 'buckets' | 'environment' | 'failureOf' | 'metadata' | 'store'>,
    Pick<UploadOptions, 'isFarBehind'> {
  readonly partitions: { all(): Iterable<Partition> };
  readonly hold: DecisionHold;
  readonly pauses: CleaningPauses;
  /** Returns the broker's current defaults for topics and groups. */
  readonly defaults: () => DefaultValues;
}

/** This broker's state for the cut (the consistent snapshot for a backup) that is in progress. */
interface LocalCut {
  readonly id: string;
  readonly fingerprints: PrepareCutRequest['fingerprints'];
  readonly timer: Timer;
  readonly ended: AbortController;
  /**
   * The partitions that are ready to be captured. This broker led them when it began to hold back decisions, and their earlier decisions
   * have all committed.
   */
  readonly settled: { readonly partition: Partition; readonly term: number; readonly stage: number }[];
  readonly captured: CapturedPartition[];
  /** The captures of the partitions that have changed since the last backup. Each stays here until its upload begins. */
  readonly changed: Map<string, PartitionCapture>;
}

/**
 * Takes part in cuts (consistent snapshots for backups), one at a time. The controller calls `prepare`, `hold`, `capturePartition` for each
 * stage, `release` and `uploadCaptures`, in that order.
 *
 * A cut ends after its upload, when it is abandoned, when the next one is prepared, or after a timeout. Any transaction and queue decisions
 * that it held back then continue. A step of a cut that has ended fails with REQUEST_TIMED_OUT.
 */
export class CutParticipant {
  readonly #options: ParticipantOptions;
  #cut: LocalCut | undefined;

  constructor(options: ParticipantOptions) {
    this.#options = options;
  }

  /** @throws INVALID_CONFIG if the backup is encrypted, and this broker has not been given a key yet. */
  prepare({ cut: id, fingerprints, isEncrypted }: PrepareCutRequest): void {
    this.stop();
    if (isEncrypted && this.#options.store.encryption === 'unset') throw missingKeyError();
    const timer = this.#options.environment.after(CUT_MS, () => this.stop());
    this.#cut = { id, fingerprints, timer, ended: new AbortController(), settled: [], captured: [], changed: new Map() };
  }

  async hold({ cut: id }: CutRequest): Promise<void> {
    const { environment, partitions, hold } = this.#options;
    const { settled } = this.#current(id);
    hold.begin(HOLD_MS);
    const deadlineMs = environment.monotonicMs() + SETTLE_MS;
    const waits: Promise<unknown>[] = [];
    for (const partition of partitions.all()) {
      const { state, topic, replica } = partition;
      if (!state.isCurrent) continue;
      const led = { partition, term: partition.leaderEpoch, stage: stageOf(partition) };
      if (topic !== TRANSACTIONS_TOPIC && state.queues === undefined) settled.push(led);
      else waits.push(state.untilApplied(replica.lastIndex, deadlineMs).then(() => settled.push(led)));
    }
    await Promise.allSettled(waits);
  }

  async capture({ cut: id, stage }: CaptureCutRequest): Promise<void> {
    const { environment } = this.#options;
    const due = this.#current(id).settled.filter((each) => each.stage === stage);
    let bytes = 0;
    for await (const slice of slicesOf(due, environment, PARTITIONS_PER_TURN)) {
      for (const { partition, term } of slice) {
        if (partition.state.isCurrent && partition.leaderEpoch === term) bytes += this.#capture(this.#current(id), partition);
        if (bytes < STATE_BYTES_PER_TURN) continue;
        bytes = 0;
        await new Promise<void>((resolve) => environment.nextTurn(resolve));
      }
    }
  }

  release({ cut: id }: CutRequest): Pick<ReleaseCutResponse, 'captured' | 'terms' | 'defaults'> {
    const { captured } = this.#current(id);
    if (!this.#options.hold.end()) throw new FlotillaError('REQUEST_TIMED_OUT', `The cut took more than ${HOLD_MS} ms.`);
    const terms = replicaTerms(this.#options.partitions.all());
    return { captured, terms, defaults: Object.fromEntries(this.#options.defaults()) };
  }

  /**
   * Uploads the captured partitions that the controller asks for, and ends this broker's part in the backup.
   * @throws REQUEST_TIMED_OUT, and the errors of Bucket.
   */
  async upload(request: UploadCutRequest): Promise<Pick<UploadCutResponse, 'entries' | 'failures'>> {
    const { id, timer, changed, ended } = this.#current(request.cut);
    timer.cancel();
    const captures = request.partitions.flatMap((partition) => changed.get(partition) ?? []);
    for (const partition of request.partitions) changed.delete(partition);
    const context = { ...this.#options, signal: ended.signal };
    try {
      const { entries, failures } = await uploadCaptures(captures, {
        ...context,
        packs: new PackWriter(context, timeOfId(id)),
        earlier: new Map(decodeTable(request.earlier).map((entry) => [backupPartitionKey(entry), entry])),
        deadlineMs: context.environment.monotonicMs() + request.budgetMs,
      });
      return { entries: encodeTable(entries), failures };
    } finally {
      this.abandon(request);
    }
  }

  abandon({ cut: id }: Pick<CutRequest, 'cut'>): void {
    if (this.#cut?.id === id) this.stop();
  }

  /** Ends this broker's part in the current backup: drops what was captured, and lets compaction and held-back decisions continue. */
  stop(): void {
    if (this.#cut === undefined) return;
    const { timer, ended, changed } = this.#cut;
    this.#cut = undefined;
    timer.cancel();
    ended.abort();
    for (const { pause } of changed.values()) pause.renew(0);
    this.#options.hold.end();
  }

  #current(id: string): LocalCut {
    if (this.#cut?.id === id) return this.#cut;
    throw new FlotillaError('REQUEST_TIMED_OUT', 'The cut has ended on this broker.');
  }

  /** Captures a partition for the backup. Returns the size of the state that it had to encode, which is 0 if the partition is unchanged. */
  #capture({ fingerprints, captured, changed }: LocalCut, partition: Partition): number {
    const { pauses } = this.#options;
    const id = backupPartitionKey(partition);
    const bounds = captureBounds(partition, pauses);
    const isExcluded = isExcludedFromBackups(partition.topic, partition.isBackedUp);
    const isChanged = !isExcluded && fingerprints[id] !== fingerprintOf(bounds);
    const taken = isChanged ? capturePartition(partition, bounds, pauses) : undefined;
    if (taken !== undefined) changed.set(id, taken);
    else if (isChanged) return 0;
    const members = votersOf(partition.replica);
    const position = { generation: bounds.generation, term: BigInt(bounds.term), endOffset: BigInt(bounds.nextOffset) };
    const queueGroups = isExcluded ? [...(partition.state.queues?.groups.keys() ?? [])] : [];
    captured.push(create(CapturedPartitionSchema, { id, ...position, isChanged, isExcluded, queueGroups, ...members }));
    return taken?.state.length ?? 0;
  }
}
