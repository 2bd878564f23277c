/** SQL on one worker. Every call comes through here. */
import type { QueryRequest, QueryResponse } from '../../streams/query/wire.ts';
import type { Context } from '../statements/context.ts';
import type { Name, Statement, StatementOf } from '../syntax/tree.ts';
import type {
  Call,
  EngineMetrics,
  OpenInsert,
  OpenQuery,
  Outcome,
  PushListing,
  QueryStatus,
  TopicListing,
  WorkerListing,
} from './calls.ts';
import type { EngineOptions } from './options.ts';

export type * from './calls.ts';
export { DEFAULT_LIMITS, type EngineOptions, type Limits } from './options.ts';

/** Whether {@link SqlEngine.execute} takes the statement. */
export declare function isExecutable(statement: Statement): boolean;

export declare class SqlEngine {
  readonly workerId: string;

  /** Reads the catalog and begins to run its lasting queries. It creates no topic. */
  static start(options: EngineOptions): Promise<SqlEngine>;

  /** Ends the open queries, and hands the lasting ones over to the other workers. It does not close the client. */
  close(): Promise<void>;

  /** Runs a statement that changes the catalog, INSERT VALUES or DELETE. @throws SqlError, and FlotillaError for rights and the cluster */
  execute(statement: Statement, call: Call): Promise<Outcome>;

  /** A push query sees every record that is written after this resolves. @throws as `execute`, and THROTTLING_QUOTA_EXCEEDED */
  query(statement: StatementOf<'query' | 'print'>, call: Call): Promise<OpenQuery>;

  /** Resolves with false if this worker has no such open query. @throws CLUSTER_AUTHORIZATION_FAILED unless the caller may close it */
  closeQuery(id: string, call: Call): Promise<boolean>;

  openInsert(target: Name, call: Call): Promise<OpenInsert>;

  /** Its catalog is current, and lacks the sources and queries whose topics the caller may not describe. */
  context(call: Call): Promise<Context & { readonly version: number }>;

  /** The topics that the caller may describe, sorted, without the internal ones. */
  topics(call: Call): Promise<TopicListing[]>;

  /** The lasting queries that the caller may see, or those of them with these ids, in the order of their creation. */
  statuses(call: Call, ids?: readonly string[]): Promise<QueryStatus[]>;

  /** This worker's open push queries, as far as the caller may describe their topics. */
  pushQueries(call: Call): Promise<PushListing[]>;

  workers(signal: AbortSignal): Promise<WorkerListing[]>;

  get metrics(): EngineMetrics;

  /** Answers the other workers' calls for an application's state. See `STATE_PATH`. Undefined if it does not run here. */
  stateHandler(application: string): ((request: QueryRequest, response: QueryResponse) => Promise<void>) | undefined;
}
