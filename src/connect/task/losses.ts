/** Hands a job's losses to its worker. A task waits for that before it moves past them, so a crash cannot hide one. */
import type { LastLoss } from '../../base/connect-losses.ts';
import { sentenceOf } from '../../base/errors.ts';
import { randomUuid } from '../../base/ids.ts';
import { ConnectorError, OutageError } from '../api/errors.ts';
import type { Loss } from '../api/loss.ts';
import { fingerprintOf } from '../config/fingerprint.ts';
import type { Attempt } from './attempt.ts';
import type { LossUpdate, Supervisor } from './job.ts';

const MAX_TEXT = 1_000;
/** Ignored records may be an everyday thing, so a task waits for their updates only when it has this many. */
const MAX_DEFERRED = 1_000;

export type LossText = Pick<Loss, 'place' | 'cause' | 'detail' | 'remedy' | 'warning'>;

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

/** Fills in the defaults. @throws ConnectorError */
export function amountOf({ kind, unit = 'record', count = 1 }: Loss) {
  const isKnown = ['skipped', 'lost', 'ignored'].includes(kind) && ['record', 'file', 'value', 'gap'].includes(unit);
  if (isKnown && Number.isSafeInteger(count) && count >= 0) return { kind, unit, count };
  throw new ConnectorError('The plugin reported a loss with a wrong `kind`, `unit` or `count`.');
}

/** Makes the texts short, and hides their secrets. */
export function described({ redact, progress, environment }: Attempt, text: LossText): Pick<LossUpdate, 'last' | 'warnings'> {
  const shown = (given: string) => redact(given).slice(0, MAX_TEXT).toWellFormed();
  const warning = text.warning && shown(text.warning);
  const { place, cause, remedy, detail = warning && progress.warningOf(warning) } = text;
  const last: LastLoss = {
    cause: shown(cause),
    detail: detail && shown(detail),
    place: typeof place === 'string' ? { source: shown(place) } : { topic: place.topic, partition: place.partition, offset: place.offset },
    remedy: shown(remedy),
    atMs: environment.wallMs(),
  };
  return { last, warnings: warning === undefined ? [] : [warning] };
}

/** Implements `Context.reportLoss` for a loss that belongs to no batch. */
export function reportEvent(attempt: Attempt, loss: Loss): void {
  const { job, progress, environment } = attempt;
  const amount = amountOf(loss);
  const id = fingerprintOf(loss.id ?? randomUuid(() => environment.uint32()));
  if (amount.kind === 'skipped') progress.skipped += amount.count;
  progress.losses.add({ ...amount, ...described(attempt, loss), id, scope: `events ${job.task?.number ?? 'connector'}` });
  progress.losses.start();
}
