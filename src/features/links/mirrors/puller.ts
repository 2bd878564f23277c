/**
 * Runs one cluster link on this broker. It follows the source cluster's metadata, and assigns each mirror partition that this broker leads
 * to the fetcher for its source's leader.
 */
import { exponentialMs } from '../../../base/backoff.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { ByteRateLimiter } from '../../../base/rate-limiter.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import { isMirroring, type LinkImage } from '../../../metadata/links.ts';
import type { MirrorContext } from './context.ts';
import { Fetcher } from './fetcher.ts';
import type { Mirror } from './mirror.ts';
import type { LinkSource, SourceMetadata } from './source.ts';

/** The source's metadata is fetched again after MIN_AGE_MS if something has changed or failed, and otherwise after MAX_AGE_MS. */
const MIN_AGE_MS = 250;
const MAX_AGE_MS = 5_000;
const MAX_RETRY_MS = 2_000;

/**
 * Fetches the source's metadata.
 * @throws The errors of LinkSource, and LINK_SOURCE_FAILED if the address now belongs to another cluster.
 */
export async function fetchSourceMetadata(source: LinkSource, link: LinkImage, signal: AbortSignal): Promise<SourceMetadata> {
  const metadata = await source.metadata(signal);
  if (metadata.clusterId === link.sourceClusterId) return metadata;
  throw new FlotillaError(
    'LINK_SOURCE_FAILED',
    `The source has the cluster id ${metadata.clusterId}, but the link copies ${link.sourceClusterId}. Correct bootstrap.servers, or fail over.`,
  );
}

/**
 * Polls the source's metadata, and runs one {@link Fetcher} for each source broker that leads a partition mirrored here. The fetchers share
 * this broker's part of the link's rate limit. The link's settings are fixed: MirrorHost replaces the puller when they change.
 */
export class Puller {
  readonly link: LinkImage;
  readonly #context: MirrorContext;
  readonly #mirrors: () => readonly Mirror[];
  readonly #task: PeriodicTask;
  readonly #fetchers = new Map<number, Fetcher>();
  readonly #rate: ByteRateLimiter;
  #source: LinkSource | undefined;
  #bytesPerSecond: number;
  #isStale = false;
  #failures = 0;

  /** `mirrors` returns the link's mirrors that this broker leads. */
  constructor(context: MirrorContext, link: LinkImage, mirrors: () => readonly Mirror[]) {
    this.#context = context;
    this.link = link;
    this.#mirrors = mirrors;
    this.#bytesPerSecond = linkSettingsOf(link).bytesPerSecond;
    this.#rate = new ByteRateLimiter(() => this.#bytesPerSecond);
    this.#task = new PeriodicTask(
      context.environment,
      () => (this.#isStale ? exponentialMs(this.#failures, MIN_AGE_MS, MAX_RETRY_MS) : MAX_AGE_MS),
      () => this.#round(),
    );
    this.#task.start(0);
  }

  /** The connection to the source. Undefined until the first round has opened it. */
  get source(): LinkSource | undefined {
    return this.#source;
  }

  /** This broker's share of the link's rate limit. A verification takes its bytes from it too. */
  get rate(): ByteRateLimiter {
    return this.#rate;
  }

  /** Reads the source's metadata soon. */
  refresh(): void {
    if (this.#isStale) return;
    this.#isStale = true;
    this.#task.reschedule();
  }

  async stop(): Promise<void> {
    const stopped = [this.#task.stop(), ...Array.from(this.#fetchers.values(), (fetcher) => fetcher.stop())];
    await Promise.all(stopped);
    this.#source?.close();
  }

  async #round(): Promise<void> {
    const { openSource, failureOf } = this.#context;
    const { signal } = this.#task;
    this.#isStale = false;
    try {
      const source = this.#source ?? (await openSource(this.link.name, linkSettingsOf(this.link).connection));
      this.#source = source;
      const metadata = await fetchSourceMetadata(source, this.link, signal);
      this.#failures = 0;
      if (!signal.aborted) await this.#assign(source, metadata);
    } catch (error) {
      if (signal.aborted) return;
      const { message } = failureOf(error);
      for (const mirror of this.#mirrors()) {
        mirror.location = undefined;
        mirror.problem = message;
      }
      this.#isStale = true;
      this.#failures++;
    }
  }

  async #assign(source: LinkSource, metadata: SourceMetadata): Promise<void> {
    const mirrors = this.#mirrors().filter((mirror) => mirror.isPulling);
    for (const mirror of mirrors) this.#locate(mirror, metadata);
    if (mirrors.some(({ suspicion }) => suspicion !== undefined)) source.rotateBroker();
    this.#updateRateShare(mirrors.length);
    const byLeader = Map.groupBy(mirrors, ({ location }) => location?.leader ?? -1);
    // Ask again soon if a listed topic lacks a leader, since elections are short. A missing topic may stay missing, so it causes no early
    // retry.
    this.#isStale ||= (byLeader.get(-1) ?? []).some(({ wanted }) => metadata.topics.has(wanted.sourceName));
    byLeader.delete(-1);
    for (const [broker, led] of byLeader) this.#ensureFetcher(source, broker).mirrors = led;
    const idle = [...this.#fetchers].filter(([broker]) => !byLeader.has(broker));
    for (const [broker] of idle) this.#fetchers.delete(broker);
    await Promise.all(idle.map(([, fetcher]) => fetcher.stop()));
  }

  #locate(mirror: Mirror, metadata: SourceMetadata): void {
    try {
      mirror.locate(metadata);
    } catch (error) {
      mirror.failed(this.#context.failureOf(error).message);
    }
  }

  /** Sets this broker's share of the link's rate limit, in proportion to the mirror partitions that it leads. */
  #updateRateShare(led: number): void {
    const { bytesPerSecond } = linkSettingsOf(this.link);
    if (!Number.isFinite(bytesPerSecond) || led === 0) return;
    let all = 0;
    for (const topic of this.#context.metadata.image.topics.values())
      if (isMirroring(topic) && topic.mirror.link === this.link.name) all += topic.partitions.length;
    this.#bytesPerSecond = (bytesPerSecond * led) / Math.max(led, all);
  }

  #ensureFetcher(source: LinkSource, broker: number): Fetcher {
    const fetcher =
      this.#fetchers.get(broker) ??
      new Fetcher(this.#context, {
        source,
        broker,
        rate: this.#rate,
        bytesPerSecond: () => this.#bytesPerSecond,
        followsStart: linkSettingsOf(this.link).followsStart,
        refresh: () => this.refresh(),
      });
    this.#fetchers.set(broker, fetcher);
    return fetcher;
  }
}
