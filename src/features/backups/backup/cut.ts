/** The controller's side of a cut, which captures all partitions in one consistent state. participant.ts is each broker's side. */

import { throwIfAborted } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { withAnySignal } from '../../../base/linked-signals.ts';
import { isConfirmed } from '../../../broker/partition/leader-confirmation.ts';
import { packKey } from '../../../bucket/keys.ts';
import { BackupPeers, type CapturedPartition, type ReleaseCutResponse } from '../../../gen/flotilla/v1/backup_pb.ts';
import { type MetadataImage, namedReplicas, type PartitionImage } from '../../../metadata/image.ts';
import { Stage } from './capture.ts';
import type { BackupContext } from './context.ts';
import { recordDefaults } from './defaults.ts';
import { findExcludedTopics } from './excluded-topics.ts';
import {
  backupPartitionKey,
  decodeTable,
  type ExcludedTopic,
  encodeTable,
  type PartitionEntry,
  type PartitionId,
  type RecordedDefaults,
} from './format.ts';
import { markedBackupId } from './lineage.ts';
import { HOLD_MS } from './participant.ts';
import type { StoredBackup } from './stored-backup.ts';

const { prepareCut, holdCut, captureCut, releaseCut, uploadCut, abandonCut } = BackupPeers.method;

/** Brokers may spend half the backup interval on uploading records, but no less and no more than these bounds. */
const MIN_BUDGET_MS = 10_000;
const MAX_BUDGET_MS = 600_000;
/** The extra time that a broker gets to finish writing its last backup objects, as a multiple of the object store's request timeout. */
const FINISH_TIMEOUTS = 3;

/** What one broker has answered at the end of the capture. */
type BrokerReport = ReleaseCutResponse & { readonly broker: BrokerId };

/** What a new backup can reuse from earlier backups. Partitions are identified by `backupPartitionKey`. */
export interface PreviousBackup {
  readonly newest: StoredBackup | undefined;
  /**
   * Returns the partition's fingerprint in the previous backup, which shows whether it has changed since. Returns undefined if the
   * partition must be uploaded even if it has not changed.
   */
  fingerprintOf(id: string): string | undefined;
  /** Returns the partition's entry from an earlier upload, whose blocks of records a new upload may reuse. Undefined if there is none. */
  baseOf(id: string): PartitionEntry | undefined;
}

/** A partition that a backup must have. `id` is its `backupPartitionKey`. */
type IncludedPartition = PartitionId & { readonly id: string; readonly image: PartitionImage };

/** Yields the partitions that a backup must have: all but those of the topics that stay out of backups. */
export function* partitionsOf({ image: { topics }, excluded }: Pick<Cut, 'image' | 'excluded'>): Generator<IncludedPartition> {
  for (const { topicId, partitions } of topics.values()) {
    if (excluded.has(topicId)) continue;
    for (const [partition, image] of partitions.entries())
      yield { topicId, partition, id: backupPartitionKey({ topicId, partition }), image };
  }
}

/**
 * One attempt at a cut: a consistent snapshot of all partitions, for a backup. Call {@link capture}, then {@link upload} if the result is
 * good enough, and always {@link end}.
 *
 * Each step of the capture finishes on all brokers before the next begins. A broker that does not answer the first step is left out. The
 * later steps run while the brokers hold back transaction and queue decisions, and a broker that fails then fails the whole attempt.
 */
export class Cut {
  readonly id: string;
  /** When this attempt at a backup began, in milliseconds since the epoch. */
  readonly timeMs: number;
  /**
   * The cluster's metadata that goes into the backup. It starts as the metadata at construction, and {@link capture} replaces it with the
   * metadata from just after the partitions were captured.
   */
  image: MetadataImage;
  /** The brokers' defaults for topics and groups. Set by {@link capture}. */
  defaults: readonly RecordedDefaults[] = [];
  /** The topics whose records stay out of the backup on purpose. Set by {@link capture}. */
  excluded: ReadonlyMap<TopicId, ExcludedTopic> = new Map();
  /** The partitions that this attempt could not capture or upload, by `backupPartitionKey`, each with the reason. */
  readonly missed = new Map<string, string>();
  /** True if a broker's upload has failed because of the store or a disk. */
  hasStorageFailure = false;
  /** The brokers that take no part in this attempt at a backup, each with the reason. */
  readonly absent: Map<BrokerId, string>;
  readonly #context: BackupContext;
  readonly #previous: PreviousBackup;
  /** The brokers that take part, and the partitions that each must upload. */
  readonly #uploads = new Map<BrokerId, string[]>();
  /** For each broker, the total time spent waiting for its answers while decisions were held back for the capture. */
  readonly #spentMs = new Map<BrokerId, number>();

  /** `orderMs` is the time that goes into the backup's id. `leftOut` has the brokers that must not take part, with the reasons. */
  constructor(context: BackupContext, previous: PreviousBackup, orderMs: number, leftOut: ReadonlyMap<BrokerId, string>) {
    this.#context = context;
    this.#previous = previous;
    this.id = markedBackupId(context.metadata.image, orderMs, context.environment);
    // Use the id's time, so that all outputs agree, unless an earlier id has pushed it ahead of the clock.
    this.timeMs = Math.max(0, Math.min(orderMs, Math.floor(context.environment.wallMs())));
    this.image = context.metadata.image;
    this.absent = new Map(leftOut);
  }

  /**
   * Has the brokers capture their partitions in one consistent state, while they hold back transaction and queue decisions.
   * @throws BROKER_NOT_AVAILABLE if a broker fails while decisions are held back, ABORTED.
   */
  async capture(): Promise<void> {
    const { callPeer, metadata } = this.#context;
    const cut = this.id;
    const limits = this.#limits(HOLD_MS);
    await this.#prepare();
    await this.#step((broker) => callPeer(broker, holdCut, { cut }, limits));
    for (const stage of Object.values(Stage)) await this.#step((broker) => callPeer(broker, captureCut, { cut, stage }, limits));
    this.image = metadata.image;
    const reports = await this.#step(async (broker) => ({ broker, ...(await callPeer(broker, releaseCut, { cut }, limits)) }));
    this.#recordSettings(reports);
    this.#confirmCaptures(reports);
  }

  /**
   * Has the brokers upload their changed partitions, and resolves with the new backup entry of each. An entry lacks some offset ranges if
   * its upload ran out of time. Partitions that fail are added to {@link missed}.
   */
  async upload(): Promise<PartitionEntry[]> {
    const uploads = Array.from(this.#uploads, async ([broker, partitions]) => {
      try {
        return partitions.length === 0 ? [] : await this.#uploadAt(broker, partitions);
      } catch (error) {
        const { code, message } = this.#context.failureOf(error);
        const reason = `The upload of broker ${broker} failed. ${message}`;
        this.hasStorageFailure ||= code === 'STORAGE_ERROR';
        for (const id of partitions) this.missed.set(id, reason);
        return [];
      }
    });
    return (await Promise.all(uploads)).flat();
  }

  /**
   * Tells the brokers to free what they still keep for this attempt at a backup. A broker that misses the message frees it after a timeout.
   */
  end(): void {
    const { callPeer, failureOf, signal } = this.#context;
    if (signal.aborted) return;
    for (const broker of this.#uploads.keys()) callPeer(broker, abandonCut, { cut: this.id }, this.#limits(HOLD_MS)).catch(failureOf);
  }

  /**
   * Announces the backup to the running brokers. Only those that answer take part. The next steps hold back transaction and queue
   * decisions, and so must not wait for a dead broker.
   */
  async #prepare(): Promise<void> {
    const { callPeer, store, signal } = this.#context;
    const isEncrypted = store.encryption === 'key';
    const running = [...this.image.brokers.values()].filter(({ brokerId, fenced }) => !fenced && !this.absent.has(brokerId));
    const known = new Map(running.map(({ brokerId }): [BrokerId, [string, string][]] => [brokerId, []]));
    for (const { id, image } of partitionsOf(this)) {
      const fingerprint = this.#previous.fingerprintOf(id);
      if (fingerprint !== undefined) for (const { brokerId } of namedReplicas(image)) known.get(brokerId)?.push([id, fingerprint]);
    }
    const calls = Array.from(known, ([broker, pairs]) =>
      callPeer(broker, prepareCut, { cut: this.id, fingerprints: Object.fromEntries(pairs), isEncrypted }, this.#limits(HOLD_MS)).then(
        () => this.#uploads.set(broker, []),
        (error: unknown) => this.#markAbsent(broker, error),
      ),
    );
    await Promise.all(calls);
    throwIfAborted(signal);
  }

  /** Runs one step on all participating brokers. Only the first failure is blamed on a broker, because it makes the others fail too. */
  #step<T>(call: (broker: BrokerId) => Promise<T>): Promise<T[]> {
    const { environment } = this.#context;
    const sinceMs = environment.monotonicMs();
    let failure: FlotillaError | undefined;
    const calls = Array.from(this.#uploads.keys(), (broker) =>
      call(broker)
        .finally(() => this.#spentMs.set(broker, (this.#spentMs.get(broker) ?? 0) + environment.monotonicMs() - sinceMs))
        .catch((error: unknown) => {
          failure ??= new FlotillaError('BROKER_NOT_AVAILABLE', this.#markAbsent(this.#findSlowBroker() ?? broker, error));
          throw failure;
        }),
    );
    return Promise.all(calls);
  }

  /**
   * Returns the broker that used more than half of the time allowed for the capture (HOLD_MS), if any. That broker is to blame when the
   * time runs out. The error itself comes from a faster broker, whose timer started earlier.
   */
  #findSlowBroker(): BrokerId | undefined {
    const [slowest] = [...this.#spentMs].sort(([, one], [, other]) => other - one);
    return slowest !== undefined && slowest[1] > HOLD_MS / 2 ? slowest[0] : undefined;
  }

  #markAbsent(broker: BrokerId, error: unknown): string {
    const reason = `Broker ${broker} took no part in the cut. ${this.#context.failureOf(error).message}`;
    this.absent.set(broker, reason);
    return reason;
  }

  #recordSettings(reports: readonly BrokerReport[]): void {
    const { image } = this;
    const previous = this.#previous.newest;
    const reported = new Map(reports.map(({ broker, defaults }) => [broker, new Map(Object.entries(defaults))]));
    this.defaults = recordDefaults(image, reported, previous?.root.defaults ?? []);
    // If a deposed leader has also reported a partition, the report with the highest end offset comes last, and so wins.
    const all = reports.flatMap(({ captured }) => captured).sort((a, b) => Number(a.endOffset - b.endOffset));
    const captured = new Map(all.map((each) => [each.id, each]));
    this.excluded = findExcludedTopics({ image, defaults: this.defaults, captured, previous });
  }

  #confirmCaptures(reports: readonly BrokerReport[]): void {
    const terms = new Map(reports.flatMap((report) => Object.entries(report.terms)));
    const confirmed = new Map<string, CapturedPartition & { readonly broker: BrokerId }>();
    for (const { broker, captured } of reports)
      for (const each of captured) if (isConfirmed(each, terms)) confirmed.set(`${each.id}.${each.generation}`, { broker, ...each });
    for (const { id, image } of partitionsOf(this)) {
      const found = confirmed.get(`${id}.${image.groupGeneration}`);
      if (found?.isChanged) this.#uploads.get(found.broker)?.push(id);
      if (found?.isExcluded) this.missed.set(id, 'Its topic was put back into backups during the cut.');
      if (found !== undefined) continue;
      const ofLeader = image.leader === undefined ? undefined : this.absent.get(image.leader);
      this.missed.set(id, ofLeader ?? 'It had no leader with a majority throughout the cut.');
    }
  }

  async #uploadAt(broker: BrokerId, partitions: string[]): Promise<PartitionEntry[]> {
    const { callPeer, config, buckets, clusterId, signal } = this.#context;
    const budgetMs = Math.min(MAX_BUDGET_MS, Math.max(MIN_BUDGET_MS, Math.floor(config().backupIntervalMs / 2)));
    const request = {
      cut: this.id,
      partitions,
      budgetMs,
      earlier: encodeTable(partitions.flatMap((id) => this.#previous.baseOf(id) ?? [])),
    };
    const timeoutMs = budgetMs + Math.min(MAX_BUDGET_MS, FINISH_TIMEOUTS * config().timeoutMs);
    const response = await this.#whileRunning(broker, (running) => callPeer(broker, uploadCut, request, { signal: running, timeoutMs }));
    for (const [id, reason] of Object.entries(response.failures)) this.missed.set(id, reason);
    const entries = decodeTable(response.entries);
    const sample = entries[0]?.history;
    // Read one block back, to detect a broker that wrote to another store or with other encryption keys.
    if (sample !== undefined) await buckets.own.read(packKey(clusterId, sample.pack), sample, signal);
    return entries;
  }

  /**
   * Runs `work`, and aborts it if the broker is fenced. An upload's timeout is minutes long, which is too long to wait for a frozen broker.
   */
  #whileRunning<T>(broker: BrokerId, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { metadata, signal } = this.#context;
    const gone = new AbortController();
    const unsubscribe = metadata.subscribe(({ image }) => {
      if (image.brokers.get(broker)?.fenced !== false) gone.abort(new FlotillaError('BROKER_NOT_AVAILABLE', 'It is down.'));
    });
    return withAnySignal([signal, gone.signal], work).finally(unsubscribe);
  }

  #limits(timeoutMs: number) {
    return { signal: this.#context.signal, timeoutMs };
  }
}
