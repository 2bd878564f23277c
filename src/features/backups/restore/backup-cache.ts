/** Caches the backups that this broker restores from. */

import { abortable } from '../../../base/abort.ts';
import { forgetOldest } from '../../../base/cache.ts';
import type { Scheduler, Timer } from '../../../base/environment.ts';
import type { TopicId } from '../../../base/ids.ts';
import { RemoteStorageError } from '../../../base/object-store.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import { loadDamageOfAllClusters } from '../../../bucket/damage-markers.ts';
import type { BackupName } from '../../../metadata/restores.ts';
import type { Crc32c } from '../../../record/types.ts';
import { openBackup, type StoredBackup } from '../backup/stored-backup.ts';
import { type VerificationResult, type VerifyOptions, verifyBackup } from '../backup/verify.ts';
import { type CommittingTransactions, readCommits } from './commits.ts';

const MAX_BACKUPS = 3;
const IDLE_MS = 60_000;

/** An opened backup, with the transactions that a restore from it must commit. */
export interface OpenedBackup {
  readonly backup: StoredBackup;
  readonly commits: CommittingTransactions;
}

/**
 * Opens each backup once for all its partitions. It keeps up to {@link MAX_BACKUPS}, and frees them all when none has been asked for in
 * {@link IDLE_MS}. A failed download is not cached.
 */
export class BackupCache {
  readonly #remote: RemoteStorage | undefined;
  readonly #scheduler: Pick<Scheduler, 'after'>;
  readonly #loaded = new Map<string, Promise<OpenedBackup>>();
  /** The checks that are running, or whose result no caller has received yet. */
  readonly #checks = new Map<string, Promise<VerificationResult>>();
  readonly #stop = new AbortController();
  #timer: Timer | undefined;

  constructor(remote: RemoteStorage | undefined, scheduler: Pick<Scheduler, 'after'>) {
    this.#remote = remote;
    this.#scheduler = scheduler;
  }

  /** @throws RemoteStorageError. */
  get remote(): RemoteStorage {
    this.checkStore();
    return this.#remote as RemoteStorage;
  }

  /** @throws RemoteStorageError. */
  checkStore(): void {
    if (this.#remote !== undefined) return;
    throw new RemoteStorageError('refused', 'A broker needs a store to restore anything. Set flotilla.remote.storage.url on all brokers.');
  }

  /**
   * Resolves with the opened backup. The signal ends only the wait, not the download, so a caller with a short timeout succeeds by
   * retrying.
   * @throws The errors of Bucket.
   */
  async open(name: BackupName, signal: AbortSignal): Promise<OpenedBackup> {
    const key = `${name.origin} ${name.clusterId} ${name.backupId}`;
    let source = this.#loaded.get(key);
    if (source === undefined) {
      source = this.#load(name);
      source.catch(() => this.#loaded.delete(key));
      this.#loaded.set(key, source);
      forgetOldest(this.#loaded, MAX_BACKUPS);
    }
    this.#timer?.cancel();
    if (!this.#stop.signal.aborted) this.#timer = this.#scheduler.after(IDLE_MS, () => this.#forgetAll());
    return abortable(source, signal);
  }

  /**
   * Checks that the store has what a restore of these topics needs, or of all. The signal ends only the wait, and a retry joins the running
   * check. A result is given out only once, because objects may be lost after it.
   * @throws The errors of Bucket.
   */
  verify(name: BackupName, topicIds: ReadonlySet<TopicId> | undefined, crc32c: Crc32c, signal: AbortSignal) {
    return this.#verify(name, { topicIds, crc32c }, signal);
  }

  /** Like {@link verify}, for the one partition with this `backupPartitionKey`. */
  verifyPartition(name: BackupName, partitionKey: string, crc32c: Crc32c, signal: AbortSignal) {
    return this.#verify(name, { partitionKey, crc32c }, signal);
  }

  async #verify(name: BackupName, options: Pick<VerifyOptions, 'topicIds' | 'partitionKey' | 'crc32c'>, signal: AbortSignal) {
    const { buckets } = this.remote;
    const key = [name.origin, name.clusterId, name.backupId, options.partitionKey, ...(options.topicIds ?? [])].join(' ');
    let check = this.#checks.get(key);
    if (check === undefined) {
      const location = { bucket: buckets.at(name.origin), clusterId: name.clusterId, id: name.backupId };
      const stopping = this.#stop.signal;
      const loading = loadDamageOfAllClusters(buckets, [location.bucket, buckets.own], stopping);
      check = loading.then(() => verifyBackup(location, { ...options, buckets, isQuick: true, signal: stopping }));
      check.catch(() => this.#checks.delete(key));
      this.#checks.set(key, check);
      forgetOldest(this.#checks, MAX_BACKUPS);
    }
    const result = await abortable(check, signal);
    this.#checks.delete(key);
    return result;
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  #forgetAll(): void {
    this.#loaded.clear();
    this.#checks.clear();
  }

  async #load({ origin, clusterId, backupId }: BackupName): Promise<OpenedBackup> {
    const { signal } = this.#stop;
    const backup = await openBackup(this.remote.buckets.at(origin), clusterId, backupId, signal);
    return { backup, commits: await readCommits(backup, signal) };
  }
}
