/** Runs the verifications of the mirrors that this broker leads, for as long as the controller asks for their progress. */
import type { Timer } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { ByteRateLimiter } from '../../../base/rate-limiter.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { Partitions } from '../../../broker/partition/partitions.ts';
import type { MirrorHost } from '../mirrors/host.ts';
import type { CompareRequest, PartitionProgress } from './protocol.ts';
import { VerifyRun } from './run.ts';

/** How long a request waits for its partitions before it reports their progress. */
const REPORT_MS = 2_000;
/** A verification ends when nobody has asked for it for this long. */
const LEASE_MS = 20_000;
/** The most verifications at once, which bounds their memory. */
const MAX_RUNS = 4;

/** A verification that is under way, and the timer that ends it. */
interface LeasedRun {
  readonly run: VerifyRun;
  readonly lease: Timer;
}

/** Keeps one {@link VerifyRun} for each verification that has work on this broker. */
export class VerifyHost {
  readonly #mirrors: MirrorHost;
  readonly #partitions: Pick<Partitions, 'find'>;
  readonly #runs = new Map<string, LeasedRun>();
  readonly #stopping = new Set<Promise<void>>();
  /** The rate limits of the links that this broker does not copy for at the moment. */
  readonly #rates = new Map<string, ByteRateLimiter>();
  #isStopped = false;

  constructor(mirrors: MirrorHost, partitions: Pick<Partitions, 'find'>) {
    this.#mirrors = mirrors;
    this.#partitions = partitions;
  }

  /** See VerifyPeer.compare. @throws RESOURCE_NOT_FOUND, THROTTLING_QUOTA_EXCEEDED, BROKER_NOT_AVAILABLE, ABORTED. */
  async compare(request: CompareRequest, signal: AbortSignal): Promise<PartitionProgress[]> {
    const { environment } = this.#mirrors.context;
    const { runId, partitions } = request;
    const run = this.#runs.get(runId)?.run ?? this.#begin(request);
    this.#runs.get(runId)?.lease.cancel();
    this.#runs.set(runId, { run, lease: environment.after(LEASE_MS, () => this.#end(runId)) });
    await withTimeout(environment, REPORT_MS, signal, 'comparing mirrors', run.compare(partitions)).catch((error: unknown) => {
      if (!(error instanceof FlotillaError) || error.code !== 'REQUEST_TIMED_OUT') throw error;
    });
    // Stopping aborts the attempts, which says nothing about their partitions.
    if (this.#runs.get(runId)?.run !== run) throw stoppedError();
    const progress = partitions.map((asked) => run.takeProgress(asked));
    if (run.isIdle) this.#end(runId);
    return progress;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const runId of this.#runs.keys()) this.#end(runId);
    await Promise.all(this.#stopping);
  }

  #begin({ link: name, isQuick }: CompareRequest): VerifyRun {
    const { context } = this.#mirrors;
    const link = context.metadata.image.links?.get(name);
    if (this.#isStopped) throw stoppedError();
    if (link === undefined) throw new FlotillaError('RESOURCE_NOT_FOUND', `There is no link ${name}.`);
    if (this.#runs.size >= MAX_RUNS)
      throw new FlotillaError('THROTTLING_QUOTA_EXCEEDED', `A broker runs at most ${MAX_RUNS} verifications at once. Wait for the others.`);
    return new VerifyRun({ context, partitions: this.#partitions, link, isQuick, rate: () => this.#rateOf(name) });
  }

  #end(runId: string): void {
    const leased = this.#runs.get(runId);
    if (leased === undefined) return;
    this.#runs.delete(runId);
    if (this.#runs.size === 0) this.#rates.clear();
    leased.lease.cancel();
    const stopped = leased.run.stop().then(() => void this.#stopping.delete(stopped));
    this.#stopping.add(stopped);
  }

  /** Returns the limiter that this broker copies the link with, so that copying and verifying together stay within the limit. */
  #rateOf(name: string): ByteRateLimiter {
    const ofPuller = this.#mirrors.pullerOf(name)?.rate;
    if (ofPuller !== undefined) return ofPuller;
    return this.#rates.getOrInsertComputed(name, () => new ByteRateLimiter(() => this.#evenShareOf(name)));
  }

  #evenShareOf(name: string): number {
    const { links, brokers } = this.#mirrors.context.metadata.image;
    const link = links?.get(name);
    const live = [...brokers.values()].filter(({ fenced, roles }) => !fenced && roles.broker);
    return link === undefined ? Number.POSITIVE_INFINITY : linkSettingsOf(link).bytesPerSecond / Math.max(1, live.length);
  }
}

function stoppedError(): FlotillaError {
  return new FlotillaError('BROKER_NOT_AVAILABLE', 'This broker has stopped its part of the verification. Try again.');
}
