/** A thread that runs plugins, seen from the main thread. Whatever it does wrong ends it, and fails only the calls to it. */
import { Worker, type WorkerOptions } from 'node:worker_threads';
import type { Logger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { withSafeCause } from '../../connect/api/safe-cause.ts';
import { Channel } from './channel.ts';
import { BEAT_MS, type SupervisorCalls, type ThreadCalls, type ThreadSettings, type WorkerCalls, type WorkerServices } from './protocol.ts';

/** The file that a thread starts from. `env` replaces the process's environment, because libraries read variables such as PGPASSWORD. */
export interface ThreadEntry extends Pick<WorkerOptions, 'argv'> {
  readonly url: URL;
  readonly env: Readonly<Record<string, string>>;
}

export interface ThreadOptions {
  readonly entry: ThreadEntry;
  readonly settings: ThreadSettings;
  readonly services: WorkerServices;
  readonly memoryLimitMb: number;
  readonly stallTimeoutMs: number;
  readonly log: Logger;
}

/**
 * The size of V8's young generation in a plugin's thread. With half of this, a busy thread's batches survive two collections, which costs
 * up to twice the CPU.
 */
const YOUNG_GENERATION_MB = 24;
/**
 * The size of V8's young generation in a thread that may use more memory to be faster. Each collection copies the live batches, so fewer
 * collections are faster. It must not be larger: one collection can promote a third of it, and V8 ends the whole process if that takes a
 * thread more than 16 MiB past its limit.
 */
const LARGE_YOUNG_GENERATION_MB = 48;
/**
 * The smallest memory limit at which a thread gets {@link LARGE_YOUNG_GENERATION_MB}. V8 shrinks the young generation only when the heap is
 * within the last eighth of its limit, so that eighth must have room for one promotion and for large objects.
 */
const MIN_LIMIT_OF_LARGE_MB = 256;
/**
 * A thread is ended if this many heartbeats in a row report more memory in buffers than its limit. One is not enough, because garbage
 * counts until it is collected.
 */
const BEATS_OVER_LIMIT = 3;
/** How long a thread may take to send its first heartbeat. It runs no plugin yet, and may be compiling on a busy machine. */
const START_MS = 60_000;

/** The permission check for a job or a call that has ended. It rejects every request. */
export const NO_PERMIT = () => Promise.reject(new FlotillaError('ABORTED', 'The work has ended.'));
const NO_JOBS: SupervisorCalls = {
  report: () => {},
  isCurrent: async () => false,
  keepStale: async () => {},
  otherSources: async () => [],
  plan: async () => {},
  countLosses: async () => {},
  signals: async () => [],
  permit: NO_PERMIT,
  verifyProgress: () => {},
  claimThread: NO_PERMIT,
};

/**
 * Starts a thread and watches its heartbeats. The thread is ended, with {@link failure} set, if it throws an uncaught error, exits, stays
 * silent past the stall timeout, or exceeds its memory limit. An ended thread is never restarted.
 */
export class PluginThread {
  readonly channel: Channel<WorkerCalls, ThreadCalls>;
  hasEnded = false;
  /** Set if the thread has ended through its own fault. The calls to it reject with this. */
  failure: Error | undefined;
  /** If set, the thread is also ended once it has used this much CPU time without a heartbeat. */
  busyLimitMs: number | undefined;
  onEnd: (() => void) | undefined;
  readonly #worker: Worker;
  readonly #options: ThreadOptions;
  readonly #watch: NodeJS.Timeout;
  /** The time since the last heartbeat. It is counted in timer ticks, so that a pause of the whole process does not count. */
  #silentMs = 0;
  /** The thread's CPU time at its first missed heartbeat. Each heartbeat replaces the object, so that a late measurement is dropped. */
  #silence: { firstCpuMs?: number } = {};
  #worked = { active: 0, idle: 0 };
  #hasStarted = false;
  #beatsOverLimit = 0;

  constructor(name: string, options: ThreadOptions, supervisors: Partial<SupervisorCalls> = {}) {
    const { entry, settings, services, memoryLimitMb, log } = options;
    const { url, ...start } = entry;
    const hasRoom = settings.isLarge && memoryLimitMb >= MIN_LIMIT_OF_LARGE_MB;
    const maxYoungGenerationSizeMb = hasRoom ? LARGE_YOUNG_GENERATION_MB : YOUNG_GENERATION_MB;
    const resourceLimits = { maxOldGenerationSizeMb: memoryLimitMb, maxYoungGenerationSizeMb };
    this.#options = options;
    this.#worker = new Worker(url, { ...start, name, workerData: settings, resourceLimits });
    this.channel = new Channel<WorkerCalls, ThreadCalls>(this.#worker, {
      ...services,
      ...NO_JOBS,
      ...supervisors,
      beat: (bufferBytes) => this.#beat(bufferBytes),
      log: ({ level, event, fields }) => log[level](event, fields),
      crashed: (trace) => this.#fail('The plugin threw an error that nothing caught, so its thread was ended.', trace),
    });
    this.#worker.on('exit', (code) => this.#fail(`The plugin ended its thread with process.exit(${code}).`));
    this.#worker.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ERR_WORKER_OUT_OF_MEMORY') this.#failForMemory('objects');
      // After the start, only the error's name is shown, because its message may have a secret. The thread reports details itself.
      else this.#fail(`The plugin's thread failed: ${this.#hasStarted ? `${error.name}.` : sentenceOf(error)}`);
    });
    this.#watch = setInterval(() => this.#tick(), BEAT_MS).unref();
  }

  /** Terminates the thread, which closes its sockets and files. The calls that wait reject with `reason`. */
  end(reason: Error = new FlotillaError('CLOSED', 'The thread has ended.')): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    clearInterval(this.#watch);
    this.onEnd?.();
    this.channel.close(reason);
    void this.#worker.terminate();
  }

  /** Returns the share of the time since the last call for which the thread has worked. */
  load(): number {
    const before = this.#worked;
    this.#worked = this.#worker.performance.eventLoopUtilization();
    const active = this.#worked.active - before.active;
    const idle = this.#worked.idle - before.idle;
    return active > 0 ? active / (active + idle) : 0;
  }

  #beat(bufferBytes: number): void {
    this.#hasStarted = true;
    this.#silentMs = 0;
    this.#silence = {};
    this.#beatsOverLimit = bufferBytes > this.#options.memoryLimitMb * 2 ** 20 ? this.#beatsOverLimit + 1 : 0;
    if (this.#beatsOverLimit >= BEATS_OVER_LIMIT) this.#failForMemory('buffers');
  }

  #tick(): void {
    this.#silentMs += BEAT_MS;
    const { stallTimeoutMs } = this.#options;
    if (this.#silentMs > (this.#hasStarted ? stallTimeoutMs : START_MS) + BEAT_MS) this.#failForStall(stallTimeoutMs);
    else if (this.#hasStarted && this.#silentMs > BEAT_MS && this.busyLimitMs !== undefined) void this.#checkBusyTime(this.busyLimitMs);
  }

  async #checkBusyTime(limitMs: number): Promise<void> {
    const silence = this.#silence;
    // The call rejects if the thread has ended.
    const usage = await this.#worker.cpuUsage().catch(() => undefined);
    if (usage === undefined || silence !== this.#silence) return;
    const cpuMs = (usage.user + usage.system) / 1_000;
    silence.firstCpuMs ??= cpuMs;
    if (cpuMs - silence.firstCpuMs > limitMs) this.#failForStall(limitMs);
  }

  #failForStall(limitMs: number): void {
    const advice = 'Look for an endless loop, or raise flotilla.connect.stall.timeout.ms.';
    this.#fail(`The plugin blocked its thread for more than ${limitMs} ms, so the thread was ended. ${advice}`);
  }

  #failForMemory(what: string): void {
    const advice = 'Look for a leak, use smaller batches, or raise flotilla.connect.memory.limit.mb.';
    this.#fail(`The plugin's ${what} took more than ${this.#options.memoryLimitMb} MiB of memory, so its thread was ended. ${advice}`);
  }

  #fail(cause: string, trace?: string): void {
    if (this.hasEnded) return;
    this.failure = withSafeCause(new FlotillaError('CONNECTOR_FAILED', trace === undefined ? cause : `${cause}\n${trace}`), cause);
    this.end(this.failure);
  }
}
