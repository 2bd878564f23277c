import type { Environment, Timer } from '../../base/environment.ts';
import { type HandlerContext, type Policy, RecordFailedError } from './options.ts';
import { Schedule, type Task } from './schedule.ts';

/** Records that a run holds at most, at work or waiting. */
export const MAX_HELD_RECORDS = 10_000;
/** Bytes of keys and values that a run holds at most; the last record may go over it. */
export const MAX_HELD_BYTES = 32 << 20;
/** After so long with handlers at work, and none that ends, the source is told. */
export const STALLED_MS = 60_000;

export interface RunSource<Received> {
  /** The next record; undefined: none now. */
  take(): Received | undefined;
  /** Resolves when there may be more, or something else changed. */
  changed(): Promise<void>;
  /** No new record is to be begun. */
  readonly stopping: boolean;
  /** No record is to be begun until something has changed. */
  readonly isFull?: boolean;
  /** Resolves when the record is safe in the dead-letter topic. */
  bury(record: Received, attempts: number, error: unknown): Promise<void>;
  /** Is told of each record that fails for good, or is tried again. */
  failed(record: Received, attempts: number, error: unknown, outcome: 'retry' | 'skip' | 'dead-letter' | 'stop'): void;
  /** So many handlers are at work, and none ends: they may never do. */
  stalled(handlers: number): void;
}

/** What a run needs of a record. Key and value, with their types, are the handler's matter. */
interface Handled {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly keyBytes: Uint8Array | null;
  readonly valueBytes: Uint8Array | null;
  readonly source: HandledPartition;
  /** Keeps the record without the batch that it came in. */
  detach(): void;
  /** Nobody works on it for now. */
  putOff(): void;
  /** Somebody works on it. */
  begin(): void;
  /** It is done. */
  ack(): void;
}

interface HandledPartition {
  /** Tells it from the other partitions. */
  readonly handle: number;
  /** Its records may be handled. */
  readonly owned: boolean;
  /** It is another consumer's: what is still done with its records is done again there. */
  readonly isGone: boolean;
  /** Of those who work on its records now: aborted when it is gone. */
  readonly workers: Set<AbortController>;
}

const latin1 = new TextDecoder('latin1');

/** A handler's context. Few ask for the signal, so it is made for those who do. */
class Attempt implements HandlerContext {
  readonly attempt: number;
  readonly #source: HandledPartition;
  #worker: AbortController | undefined;

  constructor(attempt: number, source: HandledPartition) {
    this.attempt = attempt;
    this.#source = source;
  }

  get signal(): AbortSignal {
    if (this.#worker === undefined) {
      this.#worker = new AbortController();
      if (this.#source.isGone) this.#worker.abort();
      this.#source.workers.add(this.#worker);
    }
    return this.#worker.signal;
  }

  end(): void {
    if (this.#worker) this.#source.workers.delete(this.#worker);
  }
}

/** Handles the records of a source: as many at a time as the policy says, in its order, each until it is done. */
export class Run<Received extends Handled> {
  readonly #environment: Environment;
  readonly #source: RunSource<Received>;
  readonly #handler: (record: Received, context: HandlerContext) => unknown;
  readonly #policy: Policy;
  readonly #schedule: Schedule<Received>;
  /** Of records that are to be tried again. */
  readonly #timers = new Map<Task<Received>, Timer>();
  #wake: () => void = () => {};
  #failure: { readonly error: unknown } | undefined;
  /** Handlers that ended. */
  #ended = 0;
  #watchdog: Timer | undefined;

  constructor(
    environment: Environment,
    source: RunSource<Received>,
    handler: (record: Received, context: HandlerContext) => unknown,
    policy: Policy,
  ) {
    this.#environment = environment;
    this.#source = source;
    this.#handler = handler;
    this.#policy = policy;
    this.#schedule = new Schedule({ concurrency: policy.concurrency, maxTasks: MAX_HELD_RECORDS, maxBytes: MAX_HELD_BYTES });
  }

  /** Resolves when the source is stopping and no handler is at work any more. Rejects, likewise, with the first failure that ends it. */
  async done(): Promise<void> {
    this.#watch();
    try {
      for (;;) {
        this.#pump();
        if (this.#ending && this.#schedule.atWork === 0) break;
        const ended = new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        await Promise.race([this.#source.changed(), ended]);
      }
    } finally {
      this.#watchdog?.cancel();
      for (const timer of this.#timers.values()) timer.cancel();
    }
    if (this.#failure) throw this.#failure.error;
  }

  #watch(): void {
    const { atWork } = this.#schedule;
    const ended = this.#ended;
    this.#watchdog = this.#environment.after(STALLED_MS, () => {
      if (atWork > 0 && this.#ended === ended) this.#source.stalled(this.#schedule.atWork);
      this.#watch();
    });
  }

  get #ending(): boolean {
    return this.#failure !== undefined || this.#source.stopping;
  }

  /** Takes what there is room for, and begins what may begin. */
  #pump(): void {
    try {
      while (!this.#ending && !this.#schedule.full) {
        const record = this.#source.take();
        if (record === undefined) break;
        record.putOff();
        const bytes = (record.keyBytes?.length ?? 0) + (record.valueBytes?.length ?? 0);
        // It may wait for long behind another.
        if (this.#schedule.add(record, this.#laneOf(record), bytes)) record.detach();
      }
    } catch (error) {
      this.#fail(error);
    }
    while (!this.#ending && !this.#source.isFull) {
      const task = this.#schedule.begin();
      if (task === undefined) return;
      if (task.item.source.owned) void this.#handle(task);
      // Another member does it. Not acknowledged, it is in nobody's offset.
      else this.#schedule.finish(task);
    }
  }

  #laneOf({ source, keyBytes }: Received): string | undefined {
    const { order } = this.#policy;
    if (order === 'partition') return String(source.handle);
    return order === 'key' && keyBytes !== null ? `${source.handle}:${latin1.decode(keyBytes)}` : undefined;
  }

  async #handle(task: Task<Received>): Promise<void> {
    const record = task.item;
    const { source } = record;
    record.begin();
    let waitMs: number | undefined;
    const attempt = new Attempt(task.attempts, source);
    try {
      await this.#handler(record, attempt);
      // A handler that ends after its signal has fired may have given up.
      if (!source.isGone) record.ack();
    } catch (error) {
      waitMs = await this.#failed(task, error);
    }
    attempt.end();
    this.#ended++;
    if (waitMs === undefined) this.#schedule.finish(task);
    else this.#putOff(task, waitMs);
    if (this.#ending) this.#wake();
    else this.#pump();
  }

  /** Milliseconds until the record is tried again; undefined: it is not. */
  async #failed({ item: record, attempts }: Task<Received>, error: unknown): Promise<number | undefined> {
    // What is done with a record of another's partition is another's matter.
    if (record.source.isGone) return undefined;
    const { again, deadLetter, onFailure } = this.#policy;
    const waitMs = again(error, attempts);
    const outcome = waitMs !== undefined ? 'retry' : deadLetter !== undefined ? 'dead-letter' : onFailure;
    this.#source.failed(record, attempts, error, outcome);
    if (waitMs !== undefined) return waitMs;
    if (outcome === 'stop') this.#fail(new RecordFailedError(record, attempts, error));
    else {
      try {
        if (outcome === 'dead-letter') await this.#source.bury(record, attempts, error);
        record.ack();
      } catch (unburied) {
        this.#fail(unburied);
      }
    }
    return undefined;
  }

  #putOff(task: Task<Received>, waitMs: number): void {
    task.item.detach();
    this.#schedule.putOff(task);
    task.item.putOff();
    const timer = this.#environment.after(waitMs, () => {
      this.#timers.delete(task);
      this.#schedule.resume(task);
      this.#pump();
    });
    this.#timers.set(task, timer);
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }
}
