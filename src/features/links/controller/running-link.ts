/** Runs one link on the active controller. */

import { abortable } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import type { LinkImage } from '../../../metadata/links.ts';
import { fetchSourceMetadata } from '../mirrors/puller.ts';
import type { LinkSource } from '../mirrors/source.ts';
import type { LinkContext } from './context.ts';
import { CutKeeper } from './cuts/keeper.ts';
import { finding, rankFindings } from './findings.ts';
import type { LinkSync, SyncRound } from './sync.ts';

/** A sync (a periodic job that copies topics, ACLs, offsets and so on) that has failed is tried again within this time. */
const RETRY_MS = 5_000;
/** How long an error must last before health reports it. An election in either cluster is over by then. */
const LASTING_MS = 15_000;

/** What the caller chooses for one run of a link's copy job: its purpose, the topics that it is limited to, and its signal. */
export type RoundOptions = Pick<SyncRound, 'purpose' | 'only' | 'signal'>;

/**
 * Holds a link's connection to its source, and periodically runs its syncs, which are the jobs that copy topics, ACLs, offsets and so on.
 * It keeps the problems that each sync last found. Runs of one sync never overlap. The link's definition is fixed: LinkSupervisor replaces
 * this object when the link changes.
 */
export class RunningLink {
  readonly link: LinkImage;
  readonly cuts: CutKeeper;
  readonly #context: LinkContext;
  #syncs: readonly LinkSync[] = [];
  readonly #tasks: PeriodicTask[] = [];
  /** Resolves when the last call of {@link suspended} has ended. */
  #lastSuspension: Promise<unknown> = Promise.resolve();
  readonly #findings = new Map<LinkSync, readonly LinkFinding[]>();
  readonly #failed = new Set<LinkSync>();
  /** For each sync (periodic copy job) whose recent runs have all found an error: when the first and the last of those runs ended. */
  readonly #errorPeriods = new Map<LinkSync, { readonly firstMs: number; readonly lastMs: number }>();
  /** For each sync (periodic copy job), a promise that resolves when its last queued run has ended. */
  readonly #lastRounds = new Map<LinkSync, Promise<unknown>>();
  #source: Promise<LinkSource> | undefined;
  #isStopped = false;

  constructor(context: LinkContext, link: LinkImage) {
    this.#context = context;
    this.link = link;
    this.cuts = new CutKeeper(context, link);
  }

  get findings(): LinkFinding[] {
    return rankFindings([...this.#findings.values()].flat());
  }

  /** The errors of the syncs that have been failing for at least {@link LASTING_MS}. */
  get lastingErrors(): LinkFinding[] {
    const lasting = [...this.#errorPeriods].filter(([, { firstMs, lastMs }]) => lastMs - firstMs >= LASTING_MS);
    return rankFindings(lasting.flatMap(([sync]) => this.#errorsOf(sync)));
  }

  /** Starts to run the syncs periodically, together with the one that keeps the link's cut. */
  start(syncs: readonly LinkSync[]): void {
    this.#syncs = [...syncs, this.cuts];
    this.#startTasks();
  }

  /** Runs `work` while no sync runs periodically. Rounds that are in progress are aborted, since they may wait for a lost source. */
  suspended<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastSuspension.then(async () => {
      await Promise.all(this.#tasks.splice(0).map((task) => task.stop()));
      try {
        return await work();
      } finally {
        if (!this.#isStopped) this.#startTasks();
      }
    });
    this.#lastSuspension = Promise.allSettled([result]);
    return result;
  }

  #startTasks(): void {
    const settings = linkSettingsOf(this.link);
    for (const sync of settings.isPaused ? [] : this.#syncs) {
      if (sync.intervalMs(settings, this.link) === undefined) continue;
      const intervalMs = () => sync.intervalMs(settings, this.link) ?? 0;
      const task: PeriodicTask = new PeriodicTask(
        this.#context.broker.environment,
        () => (this.#failed.has(sync) ? Math.min(intervalMs(), RETRY_MS) : intervalMs()),
        () => this.#runRegularly(sync, task.signal),
      );
      this.#tasks.push(task);
      task.start(0);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#tasks.map((task) => task.stop()));
    await this.#source?.then(
      (source) => source.close(),
      () => {},
    );
  }

  /**
   * Prepares one run of a copy job: connects to the source if needed, and fetches its metadata.
   * @throws INVALID_CONFIG, LINK_SOURCE_FAILED, NOT_CONTROLLER.
   */
  async round(options: RoundOptions): Promise<SyncRound> {
    const { link } = this;
    const settings = linkSettingsOf(link);
    if (this.#isStopped) throw new FlotillaError('NOT_CONTROLLER', `The link ${link.name} or the controller has just changed. Try again.`);
    this.#source ??= this.#context.openSource(link.name, settings.connection).catch((error: unknown) => {
      this.#source = undefined;
      throw error;
    });
    const source = await this.#source;
    return {
      ...options,
      context: this.#context,
      link,
      settings,
      source,
      cuts: this.cuts,
      metadata: await fetchSourceMetadata(source, link, options.signal),
    };
  }

  /**
   * Runs a sync (a copy job) once, and resolves with the problems that it found. It waits for the sync's earlier runs, so that an older run
   * never overwrites newer work. A disabled sync finds no problems.
   */
  run(sync: LinkSync, options: RoundOptions): Promise<readonly LinkFinding[]> {
    if (sync.intervalMs(linkSettingsOf(this.link), this.link) === undefined) return Promise.resolve([]);
    const before = this.#lastRounds.get(sync) ?? Promise.resolve();
    const result = abortable(before, options.signal).then(async () => sync.run(await this.round(options)));
    this.#lastRounds.set(
      sync,
      Promise.allSettled([before, result]).then(() => {}),
    );
    return result;
  }

  async #runRegularly(sync: LinkSync, signal: AbortSignal): Promise<void> {
    const { broker } = this.#context;
    try {
      this.#findings.set(sync, await this.run(sync, { purpose: 'regular', signal }));
      this.#failed.delete(sync);
    } catch (error) {
      if (signal.aborted) return;
      const { code, message, retriable } = failureOf(broker, error);
      if (!this.#failed.has(sync)) broker.log.warn('link.sync-failed', { link: this.link.name, what: sync.name, error: message });
      // Report a retriable error, such as an election in this cluster, only if the previous round failed too.
      if (!retriable || this.#failed.has(sync)) this.#findings.set(sync, [this.#failure(sync, code, message)]);
      this.#failed.add(sync);
    }
    const lastMs = broker.environment.monotonicMs();
    if (this.#errorsOf(sync).length === 0) this.#errorPeriods.delete(sync);
    else this.#errorPeriods.set(sync, { firstMs: this.#errorPeriods.get(sync)?.firstMs ?? lastMs, lastMs });
  }

  #errorsOf(sync: LinkSync): LinkFinding[] {
    return (this.#findings.get(sync) ?? []).filter(({ severity }) => severity === 'error');
  }

  #failure(sync: LinkSync, code: string, message: string): LinkFinding {
    if (code !== 'LINK_SOURCE_FAILED') return finding('error', 'sync-failed', `The link cannot copy ${sync.name}. ${message}`);
    if (!this.link.isSwitched) return finding('error', 'source-failed', message);
    return finding('info', 'source-gone', `${message} If the source is gone for good, run flotilla link delete ${this.link.name}.`);
  }
}
