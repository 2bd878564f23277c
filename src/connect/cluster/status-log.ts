/**
 * What the workers say about their jobs. A key is the JSON `["connector", NAME]`, `["task", NAME, NUMBER]` or `["topic", NAME, TOPIC]`.
 * The value of the first two is a `Status` as JSON. The third only says that the connector has used the topic.
 * `["warnings", NAME, NUMBER or null]` has a job's `KeptWarnings`. Unlike a status, they stay when the job leaves its worker.
 * The keys `["losses", NAME, …]` stay until the connector is deleted. src/contracts/connect-losses.ts has their format.
 * So does `["stale", NAME]`, whose format is in src/contracts/connect-stale.ts.
 *
 * A worker that has lost a job may still write a late status. The job's holder then sees that the log differs, and writes its own again.
 */

import { type Access, CompactedLog } from '../../admin/compacted-log.ts';
import { pause } from '../../base/pause.ts';
import type { Producer } from '../../client/index.ts';
import type { LossTally } from '../../contracts/connect-losses.ts';
import type { StaleSummary, StoredStaleSummary } from '../../contracts/connect-stale.ts';
import { statusKey } from '../../contracts/connect-state.ts';
import type { JobReport, LossUpdate, WarningsById } from '../task/job.ts';
import { within } from '../task/waits.ts';
import type { Run } from './definition.ts';
import { STATUS_TOPIC } from './names.ts';
import { withUpdate } from './tallies.ts';

/** The status of a connector or a task, as the status topic stores it. `run` identifies the run that it describes. */
export interface Status extends Partial<Omit<JobReport, 'topics' | 'warningsById'>> {
  readonly version: 1;
  readonly run: Run;
  readonly worker: string;
  readonly state: 'RUNNING' | 'PAUSED' | 'FAILED';
  /** Why it has failed. */
  readonly trace?: string | undefined;
  /** Why the job has failed, in words that hold no secret and no record content. Earlier releases did not store it. */
  readonly safeTrace?: string | undefined;
  /** Set if it has failed because its owner was removed. */
  readonly isOwnerRemoved?: true | undefined;
  /** The ids of the warnings, in the same order as `warnings`. */
  readonly warningIds?: readonly string[] | undefined;
  readonly recordsPerSecond?: number | undefined;
}

/** A job's warnings, stored apart from its status so that they survive a pause or a move to another worker. */
interface KeptWarnings extends Pick<Run, 'epoch' | 'restarts'> {
  readonly version: 1;
  /** The {@link WARNINGS_EDITION} of the worker that stored them. The first edition lacks it. */
  readonly edition?: number;
  readonly warningsById: WarningsById;
}

/**
 * Raise it in a release that removes the causes of warnings, because nothing else would end those. A job then starts without the earlier
 * warnings, as after a user's restart, and repeats the ones that still hold. Losses and stale tables are stored apart, and stay.
 */
const WARNINGS_EDITION = 2;

/** How often changed counts are written. A changed state is written at once. */
const REFRESH_MS = 2_000;
const WRITE_MS = 10_000;

export { statusKey };

export const staleKey = (connector: string) => JSON.stringify(['stale', connector]);
const warningsKey = (connector: string, task: number | undefined) => JSON.stringify(['warnings', connector, task ?? null]);

/**
 * Reads the status topic, and writes this worker's entries to it. For the jobs (connectors and tasks) that run here, `own` has the true
 * status. A write may fail or be overwritten by another worker, so {@link refresh} repeats it until the topic agrees.
 */
export class StatusLog extends CompactedLog<Status> {
  /** The statuses of this worker's jobs. */
  readonly own = new Map<string, Status>();
  /**
   * The counts of undelivered data that this worker has written, by key. Each is kept until the topic has a later one, so that it can be
   * written again if a delayed write from another worker overwrites it.
   */
  readonly #tallies = new Map<string, LossTally>();
  readonly #access: Access;
  readonly #producer: Producer;
  /** The keys with a write in flight. Each remembers only the newest value to write next, so that an outage does not build up a queue. */
  readonly #writing = new Map<string, { next?: { readonly value: object | undefined } }>();

  constructor(access: Access) {
    super(access, STATUS_TOPIC);
    this.#access = access;
    this.#producer = access.client.producer({ deliveryTimeoutMs: WRITE_MS });
  }

  set(key: string, status: Status): void {
    const before = this.own.get(key);
    this.own.set(key, status);
    if (before?.state !== status.state || before.waiting !== status.waiting || before.run !== status.run) void this.#write(key, status);
  }

  /** Removes the status of a job that this worker no longer holds, unless another worker has already replaced it. */
  release(key: string): void {
    const status = this.own.get(key);
    this.own.delete(key);
    if (status !== undefined && (this.entries.get(key)?.worker ?? status.worker) === status.worker) void this.#write(key, undefined);
  }

  /** Returns the job's stored warnings, unless a user's restart, a new configuration or an upgrade has ended them. */
  keptWarnings(connector: string, task: number | undefined, { epoch, restarts }: Run): WarningsById {
    const kept = this.entries.get(warningsKey(connector, task)) as KeptWarnings | undefined;
    return kept?.epoch === epoch && kept.restarts === restarts && kept.edition === WARNINGS_EDITION ? kept.warningsById : [];
  }

  keepWarnings(connector: string, task: number | undefined, { epoch, restarts }: Run, warningsById: WarningsById | undefined): void {
    const key = warningsKey(connector, task);
    const kept: KeptWarnings | undefined = warningsById && { version: 1, edition: WARNINGS_EDITION, epoch, restarts, warningsById };
    if (JSON.stringify(kept) !== JSON.stringify(this.entries.get(key))) void this.#write(key, kept);
  }

  /**
   * Adds to the stored counts of data that a connector has not delivered. It reads the status topic to its end first, because another
   * worker may have been updating the same counts. A job that is stopping may still call it.
   */
  countLosses(connector: string, created: number, updates: readonly LossUpdate[]): Promise<void> {
    return within(this.#access.environment, WRITE_MS, undefined, async (signal) => {
      await this.sync(signal);
      const byKey = Map.groupBy(updates, ({ kind, unit, scope }) => JSON.stringify(['losses', connector, kind, unit, scope]));
      const writes = Array.from(byKey, async ([key, own]) => {
        const stored = this.#overwritten(key) ?? this.#tallyOf(key);
        const tally = own.reduce((sum, update) => withUpdate(sum, created, update), stored);
        if (tally === stored || tally === undefined) return;
        await this.#producer.send(STATUS_TOPIC, { key, value: JSON.stringify(tally) }, { signal });
        this.#tallies.set(key, tally);
      });
      await Promise.all(writes);
    });
  }

  /**
   * Forgets which records were already counted as undelivered, but keeps the totals. Call it when a user has changed the offsets, so that
   * records that are read and skipped again are counted again.
   */
  async countAgain(connector: string, signal: AbortSignal): Promise<void> {
    await this.sync(signal);
    const writes = this.#keysOf('losses', connector).map((key) => {
      const value = JSON.stringify({ ...this.#tallyOf(key), counted: undefined, events: undefined });
      return this.#producer.send(STATUS_TOPIC, { key, value }, { signal });
    });
    await Promise.all(writes);
  }

  /** Stores the summary of a source's stale tables, or removes it. A job that is stopping may still call it. */
  keepStale(connector: string, created: number, summary: StaleSummary | undefined): Promise<void> {
    const key = staleKey(connector);
    const stored: StoredStaleSummary | undefined = summary && { version: 1, created, ...summary };
    return within(this.#access.environment, WRITE_MS, undefined, async (signal) => {
      await this.sync(signal);
      if (JSON.stringify(stored) !== JSON.stringify(this.entries.get(key))) await this.store([key], stored, signal);
    });
  }

  hasUsed(connector: string, topic: string): boolean {
    return this.entries.has(JSON.stringify(['topic', connector, topic]));
  }

  addTopics(connector: string, topics: readonly string[]): void {
    for (const key of topics.map((topic) => JSON.stringify(['topic', connector, topic])))
      if (!this.entries.has(key)) void this.#write(key, { version: 1 });
  }

  topicsOf(connector: string): string[] {
    return this.#keysOf('topic', connector).map((key) => JSON.parse(key)[2]);
  }

  /** Removes a connector's entries of these kinds. */
  async forget(
    connector: string,
    kinds: readonly ('connector' | 'task' | 'topic' | 'warnings' | 'losses' | 'stale')[],
    signal: AbortSignal,
  ): Promise<void> {
    await this.sync(signal);
    const keys = kinds.flatMap((kind) => this.#keysOf(kind, connector));
    await Promise.all(keys.map((key) => this.#producer.send(STATUS_TOPIC, { key, value: null }, { signal })));
  }

  /** Sets these keys to one value, or removes them. Resolves when `entries` shows the change. */
  async store(keys: readonly string[], entry: object | undefined, signal: AbortSignal): Promise<void> {
    const value = entry === undefined ? null : JSON.stringify(entry);
    await Promise.all(keys.map((key) => this.#producer.send(STATUS_TOPIC, { key, value }, { signal })));
    await this.sync(signal);
  }

  /** Periodically rewrites this worker's statuses and tallies where the log differs, until the signal fires. */
  async refresh(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const [key, status] of this.own)
        if (JSON.stringify(status) !== JSON.stringify(this.entries.get(key))) void this.#write(key, status);
      for (const [key, tally] of this.#tallies) {
        if (this.#overwritten(key) !== undefined) void this.#write(key, tally);
        else if (this.#tallyOf(key)?.count !== tally.count) this.#tallies.delete(key);
      }
      await pause(this.#access.environment, REFRESH_MS, signal);
    }
  }

  close(deadlineMs: number): Promise<void> {
    return this.#producer.close({ deadlineMs }).catch(() => {});
  }

  /**
   * Returns the count of undelivered data that this worker wrote, if the topic now has a lower one. That happens when a delayed write
   * arrives from the worker that had the partition before. Otherwise returns undefined.
   */
  #overwritten(key: string): LossTally | undefined {
    const own = this.#tallies.get(key);
    const stored = this.#tallyOf(key);
    return own !== undefined && own.created === stored?.created && own.count > stored.count ? own : undefined;
  }

  #tallyOf(key: string): LossTally | undefined {
    return this.entries.get(key) as LossTally | undefined;
  }

  #keysOf(kind: string, connector: string): string[] {
    const prefix = JSON.stringify([kind, connector]).slice(0, -1);
    return [...this.entries.keys()].filter((key) => key.startsWith(prefix));
  }

  async #write(key: string, value: object | undefined): Promise<void> {
    const running = this.#writing.get(key);
    if (running !== undefined) {
      running.next = { value };
      return;
    }
    const write: { next?: { readonly value: object | undefined } } = {};
    this.#writing.set(key, write);
    try {
      await this.#producer.send(STATUS_TOPIC, { key, value: value === undefined ? null : JSON.stringify(value) });
    } catch (error) {
      this.#access.log.debug('connect.status-unwritten', { key, error });
    }
    this.#writing.delete(key);
    if (write.next !== undefined) void this.#write(key, write.next.value);
  }
}
