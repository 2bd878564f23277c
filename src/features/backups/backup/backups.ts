/** Decides when the active controller makes a backup, verifies it, and deletes old ones. */

import { abortable } from '../../../base/abort.ts';
import { exponentialMs } from '../../../base/backoff.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { checkEncryption } from '../../../broker/config/backup-encryption.ts';
import type { RemoteStorage } from '../../../broker/operations/remote-storage.ts';
import { isBeingRestored } from '../../../broker/partition/seeding.ts';
import type { TrustedClock } from '../../../broker/time/trusted-clock.ts';
import { DELAY_PRECISION } from '../../../bucket/horizon.ts';
import type { Replica } from '../../../raft/types.ts';
import type { BackupContext } from './context.ts';
import { expireBackups } from './expiry.ts';
import { type PinChange, setPin } from './pins.ts';
import { runRound } from './round.ts';
import { BackupSeries, userTopicsOf } from './series.ts';
import { type BackupStatus, type BackupSummary, type BackupVerification, summarizeBackup } from './status.ts';
import type { StoredBackup } from './stored-backup.ts';
import { BackupVerifier } from './verifier.ts';

/** How often a broker checks whether it is the controller, and whether a backup or an expiry is due. */
const CHECK_MS = 1_000;
const CONFIRM_MS = 5_000;
const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
const EXPIRY_RETRY_MS = 600_000;
/**
 * A fraction of the backup interval. A backup starts early by this fraction plus twice the duration of the previous backup, so that it
 * finishes within the interval. The fraction is also the minimum pause between regular backups.
 */
const MARGIN = 0.1;

export interface BackupsOptions extends Omit<BackupContext, 'signal'>, Pick<RemoteStorage, 'horizon'> {
  readonly clock: Pick<TrustedClock, 'nowMs'>;
  /** Returns this broker's replica of the metadata log while it is the active controller, and otherwise undefined. */
  readonly leading: () => Pick<Replica, 'leadership' | 'readIndex'> | undefined;
}

/** The state of backups during one term of this broker as the active controller. */
interface ControllerTenure {
  readonly term: number;
  onSinceMs: number;
  readonly series: BackupSeries;
  readonly verifier: BackupVerifier;
  /** When the last attempt to make a backup began and ended, in monotonic milliseconds. Undefined before the first attempt. */
  last?: { readonly beganMs: number; readonly endedMs: number };
  /** The number of consecutive backups that failed, or that could not capture every partition. */
  setbacks: number;
  failure?: string | undefined;
  /** Why the last scheduled verification could not finish. */
  verificationFailure?: string | undefined;
}

/** A pending request for a backup, made with `create`. All callers who ask before that backup begins share one request. */
type BackupRequest = PromiseWithResolvers<StoredBackup> & { isFull: boolean };

/**
 * Makes backups and deletes expired ones. It runs on every broker, but acts only on the active controller. One task makes backups, one at a
 * time, on schedule or on request. A second task verifies the newest backup, and a third deletes expired ones. The cached knowledge of
 * earlier backups is dropped when the controller's term changes.
 */
export class Backups {
  readonly #options: BackupsOptions;
  readonly #context: BackupContext;
  readonly #rounds: PeriodicTask;
  readonly #verifications: PeriodicTask;
  readonly #expiry: PeriodicTask;
  /** Keeps a backup from being pinned while an expiry that has not seen the pin is running. */
  readonly #pinsAndExpiry = new Semaphore(1);
  #tenure: ControllerTenure | undefined;
  #request: BackupRequest | undefined;
  #expiredMs = Number.NEGATIVE_INFINITY;
  #expiryFailure: string | undefined;

  constructor(options: BackupsOptions) {
    this.#options = options;
    this.#rounds = new PeriodicTask(
      options.environment,
      () => Math.max(1, Math.min(CHECK_MS, this.#dueInMs())),
      () => this.#runIfDue(),
    );
    this.#verifications = new PeriodicTask(
      options.environment,
      () => CHECK_MS,
      () => this.#verifyIfDue(),
    );
    this.#expiry = new PeriodicTask(
      options.environment,
      () => CHECK_MS,
      () => this.#expireIfDue(),
    );
    this.#context = { ...options, signal: this.#rounds.signal };
  }

  start(): void {
    this.#rounds.start();
    this.#verifications.start();
    this.#expiry.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#rounds.stop(), this.#verifications.stop(), this.#expiry.stop()]);
    this.#request?.reject(notController());
  }

  /** Returns the status of backups. Undefined unless this is the active controller, backups are on, and there is something to back up. */
  status(): BackupStatus | undefined {
    const tenure = this.#currentTenure();
    if (tenure === undefined) return undefined;
    const { onSinceMs, series, verifier } = tenure;
    const failure = tenure.failure ?? tenure.verificationFailure ?? this.#expiryFailure;
    if (failure === undefined && this.#isEmpty(tenure)) return undefined;
    return { onSinceMs, newest: series.newest && summarizeBackup(series.newest), failure, verification: verifier.last };
  }

  /**
   * Makes a backup that begins after this call, and verifies it. A full backup reuses no pack, and is verified by downloading all its
   * records. The signal ends only the wait.
   * @throws NOT_CONTROLLER, INVALID_CONFIG, and the errors of a round.
   */
  create(isFull: boolean, signal: AbortSignal): Promise<BackupSummary & { readonly verification: BackupVerification }> {
    const makeAndVerify = async () => {
      const made = await this.#makeBackup(isFull);
      const tenure = this.#currentTenure();
      if (tenure === undefined) throw notController();
      const { backup, verification } = await tenure.verifier.verify(made, !isFull);
      tenure.verificationFailure = undefined;
      return { ...summarizeBackup(backup), verification };
    };
    const created = makeAndVerify().catch((error: unknown) =>
      Promise.reject(this.#context.signal.aborted ? notController() : this.#context.failureOf(error)),
    );
    // Avoid an unhandled rejection if the caller has stopped waiting.
    created.catch(() => undefined);
    return abortable(created, signal);
  }

  /** Pins or unpins a backup. It also works while backups are off. @throws NOT_CONTROLLER, and the errors of `setPin`. */
  setPin(id: string, isPinned: boolean, signal: AbortSignal): Promise<PinChange> {
    return this.#pinsAndExpiry.run(signal, async () => {
      await this.#confirm();
      return setPin({ ...this.#context, signal }, id, isPinned);
    });
  }

  /** Has the newest backup verified soon, because a broker has found or repaired lost objects. @throws NOT_CONTROLLER. */
  suspect(): void {
    if (this.#options.leading() === undefined) throw notController();
    this.#currentTenure()?.verifier.suspect();
  }

  #makeBackup(isFull: boolean): Promise<StoredBackup> {
    const request = this.#nextRequest();
    request.isFull ||= isFull;
    this.#rounds.runNow();
    return request.promise;
  }

  #nextRequest(): BackupRequest {
    if (this.#request === undefined) {
      this.#request = { ...Promise.withResolvers<StoredBackup>(), isFull: false };
      // Avoid an unhandled rejection if all callers have stopped waiting.
      this.#request.promise.catch(() => undefined);
    }
    return this.#request;
  }

  #currentTenure(): ControllerTenure | undefined {
    const { leading, config, environment } = this.#options;
    const term = config().backupIntervalMs > 0 ? leading()?.leadership.term : undefined;
    if (term === undefined) this.#tenure = undefined;
    else if (term !== this.#tenure?.term) this.#tenure = this.#beginTenure(term);
    else if (this.#isEmpty(this.#tenure) && this.#tenure.failure === undefined) this.#tenure.onSinceMs = Math.floor(environment.wallMs());
    return this.#tenure;
  }

  #beginTenure(term: number): ControllerTenure {
    const series = new BackupSeries(this.#context);
    const verifier = new BackupVerifier(this.#context, series, () => this.#makeBackup(false));
    return { term, onSinceMs: Math.floor(this.#options.environment.wallMs()), series, verifier, setbacks: 0 };
  }

  /**
   * Returns true if there is nothing to back up yet: the cluster has no backup, and either has no user topics or is being restored. A
   * backup of such a cluster would be useless, but would be the newest in the bucket, and might be chosen for a restore.
   */
  #isEmpty({ series }: ControllerTenure): boolean {
    const { metadata, environment } = this.#options;
    return (
      series.newest === undefined && (userTopicsOf(metadata.image).length === 0 || isBeingRestored(metadata.image, environment.wallMs()))
    );
  }

  #dueInMs(): number {
    const tenure = this.#currentTenure();
    if (this.#request !== undefined) return 0;
    if (tenure === undefined) return Number.POSITIVE_INFINITY;
    const { last, setbacks, failure, series } = tenure;
    if (last === undefined) return 0;
    if (failure === undefined && series.newest === undefined) return this.#isEmpty(tenure) ? Number.POSITIVE_INFINITY : 0;
    const { backupIntervalMs } = this.#options.config();
    const regularMs = Math.max(backupIntervalMs * MARGIN, backupIntervalMs * (1 - MARGIN) - 3 * (last.endedMs - last.beganMs));
    const retryMs = exponentialMs(setbacks - 1, MIN_RETRY_MS, failure === undefined ? regularMs : MAX_RETRY_MS);
    return last.endedMs + (setbacks === 0 ? regularMs : retryMs) - this.#options.environment.monotonicMs();
  }

  async #runIfDue(): Promise<void> {
    if (this.#dueInMs() > 0) return;
    const { environment, log, failureOf, signal } = this.#context;
    const tenure = this.#tenure;
    const request = this.#request;
    const beganMs = environment.monotonicMs();
    this.#request = undefined;
    if (tenure === undefined) return request?.reject(this.#options.leading() === undefined ? notController() : backupsAreOff());
    try {
      await this.#run(tenure, request);
      tenure.failure = undefined;
    } catch (thrown) {
      const error = signal.aborted ? notController() : failureOf(thrown);
      if (tenure.failure === undefined && error.code !== 'NOT_CONTROLLER') log.warn('backup.failed', { error: error.message });
      tenure.failure = error.message;
      tenure.setbacks++;
      request?.reject(error);
    }
    tenure.last = { beganMs, endedMs: environment.monotonicMs() };
  }

  async #run(tenure: ControllerTenure, request: BackupRequest | undefined): Promise<void> {
    const { metadata, config, store, log } = this.#options;
    const { series } = tenure;
    await series.refresh(request?.isFull === true);
    checkEncryption({ remote: config(), store }, metadata.image, series.newest !== undefined);
    if (request === undefined && this.#isEmpty(tenure)) return;
    if (metadata.image.restore?.isCopied === false)
      throw new FlotillaError('INVALID_REQUEST', 'This cluster has only a part of its topics yet. Let flotilla cluster restore finish.');
    const hasLostPacks = await series.audit(request !== undefined);
    if (request?.isFull) series.retireAll();
    const { backup, isUnfinished } = await runRound(this.#context, series, () => this.#confirm(tenure));
    log.info('backup.finished', { backup: backup.id, partitions: backup.entries.size, stale: backup.stale.size });
    tenure.setbacks = backup.stale.size === 0 ? 0 : tenure.setbacks + 1;
    if (hasLostPacks) tenure.verifier.suspect();
    const outcome = isUnfinished ? this.#nextRequest().promise : backup;
    request?.resolve(outcome);
  }

  async #verifyIfDue(): Promise<void> {
    const { log, failureOf, signal } = this.#context;
    const tenure = this.#currentTenure();
    // Wait for the term's first round. Until then, the newest backup is the previous controller's, and may be long out of date.
    const newest = tenure?.last && tenure.series.newest;
    if (tenure === undefined || newest === undefined || !tenure.verifier.isDue) return;
    try {
      await tenure.verifier.verifyNewest(newest);
      tenure.verificationFailure = undefined;
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message } = failureOf(thrown);
      if (code === 'NOT_CONTROLLER') return;
      if (tenure.verificationFailure === undefined) log.warn('backup.not-verified', { error: message });
      tenure.verificationFailure = `The backup could not be verified. ${message}`;
    }
  }

  /**
   * Confirms with the metadata quorum that this broker is still the controller. A deposed controller has old metadata, and would disturb
   * the backups of its successor.
   */
  async #confirm(tenure?: ControllerTenure): Promise<void> {
    const { leading, environment } = this.#options;
    const replica = leading();
    if (replica === undefined) throw notController();
    await withTimeout(environment, CONFIRM_MS, this.#context.signal, 'confirming the controller', (signal) =>
      replica.readIndex(signal),
    ).catch((cause: unknown) => Promise.reject(cause instanceof FlotillaError ? notController() : cause));
    if (tenure !== undefined && tenure !== this.#currentTenure()) throw notController();
  }

  async #expireIfDue(): Promise<void> {
    const { leading, environment, clock, horizon, config, log, failureOf } = this.#options;
    const regularMs = config().deleteDelayMs * DELAY_PRECISION;
    const waitMs = this.#expiryFailure === undefined ? regularMs : Math.min(regularMs, EXPIRY_RETRY_MS);
    if (leading() === undefined || environment.monotonicMs() - this.#expiredMs < waitMs) return;
    const nowMs = clock.nowMs();
    if (nowMs === undefined || !horizon.isSoleWriter) return;
    try {
      await this.#confirm();
      const deleted = await this.#pinsAndExpiry.run(this.#context.signal, () => expireBackups(this.#context, nowMs, () => this.#confirm()));
      if (deleted.backups + deleted.packs > 0) log.info('backup.expired', deleted);
      this.#expiryFailure = undefined;
    } catch (thrown) {
      const { code, message } = failureOf(thrown);
      if (code === 'NOT_CONTROLLER' || this.#context.signal.aborted) return;
      if (this.#expiryFailure === undefined) log.warn('backup.not-expired', { error: message });
      this.#expiryFailure = `Old backups could not be deleted. ${message}`;
    }
    this.#expiredMs = environment.monotonicMs();
  }
}

export function notController(): FlotillaError {
  return new FlotillaError('NOT_CONTROLLER', 'The controller is changing. Try again.');
}

export function backupsAreOff(): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', 'Backups are off. Set flotilla.remote.storage.url and flotilla.backup.interval.ms.');
}
