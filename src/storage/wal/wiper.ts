/**
 * Removes old entries from the files of the write-ahead log. A file is normally overwritten only when it is reused, which on a quiet broker
 * can take months. Until then it would keep records that compaction or a deletion has removed from the segments.
 *
 * A wipe retires every file that is in use, as if for reuse, and then overwrites what they held with zeros. Only the entries that are not
 * durable in segments yet survive it, in a new file.
 */
import type { Clock, Scheduler, Timer } from '../../base/environment.ts';
import type { WalFiles } from './files.ts';

/** A wipe begins this long after the first entry that the last wipe did not cover. */
export const WIPE_INTERVAL_MS = 3_600_000;
/** The least time between the beginnings of two wipes, because each syncs all segments and may overwrite every file. */
export const MIN_WIPE_INTERVAL_MS = 30_000;
/** How often a wipe looks whether the oldest file has been retired. */
const RETIRE_PAUSE_MS = 20;
/** The pause after each piece of zeros, in which frames have the disk to themselves. */
const PIECE_PAUSE_MS = 5;

export interface WalWiperOptions {
  readonly environment: Scheduler & Pick<Clock, 'monotonicMs'>;
  readonly files: WalFiles;
  /** False while the disk lacks the room to write segments or another file. */
  readonly hasRoom: () => boolean;
  /** Works towards freeing the oldest file for reuse. That takes several steps, so the wipe calls it until the file is free. */
  readonly retireOldest: () => Promise<void>;
  /** Called when {@link WalWiper.isDue} has become true. */
  readonly due: () => void;
}

/** Schedules wipes, and runs each in small steps. The writer runs the steps between its frames, so they never overlap with one. */
export class WalWiper {
  /** True if the writer should call {@link step}. */
  isDue = false;
  readonly #options: WalWiperOptions;
  #phase: 'waiting' | 'retiring' | 'zeroing' | 'stopped' = 'waiting';
  /** The generation of the newest file that the current wipe must retire. */
  #lastGeneration = 0;
  /** When the last wipe began, and when the next is to begin, by the monotonic clock. */
  #lastMs = Number.NEGATIVE_INFINITY;
  #nextMs = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(options: WalWiperOptions) {
    this.#options = options;
  }

  /** Reports that the files have got entries. */
  written(): void {
    if (this.#nextMs === Number.POSITIVE_INFINITY) this.#beginAt(this.#options.environment.monotonicMs() + WIPE_INTERVAL_MS);
  }

  /** Begins a wipe as soon as {@link MIN_WIPE_INTERVAL_MS} allows. */
  hurry(): void {
    this.#beginAt(Math.min(this.#nextMs, this.#lastMs + MIN_WIPE_INTERVAL_MS));
  }

  stop(): void {
    this.#phase = 'stopped';
    this.isDue = false;
    this.#timer?.cancel();
  }

  async step(): Promise<void> {
    const { environment, files, hasRoom, retireOldest } = this.#options;
    this.isDue = false;
    if (this.#phase !== 'zeroing' && !hasRoom()) return this.#stepAfter(MIN_WIPE_INTERVAL_MS);
    if (this.#phase === 'waiting') {
      this.#phase = 'retiring';
      this.#lastGeneration = files.current.generation;
      this.#lastMs = environment.monotonicMs();
      this.#nextMs = Number.POSITIVE_INFINITY;
    }
    if (files.oldest.generation <= this.#lastGeneration) {
      await retireOldest();
      return this.#stepAfter(RETIRE_PAUSE_MS);
    }
    if (this.#phase === 'retiring') files.markStale();
    this.#phase = files.hasStale ? 'zeroing' : 'waiting';
    if (this.#phase === 'waiting') return this.#beginAt(this.#nextMs);
    await files.zeroStalePiece();
    this.#stepAfter(PIECE_PAUSE_MS);
  }

  #beginAt(atMs: number): void {
    this.#nextMs = atMs;
    if (this.#phase !== 'waiting' || atMs === Number.POSITIVE_INFINITY) return;
    this.#stepAfter(Math.max(0, atMs - this.#options.environment.monotonicMs()));
  }

  #stepAfter(ms: number): void {
    if (this.#phase === 'stopped') return;
    this.#timer?.cancel();
    this.#timer = this.#options.environment.after(ms, () => {
      this.isDue = true;
      this.#options.due();
    });
  }
}
