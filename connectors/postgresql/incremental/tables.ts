/** PostgreSQL's part of the incremental snapshots. */
import { ConnectorError } from 'flotilla/connect';
import type { Int64 } from '../../common/debezium/codec.ts';
import { dotted } from '../../common/debezium/filters.ts';
import { NO_KEY, NOT_CAPTURED, type SnapshotDatabase, type TableRequest } from '../../common/debezium/incremental/reader.ts';
import type { Correction } from '../../common/debezium/resync/corrections.ts';
import { describeTable, type ListedTable, listTables, withoutOverlap } from '../catalog.ts';
import { Connection } from '../connection.ts';
import { ensurePublished } from '../publication/prepare.ts';
import { type PublicationRoute, readPublication, readRowFilter, routeOf } from '../publication/publication.ts';
import type { Session } from '../session.ts';
import { correctionsOf } from '../staleness/corrections.ts';
import type { StaleDetector } from '../staleness/detector.ts';
import { ChunkReader, type StreamedChange } from './reader.ts';

/** Lists tables and opens chunk readers for the shared engine of incremental snapshots. */
export class SnapshotTables implements SnapshotDatabase<string | null, StreamedChange> {
  /** The stream's position, which the stream updates. Every transaction that was committed before this LSN has been streamed. */
  position: Int64 = 0;
  /** Called when a snapshot has read every row of a table, and the stream has had every change of it meanwhile. */
  onRead: (table: string) => void = () => {};
  /** Whether the publication sends a partition's changes under the name of its partitioned table. Set it before any other use. */
  isViaRoot = false;
  readonly corrections: readonly Correction[];
  readonly #session: Session;
  readonly #detector: StaleDetector;

  constructor(session: Session, detector: StaleDetector) {
    this.#detector = detector;
    this.#session = session;
    this.corrections = correctionsOf(session, () => this.#captured(session.sql));
  }

  async tables(): Promise<string[]> {
    return (await this.#captured(this.#session.sql)).map(dotted);
  }

  topicOf(table: string): string {
    return this.#session.topics.topicOfDotted(table);
  }

  async open(request: TableRequest): Promise<ChunkReader> {
    const session = this.#session;
    const sql = await Connection.open(session.context);
    try {
      const listed = (await this.#captured(sql)).find((table) => dotted(table) === request.name);
      if (listed === undefined) throw new ConnectorError(NOT_CAPTURED);
      const route = request.isResync ? await this.#prepareResync(sql, listed) : await this.#routeOf(sql, listed);
      // A resync restores what the stream would have delivered, so it leaves out the rows that the publication does.
      const hasRowFilter = request.isResync && route?.entry?.hasRowFilter;
      const filter = hasRowFilter ? await readRowFilter(sql, session.config['publication.name'], listed) : request.filter;
      const complete = async () => {
        const isWhole = route !== undefined && request.filter === undefined;
        if (isWhole && (await this.#routeOf(session.sql, listed))?.since === route.since) this.onRead(request.name);
      };
      // Find what has been altered so far before the table is read. Otherwise it would be stale again right after its resync.
      this.#detector.requestReading();
      const position = () => this.position;
      return await ChunkReader.open({
        session,
        sql,
        listed,
        request: { ...request, filter },
        publishedSince: route?.since,
        position,
        complete,
      });
    } catch (error) {
      sql.close();
      throw error;
    }
  }

  /** Makes sure that a resync sees all of a table's rows and changes. @throws ConnectorError if it would miss some */
  async #prepareResync(sql: Connection, listed: ListedTable): Promise<PublicationRoute | undefined> {
    const { server, config } = this.#session;
    const publication = await readPublication(sql, server, config['publication.name']);
    if (publication === undefined) throw new ConnectorError('Its changes are not published.');
    // Check the key first, so that a table which cannot be read is neither altered nor published.
    const { key } = await describeTable(sql, listed);
    if (key.length === 0 && this.#session.filters.key(listed, listed.columnNames).length === 0) throw new ConnectorError(NO_KEY);
    await ensurePublished({ ...this.#session, sql }, publication, listed);
    return this.#routeOf(sql, listed);
  }

  async #routeOf(sql: Connection, listed: ListedTable): Promise<PublicationRoute | undefined> {
    const publication = await readPublication(sql, this.#session.server, this.#session.config['publication.name']);
    return publication && routeOf(publication, listed);
  }

  async #captured(sql: Connection): Promise<ListedTable[]> {
    return withoutOverlap((await listTables(sql)).filter(this.#session.filters.table), this.isViaRoot);
  }
}
