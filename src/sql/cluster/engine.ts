/** The SQL engine of one worker. Every statement and query goes through this class. */

import { unless } from '../../admin/streams.ts';
import { abortable, throwIfAborted } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import { WORKERS_GROUP } from '../../base/internal-topics.ts';
import { principalOf } from '../../base/principal-text.ts';
import type { IncidentEntry } from '../../contracts/incidents.ts';
import type { QueryOwner } from '../../contracts/sql-http.ts';
import { INCIDENTS_TOPIC } from '../../contracts/sql-state.ts';
import type { QueryRequest, QueryResponse } from '../../streams/query/wire.ts';
import { Wakeup } from '../../streams/runtime/wakeup.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import { SqlError } from '../errors.ts';
import { deleteRows, planPull } from '../pull/query.ts';
import { isCatalogStatement } from '../statements/change.ts';
import type { StatementContext } from '../statements/context.ts';
import { insertValues, openInsert } from '../statements/insert.ts';
import type { Name, Query, Statement, StatementOf } from '../syntax/tree.ts';
import { CallerTopics } from './caller-topics.ts';
import type {
  EngineCall,
  EngineMetrics,
  LookupResult,
  OpenInsert,
  OpenQuery,
  PushListing,
  QueryStatus,
  StatementOutcome,
  TopicListing,
  WorkerListing,
} from './calls.ts';
import { CatalogControl } from './catalog-control.ts';
import { CatalogLog } from './catalog-log.ts';
import { applyChange, applyStatement } from './changes.ts';
import { FailureLog } from './failure-log.ts';
import { LazyLog } from './lazy-log.ts';
import { Lookups } from './lookups.ts';
import { runMaintenance } from './maintenance.ts';
import { OpenQueries, type PreparedQuery, type QuerySlot } from './open-queries.ts';
import { createEngineContext, type EngineContext, type EngineOptions, workerIdOf } from './options.ts';
import { prepareOwnerChange } from './owners.ts';
import { PersistentQueries } from './persistent.ts';
import { preparePrint } from './print.ts';
import { ProcessingLog } from './processing-log.ts';
import { createDataSource, preparePull, readsOnlyState, refuseFailedSources } from './pull.ts';
import { preparePush } from './push.ts';
import { fetchStatuses } from './statuses.ts';
import { ClusterTopics } from './topics.ts';
import { awaitBuild, awaitViews } from './view-builds.ts';
import { visibleCatalog, visibleStatus, withoutLiterals } from './visible.ts';
import { SourceWarnings } from './warnings.ts';

export type * from './calls.ts';
export { DEFAULT_LIMITS, type EngineOptions, type Limits } from './options.ts';

/** The components of one worker's SQL engine. `site` has the options and services that all of them share. */
interface EngineServices {
  readonly site: EngineContext;
  readonly catalogLog: CatalogLog;
  readonly control: CatalogControl;
  readonly failures: FailureLog;
  readonly incidents: LazyLog<IncidentEntry>;
  readonly persistent: PersistentQueries;
  readonly processingLog: ProcessingLog;
  readonly warnings: SourceWarnings;
  readonly topics: ClusterTopics;
}

/**
 * Runs statements and queries for callers, and this worker's share of the persistent queries. From `start` until `close` it follows the
 * catalog's topic, and starts and stops queries to match. Every call acts with its caller's rights. After `close`, statements and queries
 * fail with CLOSED.
 */
export class SqlEngine {
  readonly workerId: string;
  readonly #parts: EngineServices;
  readonly #open: OpenQueries;
  readonly #lookups: Lookups;
  readonly #closing: AbortController;
  readonly #background: Promise<unknown>;
  readonly #totals = { statements: 0, rowsInserted: 0 };

  /** Reads the catalog and begins to run its persistent queries. Starting creates no topic. */
  static async start(options: EngineOptions): Promise<SqlEngine> {
    const closing = new AbortController();
    const site = createEngineContext(options, closing.signal);
    const catalogLog = new CatalogLog(site);
    await catalogLog.sync(options.signal);
    // Reads the incident log (the queries' lost and skipped records) before starting, so that even the first responses carry warnings about
    // them.
    const incidents = new LazyLog<IncidentEntry>(site, INCIDENTS_TOPIC);
    if (catalogLog.exists) await incidents.sync(options.signal);
    return new SqlEngine(site, catalogLog, incidents, closing);
  }

  private constructor(site: EngineContext, catalogLog: CatalogLog, incidents: EngineServices['incidents'], closing: AbortController) {
    const wakeup = new Wakeup(site.environment);
    const failures = new FailureLog(site);
    const processingLog = new ProcessingLog(site, catalogLog);
    const control = new CatalogControl(site, catalogLog, () => {
      changed();
      wakeup.wake();
    });
    const contextOf = (call: EngineCall) => this.#contextOf(call);
    const persistent = new PersistentQueries(
      { site, catalogLog, control, failures, processingLog, contextOf, onOwnerRemoved: wakeup.wake },
      wakeup.wake,
    );
    this.workerId = site.workerId;
    const logs = { site, catalogLog, control, failures, incidents, persistent, processingLog };
    this.#parts = { ...logs, warnings: new SourceWarnings(logs), topics: new ClusterTopics(site) };
    this.#open = new OpenQueries(site);
    this.#lookups = new Lookups(this.#parts, this.#open);
    this.#closing = closing;
    let known = catalogLog.catalog;
    const changed = () => {
      const { catalog } = catalogLog;
      if ([...known.queries.keys()].some((id) => !catalog.queries.has(id))) wakeup.wake();
      known = catalog;
      if (control.isOwn) failures.created();
      persistent.reconcile();
    };
    catalogLog.watch(changed);
    changed();
    const following = [catalogLog, failures, incidents].map((log) => log.follow(site.signal));
    this.#background = Promise.all([...following, control.run(), processingLog.run(), runMaintenance(this.#parts, wakeup)]);
  }

  /** Ends the open queries, and hands the persistent ones over to the other workers. It does not close the client. */
  async close(): Promise<void> {
    const { persistent, failures, topics } = this.#parts;
    this.#closing.abort(new FlotillaError('CLOSED', 'The worker is stopping. Call again, to reach another one.'));
    persistent.reconcile();
    await Promise.all([this.#background, ...Array.from(persistent.runners.values(), ({ ended }) => ended)]);
    await Promise.all([failures.close(), topics.producer.close({ deadlineMs: 1_000 }).catch(() => {})]);
  }

  /** Runs a statement that changes the catalog, INSERT VALUES or DELETE. @throws SqlError, and FlotillaError for rights and the cluster */
  async execute(statement: Statement, call: EngineCall): Promise<StatementOutcome> {
    const { catalogLog, site } = this.#parts;
    throwIfAborted(site.signal);
    this.#totals.statements++;
    if (isCatalogStatement(statement)) {
      const change = await applyStatement(this.#parts, statement, this.#contextOf(call));
      const { commandId, queryId, isSkipped } = change;
      if (change.edits.length > 0)
        site.log.info('sql.catalog-changed', { command: commandId, query: queryId, principal: call.caller.principal });
      const startsView = statement.kind === 'createView' && !isSkipped;
      const { message, warnings } = startsView ? await awaitBuild(this.#parts, change, call.signal) : change;
      return { kind: 'change', commandId, message, warnings, queryId, isSkipped, version: catalogLog.version };
    }
    if (statement.kind !== 'insertValues' && statement.kind !== 'delete') throw new SqlError('This statement changes nothing.', statement);
    await catalogLog.sync(call.signal);
    const count = await (statement.kind === 'delete' ? this.#delete(statement, call) : insertValues(statement, this.#contextOf(call)));
    if (statement.kind === 'insertValues') this.#totals.rowsInserted += count;
    return { kind: 'rows', count, version: catalogLog.version };
  }

  /**
   * Transfers a persistent query to another user. The caller needs `alter` on the cluster, and the new owner needs the rights on the
   * query's topics. @throws as `execute`
   */
  async setOwner(id: string, user: string, call: EngineCall): Promise<QueryOwner> {
    const { site, topics } = this.#parts;
    const draft = (context: StatementContext) => prepareOwnerChange(id, user, context, topics);
    const { commandId, queryId = id } = await applyChange(this.#parts, draft, this.#contextOf(call));
    const owner = principalOf(user);
    site.log.info('sql.catalog-changed', { command: commandId, query: queryId, principal: call.caller.principal, owner });
    return { id: queryId, owner };
  }

  /**
   * Opens a pull query, a push query or PRINT. A push query sees every record that is written after this resolves. @throws as `execute`,
   * and THROTTLING_QUOTA_EXCEEDED
   */
  async query(statement: StatementOf<'query' | 'print'>, call: EngineCall): Promise<OpenQuery> {
    const { catalogLog, topics } = this.#parts;
    const kind = statement.kind === 'print' ? 'print' : statement.query.emit === undefined ? 'pull' : 'push';
    return this.#open.open(kind, statement.text, call, async (slot) => {
      const own = { ...call, signal: slot.signal };
      if (statement.kind === 'print') return preparePrint(statement, this.#contextOf(own), topics, slot);
      if (kind === 'pull') return this.#preparePull(statement.query, own, slot);
      await catalogLog.sync(slot.signal);
      return preparePush(statement.query, this.#contextOf(own), this.#parts, slot);
    });
  }

  /**
   * The fast path for a pull query by key. It works if {@link query} has already planned a script that differs only in its literals.
   * Otherwise it resolves with undefined, and the caller must use {@link query}.
   * @throws FlotillaError THROTTLING_QUOTA_EXCEEDED, CLOSED
   */
  lookUp(script: string, call: EngineCall): Promise<LookupResult | undefined> {
    return this.#lookups.find(script, call);
  }

  /**
   * Closes an open query. Resolves with false if this worker has none of that id. @throws CLUSTER_AUTHORIZATION_FAILED unless the caller
   * may close it
   */
  async closeQuery(id: string, { caller, signal }: EngineCall): Promise<boolean> {
    // Ids are in lower case, but the parser has folded the id of TERMINATE to upper case.
    const slot = this.#open.slots.get(id.toLowerCase());
    if (slot === undefined) return false;
    if (slot.owner.principal !== caller.principal) await this.#parts.topics.rightsOf(caller).require('alter', 'cluster', undefined, signal);
    slot.close();
    return true;
  }

  async openInsert(target: Name, call: EngineCall): Promise<OpenInsert> {
    await this.#parts.catalogLog.sync(call.signal);
    const context = this.#contextOf(call);
    const { source, recordOf } = await openInsert(target, context);
    // The rights checks run one after another, so that the rows keep their order.
    let checked = Promise.resolve();
    const send: OpenInsert['send'] = async (row, timestamp) => {
      throwIfAborted(call.signal);
      const record = recordOf(row, timestamp);
      checked = checked
        .then(() => context.topics.rights.requireOwner(call.signal))
        .then(() => context.topics.require('write', source.topic));
      await checked;
      await abortable(context.topics.write(source.topic, record), call.signal);
      this.#totals.rowsInserted++;
    };
    return { source, send };
  }

  /**
   * Returns a context for listings. Its catalog is current, and has only the sources and queries whose topics the caller may describe, plus
   * the caller's own queries.
   */
  async context(call: EngineCall): Promise<StatementContext & { readonly version: number }> {
    const { site, catalogLog, processingLog } = this.#parts;
    await catalogLog.sync(call.signal);
    const { version } = catalogLog;
    const context = this.#contextOf(call);
    const catalog = await visibleCatalog(context.catalog, call.caller, context.topics);
    const { name, topic } = processingLog.stream;
    if (
      site.processingLog.hasStream &&
      !context.catalog.sources.has(name) &&
      (await context.topics.allows(call.caller, 'describe', topic))
    ) {
      // Ignores errors, because listings must work even if the worker cannot create the log's topic.
      const stream = await processingLog.streamNamed(name, call.signal).catch(() => undefined);
      if (stream !== undefined) catalog.sources.set(name, stream);
    }
    return { ...context, catalog, version };
  }

  /** The topics that the caller may describe, sorted, without the internal ones. */
  topics(call: EngineCall): Promise<TopicListing[]> {
    return this.#contextOf(call).topics.listed();
  }

  /** The persistent queries that the caller may see, or those of them with these ids, in the order of their creation. */
  async statuses(call: EngineCall, ids?: readonly string[]): Promise<QueryStatus[]> {
    const { catalog } = await this.context(call);
    const queries = [...catalog.queries.values()].filter(({ id }) => ids?.includes(id) ?? true);
    const { topics } = this.#contextOf(call);
    const statuses = await fetchStatuses(this.#parts, queries, call.signal);
    return Promise.all(statuses.map((status, at) => visibleStatus(status, queries[at] as PersistentQuery, topics)));
  }

  /** This worker's open push queries: the caller's own, and those whose topics the caller may describe. */
  async pushQueries(call: EngineCall): Promise<PushListing[]> {
    const all = [...this.#open.slots.values()].flatMap(({ id, kind, statement, owner: { principal }, startedMs, prepared }) =>
      kind === 'push' && prepared !== undefined ? { id, statement, principal, startedMs, topics: prepared.topics } : [],
    );
    const { topics } = this.#contextOf(call);
    const visible = await topics.allowed('describe', new Set(all.flatMap((query) => query.topics)));
    const readable = await topics.allowed('read', visible);
    return all.flatMap((query) => {
      if (query.principal === call.caller.principal || query.topics.every((topic) => readable.has(topic))) return query;
      return query.topics.every((topic) => visible.has(topic)) ? { ...query, statement: withoutLiterals(query.statement) } : [];
    });
  }

  /** The members of the workers' group, and this worker. */
  async workers(signal: AbortSignal): Promise<WorkerListing[]> {
    const { client, url: own } = this.#parts.site;
    const group = await client.admin.groups.describe(WORKERS_GROUP, { signal }).catch(unless('GROUP_ID_NOT_FOUND', undefined));
    const urls = group?.members.filter(({ connected }) => connected).map(({ clientId }) => clientId) ?? [];
    return [...new Set([own, ...urls])].sort().map((url) => ({ id: workerIdOf(url), url }));
  }

  get metrics(): EngineMetrics {
    const { slots, lookups, bytes, totals } = this.#open;
    const open = { pull: lookups, push: 0, print: 0 };
    for (const { kind } of slots.values()) open[kind]++;
    return { persistent: this.#parts.persistent.metrics, open, memoryBytes: bytes, totals: { ...this.#totals, ...totals } };
  }

  /**
   * Returns the handler for other workers' requests for an application's state, or undefined if the application does not run here. See
   * `STATE_PATH`.
   */
  stateHandler(application: string): ((request: QueryRequest, response: QueryResponse) => Promise<void>) | undefined {
    return this.#parts.persistent.runners.get(application)?.running?.instance.handler;
  }

  #contextOf({ caller, settings, signal }: EngineCall, trustsKnown = false): StatementContext & { readonly topics: CallerTopics } {
    const { site, catalogLog, topics, processingLog, warnings } = this.#parts;
    const { functions, host } = site;
    const own = new CallerTopics(topics, caller, signal, trustsKnown);
    return {
      catalog: catalogLog.catalog,
      topics: own,
      authorizer: own,
      builtInStream: (name) => processingLog.streamNamed(name, signal),
      conditionOf: (query) => warnings.conditionOf(query),
      functions,
      host,
      settings,
      owner: caller,
      signal,
    };
  }

  /**
   * Plans a pull query. If it reads only state stores, this skips catching up with the catalog's topic. That is safe, because a statement
   * that changes a running query returns only after every worker has seen the change.
   */
  async #preparePull(query: Query, call: EngineCall, slot: QuerySlot): Promise<PreparedQuery> {
    const { catalogLog, persistent, warnings } = this.#parts;
    const prepare = async (given: StatementContext) => {
      let context = given;
      let plan = await planPull(query, context);
      // A view may be replaced during the wait, and then has other columns.
      if (await awaitViews(this.#parts, plan.sources, context.catalog, call.signal)) {
        context = this.#contextOf(call);
        plan = await planPull(query, context);
      }
      refuseFailedSources(plan, context, warnings);
      if (call.script !== undefined) this.#lookups.remember(call.script, plan, context.catalog);
      return preparePull(plan, createDataSource(this.#parts, context.catalog, slot), slot, warnings);
    };
    if (catalogLog.version >= (call.version ?? 0) && readsOnlyState(query, catalogLog.catalog, persistent)) {
      try {
        return await prepare(this.#contextOf(call, true));
      } catch (error) {
        // Tries again with a current catalog: the query may name a type that this worker has not read yet.
        if (!(error instanceof SqlError)) throw error;
      }
    }
    await catalogLog.sync(call.signal);
    return prepare(this.#contextOf(call));
  }

  async #delete(statement: StatementOf<'delete'>, call: EngineCall): Promise<number> {
    const slot = this.#open.take('pull', statement.text, call);
    try {
      const context = this.#contextOf({ ...call, signal: slot.signal });
      return await deleteRows(statement, context, createDataSource(this.#parts, context.catalog, slot), slot);
    } finally {
      slot.close();
    }
  }
}
