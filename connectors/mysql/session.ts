/** The state that the initial snapshot and the binlog stream share during one run of the task. */

import { OutageError, type SourceContext, type Struct } from 'flotilla/connect';
import { assert } from '../common/assert.ts';
import type { TopicNames } from '../common/debezium/topic-names.ts';
import { decompressEvents } from './binlog/compression.ts';
import { type BinlogPosition, type BinlogSource, dumpBinlog } from './binlog/dump.ts';
import type { Event } from './binlog/event.ts';
import { KnownCollations } from './collations.ts';
import type { Config } from './config.ts';
import { Connection } from './connection.ts';
import { Events } from './events.ts';
import { buildFilters, type Filters } from './filters.ts';
import type { Flavor } from './gtids.ts';
import { describeServer, fetchIdentity, type Server } from './server.ts';
import { Charsets, type WithConnection } from './types/charsets.ts';

/**
 * The configuration and server that one run of the task works with. It holds no connection, but opens them on demand, and checks that each
 * leads to the server with which the run began. If not, an OutageError ends the run, and the next run checks the position.
 */
export class Session implements BinlogSource {
  readonly context: SourceContext<Config>;
  readonly config: Config;
  readonly server: Server;
  readonly flavor: Flavor;
  readonly filters: Filters;
  readonly events: Events;
  readonly topics: TopicNames;
  readonly charsets: Charsets;
  readonly collations = new KnownCollations();
  /** The Connect source partition under which the binlog position is stored. */
  readonly partition: Struct;
  readonly #confirmed = new WeakSet<Connection>();

  private constructor(context: SourceContext<Config>, connector: Flavor, topics: TopicNames, server: Server) {
    this.topics = topics;
    this.context = context;
    this.config = context.config;
    this.server = server;
    this.flavor = server.flavor;
    this.filters = buildFilters(context.config);
    this.events = new Events(context, connector);
    this.charsets = new Charsets(this.withConnection);
    this.partition = { server: context.config['topic.prefix'] };
  }

  /**
   * Connects once to learn what the server is. `connector` is the connector class that the user chose, which only affects names in records.
   * All other behaviour follows the actual server.
   */
  static async open(context: SourceContext<Config>, connector: Flavor, topics: TopicNames): Promise<Session> {
    using sql = await Connection.open(context);
    return new Session(context, connector, topics, await describeServer(sql));
  }

  async confirm(sql: Connection): Promise<void> {
    if ((await fetchIdentity(sql, this.server)) !== this.server.identity)
      throw new OutageError(`${sql.place} is another server than before.`);
    this.#confirmed.add(sql);
  }

  /** Asserts that a connection has passed {@link confirm}. Rows from another server would not belong at this server's positions. */
  assertConfirmed(sql: Connection): void {
    assert(this.#confirmed.has(sql), 'A table was read over a connection whose server had not been checked.');
  }

  /** Connects to the server that the run began with. */
  async connect(): Promise<Connection> {
    const sql = await Connection.open(this.context);
    try {
      await this.confirm(sql);
      return sql;
    } catch (error) {
      sql.close();
      throw error;
    }
  }

  readonly withConnection: WithConnection = async (work) => {
    using sql = await this.connect();
    return await work(sql);
  };

  /** Yields the events from a position to the current end of the binlog, on a separate connection that does not disturb the stream. */
  read(from: BinlogPosition): AsyncGenerator<Event[]> {
    return decompressEvents(dumpBinlog(this, from));
  }
}
