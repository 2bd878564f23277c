/** Runs the resyncs of a source's stale tables, one at a time. docs/connect/resync.md is the manual. */
import {
  ConnectorError,
  InvariantError,
  isOutage,
  type ResyncNotice,
  type RunningResync,
  resyncCommand,
  type SourceContext,
  STALE_WARNING,
  type StaleOffset,
} from 'flotilla/connect';
import { assert } from '../../assert.ts';
import { formatNames } from '../../names.ts';
import type { SignalConfig } from '../incremental/keys.ts';
import type { SnapshotQueue } from '../incremental/queue.ts';
import { NO_KEY_FOR_RESYNC, NOT_CAPTURED, type SnapshotDatabase } from '../incremental/reader.ts';
import { type SignalAction, tablesMatching, unmatchedOf } from '../incremental/signals.ts';
import { applyCorrections, unfinishedSnapshot } from './corrections.ts';
import { findDeleteStyle, requireDistinctWriters } from './deletes.ts';
import { type OffsetChange, StaleTables } from './stale-tables.ts';
import { type SweepOutcome, sweepTopic } from './sweep.ts';
import { TrimmedTopics } from './trimmed-topics.ts';

export interface ResyncsOptions {
  readonly context: SourceContext<SignalConfig>;
  readonly database: Pick<SnapshotDatabase<unknown, unknown>, 'tables' | 'topicOf' | 'corrections'>;
  /** The queue of the incremental snapshots, which read a resync's tables. */
  readonly queue: SnapshotQueue;
  /** Ends the running scan, after its request has left the queue. */
  endScan(): void;
  /** Asks the change stream to call `advance` soon. */
  wake(): void;
}

/** What the resyncs add to the stream's next batch. */
export interface ResyncStep {
  readonly offsets: readonly OffsetChange[];
  readonly notice: ResyncNotice | undefined;
  onStored(): void;
}

/** Work that runs beside the stream: taking a mark, or a sweep. */
interface Job {
  readonly tables: readonly string[];
  readonly stop: AbortController;
  /** Starts the work. Undefined once a step has taken it, to call it when that step is stored. */
  start: (() => void) | undefined;
  /** Applies the work's result. Undefined until the work has ended. */
  finish?: (() => Promise<void> | void) | undefined;
}

/** How long after a failed resync the task stops. A migration that drops a table's key and adds another has this long for both steps. */
const STOP_DELAY_MS = 15_000;
/** The reason of a table whose existing copies are right, although a new one would lack rows. */
const TRIMMED = 'Its topic has lost records.';

/**
 * A resync takes a mark, has the incremental snapshots read its tables, and sweeps the topic. The mark and the sweep must see all that the
 * stream has produced before them, so each starts only when a step of its own is stored. The state changes only when the stream calls, and
 * is stored with the stream's position. After a crash, the snapshot continues at its cursor, and an unfinished sweep runs again.
 *
 * A stale table is resynced without a command, unless it was dropped. If that fails, its copies stay wrong, so the task stops.
 */
export class Resyncs implements Disposable {
  readonly #options: ResyncsOptions;
  readonly #state: StaleTables;
  readonly #trimmed: TrimmedTopics;
  /** The reason of a {@link markAll} that has not been applied yet. */
  #allReason: string | undefined;
  #job: Job | undefined;
  /** The tables that have gone stale since the latest mark was asked for. */
  readonly #markedMeanwhile = new Set<string>();
  /** The dropped tables whose topics have been looked for. */
  readonly #checkedDrops = new Set<string>();
  #notice: ResyncNotice | undefined;
  #deleted = 0;
  /** False if no stale table was due at the last search, and none has changed since. It saves a search for each batch. */
  #isSearchDue = true;
  /** Counts the failed resyncs, so that only the timer of the latest one sets `#isStopDue`. */
  #failures = 0;
  #isStopDue = false;
  #hasCorrected = false;
  /** The offsets for the next step, besides those of `#state`. */
  readonly #unstored: OffsetChange[] = [];
  /** The topics after the transforms, by the topics before them. */
  readonly #routed = new Map<string, string>();

  constructor(options: ResyncsOptions) {
    const { context, queue } = options;
    this.#options = options;
    this.#state = new StaleTables(context, context.config['topic.prefix']);
    this.#trimmed = new TrimmedTopics(context, options.database, options.wake);
    // A user may have removed the resync's offset, and left its snapshot in the queue.
    for (const { id, isResync } of queue.state.requests) if (isResync && id !== this.#state.running?.id) queue.cancel(id);
    // A user restarts the task after removing the cause of a failure.
    this.#state.retryFailed();
    this.#report();
    this.#warnOfStale();
  }

  mark(table: string, reason: string, isDropped: boolean): void {
    const { context } = this.#options;
    if (!this.#state.all.has(table)) context.log.warn('debezium.table-stale', { table, reason });
    this.#state.mark(table, reason, this.#nowMs(), isDropped);
    // The drop may be what has failed the resync of the other tables in its topic.
    if (isDropped) this.#state.retryFailed();
    this.#checkedDrops.delete(table);
    this.#markedMeanwhile.add(table);
    this.#abandonIfAmong([table]);
  }

  isStale(table: string): boolean {
    return this.#state.all.has(table);
  }

  repair(table: string, reason: string): void {
    const stale = this.#state.all.get(table);
    const isInResync = (this.#state.running?.tables ?? this.#job?.tables ?? []).includes(table);
    if (stale?.reason === reason && stale.requestedBy === undefined && !isInResync) this.#state.complete([table], 0, 0);
  }

  markAll(reason: string): void {
    this.#allReason = reason;
  }

  /** Applies the source's corrections, and {@link markAll}. Call it before new signals are obeyed. */
  async prepare(): Promise<void> {
    const { context, database } = this.#options;
    if (!this.#hasCorrected) {
      const corrections = [...(database.corrections ?? []), unfinishedSnapshot(context, () => database.tables())];
      const offsets = await applyCorrections(context, corrections, (table, cause) => this.mark(table, cause, false));
      this.#unstored.push(...offsets);
      this.#hasCorrected = true;
    }
    const reason = this.#allReason;
    if (reason === undefined) return;
    this.#allReason = undefined;
    for (const table of await database.tables()) this.mark(table, reason, false);
  }

  async obey(id: string, { type, tables: given }: Extract<SignalAction, { type: 'resync' | 'accept' }>): Promise<void> {
    const stale = [...this.#state.all.keys()];
    const known = given === 'stale' ? stale : [...new Set([...(await this.#options.database.tables()), ...stale])];
    const reason = typeof given === 'string' ? undefined : unmatchedOf(given, known);
    if (reason !== undefined) return this.#state.addCommand({ id, reason });
    const tables = typeof given === 'string' ? known : [...new Set(given.flatMap((each) => tablesMatching(each, known)))];
    const accepted = tables.filter((table) => this.#state.all.has(table));
    if (type === 'resync') this.#state.request(id, tables, this.#nowMs());
    else this.#state.accept(id, accepted);
    // A command may be the only sign that rows have changed without events, so a resync that has already read some starts again.
    this.#abandonIfAmong(type === 'resync' ? tables : accepted);
  }

  /**
   * Moves the resyncs on. Call it after the incremental snapshots have read, and only while they may.
   * @throws ConnectorError if a stale table cannot be repaired, once the others are
   */
  async advance(): Promise<void> {
    await this.#markTrimmed();
    const job = this.#job;
    if (job?.finish !== undefined) {
      this.#job = undefined;
      await job.finish();
    }
    if (this.#job === undefined && this.#state.running !== undefined) this.#continue(this.#state.running);
    if (this.#job === undefined && this.#state.running === undefined) await this.#beginNext();
  }

  /** Returns what to add to the next batch, or undefined if there is nothing. */
  takeStep(): ResyncStep | undefined {
    const offsets = [...this.#state.takeChanges(), ...this.#unstored.splice(0)];
    const notice = this.#notice;
    const start = this.#job?.start;
    this.#report();
    if (offsets.length > 0) this.#warnOfStale();
    if (offsets.length === 0 && start === undefined) return undefined;
    this.#notice = undefined;
    if (this.#job !== undefined) this.#job.start = undefined;
    return { offsets, notice, onStored: () => start?.() };
  }

  [Symbol.dispose](): void {
    this.#job?.stop.abort();
  }

  get #support() {
    const { resyncs } = this.#options.context;
    assert(resyncs !== undefined, 'A preview takes no signals and stores no batch, so it runs no resync.');
    return resyncs;
  }

  #nowMs(): number {
    return Math.floor(this.#options.context.clock.wallMs());
  }

  async #markTrimmed(): Promise<void> {
    const trimmed = await this.#trimmed.poll(this.#support);
    if (trimmed === undefined) return;
    for (const table of trimmed.tables) this.mark(table, this.#state.all.get(table)?.reason ?? TRIMMED, false);
    this.#unstored.push(...trimmed.offsets);
  }

  /** Gives up the resync that is under way if it has one of these tables. Its tables that are still stale begin again. */
  #abandonIfAmong(tables: readonly string[]): void {
    this.#isSearchDue = true;
    const own = this.#state.running?.tables ?? this.#job?.tables ?? [];
    if (own.some((table) => tables.includes(table))) this.#endResync();
  }

  #endResync(): void {
    const { running } = this.#state;
    if (running !== undefined && this.#options.queue.cancel(running.id)) this.#options.endScan();
    this.#job?.stop.abort();
    this.#job = undefined;
    this.#state.running = undefined;
    this.#deleted = 0;
    this.#isSearchDue = true;
  }

  #fail(tables: readonly string[], cause: string): void {
    const { context, wake } = this.#options;
    const failure = `The resync of ${formatNames(tables)} has failed. ${cause}`;
    context.log.warn('debezium.resync-failed', { failure });
    this.#state.fail(tables, failure);
    // The topic of a table without a key is not compacted, so a new reader sees by itself that it has lost rows.
    const trimmed = tables.filter((table) => this.#state.all.get(table)?.reason === TRIMMED);
    if (cause === NO_KEY_FOR_RESYNC) this.#state.complete(trimmed, 0, 0);
    this.#endResync();
    const number = ++this.#failures;
    this.#isStopDue = false;
    const onDue = () => {
      this.#isStopDue = number === this.#failures;
      wake();
    };
    // The sleep fails only when the task has ended.
    context.sleep(STOP_DELAY_MS).then(onDue, () => {});
  }

  /** Starts the first resync that is due, or looks for a dropped table's topic. With neither to do, it stops the task after a failure. */
  async #beginNext(): Promise<void> {
    for (const [table, stale] of this.#isSearchDue ? this.#state.all : []) {
      // An outbox has no copies to repair, and a snapshot would send its events a second time.
      if (stale.requestedBy === undefined && (await this.#isOutbox(table))) this.#state.complete([table], 0, 0);
      else if (isDue(stale)) return this.#beginResync(table);
      else if (stale.isDropped && !this.#checkedDrops.has(table)) return this.#checkDropped(table);
    }
    this.#isSearchDue = false;
    if (this.#isStopDue) this.#stopIfFailed();
  }

  #beginResync(table: string): void {
    this.#markedMeanwhile.clear();
    this.#run(
      [table],
      () => this.#takeMark(table),
      (mark) => this.#beginSnapshot(table, mark),
    );
  }

  /** Ends the staleness of a dropped table that has no topic and so no copies, such as the old table of a migration tool's swap. */
  #checkDropped(table: string): void {
    const sourceTopic = this.#options.database.topicOf(table);
    this.#checkedDrops.add(table);
    this.#run(
      [table],
      () => this.#support.review([sourceTopic]),
      (starts) => {
        if (starts.get(sourceTopic)?.topicId === '') this.#state.complete([table], 0, 0);
      },
    );
  }

  async #isOutbox(table: string): Promise<boolean> {
    if (!this.#support.makesEvents) return false;
    const { isEvent } = await this.#support.probe({ topic: this.#options.database.topicOf(table), value: null });
    return isEvent;
  }

  /** @throws ConnectorError if the resync of a stale table has failed, unless that table is gone or the user has left it out */
  #stopIfFailed(): void {
    const { name } = this.#options.context;
    this.#isStopDue = false;
    for (const [table, { reason, failure, isDropped }] of this.#state.all) {
      if (failure === undefined || isDropped || failure.endsWith(NOT_CAPTURED)) continue;
      const retry = `Once that is fixed, run \`${resyncCommand(name, [table])}\`.`;
      const accept = `To continue with the copies as they are, run \`${resyncCommand(name, [table], '--accept')}\`.`;
      throw new ConnectorError(`The copies of ${table} are stale. ${reason} ${failure} ${retry} ${accept}`);
    }
  }

  async #takeMark(table: string): Promise<Pick<RunningResync, 'topic' | 'mark'>> {
    const { context, database } = this.#options;
    const sourceTopic = database.topicOf(table);
    const marked = await this.#support.mark(sourceTopic);
    // The sweep checks this too, but only after the whole table has been read.
    const style = await findDeleteStyle(this.#support, context.config, sourceTopic);
    if (style !== undefined) requireDistinctWriters(style, context.config['topic.prefix'], await this.#support.otherSources(marked.topic));
    return marked;
  }

  /** Queues the snapshot of a table and of all that share its topic. They are listed after the mark, so none with older rows is missed. */
  async #beginSnapshot(table: string, { topic, mark }: Pick<RunningResync, 'topic' | 'mark'>): Promise<void> {
    const { context, database, queue } = this.#options;
    const captured = await database.tables();
    const dropped = [...this.#state.all].flatMap(([name, { isDropped }]) => (isDropped ? name : []));
    const tables: string[] = [];
    for (const name of new Set([...captured, ...dropped])) if ((await this.#routeOf(name)) === topic) tables.push(name);
    // A table that has only left the include list still has its rows, so its copies must not be emptied.
    if (!tables.includes(table)) return this.#fail([table], NOT_CAPTURED);
    // Records from before such a table went stale may lie behind the mark, so a new mark is needed.
    if (tables.some((name) => this.#markedMeanwhile.has(name))) return;
    const id = `resync-${Buffer.from((await context.codecs()).randomBytes(8)).toString('hex')}`;
    const left = tables.filter((name) => captured.includes(name));
    const request = { id, tables: left.length, completed: 0, rows: 0, left, conditions: [], isResync: true };
    if (!queue.add(request)) return this.#fail(tables, 'Too many tables are waiting for a snapshot.');
    this.#state.running = { id, tables, topic, mark };
    context.log.info('debezium.resync-started', { id, table, topic });
    // The snapshots start their next scan when the stream calls again.
    this.#options.wake();
  }

  async #routeOf(table: string): Promise<string> {
    const sourceTopic = this.#options.database.topicOf(table);
    const topic = this.#routed.get(sourceTopic) ?? (await this.#support.probe({ topic: sourceTopic, value: null })).record.topic;
    this.#routed.set(sourceTopic, topic);
    return topic;
  }

  /** Starts the sweep if the snapshot has ended. */
  #continue(running: RunningResync): void {
    const { requests, ended } = this.#options.queue.state;
    if (requests.some(({ id }) => id === running.id)) return;
    const snapshot = ended.find(({ id }) => id === running.id);
    if (running.rows !== undefined) this.#sweep(running);
    // The snapshot is missing if a user has removed the offset of the queue.
    else if (snapshot === undefined) this.#endResync();
    else if (snapshot.completed < snapshot.tables) this.#fail(running.tables, snapshot.reason ?? 'Its snapshot was stopped.');
    else this.#sweep({ ...running, rows: snapshot.rows });
  }

  #sweep(resync: RunningResync): void {
    const { context, database } = this.#options;
    this.#state.running = resync;
    const sourceTopics = resync.tables.map((table) => database.topicOf(table));
    const onProgress = (deleted: number) => {
      if (this.#state.running !== resync) return;
      this.#deleted = deleted;
      this.#report();
    };
    const work = async (signal: AbortSignal): Promise<SweepOutcome> => {
      // The transforms or the captured tables may have been changed since the mark.
      if (!(await this.#hasSameRoutes(resync))) return 'outdated';
      return sweepTopic({ context, support: this.#support, resync, sourceTopics, onProgress, signal });
    };
    this.#run(resync.tables, work, (outcome) => {
      this.#endResync();
      if (outcome === 'outdated') return;
      this.#notice = outcome.notice;
      this.#state.complete(resync.tables, resync.rows ?? 0, outcome.deleted);
      context.log.info('debezium.resync-completed', { id: resync.id, rows: resync.rows, deleted: outcome.deleted });
    });
  }

  async #hasSameRoutes({ tables, topic }: RunningResync): Promise<boolean> {
    for (const table of tables) if ((await this.#routeOf(table)) !== topic) return false;
    return true;
  }

  /** Runs work beside the stream, once the next step is stored. A later {@link advance} passes its result to `finish`. */
  #run<Result>(
    tables: readonly string[],
    work: (signal: AbortSignal) => Promise<Result>,
    finish: (result: Result) => Promise<void> | void,
  ) {
    const stop = new AbortController();
    const run = async () => {
      if (stop.signal.aborted) return;
      try {
        const result = await work(stop.signal);
        job.finish = () => finish(result);
      } catch (error) {
        job.finish = () => this.#fail(tables, refusalOf(error));
      }
      if (!stop.signal.aborted) this.#options.wake();
    };
    const job: Job = { tables, stop, start: () => void run() };
    this.#job = job;
  }

  /** Names the stale tables that wait for an operator among the task's warnings, for clients that read only those. */
  #warnOfStale(): void {
    const { name, warn } = this.#options.context;
    const waiting = [...this.#state.all].filter(([, stale]) => !isDue(stale));
    const tables = waiting.map(([table]) => table);
    const cause = waiting.length === 1 ? ` ${waiting[0]?.[1].reason}` : '';
    const advice = `To take a new snapshot and delete the rows that are gone, run \`${resyncCommand(name, [], '--stale')}\`.`;
    warn(STALE_WARNING, tables.length === 0 ? undefined : `The copies of ${formatNames(tables)} are stale.${cause} ${advice}`);
  }

  #report(): void {
    const { context, queue } = this.#options;
    const { running } = this.#state;
    if (running === undefined) {
      context.resyncs?.report(undefined);
      return;
    }
    const { id, tables } = running;
    const rows = running.rows ?? queue.state.requests.find((request) => request.id === id)?.rows ?? 0;
    const phase = running.rows === undefined ? 'snapshot' : 'sweep';
    context.resyncs?.report({ id, table: tables[0] ?? '', tables: tables.length, phase, rows, deleted: this.#deleted });
  }
}

/** Whether a stale table's resync may begin. That of a dropped table empties its copies, so it needs a command. */
function isDue({ requestedBy, failure, isDropped }: StaleOffset): boolean {
  return requestedBy !== undefined || (failure === undefined && !isDropped);
}

/** Returns the message of an error that fails only the resync. Any other error is thrown, so that the task waits it out or fails. */
function refusalOf(error: unknown): string {
  const isDenied = /_AUTHORIZATION_FAILED$/.test(String((error as { readonly code?: unknown }).code));
  if (isOutage(error) || error instanceof InvariantError || !(error instanceof ConnectorError || isDenied)) throw error;
  return (error as Error).message;
}
