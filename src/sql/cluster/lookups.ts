/**
 * The fast path for pull queries by key whose shape (the text without its literals) this worker has planned before. Anything unusual takes
 * the general path.
 */

import { BoundedCache, byIdentity } from '../../base/cache.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Catalog, Owner } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { keyOf } from '../execution/keys.ts';
import type { Lookup } from '../pull/lookup.ts';
import type { PullPlan } from '../pull/query.ts';
import { declarerOf } from '../statements/shadowing.ts';
import { shapeOf } from '../syntax/shape.ts';
import type { EngineCall, LookupResult } from './calls.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { OpenQueries } from './open-queries.ts';
import type { PersistentQueries } from './persistent.ts';
import type { ClusterTopics } from './topics.ts';
import type { SourceWarnings } from './warnings.ts';

interface LookupDependencies {
  readonly catalogLog: CatalogLog;
  readonly persistent: PersistentQueries;
  readonly topics: ClusterTopics;
  readonly warnings: SourceWarnings;
}

const MAX_CHARS = 4_096;
const NO_FAILURES = { count: 0 };

/**
 * Caches the plans of key lookups for all callers, and runs them against the state stores. A cached plan is valid only for the catalog that
 * it was made with. `find` checks the caller's rights every time, from cached answers only.
 */
export class Lookups {
  readonly #parts: LookupDependencies;
  readonly #open: OpenQueries;
  /** The cached plans, keyed by the query's text without its literals. Each version of the catalog gets a new, empty cache. */
  readonly #cacheOf = byIdentity((_: Catalog) => new BoundedCache<string, { lookup: Lookup; columns: PullPlan['columns'] }>());

  constructor(parts: LookupDependencies, open: OpenQueries) {
    this.#parts = parts;
    this.#open = open;
  }

  /** Caches the plan if it is a key lookup. `script` is the whole text that the plan's query was parsed from. */
  remember(script: string, plan: PullPlan, catalog: Catalog): void {
    if (!isCacheable(script)) return;
    const shape = shapeOf(script);
    const lookup = plan.lookupOf(shape);
    if (lookup !== undefined) this.#cacheOf(catalog).set(shape.text, { lookup, columns: plan.columns }, shape.text.length);
  }

  /** Runs a key lookup with a cached plan. Resolves with undefined if the script must be parsed and planned in the normal way. */
  async find(script: string, { caller, signal, version = 0 }: EngineCall): Promise<LookupResult | undefined> {
    const { catalogLog, persistent, topics, warnings } = this.#parts;
    if (!isCacheable(script) || catalogLog.version < version) return undefined;
    const { catalog } = catalogLog;
    const shape = shapeOf(script);
    const known = this.#cacheOf(catalog).get(shape.text);
    const key = known?.lookup.keyIn(shape);
    if (known === undefined || key === undefined) return undefined;
    const { lookup, columns } = known;
    const { name, topic } = lookup.source;
    const table = persistent.storedTable(catalog, name);
    const rights = topics.rightsOf(caller);
    const mayRead = rights.isConfirmed('read', 'topic', topic) && rights.isConfirmed('describe', 'topic', topic);
    if (table === undefined || !mayRead || !topics.known.has(topic) || this.#mayHideTopic(lookup.source, caller)) return undefined;
    if (warnings.failureOf(lookup.source) !== undefined) return undefined;
    const id = this.#open.beginLookup();
    const query = { id, kind: 'pull', columns, failures: () => NO_FAILURES, warnings: () => warnings.of(lookup.source) } as const;
    try {
      const [stored] = await table.get(keyOf(key), undefined, signal);
      const row = stored && lookup.rowOf(stored, key);
      if (row !== undefined) this.#open.totals.rowsReturned++;
      return { query, row };
    } catch (error) {
      // CLOSED means that the query that maintains the table has stopped. Return undefined, so that the normal path reads the table's topic
      // instead.
      return error instanceof FlotillaError && error.code === 'CLOSED' ? undefined : { query, failure: { error } };
    } finally {
      this.#open.endLookup();
    }
  }

  /**
   * Whether the source may hide an unrelated topic of the same name from this caller, which the normal path must then check. Cached plans
   * are shared between callers, so a plan cached by the source's creator must not let others skip that check.
   */
  #mayHideTopic(source: Source, caller: Owner): boolean {
    const { catalogLog, topics } = this.#parts;
    const declarer = declarerOf(source, catalogLog.catalog, caller);
    if (declarer.principal === caller.principal) return false;
    const isHarmless = (topic: string) => topic === source.topic || topics.rightsOf(declarer).isConfirmed('write', 'topic', topic);
    return !topics.knownAs(source.name)?.every(isHarmless);
  }
}

/** Whether the script's plan may be cached: the script is short and has no `${variable}`, not even inside a string literal. */
function isCacheable(script: string): boolean {
  return script.length <= MAX_CHARS && !script.includes('${');
}
