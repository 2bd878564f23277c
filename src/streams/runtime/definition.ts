import type { WritersOf } from '../merge/upstream.ts';
import type { Queryable } from '../query/stores.ts';
import type { Topology } from '../topology/node.ts';
import type { TimingOptions } from '../topology/timing.ts';
import type { IncidentLog } from './incident-log.ts';
import type { ApplicationSettings } from './settings.ts';

/** What `defineStreams` has made of its arguments. */
export interface Definition extends ApplicationSettings {
  readonly topology: Topology;
  readonly tables: ReadonlyMap<string, Queryable>;
  /**
   * The version of the steps' code, for changes that the topology's structure does not show. Only the instances with the highest revision
   * get tasks.
   */
  readonly revision?: number | undefined;
  /** The incident log to use. SQL's queries share one, and report their failures themselves. Default: the application's own. */
  readonly incidents?: IncidentLog | undefined;
  /**
   * For a SQL query, `writersOf` names the other queries that write its input topics, and `delays` says how far their results may be behind
   * in event time.
   */
  readonly writersOf?: WritersOf | undefined;
  readonly delays?: TimingOptions['delays'];
  /** The topic of the table or view that a SQL query has created. An erasure must reach it as it reaches a changelog. */
  readonly resultTopic?: string | undefined;
  /** Set for a SQL query that follows ksqlDB's rules. See `TimingOptions`. */
  readonly keepsKafkaTime?: boolean | undefined;
}
