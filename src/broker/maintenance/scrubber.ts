/**
 * Reads the segments and snapshots of all local replicas in rate-limited passes, to find corruption while other copies still exist. Corrupt
 * data is repaired from the other replicas (raft/repair/repairs.ts). The scrubber pauses while the disk is slow or short of space.
 */

import { awaitRate } from '../../base/await-rate.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { formatGroupKey, type GroupKey } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { ByteRateLimiter } from '../../base/rate-limiter.ts';
import type { RaftHost } from '../../raft/types.ts';
import type { Storage } from '../../storage/types.ts';

/** How often a paused scrubber checks whether it may read again. */
const PAUSE_POLL_MS = 1_000;
/** The first pass starts after this share of the interval, so that a broker that restarts often is scrubbed too. */
const FIRST_SHARE = 0.1;
/** The maximum number of findings that are kept per pass. */
export const MAX_FINDINGS = 1_000;

/** The dependencies and settings of the scrubber, which reads all local segments in the background to find corruption. */
export interface ScrubberOptions {
  readonly host: Pick<RaftHost, 'replicas' | 'repair' | 'damageOf'>;
  readonly storage: Pick<Storage, 'repairOf'>;
  readonly environment: Environment;
  readonly log: Logger;
  /** flotilla.scrub.bytes.per.second. Read at each use. */
  readonly bytesPerSecond: number;
  /** flotilla.scrub.interval.ms, the time from the end of one pass to the start of the next. 0 means only on request. Read at each use. */
  readonly intervalMs: number;
  /** Returns false while the disk is slow or short of space. */
  readonly mayRead: () => boolean;
}

/** Corrupt data that the scrubber has found: the file, the position in it, and what is wrong. */
export interface ScrubFinding {
  readonly group: GroupKey;
  readonly file: string;
  readonly position: number;
  readonly what: string;
}

/** The progress of the background scan for corrupt segments. */
export interface ScrubStatus {
  /** The number of passes that this process has started. */
  readonly pass: number;
  readonly running: boolean;
  readonly segments: number;
  readonly segmentsDone: number;
  readonly bytesDone: number;
  /** The damage found in the current or last pass. */
  readonly findings: readonly (ScrubFinding & { readonly repaired: boolean })[];
}

/** One unit of the scrubber's work: a segment of a replica, or that replica's snapshots. */
interface ScrubTarget {
  readonly group: GroupKey;
  /** The segment to check, or undefined for the replica's snapshots. */
  readonly firstIndex: number | undefined;
}

/**
 * Runs one pass at a time over all segments and snapshots, on schedule or on request. It keeps the progress and the findings of the current
 * or last pass.
 */
export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #task: PeriodicTask;
  readonly #rate: ByteRateLimiter;
  #pass = 0;
  #segments = 0;
  #segmentsDone = 0;
  #bytesDone = 0;
  #findings: ScrubFinding[] = [];

  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => options.intervalMs,
      () => this.#scrub(),
    );
    this.#rate = new ByteRateLimiter(() => options.bytesPerSecond);
  }

  start(): void {
    this.#task.start(FIRST_SHARE);
  }

  /** Reschedules the next pass. Call it when the scrub interval may have changed. */
  reschedule(): void {
    this.#task.reschedule();
  }

  /** Resolves when reading has stopped. */
  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Starts a pass immediately, unless one is in progress. */
  scrubNow(): void {
    this.#task.runNow();
  }

  get status(): ScrubStatus {
    const { host } = this.#options;
    const findings = this.#findings.map((finding) => ({ ...finding, repaired: host.damageOf(finding.group) === undefined }));
    return {
      pass: this.#pass,
      running: this.#task.running,
      segments: this.#segments,
      segmentsDone: this.#segmentsDone,
      bytesDone: this.#bytesDone,
      findings,
    };
  }

  get progress(): Pick<ScrubStatus, 'running' | 'segments' | 'segmentsDone'> {
    return { running: this.#task.running, segments: this.#segments, segmentsDone: this.#segmentsDone };
  }

  async #scrub(): Promise<void> {
    const { log } = this.#options;
    const targets = this.#targets();
    this.#pass++;
    this.#segments = targets.length;
    this.#segmentsDone = 0;
    this.#bytesDone = 0;
    this.#findings = [];
    for (const target of targets) {
      if (this.#task.signal.aborted) break;
      await this.#check(target).catch((error: unknown) => {
        if (this.#task.signal.aborted) return;
        log.warn('scrub.failed', { group: formatGroupKey(target.group), firstIndex: target.firstIndex, error: messageOf(error) });
      });
      this.#segmentsDone++;
    }
    const level = this.#findings.length > 0 ? 'warn' : 'info';
    log[level]('scrub.done', { segments: this.#segmentsDone, bytes: this.#bytesDone, damaged: this.#findings.length });
  }

  #targets(): ScrubTarget[] {
    const { host, storage } = this.#options;
    const targets: ScrubTarget[] = [];
    for (const { group } of host.replicas) {
      for (const firstIndex of storage.repairOf(group)?.segments() ?? []) targets.push({ group, firstIndex });
      targets.push({ group, firstIndex: undefined });
    }
    return targets;
  }

  async #check({ group, firstIndex }: ScrubTarget): Promise<void> {
    const { host, storage } = this.#options;
    const repair = storage.repairOf(group);
    if (repair === undefined) return;
    const paced = (bytes: number) => this.#pace(bytes);
    const damages = firstIndex === undefined ? await repair.renewSnapshots(paced) : await repair.check(firstIndex, paced);
    for (const { file, position, what } of damages.slice(0, MAX_FINDINGS - this.#findings.length)) {
      this.#findings.push({ group, file, position, what });
    }
    if (damages.length > 0 && firstIndex !== undefined) host.repair(group, firstIndex);
  }

  /** Called after a read. Waits for the rate limit, and then until the disk may be read again. */
  async #pace(bytes: number): Promise<void> {
    const { environment, mayRead } = this.#options;
    const { signal } = this.#task;
    this.#bytesDone += bytes;
    this.#rate.take(bytes, environment.monotonicMs());
    await awaitRate(this.#rate, environment, signal);
    while (!mayRead() && !signal.aborted) await pause(environment, PAUSE_POLL_MS, signal);
    signal.throwIfAborted();
  }
}
