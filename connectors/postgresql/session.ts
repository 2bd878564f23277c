import type { SourceContext, Struct } from 'flotilla/connect';
import type { Server } from './catalog.ts';
import type { Config } from './config.ts';
import type { Connection } from './connection.ts';
import type { Events } from './events.ts';
import type { TableOptions } from './table.ts';

/** What the snapshot and the stream of one run share. */
export interface Session extends TableOptions {
  readonly context: SourceContext<Config>;
  /** For the catalogs as they are now. It is in no transaction. */
  readonly sql: Connection;
  readonly server: Server;
  readonly events: Events;
  /** The name under which the offset is stored. */
  readonly partition: Struct;
}
