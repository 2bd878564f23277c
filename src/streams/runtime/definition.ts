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
  /** Tells versions of the steps' code apart, which the manifest cannot. Only the instances with the highest get tasks. */
  readonly revision?: number | undefined;
  /** SQL's queries share one, and report their failures themselves. Default: the application's own. */
  readonly incidents?: IncidentLog | undefined;
  /** These two are for a chain of SQL queries. */
  readonly writersOf?: WritersOf | undefined;
  readonly delays?: TimingOptions['delays'];
}
