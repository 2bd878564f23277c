/** One verification on one broker: a queue of the partitions that it leads, and the workers that compare them. */
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { ByteRateLimiter } from '../../../base/rate-limiter.ts';
import { type LinkSettings, linkSettingsOf } from '../../../broker/config/links.ts';
import type { Partitions } from '../../../broker/partition/partitions.ts';
import type { LinkImage } from '../../../metadata/links.ts';
import type { MirrorContext } from '../mirrors/context.ts';
import { fetchSourceMetadata } from '../mirrors/puller.ts';
import type { LinkSource, SourceMetadata } from '../mirrors/source.ts';
import { comparePartition } from './compare-partition.ts';
import { asUnchecked, type PartitionProgress, withFailure } from './protocol.ts';
import { isTransient, type SharedSource, SourceReader } from './source-reader.ts';

/** How many partitions are compared at once, and the size of one read. Samples are small, so their time is that of the round trips. */
const FULL = { workers: 4, readBytes: 2 << 20 };
const QUICK = { workers: 16, readBytes: 64 << 10 };
const MIN_READ_BYTES = 1 << 10;
/** If the link has a rate limit, the workers together ask for at most this share of a second's bytes at once. */
const RATE_SHARE = 0.25;

/** What a verification needs of its broker. */
export interface RunOptions {
  readonly context: MirrorContext;
  readonly partitions: Pick<Partitions, 'find'>;
  readonly link: LinkImage;
  readonly isQuick: boolean;
  readonly rate: () => ByteRateLimiter;
}

/** One attempt at one partition. */
interface Task {
  progress: PartitionProgress;
  isFinished: boolean;
}

/** Compares partitions in the background. It keeps nothing that must survive it: a lost attempt is repeated from its settled offset. */
export class VerifyRun {
  readonly #options: RunOptions;
  readonly #stop = new AbortController();
  readonly #tasks = new Map<string, Task>();
  readonly #queue: Task[] = [];
  readonly #workers = new Set<Promise<void>>();
  #shared: Promise<SharedSource> | undefined;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#workers.size === 0;
  }

  /** Queues the partitions that it does not have yet, and resolves when no work is left. */
  async compare(partitions: readonly PartitionProgress[]): Promise<void> {
    for (const progress of partitions) {
      if (this.#tasks.has(keyOf(progress))) continue;
      const task = { progress: { ...progress }, isFinished: false };
      this.#tasks.set(keyOf(progress), task);
      this.#queue.push(task);
    }
    const { workers } = this.#options.isQuick ? QUICK : FULL;
    for (let free = Math.min(workers - this.#workers.size, this.#queue.length); free > 0; free--) {
      const worker: Promise<void> = this.#work().finally(() => this.#workers.delete(worker));
      this.#workers.add(worker);
    }
    await Promise.all(this.#workers);
  }

  /** Returns a partition's progress. A finished attempt is forgotten, so that the next request for the partition begins another. */
  takeProgress(asked: PartitionProgress): PartitionProgress {
    const task = this.#tasks.get(keyOf(asked));
    if (task?.isFinished) this.#tasks.delete(keyOf(asked));
    return { ...(task?.progress ?? asked) };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#workers);
    const shared = await this.#shared?.catch(() => undefined);
    shared?.source.close();
  }

  async #work(): Promise<void> {
    const { context } = this.#options;
    const { signal } = this.#stop;
    let reader: SourceReader | undefined;
    for (let task = this.#queue.shift(); task !== undefined && !signal.aborted; task = this.#queue.shift()) {
      const { progress } = task;
      const { position } = progress;
      try {
        this.#shared ??= this.#connect();
        reader ??= new SourceReader(context, await this.#shared, signal);
        progress.problem = undefined;
        await this.#attempt(reader, progress);
      } catch (error) {
        const failure = context.failureOf(error);
        if (progress.position > position) progress.failures = 0;
        task.progress = (isTransient(failure) ? withFailure : asUnchecked)(progress, failure.message);
      }
      task.isFinished = true;
    }
    reader?.close();
  }

  async #attempt(reader: SourceReader, progress: PartitionProgress): Promise<void> {
    const { context, partitions, link, isQuick } = this.#options;
    const partition = partitions.find(progress.topicId as TopicId, progress.partition);
    const wanted = partition.mirror;
    if (wanted?.link !== link.name) throw new FlotillaError('INVALID_REQUEST', `The partition is no mirror of the link ${link.name}.`);
    const { isPaused } = this.#settings;
    const readBytes = () => this.#readBytes();
    await comparePartition({ context, partition, wanted, reader, isQuick, isPaused, readBytes, signal: this.#stop.signal }, progress);
  }

  /** The link's settings as they are now. */
  get #settings(): LinkSettings {
    const { context, link } = this.#options;
    return linkSettingsOf(context.metadata.image.links?.get(link.name) ?? link);
  }

  #readBytes(): number {
    const { workers, readBytes } = this.#options.isQuick ? QUICK : FULL;
    const share = Math.floor((this.#settings.bytesPerSecond * RATE_SHARE) / workers);
    return Math.min(readBytes, Math.max(MIN_READ_BYTES, share));
  }

  async #connect(): Promise<SharedSource> {
    const { context, link, rate } = this.#options;
    const source = await context.openSource(link.name, linkSettingsOf(link).connection);
    return { source, rate, metadata: sharedMetadata(source, link, this.#stop.signal) };
  }
}

function keyOf({ topicId, partition }: PartitionProgress): string {
  return `${topicId} ${partition}`;
}

/** Caches the source's metadata. Workers that find it stale at the same time share one request. */
function sharedMetadata(source: LinkSource, link: LinkImage, signal: AbortSignal): SharedSource['metadata'] {
  let known: SourceMetadata | undefined;
  let fetching: Promise<SourceMetadata> | undefined;
  return async (stale) => {
    if (known !== undefined && known !== stale) return known;
    fetching ??= fetchSourceMetadata(source, link, signal).finally(() => {
      fetching = undefined;
    });
    known = await fetching;
    return known;
  };
}
