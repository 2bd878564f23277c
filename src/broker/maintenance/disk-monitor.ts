/**
 * Monitors the free space of the data directory (hazard B37). When it falls below a minimum (the watermark), this broker rejects records
 * and transfers its leaderships to brokers with space, but does everything else. If the disk fills up completely, the broker deletes a file
 * that it keeps for this case (the reserve), and then also rejects entries from other leaders. It resumes normal service when space is
 * available again.
 */
import type { Disk, DiskSpace, Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { DiskSpaceLevel } from '../../raft/types.ts';

/** The interval between checks of the file system. */
export const CHECK_INTERVAL_MS = 1_000;
/**
 * After the disk was low on space, records are accepted again only once the free space reaches this multiple of the minimum. That keeps the
 * service from flapping.
 */
const ENOUGH_FACTOR = 1.25;
/**
 * If at least this much space is free above the minimum, the first check writes only {@link FIRST_RESERVE_BYTES} of the reserve file (space
 * that is set aside for a full disk). Writing the whole file would slow startup.
 */
const PLENTY_BYTES = 4 * 2 ** 30;
export const FIRST_RESERVE_BYTES = 4 * 2 ** 20;

export interface DiskMonitorOptions {
  readonly disk: Pick<Disk, 'freeSpace'>;
  readonly directory: string;
  readonly environment: Environment;
  readonly log: Logger;
  /** The minimum free space (the watermark) is the larger of this and `minFreePercent` of the disk. Both are read at each use. */
  readonly minFreeBytes: number;
  readonly minFreePercent: number;
  /** Writes the reserve file, which sets space aside for a full disk, unless it already exists. `atMostBytes` limits its size. */
  readonly prepareReserve: (atMostBytes?: number) => Promise<boolean>;
  /** Called after each check, with the free space above the watermark. */
  readonly measured?: (roomBytes: number) => void;
  readonly changed: (level: DiskSpaceLevel) => void;
}

/**
 * Keeps the disk's {@link level}: `ample`, `low` below the watermark, or `none` once the disk was full and the reserve file was released.
 * It returns to `ample` only when there is clearly more space than the watermark, and the reserve has been written again.
 */
export class DiskMonitor {
  readonly #options: DiskMonitorOptions;
  readonly #task: PeriodicTask;
  #level: DiskSpaceLevel = 'ample';
  #space: DiskSpace | undefined;

  constructor(options: DiskMonitorOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => CHECK_INTERVAL_MS,
      () => this.#check(),
    );
  }

  get level(): DiskSpaceLevel {
    return this.#level;
  }

  /** The result of the last check, or undefined before the first. */
  get space(): (DiskSpace & { readonly watermarkBytes: number }) | undefined {
    return this.#space && { ...this.#space, watermarkBytes: this.#watermark(this.#space) };
  }

  /**
   * Reads the space now, without changing the level. Returns undefined if that fails. The periodic check logs such failures.
   * While the broker rejects records, the watermark is the higher one at which it accepts them again.
   */
  async measure(): Promise<(DiskSpace & { readonly watermarkBytes: number }) | undefined> {
    const { disk, directory } = this.#options;
    const space = await disk.freeSpace(directory).catch(() => undefined);
    return space && { ...space, watermarkBytes: this.#watermark(space) * (this.#level === 'ample' ? 1 : ENOUGH_FACTOR) };
  }

  /** Runs the first check immediately. */
  start(): void {
    this.#task.runNow();
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Called when the file system was full, and the broker has deleted its reserve file to get some space. */
  reserveReleased(): void {
    // Record that no space is free. The last measurement may be a second old, and would report space that is gone.
    this.#space &&= { ...this.#space, freeBytes: 0 };
    this.#transitionTo('none');
  }

  /** @throws STORAGE_ERROR below the watermark. */
  checkRecords(): void {
    if (this.#level === 'ample') return;
    const { directory } = this.#options;
    throw new FlotillaError(
      'STORAGE_ERROR',
      `The disk of this broker is nearly full (${this.#freeText()} in ${directory}), so it rejects records. Leadership moves to brokers with free space. Free some space on this disk, or try again.`,
    );
  }

  async #check(): Promise<void> {
    const { disk, directory, log, prepareReserve } = this.#options;
    const isFirst = this.#space === undefined;
    try {
      this.#space = await disk.freeSpace(directory);
    } catch (error) {
      log.warn('disk.check-failed', { directory, error: messageOf(error) });
      return;
    }
    const { freeBytes } = this.#space;
    const watermark = this.#watermark(this.#space);
    this.#options.measured?.(freeBytes - watermark);
    if (this.#level === 'ample') {
      if (freeBytes < watermark) this.#transitionTo('low');
      else await prepareReserve(isFirst && freeBytes >= watermark + PLENTY_BYTES ? FIRST_RESERVE_BYTES : undefined);
    } else if (freeBytes >= watermark * ENOUGH_FACTOR) {
      if (this.#level === 'none') this.#transitionTo('low');
      // Accept records again only once the reserve file is rewritten. Without that spare space, the broker could not survive the next full
      // disk.
      if (await prepareReserve()) this.#transitionTo('ample');
    }
  }

  #watermark({ totalBytes }: DiskSpace): number {
    const { minFreeBytes, minFreePercent } = this.#options;
    return Math.max(minFreeBytes, (totalBytes * minFreePercent) / 100);
  }

  #transitionTo(level: DiskSpaceLevel): void {
    if (level === this.#level || this.#task.signal.aborted) return;
    this.#level = level;
    const { directory, log, changed } = this.#options;
    const fields = { directory, free: this.#freeText(), watermarkBytes: this.#space && Math.ceil(this.#watermark(this.#space)) };
    if (level === 'ample') log.info('disk.space-recovered', fields);
    else if (level === 'low') log.error('disk.nearly-full', { ...fields, advice: 'The broker rejects records. Free some disk space.' });
    else log.error('disk.full', { ...fields, advice: 'The broker rejects records and replicated entries. Free some disk space.' });
    changed(level);
  }

  #freeText(): string {
    return this.#space === undefined ? 'free space unknown' : `${(this.#space.freeBytes / 2 ** 20).toFixed(1)} MiB free`;
  }
}
