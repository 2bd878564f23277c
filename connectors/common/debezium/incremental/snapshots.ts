/**
 * Incremental snapshots, for any database with a log of changes. The connector's change stream reports each change to {@link
 * IncrementalSnapshots}, and calls its `advance` before each batch. docs/connect/incremental-snapshots.md is the manual.
 */
import { ConnectorError, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { Resyncs } from '../resync/resyncs.ts';
import { SignalChannels } from './channels.ts';
import { chunkSizeOf, type SignalConfig } from './keys.ts';
import { parseStoredSnapshots, partitionOf, progressOf, SnapshotQueue, type StoredSnapshots } from './queue.ts';
import { NO_KEY, NO_KEY_FOR_RESYNC, NOT_CAPTURED, type SnapshotDatabase } from './reader.ts';
import { Scan } from './scan.ts';
import { parseSignalRow, type ReceivedSignal, type SignalAction, tablesMatching, unmatchedOf } from './signals.ts';

/** The records and offsets that the incremental snapshots add to the stream's next batch. See {@link withStep}. */
export type SnapshotStep = Required<Pick<SourceBatch, 'records' | 'otherOffsets' | 'takenSignal' | 'resynced'>> & { onStored(): void };

/**
 * Adds the incremental snapshots' records and offsets to a batch of the change stream, so that they are stored with the stream's position.
 */
export function withStep(batch: SourceBatch, step: SnapshotStep | undefined): SourceBatch {
  if (step === undefined) return batch;
  return {
    ...batch,
    records: [...batch.records, ...step.records],
    otherOffsets: [...(batch.otherOffsets ?? []), ...(step.otherOffsets ?? [])],
    takenSignal: step.takenSignal,
    resynced: step.resynced,
    onStored() {
      step.onStored();
      return batch.onStored?.();
    },
  };
}

/** A wait that lasts this long becomes a warning. */
const LONG_WAIT_MS = 60_000;

/**
 * Obeys signals, and scans the requested tables one at a time. The result of {@link advance} has the queue's changes, and must be stored
 * together with the stream's position. A scan exists only for the first queued table, and not while paused. The status shows the state
 * that has been stored (`#stored`), which may lag behind the queue.
 */
export class IncrementalSnapshots<Value, Change> implements Disposable {
  /** The stream sets this to a function that makes it call `advance` soon, also if no change arrives. */
  wake: () => void = () => {};
  readonly #context: SourceContext<SignalConfig>;
  readonly #database: SnapshotDatabase<Value, Change>;
  readonly #partition: Struct;
  readonly #queue: SnapshotQueue;
  readonly #channels: SignalChannels;
  readonly #received: ReceivedSignal[] = [];
  readonly #resyncs: Resyncs;
  #hasAdvanced = false;
  #stored: StoredSnapshots;
  /** The state that the last step has carried. */
  #taken: StoredSnapshots;
  #scan: Scan<Value, Change> | undefined;
  #wait: { readonly reason: string; readonly sinceMs: number } | undefined;

  constructor(context: SourceContext<SignalConfig>, database: SnapshotDatabase<Value, Change>) {
    const server = context.config['topic.prefix'];
    this.#context = context;
    this.#database = database;
    this.#partition = partitionOf(server);
    const offset = context.offset(this.#partition);
    const stored = offset && parseStoredSnapshots(offset);
    if (offset !== undefined && stored === undefined)
      throw new ConnectorError(
        `The offset of ${JSON.stringify(this.#partition)} has an unknown form. Upgrade this worker, or remove that offset.`,
      );
    this.#queue = new SnapshotQueue(stored);
    this.#stored = this.#queue.state;
    this.#resyncs = new Resyncs({ context, database, queue: this.#queue, endScan: () => this.#endScan(), wake: () => this.wake() });
    this.#taken = this.#stored;
    this.#channels = new SignalChannels(context, stored?.signalTopic, () => this.wake());
    // Clear this warning, which an earlier attempt of the task may have set.
    context.warn('snapshot waits', undefined);
    this.#report();
  }

  /** The name of the table that is being read, if any. The stream needs to report only this table's changes to {@link see}. */
  get table(): string | undefined {
    return this.#scan?.request.name;
  }

  /**
   * The first table in the queue, even while snapshots are paused. It may be partly read, so the stream must watch for updates of its key:
   * such an update can move an unread row into the key range that has already been read.
   */
  get begun(): { readonly name: string | undefined; readonly surrogateKey: string | undefined } {
    const [first] = this.#queue.state.requests;
    return { name: first?.left[0], surrogateKey: first?.surrogateKey };
  }

  /** Call it for each change of a row of {@link table}, once its records are made. */
  see(change: Change): void {
    this.#scan?.see(change);
  }

  /**
   * Discards the current chunk if it is from `table`, so that it is read again. Call this when a table is truncated or may have been
   * altered.
   */
  spoil(table: string): void {
    if (table === this.table) this.#scan?.spoil();
  }

  /**
   * Marks a captured table as stale, because its rows may have changed without change events. Health is degraded until a resync has ended,
   * and a resync that is under way starts again. Call {@link advance} before you yield a position behind the cause, and store its step in
   * that batch.
   * @param table the table's name, as `SnapshotDatabase.tables` has it
   * @param reason a fixed sentence such as `It was truncated.` Anyone who may describe the connector sees it, so quote no data.
   */
  markStale(table: string, reason: string): void {
    this.#resyncs.mark(table, reason, false);
  }

  /**
   * Marks all captured tables as stale, as {@link markStale} does, such as after a lost position. Also call {@link markDropped} for each
   * table that you knew and that no longer exists.
   */
  markAllStale(reason: string): void {
    this.#resyncs.markAll(reason);
  }

  /**
   * Marks a captured table as stale because it was dropped, or renamed to another name. Its resync would empty its copies, so it
   * waits for a command. Call {@link markStale} if a table gets the name again.
   */
  markDropped(table: string, reason = 'It was dropped.'): void {
    this.#resyncs.mark(table, reason, true);
  }

  isStale(table: string): boolean {
    return this.#resyncs.isStale(table);
  }

  /**
   * Ends a table's staleness if `reason` is its last cause and no resync of it is under way. Use it for a cause that needs no sweep, once a
   * snapshot has made up for it.
   */
  markRepaired(table: string, reason: string): void {
    this.#resyncs.repair(table, reason);
  }

  /** Call it with each new row of the signal table. */
  signal(row: readonly unknown[]): void {
    this.#received.push(parseSignalRow(row));
  }

  /**
   * Obeys new signals, and returns what to add to the next batch, or undefined if there is nothing. If `mayRead` is false, no chunk is
   * read.
   */
  async advance(mayRead = true): Promise<SnapshotStep | undefined> {
    if (!this.#hasAdvanced) await this.#checkBegun();
    await this.#resyncs.prepare();
    let takenSignal: string | undefined;
    for (const delivery of [{ signals: this.#received.splice(0) }, ...this.#channels.take()]) {
      for (const signal of delivery.signals) await this.#obey(signal);
      if (delivery.signalTopic !== undefined) this.#queue.moveSignalTopic(delivery.signalTopic);
      takenSignal ??= delivery.takenSignal;
    }
    const records = mayRead ? await this.#read() : [];
    if (mayRead) await this.#resyncs.advance();
    this.#showWait();
    const offset = this.#queue.state;
    const resync = this.#resyncs.takeStep();
    const hasChanged = offset !== this.#taken;
    if (!hasChanged && takenSignal === undefined && resync === undefined) return undefined;
    this.#taken = offset;
    const onStored = () => {
      this.#stored = offset;
      this.#report();
      resync?.onStored();
    };
    const ofQueue = hasChanged ? [{ partition: this.#partition, offset: offset as Struct }] : [];
    return { records, otherOffsets: [...ofQueue, ...(resync?.offsets ?? [])], takenSignal, resynced: resync?.notice, onStored };
  }

  [Symbol.dispose](): void {
    this.#endScan();
    this.#resyncs[Symbol.dispose]();
  }

  /**
   * Fails the snapshot of a partly read table if the connector no longer captures that table. Changes to the rows that were already read
   * would never arrive.
   */
  async #checkBegun(): Promise<void> {
    const { first } = this.#queue;
    this.#hasAdvanced = true;
    if (first?.place !== undefined && !(await this.#database.tables()).includes(first.name)) this.#giveUp(first.name, NOT_CAPTURED);
  }

  #giveUp(table: string, failure: string): void {
    // A resync reports the failure itself. The usual advice for a table without a key is of no use to it.
    if (this.#queue.first?.isResync) {
      this.#queue.giveUp(failure === NO_KEY ? NO_KEY_FOR_RESYNC : failure, true);
      return;
    }
    const reason = `The incremental snapshot of ${table} has failed. ${failure}`;
    this.#context.warn(`snapshot ${table}`, reason);
    this.#queue.giveUp(reason);
  }

  async #read(): Promise<SnapshotStep['records']> {
    const { config, log, warn } = this.#context;
    if (this.#scan === undefined) {
      const next = this.#queue.first;
      if (next === undefined || this.#queue.state.isPaused) return [];
      const chunkSize = chunkSizeOf(config, next);
      this.#scan = new Scan({ context: this.#context, database: this.#database, chunkSize, wake: () => this.wake() }, next, next.place);
    }
    const table = this.#scan.request.name;
    let result = await this.#scan.poll();
    if (result === undefined) return [];
    // A row without a key would stay in the topic beside its older records, which no sweep can delete.
    const isKeyless = this.#scan.request.isResync && 'records' in result && result.records.some(({ key }) => (key ?? null) === null);
    if (isKeyless) result = { failure: NO_KEY };
    if ('failure' in result) this.#giveUp(table, result.failure);
    else {
      this.#queue.advance(result.records.length, result.next);
      if (result.next !== undefined) return result.records;
      warn(`snapshot ${table}`, undefined);
      log.info('debezium.snapshot-completed', { table });
    }
    this.#endScan();
    // This begins the next table.
    await this.#read();
    return 'failure' in result ? [] : result.records;
  }

  async #obey(signal: ReceivedSignal): Promise<void> {
    const { id, action } = signal;
    if (action.type === 'none') return;
    this.#context.log.info('debezium.signal-received', {
      id,
      type: action.type,
      message: action.type === 'log' ? action.message : undefined,
    });
    // Clear the warning about the previous signal from the command line. Its sender has seen the warning, and the new signal usually
    // corrects the mistake.
    if (signal.isCommand) this.#context.warn(warningOf(signal), undefined);
    if (action.type === 'execute') await this.#execute(signal, action);
    else if (action.type === 'stop') await this.#stop(signal, action.tables);
    else if (action.type === 'resync' || action.type === 'accept') await this.#resyncs.obey(id, action);
    else if (action.type === 'refuse') this.#refuse(signal, action.reason);
    else if (action.type !== 'log') this.#queue.pause(action.type === 'pause');
    if (this.#queue.state.isPaused) this.#endScan();
  }

  async #execute(signal: ReceivedSignal, { tables, conditions, surrogateKey }: Extract<SignalAction, { type: 'execute' }>): Promise<void> {
    const captured = await this.#database.tables();
    const left = [...new Set(tables.flatMap((given) => tablesMatching(given, captured)))];
    const reason = unmatchedOf(tables, captured);
    if (reason !== undefined && left.length === 0) return this.#refuse(signal, reason);
    const idle = conditions.find((condition) => tablesMatching(condition.tables, left).length === 0);
    if (idle !== undefined) return this.#refuse(signal, `Its condition for ${idle.tables} matches none of its tables.`);
    if (!this.#queue.add({ id: signal.id, tables: left.length, completed: 0, rows: 0, reason, left, conditions, surrogateKey }))
      return this.#refuse(signal, 'Too many tables are waiting for a snapshot. Send it again later, or name fewer.');
    if (reason !== undefined) this.#context.warn(warningOf(signal), `The signal ${signal.id} is followed only in part. ${reason}`);
  }

  async #stop(signal: ReceivedSignal, tables: readonly string[]): Promise<void> {
    const queued = this.#queue.state.requests.flatMap(({ left }) => left);
    const stopped = new Set(tables.length === 0 ? queued : tables.flatMap((given) => tablesMatching(given, queued)));
    if (this.#queue.remove((table) => stopped.has(table))) this.#endScan();
    const reason = tables.length === 0 ? undefined : unmatchedOf(tables, [...queued, ...(await this.#database.tables())]);
    if (reason !== undefined) this.#context.warn(warningOf(signal), `The signal ${signal.id} is followed only in part. ${reason}`);
  }

  #refuse(signal: ReceivedSignal, reason: string): void {
    this.#context.warn(warningOf(signal), `The signal ${signal.id} is refused. ${reason}`);
    this.#queue.refuse(signal.id, reason);
  }

  #showWait(): void {
    const { clock, warn } = this.#context;
    const reason = this.#scan?.waitsFor;
    const before = this.#wait;
    if (reason === undefined && before === undefined) return;
    const nowMs = clock.monotonicMs();
    this.#wait = reason === undefined ? undefined : { reason, sinceMs: before?.sinceMs ?? nowMs };
    const isLong = nowMs - (this.#wait?.sinceMs ?? nowMs) >= LONG_WAIT_MS;
    warn('snapshot waits', isLong ? `The incremental snapshot of ${this.table} makes no progress. ${reason}` : undefined);
    this.#report();
  }

  #report(): void {
    this.#context.reportSnapshots(progressOf(this.#stored, this.#wait?.reason));
  }

  #endScan(): void {
    this.#scan?.[Symbol.dispose]();
    this.#scan = undefined;
  }
}

const warningOf = ({ id, isCommand }: ReceivedSignal) => (isCommand ? 'command' : `signal ${id}`);
