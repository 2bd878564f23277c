/**
 * Polls the system catalogs. The replication stream does not report that a table has been altered or has left the publication, or that a
 * standby is holding changes back.
 */

import { isDeepStrictEqual } from 'node:util';
import { OutageError } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { failoverWarning } from './failover.ts';
import { findUnreadKeyless } from './keyless.ts';
import { PUBLICATION_FINDINGS, publicationFindings } from './publication/findings.ts';
import { setFullIdentities } from './publication/identity.ts';
import { managesPublication, routeOf } from './publication/publication.ts';
import { findRefusals, refuse } from './publication/refusals.ts';
import type { Session } from './session.ts';
import { findSlot } from './slot.ts';
import type { StaleDetector } from './staleness/detector.ts';
import { type CatalogReading, readCatalogs } from './staleness/reading.ts';

const INTERVAL_MS = 10_000;
/** Large catalogs are checked less often: the pause is `factor` times the duration of the last check, up to `maxMs`. */
const PAUSE = { factor: 50, maxMs: 60_000 };
/** The shorter pause before a check that the detector has asked for. It bounds the cost of a table that is truncated all the time. */
const REQUESTED_PAUSE_FACTOR = 4;
/** How long a new table without a key is left alone, because a migration may be about to give it one. */
const KEYLESS_GRACE_MS = 5_000;

/** Periodically reads the catalogs, checks the publication, and passes the reading to the stale detector. */
export class CatalogMonitor {
  readonly #session: Session;
  readonly #detector: StaleDetector;
  #seen: unknown;
  #shown = new Set<string>();
  #dueMs = -Infinity;
  #earliestMs = -Infinity;
  #hasTimer = false;
  /** When to start again for each new table without a key, by its OID. It is never, for one that the run's start could not publish. */
  readonly #restartMs = new Map<number, number>();

  constructor(session: Session, detector: StaleDetector) {
    this.#session = session;
    this.#detector = detector;
  }

  /**
   * Checks the catalogs if that is due. Call it before each batch.
   * @param wake Makes the stream call again soon, and asks the server for its position, even if no change arrives.
   */
  async poll(wake: () => void): Promise<void> {
    const { clock, sleep } = this.#session.context;
    const { wantsReading } = this.#detector;
    const waitMs = (wantsReading ? this.#earliestMs : this.#dueMs) - clock.monotonicMs();
    if (waitMs <= 0) {
      await this.check();
      if (this.#detector.isPending) wake();
    } else if (wantsReading && !this.#hasTimer) {
      this.#hasTimer = true;
      const onTime = () => {
        this.#hasTimer = false;
        wake();
      };
      // The sleep fails only when the task has ended.
      sleep(Math.ceil(waitMs)).then(onTime, () => {});
    }
  }

  /**
   * Checks the catalogs, and schedules the next check.
   * @param given A reading that has just been taken. Default: a new one.
   * @throws PositionLost if the publication is gone; ConnectorError if the copies of a table cannot stay right; OutageError to start again
   */
  async check(given?: CatalogReading): Promise<void> {
    const { context, sql, config } = this.#session;
    const startMs = context.clock.monotonicMs();
    const reading = given ?? (await readCatalogs(this.#session));
    const { publication, tables } = reading;
    // Recompute the findings only if something has changed, because matching many patterns against many tables is slow.
    if (!isDeepStrictEqual(this.#seen, [publication, tables])) {
      const isMended = await this.#mend(reading);
      this.#refuse(reading);
      this.#show(reading);
      this.#seen = isMended ? [publication, tables] : undefined;
    }
    this.#restartForKeyless(reading, given === undefined ? startMs + KEYLESS_GRACE_MS : Infinity);
    context.warn('failover', await failoverWarning(this.#session, await findSlot(sql, config)));
    const tookMs = context.clock.monotonicMs() - startMs;
    await this.#detector.compare(reading);
    const endMs = context.clock.monotonicMs();
    const pauseMs = Math.min(PAUSE.factor * tookMs, PAUSE.maxMs);
    this.#dueMs = endMs + Math.max(pauseMs, Math.min(INTERVAL_MS, config['status.update.interval.ms']));
    this.#earliestMs = Math.min(this.#dueMs, endMs + REQUESTED_PAUSE_FACTOR * tookMs);
  }

  /** Gives a replica identity to each published table that has lost its key. Returns false if one was in use. */
  async #mend({ publication, tables }: CatalogReading): Promise<boolean> {
    try {
      await setFullIdentities(this.#session, publication, tables);
      return true;
    } catch (error) {
      if (error instanceof OutageError) return false;
      throw error;
    }
  }

  /**
   * Makes the task start again if a new table has no key. No resync can read such a table, but a start publishes it and takes its snapshot.
   * @param restartMs When to do that for a table that is new in this reading.
   */
  #restartForKeyless(reading: CatalogReading, restartMs: number): void {
    const { context } = this.#session;
    if (!managesPublication(this.#session)) return;
    for (const table of findUnreadKeyless(this.#session, reading, this.#detector.fingerprints.tables)) {
      const dueMs = this.#restartMs.getOrInsert(table.oid, restartMs);
      if (table.route === '' && dueMs <= context.clock.monotonicMs())
        throw new OutageError(`The new table ${dotted(table)} has no key, so the task starts again to read it.`);
    }
  }

  /** Leaves out the unpublished tables. Those become stale, and their resync either publishes them or stops the task. */
  #refuse({ publication, tables }: CatalogReading): void {
    const refusals = findRefusals(this.#session, publication, tables);
    refuse(refusals.filter(({ table }) => table === undefined || routeOf(publication, table) !== undefined));
  }

  #show({ publication, tables }: CatalogReading): void {
    const { log, warn } = this.#session;
    const findings = publicationFindings(this.#session, publication, tables);
    for (const { message, logged } of findings) if (logged && !this.#shown.has(message)) log.warn(logged.event, logged.fields);
    this.#shown = new Set(findings.map(({ message }) => message));
    // Set or clear every possible warning, because an earlier attempt of the task may have left any of them.
    for (const id of PUBLICATION_FINDINGS) warn(id, findings.find((each) => each.id === id)?.message);
  }
}
