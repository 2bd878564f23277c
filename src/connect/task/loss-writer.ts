/** Hands a job's losses to its worker. A task waits for that before it moves past them, so a crash cannot hide one. */
import { sentenceOf } from '../../base/errors.ts';
import { OutageError } from '../api/errors.ts';
import type { LossUpdate, Supervisor } from './job.ts';

/** Ignored records may be an everyday thing, so a task waits for their updates only when it has this many. */
const MAX_DEFERRED = 1_000;

export class LossWriter {
  readonly #supervisor: Pick<Supervisor, 'countLosses'>;
  readonly #unwritten: LossUpdate[] = [];
  #writing: Promise<void> | undefined;

  constructor(supervisor: Pick<Supervisor, 'countLosses'>) {
    this.#supervisor = supervisor;
  }

  /** Whether the task must call {@link flush} before it stores an offset. */
  get isDue(): boolean {
    return this.#unwritten.length >= MAX_DEFERRED || this.#unwritten.some((each) => each.kind !== 'ignored' && !('total' in each));
  }

  add(update: LossUpdate): void {
    this.#unwritten.push(update);
  }

  /** Begins to write, unless a write is under way. What fails stays for the next one. */
  start(): void {
    if (this.#writing === undefined && this.#unwritten.length > 0) this.flush().catch(() => {});
  }

  /** Resolves once all updates so far are stored. @throws OutageError */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.#unwritten.length === 0) return;
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined;
    });
    await this.#writing;
  }

  async #write(): Promise<void> {
    const updates = [...this.#unwritten];
    await this.#supervisor.countLosses(updates).catch((error: unknown) => {
      throw new OutageError(`The worker cannot store the count of what was left out: ${sentenceOf(error)}`);
    });
    this.#unwritten.splice(0, updates.length);
  }
}
