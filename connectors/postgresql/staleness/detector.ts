/**
 * Decides which tables are stale. PostgreSQL sends no DDL, so this compares the catalogs with the fingerprints in the offsets.
 *
 * A reading of the catalogs is ahead of the stream. So a reading that shows a difference waits until the stream has delivered every
 * transaction that it saw. Only then are the tables marked and the fingerprints replaced. That way no record of a table's earlier form
 * follows the mark of its resync, and a fingerprint never describes a later state than the changes that are compared with it.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Int64 } from '../../common/debezium/codec.ts';
import { dotted } from '../../common/debezium/filters.ts';
import type { IncrementalSnapshots } from '../../common/debezium/incremental/snapshots.ts';
import { hasRecords, NO_OFFSET } from '../../common/debezium/topic-contents.ts';
import { takesSnapshots } from '../config.ts';
import { parseTableFilter, tableListsOf } from '../filters.ts';
import { endedIn, lsnAfterVisibleCommits } from '../incremental/watermarks.ts';
import type { Session } from '../session.ts';
import { checkCompaction } from './compaction.ts';
import { findDifference, findDifferenceOfEmpty, REPLACED } from './differences.ts';
import type { TableFingerprint } from './fingerprint.ts';
import type { CatalogReading, CurrentTable } from './reading.ts';
import { type Baseline, Fingerprints } from './stored.ts';
import { StreamObserver } from './stream-observer.ts';

/** The reason for a table whose topic has no wrong record and only lacks rows. Any complete snapshot repairs it. */
export const JOINED = 'The publication or the lists got it after the capture began, so its earlier rows are missing.';

/** Where the verdicts go. */
export type StaleMarks = Pick<IncrementalSnapshots<unknown, unknown>, 'markStale' | 'markDropped' | 'markRepaired' | 'isStale'>;

/** A reading that differs from the fingerprints, and waits for the stream to reach `lsn`. */
interface PendingReading {
  readonly reading: CatalogReading;
  readonly lsn: Int64;
  /** The OIDs of the tables and partitions whose new file is proven to hold the same rows. */
  readonly compacted: ReadonlySet<number>;
  /** The names of the tables for which a lock has prevented that proof. */
  readonly locked: ReadonlySet<string>;
}

export class StaleDetector {
  /** The stream reports to this. */
  readonly observer: StreamObserver;
  readonly fingerprints: Fingerprints;
  readonly #session: Session;
  #pending: PendingReading | undefined;
  #wantsReading = false;

  /** @throws ConnectorError if a stored offset has an unknown form */
  constructor(session: Session) {
    this.#session = session;
    this.fingerprints = new Fingerprints(session.context, session.config['topic.prefix']);
    this.observer = new StreamObserver(this.fingerprints, session.filters, () => this.requestReading());
  }

  /** Whether a reading waits for the stream. Meanwhile no table should be read, because its resync may have to start again. */
  get isPending(): boolean {
    return this.#pending !== undefined;
  }

  /** Whether the catalogs should be read now, without waiting for the usual interval. */
  get wantsReading(): boolean {
    return this.#wantsReading && !this.isPending;
  }

  requestReading(): void {
    this.#wantsReading = true;
  }

  /** Takes the first fingerprints, if there are none. The tables with the OIDs in `late` are known to lack rows. */
  begin(reading: CatalogReading, late: ReadonlySet<number>): void {
    if (this.fingerprints.baseline !== undefined) return;
    for (const { fingerprint } of reading.captured.values()) if (!late.has(fingerprint.oid)) this.fingerprints.set(fingerprint);
    this.fingerprints.baseline = this.#baselineOf(reading);
  }

  /** Notes that the publication was replaced between two readings without a gap, so that no table is stale because of that. */
  keepRoutes(before: CatalogReading, after: CatalogReading): void {
    for (const [name, stored] of this.fingerprints.tables) {
      const route = after.captured.get(name)?.fingerprint.route;
      const isCurrent = stored.route === before.captured.get(name)?.fingerprint.route;
      if (route !== undefined && isCurrent) this.fingerprints.set({ ...stored, route });
    }
  }

  /** Notes that the stream has a gap, so that every table is stale: those that the topics know, and those that exist now. */
  loseAll(reading: CatalogReading, reason: string): void {
    const current = Array.from(reading.captured.values(), ({ fingerprint }) => fingerprint);
    for (const { amendedBy: _, ...table } of [...this.fingerprints.tables.values(), ...current])
      this.fingerprints.set({ ...table, cause: { reason } });
    this.fingerprints.baseline = this.#baselineOf(reading);
    this.#pending = undefined;
  }

  /** Notes that the tables whose topics already have records are stale. Call it after {@link begin}, if there is no stored position. */
  async loseWritten(reading: CatalogReading): Promise<void> {
    const { context, topics } = this.#session;
    for (const { fingerprint } of reading.captured.values()) {
      const isWritten = await hasRecords(context, topics.topicOf(fingerprint));
      if (isWritten) this.fingerprints.set({ ...fingerprint, cause: { reason: NO_OFFSET } });
    }
  }

  /** Notes that an initial snapshot is about to read these tables, so that those which have joined the capture will lack no rows. */
  expectSnapshot(tables: readonly CurrentTable[], marks: StaleMarks): void {
    for (const { fingerprint } of tables) {
      const name = dotted(fingerprint);
      const stored = this.fingerprints.tables.get(name);
      if (fingerprint.route === '') continue;
      marks.markRepaired(name, JOINED);
      if ((stored === undefined || stored.isUnrecorded) && !marks.isStale(name)) this.fingerprints.set(fingerprint);
    }
  }

  /** Compares a reading with the fingerprints. If they differ, the reading waits for {@link settle}. */
  async compare(reading: CatalogReading): Promise<void> {
    if (this.#pending !== undefined) return;
    this.#wantsReading = false;
    const changed = this.#findChanged(reading);
    if (changed.length === 0) {
      this.fingerprints.baseline = this.#baselineOf(reading);
      return;
    }
    const lsn = await lsnAfterVisibleCommits(this.#session.sql, this.#session.context.sleep);
    this.#pending = { reading, lsn, ...(await this.#checkNewFiles(reading, changed)) };
  }

  /** Marks the stale tables, if the stream has reached the waiting reading. Store the marks and the fingerprints in the same batch. */
  settle(position: Int64, marks: StaleMarks): void {
    const pending = this.#pending;
    if (pending === undefined || position < pending.lsn) return;
    const { reading, locked } = pending;
    const hasEnded = endedIn(reading.snapshot);
    const existing = new Set(reading.tables.map(dotted));
    let isComplete = true;
    for (const name of this.#findChanged(reading)) {
      const stored = this.fingerprints.tables.get(name);
      const current = reading.captured.get(name);
      const isAhead = stored?.amendedBy !== undefined && !hasEnded(stored.amendedBy);
      if (isAhead || locked.has(name)) isComplete = false;
      else if (current !== undefined) this.#settleCaptured(stored, current, pending, marks);
      else if (stored !== undefined) this.#settleVanished(stored, existing, marks);
    }
    if (isComplete) this.fingerprints.baseline = this.#baselineOf(reading);
    this.#pending = undefined;
    this.observer.compareAgain();
  }

  /** Returns the names of the tables whose fingerprint is not the one in the reading. */
  #findChanged(reading: CatalogReading): string[] {
    const { tables } = this.fingerprints;
    const existing = new Set(reading.tables.map(dotted));
    return [...new Set([...tables.keys(), ...reading.captured.keys()])].filter((name) => {
      const stored = tables.get(name);
      const current = reading.captured.get(name)?.fingerprint;
      if (current !== undefined) return !isDeepStrictEqual(stored, stored?.isUnrecorded ? { ...current, isUnrecorded: true } : current);
      return !stored?.cause?.isUnlisted || this.#isDropped(stored, existing);
    });
  }

  #isDropped(stored: TableFingerprint, existing: ReadonlySet<string>): boolean {
    return !existing.has(dotted(stored)) && this.#session.filters.table(stored);
  }

  async #checkNewFiles(reading: CatalogReading, changed: readonly string[]): Promise<Pick<PendingReading, 'compacted' | 'locked'>> {
    const horizon = this.fingerprints.baseline?.horizon;
    const listed = new Map(reading.tables.map((table) => [table.oid, table]));
    const compacted = new Set<number>();
    const locked = new Set<string>();
    for (const name of changed) {
      const stored = this.fingerprints.tables.get(name);
      if (horizon === undefined || stored === undefined || stored.cause !== undefined) continue;
      const files = new Map(stored.parts.map(({ oid, file }) => [oid, file]));
      for (const { oid, file } of reading.captured.get(name)?.fingerprint.parts ?? []) {
        const part = listed.get(oid);
        if (part === undefined || file === (files.get(oid) ?? file)) continue;
        const verdict = await checkCompaction(this.#session.sql, part, horizon);
        if (verdict === 'locked') locked.add(name);
        if (verdict !== 'compacted') break;
        compacted.add(oid);
      }
    }
    return { compacted, locked };
  }

  #settleCaptured(stored: TableFingerprint | undefined, current: CurrentTable, { compacted }: PendingReading, marks: StaleMarks): void {
    const { fingerprint } = current;
    const name = dotted(fingerprint);
    const isReturning = stored?.route === undefined && marks.isStale(name);
    const reason = stored?.cause?.reason ?? (isReturning ? REPLACED : this.#findReason(stored, current, compacted));
    const isUnrecorded = fingerprint.route === '' && (stored === undefined || stored.isUnrecorded) && (reason ?? JOINED) === JOINED;
    this.fingerprints.set(isUnrecorded ? { ...fingerprint, isUnrecorded } : fingerprint);
    if (reason !== undefined) marks.markStale(name, reason);
  }

  #findReason(stored: TableFingerprint | undefined, current: CurrentTable, compacted: ReadonlySet<number>): string | undefined {
    if (stored?.isUnrecorded) return this.#reasonForJoining(undefined, current);
    if (stored?.route === undefined && !this.#isCapturedFromCreation(current)) return this.#reasonForJoining(stored, current);
    return stored === undefined ? findDifferenceOfEmpty(current) : findDifference(stored, current, compacted);
  }

  #isCapturedFromCreation({ fingerprint, isStreamedFromCreation }: CurrentTable): boolean {
    const { baseline } = this.fingerprints;
    if (baseline === undefined || !isStreamedFromCreation) return false;
    return fingerprint.oid > baseline.newestTable && parseTableFilter(baseline.lists)(fingerprint);
  }

  /** Judges a table that had rows before it was captured. `stored` is set if the stream has already had a change of it. */
  #reasonForJoining(stored: TableFingerprint | undefined, current: CurrentTable): string | undefined {
    // What happened to its storage before that change is unknown, so compare only its columns and its key.
    const { parts, droppedColumns } = current.fingerprint;
    const difference = stored && findDifference({ ...stored, parts, droppedColumns }, current, new Set());
    // Without snapshots, the user does not want the rows from before the capture. A table that was created since then has no such rows.
    const isNew = stored === undefined && current.fingerprint.oid > (this.fingerprints.baseline?.newestTable ?? Infinity);
    return difference ?? (takesSnapshots(this.#session.config) || isNew ? JOINED : undefined);
  }

  /** Handles a table that has a fingerprint and is no longer captured. `existing` has the names of all tables. */
  #settleVanished(stored: TableFingerprint, existing: ReadonlySet<string>, marks: StaleMarks): void {
    const name = dotted(stored);
    if (this.#isDropped(stored, existing)) {
      this.fingerprints.delete(name);
      marks.markDropped(name, 'It was dropped or renamed.');
      return;
    }
    // Its topic is left alone. But remember that it has one, which will be outdated if the table is captured again.
    const cause = { reason: 'It was not captured for a while.', isUnlisted: true } as const;
    this.fingerprints.set({ schema: stored.schema, name: stored.name, oid: 0, columns: [], droppedColumns: 0, key: [], parts: [], cause });
  }

  #baselineOf({ snapshot, tables }: CatalogReading): Baseline {
    const [horizon = '0'] = snapshot.split(':');
    return { version: 1, horizon, newestTable: tables.at(-1)?.oid ?? 0, lists: tableListsOf(this.#session.config) };
  }
}
