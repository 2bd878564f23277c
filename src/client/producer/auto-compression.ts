/** `compression: 'auto'` of one producer: it compresses the batches that each topic's chooser wants tried, large ones on other threads. */
import { compressedBatch, recordsOf } from '../../record/builder.ts';
import type { BackgroundCompression } from '../../record/compression.ts';
import { CompressionChooser } from './compression-chooser.ts';

/** A smaller batch is compressed in about the time that it takes to hand it to a thread and back. */
export const MIN_BACKGROUND_BYTES = 64 * 1024;
/** Node's pool has four threads, and the application needs one for its files and names. */
export const MAX_BACKGROUND_BATCHES = 3;
/**
 * While batches wait for a thread, finished ones are handed on together, up to so many bytes before compression. One by one, each would be
 * a message, a write and a sync of its own on every replica, which doubles the brokers' CPU time.
 */
export const GATHERED_BYTES = 8 * 1024 * 1024;

/** Takes the compressed batch. Undefined: it is to be sent as it is. */
type Done = (compressed: Uint8Array | undefined) => void;

interface Job {
  readonly chooser: CompressionChooser;
  readonly plain: Uint8Array;
  readonly done: Done;
}

/** A codec that fails costs no record: its batch counts as one that does not shrink. */
export class AutoCompression {
  readonly codec: BackgroundCompression;
  readonly #choosers = new Map<string, CompressionChooser>();
  /** For a thread, in order. They are part of what maxBufferedBytes bounds. */
  readonly #waiting: Job[] = [];
  #running = 0;
  readonly #finished: (() => void)[] = [];
  #finishedBytes = 0;

  constructor(codec: BackgroundCompression) {
    this.codec = codec;
  }

  /** The batch compressed, on this thread. Undefined: it is to be sent as it is. */
  now(topic: string, plain: Uint8Array): Uint8Array | undefined {
    const chooser = this.#chooserOf(topic);
    if (!chooser.tries(plain.length)) return undefined;
    let records = plain;
    try {
      records = this.codec.compress(recordsOf(plain));
    } catch {
      // It has not shrunk.
    }
    return this.#outcome(chooser, plain, records);
  }

  /** Whether {@link later} is the way for this batch. */
  isForLater(plain: Uint8Array): boolean {
    return this.codec.compressInBackground !== undefined && plain.length >= MIN_BACKGROUND_BYTES;
  }

  /** True: `done` is called later, and `plain` must not change until then. False: the batch is to be sent as it is. */
  later(topic: string, plain: Uint8Array, done: Done): boolean {
    const job = { chooser: this.#chooserOf(topic), plain, done };
    if (this.#running < MAX_BACKGROUND_BATCHES) return this.#start(job);
    // It is chosen when its turn comes, by what the batches before it have shown.
    this.#waiting.push(job);
    return true;
  }

  #start(job: Job): boolean {
    if (!job.chooser.tries(job.plain.length)) return false;
    this.#running++;
    void this.#run(job);
    return true;
  }

  async #run(job: Job): Promise<void> {
    const { chooser, plain } = job;
    const records = await this.codec.compressInBackground?.(recordsOf(plain)).catch(() => undefined);
    this.#running--;
    this.#finish(job, this.#outcome(chooser, plain, records ?? plain));
    const hasBacklog = this.#startWaiting();
    if (hasBacklog && this.#finishedBytes < GATHERED_BYTES) return;
    this.#finishedBytes = 0;
    for (const handOn of this.#finished.splice(0)) handOn();
  }

  /** True: a batch that waited has a thread now. */
  #startWaiting(): boolean {
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      if (this.#start(next)) return true;
      this.#finish(next, undefined);
    }
    return false;
  }

  #finish({ plain, done }: Job, compressed: Uint8Array | undefined): void {
    this.#finished.push(() => done(compressed));
    this.#finishedBytes += plain.length;
  }

  #outcome(chooser: CompressionChooser, plain: Uint8Array, records: Uint8Array): Uint8Array | undefined {
    return chooser.keeps(plain.length, records.length) ? compressedBatch(plain, this.codec.name, records) : undefined;
  }

  #chooserOf(topic: string): CompressionChooser {
    let chooser = this.#choosers.get(topic);
    if (chooser === undefined) {
      chooser = new CompressionChooser();
      this.#choosers.set(topic, chooser);
    }
    return chooser;
  }
}
