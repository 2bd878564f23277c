/** A queue's reads of records that exist only in object storage. While such a read is slow or has failed, the queue skips those records. */
import type { Scheduler, Timer } from '../../base/environment.ts';
import type { Partition } from '../../broker/partition/partition.ts';

const RETRY_MS = 1_000;

/**
 * Keeps slow object storage from blocking a queue. When a remote read times out or fails, remote reads count as stalled, and the queue
 * skips the records in object storage. The stall ends when that read succeeds or the retry delay has passed, and the waiting workers are
 * then woken.
 */
export class RemoteReads {
  readonly #partition: Pick<Partition, 'tiered'>;
  readonly #scheduler: Scheduler;
  readonly #wake: () => void;
  #isStalled = false;
  #hasFailed = false;
  #isClosed = false;
  #unreported: unknown;
  #retry: Timer | undefined;

  constructor(partition: Pick<Partition, 'tiered'>, scheduler: Scheduler, wake: () => void) {
    this.#partition = partition;
    this.#scheduler = scheduler;
    this.#wake = wake;
  }

  skips(offset: number): boolean {
    return this.#isStalled && this.#partition.tiered.isRemote(offset);
  }

  /**
   * Runs `read`, which reads the log at `offset`. If the offset is in object storage, this waits for at most `waitMs`, and the read then
   * continues in the background. The error of such a read is not thrown here, but later by {@link report}.
   */
  run(offset: number, waitMs: number, read: () => Promise<void>): Promise<void> {
    if (!this.#partition.tiered.isRemote(offset)) return read();
    if (this.#isStalled) return Promise.resolve();
    const late = Promise.withResolvers<void>();
    const timer = this.#scheduler.after(this.#hasFailed ? 0 : waitMs, () => {
      this.#isStalled = true;
      late.resolve();
    });
    return Promise.race([this.#attempt(() => read().finally(() => timer.cancel())), late.promise]);
  }

  /** Throws the error of the last failed remote read, unless it has already been thrown. */
  report(): void {
    const failure = this.#unreported;
    this.#unreported = undefined;
    if (failure !== undefined) throw failure;
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
  }

  async #attempt(read: () => Promise<void>): Promise<void> {
    try {
      await read();
      this.#hasFailed = false;
      this.#unreported = undefined;
      this.#resume();
    } catch (error) {
      this.#isStalled = true;
      this.#hasFailed = true;
      this.#unreported = error;
      this.#retry?.cancel();
      if (!this.#isClosed) this.#retry = this.#scheduler.after(RETRY_MS, () => this.#resume());
    }
  }

  #resume(): void {
    if (!this.#isStalled) return;
    this.#isStalled = false;
    this.#wake();
  }
}
