/** The controller's check that the store has what its newest backup needs, and the repair if it has not. */
import { abortable } from '../../../base/abort.ts';
import { exponentialMs } from '../../../base/backoff.ts';
import { isObjectUnreadable } from '../../../base/object-store.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import type { BackupContext } from './context.ts';
import { auditAtLeaders } from './requested-audits.ts';
import type { BackupSeries } from './series.ts';
import type { BackupVerification } from './status.ts';
import type { StoredBackup } from './stored-backup.ts';
import { toLostRecords, type VerificationResult, verifyBackup } from './verify.ts';

/** While a backup is incomplete, or cannot be checked, the pause between checks doubles from this time. */
const MIN_RETRY_MS = 10_000;
/** The longest such pause if the regular check is turned off. */
const MAX_RETRY_MS = 86_400_000;
/** How long the leaders get to audit their partitions, before the next backup is made anyway. */
const AUDIT_TIMEOUT_MS = 120_000;

/** A backup, and what its check has found. */
export interface VerifiedBackup {
  readonly backup: StoredBackup;
  readonly verification: BackupVerification;
}

/** What a check has found, with the objects to repair. */
interface CheckOutcome extends Pick<VerificationResult, 'partitions' | 'lostPacks'> {
  readonly verification: BackupVerification;
}

/**
 * Verifies backups during one term of the controller, one at a time. A check is due after the term's first backup, after each
 * `flotilla.remote.audit.interval.ms`, and whenever an object was found lost. It uses only the store, as a restore would.
 *
 * If a check fails, the leaders audit the affected partitions, which uploads again what their disks have. Then a new backup is made and
 * checked, and only that result is published.
 *
 * Only the check of a full backup downloads all records. The others download just the objects in which a broker has met wrong bytes.
 */
export class BackupVerifier {
  /** The result of the last check that has ended. */
  last: BackupVerification | undefined;
  readonly #context: BackupContext;
  readonly #series: BackupSeries;
  readonly #makeBackup: () => Promise<StoredBackup>;
  readonly #oneAtATime = new Semaphore(1);
  /** When the last attempt ended, in monotonic milliseconds. */
  #endedMs = Number.NEGATIVE_INFINITY;
  /** The number of attempts in a row that failed or found problems. */
  #setbacks = 0;
  #isSuspect = false;
  #isRunning = false;

  /** `makeBackup` resolves with a backup that begins after the call. */
  constructor(context: BackupContext, series: BackupSeries, makeBackup: () => Promise<StoredBackup>) {
    this.#context = context;
    this.#series = series;
    this.#makeBackup = makeBackup;
  }

  get isDue(): boolean {
    const { environment, config } = this.#context;
    const { auditIntervalMs } = config();
    const idleMs = environment.monotonicMs() - this.#endedMs;
    if (this.#isRunning) return false;
    if (this.#isSuspect) return idleMs >= (this.#setbacks === 0 ? 0 : MIN_RETRY_MS);
    if (this.#setbacks > 0) return idleMs >= exponentialMs(this.#setbacks - 1, MIN_RETRY_MS, auditIntervalMs || MAX_RETRY_MS);
    return auditIntervalMs > 0 && idleMs >= auditIntervalMs;
  }

  /** Makes a check due, because objects were found lost or were repaired. */
  suspect(): void {
    this.#isSuspect = true;
  }

  /**
   * Runs the check that is due. After a suspicion or a setback, it makes a new backup first, which has the leaders' latest manifests.
   * @throws The errors of {@link verify}.
   */
  verifyNewest(newest: StoredBackup): Promise<VerifiedBackup> {
    const needsNewBackup = this.#isSuspect || this.#setbacks > 0;
    this.#isSuspect = false;
    return this.#verify(async () => (needsNewBackup ? abortable(this.#makeBackup(), this.#context.signal) : newest), true);
  }

  /**
   * Checks the backup, and replaces it with a new one if it is incomplete. Unless `isQuick`, each check downloads all records.
   * @throws NOT_CONTROLLER, and the errors of Bucket and of a round.
   */
  verify(backup: StoredBackup, isQuick: boolean): Promise<VerifiedBackup> {
    return this.#verify(async () => backup, isQuick);
  }

  #verify(getBackup: () => Promise<StoredBackup>, isQuick: boolean): Promise<VerifiedBackup> {
    const { environment, signal } = this.#context;
    return this.#oneAtATime.run(signal, async () => {
      this.#isRunning = true;
      this.#setbacks++;
      try {
        const verified = await this.#checkAndRepair(await getBackup(), isQuick);
        this.last = verified.verification;
        if (this.last.problemCount === 0) this.#setbacks = 0;
        return verified;
      } finally {
        this.#isRunning = false;
        this.#endedMs = environment.monotonicMs();
      }
    });
  }

  async #checkAndRepair(backup: StoredBackup, isQuick: boolean): Promise<VerifiedBackup> {
    const { log, signal } = this.#context;
    const first = await this.#check(backup, isQuick);
    if (first.verification.problemCount === 0) return { backup, verification: first.verification };
    // Health must stop calling the backup verified now, because the repair may take long or fail.
    this.last = first.verification;
    log.error('backup.incomplete', { backup: backup.id, problems: this.last.problemCount, partitions: first.partitions.size });
    this.#series.markLost(first.lostPacks);
    await this.#auditPartitions([...first.partitions]);
    const repaired = await abortable(this.#makeBackup(), signal);
    const { verification } = await this.#check(repaired, isQuick);
    return { backup: repaired, verification };
  }

  async #check(backup: StoredBackup, isQuick: boolean): Promise<CheckOutcome> {
    const { buckets, environment, crc32c, signal } = this.#context;
    const started = { backupId: backup.id, atMs: Math.floor(environment.wallMs()), coversAll: backup.stale.size === 0 };
    try {
      const found = await verifyBackup(backup, { buckets, crc32c, isQuick, signal });
      const { problemCount, problems, otherStores } = found;
      const lost = problems.map(toLostRecords);
      return { ...found, verification: { ...started, problemCount, lost, otherStores: [...otherStores], unreadable: undefined } };
    } catch (error) {
      if (!isObjectUnreadable(error)) throw error;
      // The backup cannot even be opened, so every partition is in doubt.
      const verification = { ...started, problemCount: 1, lost: [], otherStores: [], unreadable: error.message };
      const lostPacks = new Set([...backup.root.metadata, ...backup.root.table].map(({ pack }) => pack));
      return { verification, partitions: new Set(backup.entries.keys()), lostPacks };
    }
  }

  /** A failure here is not reported, because the second check shows what is still wrong. */
  async #auditPartitions(partitions: readonly string[]): Promise<void> {
    const { buckets, callPeer, metadata, failureOf, signal } = this.#context;
    if (partitions.length === 0) return;
    const request = { partitions, accept: [], damagedKeys: [...buckets.damaged] };
    await auditAtLeaders(callPeer, metadata.image, request, { signal, timeoutMs: AUDIT_TIMEOUT_MS }).catch(failureOf);
  }
}
