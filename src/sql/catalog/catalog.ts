/**
 * All streams, tables, types and persistent queries. The catalog is a map from keys to JSON, so a compacted topic can hold it:
 *
 *   source/NAME   { version: 1, source }
 *   type/NAME     { version: 1, type, owner }: earlier releases stored no owner
 *   query/ID      { version: 1, query }
 *   result/TOPIC  { version: 1, span }: where the last query that has ended wrote a table's topic
 *   counter       { version: 1, queries }: how many queries were ever made
 *   adoption      { version: 1, promotion }: see `adoption.ts`
 *   writer/ID     see `cluster/catalog-log.ts`
 */

import type { Caller } from '../../admin/rights.ts';
import { byIdentity } from '../../base/cache.ts';
import { ownerIn } from '../../contracts/stored-owner.ts';
import { SqlError, suggestion } from '../errors.ts';
import type { Plan } from '../ksql/plan/steps.ts';
import type { Name } from '../syntax/tree.ts';
import type { SqlType } from '../types.ts';
import type { Source } from './source.ts';

/** The user for whom a statement or a query acts. */
export type Owner = Caller;

/** Whether two owners are one account, from whatever hosts they have called. */
export function isSameUser(one: Owner, other: Owner): boolean {
  return one.principal === other.principal && one.stamp === other.stamp;
}

/** The pending repair of a table's topic, which has the results of an earlier query or plan. */
export interface TopicRepair {
  /** True if the query is new, so that none of the topic's rows is its own. Otherwise it has replaced a query, and kept its state. */
  readonly isTakeover: boolean;
  /** The id of the worker that ran the statement. It tries the repair first. */
  readonly worker?: string | undefined;
}

/** The offsets of a topic, by partition, between which a table's query has written its results. A missing offset is 0. */
export interface ResultSpan {
  readonly topicId: string;
  readonly from: readonly number[];
  readonly to: readonly number[];
}

/** The catalog's record of a query that keeps running on the server, such as that of CREATE STREAM AS SELECT or INSERT INTO. */
export interface PersistentQuery {
  readonly id: string;
  readonly statement: string;
  /** The name of the stream or table that the query writes, or of the SOURCE TABLE whose state it maintains. */
  readonly target: string;
  readonly isInsert: boolean;
  /** The names of the declared streams and tables that the query reads. */
  readonly sources: readonly string[];
  readonly plan: Plan;
  /** The name of the streams application that runs the query. No two queries ever have the same one. */
  readonly application: string;
  /** How often OR REPLACE or a new owner has changed the query. */
  readonly revision: number;
  readonly owner: Owner;
  /** Where earlier releases stored the owner with its stamp. In a `Catalog`, `owner` has the stamp. */
  readonly stampedOwner?: Owner | undefined;
  readonly isPaused: boolean;
  /**
   * Set until a view's query has caught up with its inputs. A `filling` query is that of a new view. A `replacing` one runs beside the
   * view's current query, and writes nothing yet.
   */
  readonly build?: 'filling' | 'replacing' | undefined;
  /** For a view, the id that each input topic had when the query was created, by the topic's name. */
  readonly inputIds?: Readonly<Record<string, string>> | undefined;
  /** For a view, the start offsets that each input topic had then. A missing offset is 0. */
  readonly inputStarts?: Readonly<Record<string, readonly number[]>> | undefined;
  /** Set while the query is paused because a link did not bring this topic along with it. See `adoption.ts`. */
  readonly uncopiedTopic?: string | undefined;
  /** True if this cluster has removed the owner. It is stored for a cluster that copies the catalog, and cannot ask this one's brokers. */
  readonly isOwnerRemoved?: true | undefined;
  /** For a table, the end offsets of its topic when the query began. A missing offset is 0. Earlier releases did not store them. */
  readonly topicStart?: readonly number[] | undefined;
  /** Set while the query waits until its topic agrees with it. See `cluster/topic-repair.ts`. */
  readonly repair?: TopicRepair | undefined;
  /** True if the statement's literals are hidden, in a copy of the catalog for a caller who must not see them. It is never stored. */
  readonly isRedacted?: boolean;
}

/** A stream or table as the catalog stores it. Earlier releases put a placeholder in `topic`, and the topic in one of the other fields. */
type StoredSource = Source & { readonly actualTopic?: string; readonly topicWithNullKey?: string };

/**
 * One value in the catalog: a stream or table, a custom type, a persistent query, the span of an ended one, the count of all queries ever
 * created, or the promotion after which the catalog was adopted.
 */
export type CatalogEntry = { readonly version: 1 } & (
  | { readonly source: StoredSource }
  | { readonly type: SqlType; readonly owner?: string | undefined }
  | { readonly query: PersistentQuery }
  | { readonly span: ResultSpan }
  | { readonly queries: number }
  | { readonly promotion: string }
);

/** A change to one key of the catalog. A null entry deletes the key. */
export type CatalogEdit = readonly [key: string, entry: CatalogEntry | null];

export const edits = {
  source: (name: string, source: Source | null): CatalogEdit => [`source/${name}`, source && { version: 1, source }],
  type: (name: string, type: SqlType | null, owner?: string): CatalogEdit => [`type/${name}`, type && { version: 1, type, owner }],
  query: (id: string, query: PersistentQuery | null): CatalogEdit => [`query/${id}`, query && { version: 1, query: toStoredQuery(query) }],
  resultSpan: (topic: string, span: ResultSpan | null): CatalogEdit => [`result/${topic}`, span && { version: 1, span }],
  counter: (queries: number): CatalogEdit => ['counter', { version: 1, queries }],
};

const fromStoredSource = byIdentity((stored: StoredSource): Source => {
  const { topicWithNullKey, actualTopic = topicWithNullKey, ...source } = stored;
  return actualTopic === undefined ? stored : { ...source, topic: actualTopic };
});

export function toStoredQuery(query: PersistentQuery): PersistentQuery {
  const uncopiedTopic = query.isPaused ? query.uncopiedTopic : undefined;
  return { ...query, stampedOwner: undefined, uncopiedTopic };
}

/** Whether the query is the one that defines its target now. */
export function isCreator({ isInsert, build }: Pick<PersistentQuery, 'isInsert' | 'build'>): boolean {
  return !isInsert && build !== 'replacing';
}

/**
 * Returns what the query keeps, if it ends only when that is dropped. A view is never left without its query, but terminating a replacement
 * that is still being built cancels it.
 */
export function keptBy(query: Pick<PersistentQuery, 'plan' | 'isInsert' | 'build'>): 'source-table' | 'view' | undefined {
  if (query.plan.sink === undefined) return 'source-table';
  return query.plan.view !== undefined && isCreator(query) ? 'view' : undefined;
}

/** An immutable snapshot of the catalog, indexed by name. */
export class Catalog {
  readonly sources = new Map<string, Source>();
  readonly types = new Map<string, SqlType>();
  readonly typeOwners = new Map<string, string | undefined>();
  /** The queries by id, in the order of their creation. */
  readonly queries = new Map<string, PersistentQuery>();
  /** The spans of ended queries, by topic. */
  readonly resultSpans = new Map<string, ResultSpan>();
  readonly queryCount: number = 0;

  constructor(entries: Iterable<readonly [string, CatalogEntry]>) {
    for (const [key, entry] of entries) {
      if ('source' in entry) this.sources.set(entry.source.name, fromStoredSource(entry.source));
      else if ('type' in entry) {
        this.types.set(key.slice('type/'.length), entry.type);
        this.typeOwners.set(key.slice('type/'.length), entry.owner);
      } else if ('query' in entry) this.queries.set(entry.query.id, { ...entry.query, owner: ownerIn(entry.query) });
      else if ('span' in entry) this.resultSpans.set(key.slice('result/'.length), entry.span);
      else if ('queries' in entry) this.queryCount = entry.queries;
    }
  }

  /** @throws SqlError that begins with `missing`, and suggests a similar name */
  source(name: Name, missing = `There is no stream or table ${name.name}.`): Source {
    const source = this.sources.get(name.name);
    if (source !== undefined) return source;
    throw new SqlError(`${missing}${suggestion(name.name, this.sources.keys())}`, name);
  }

  /** @throws SqlError */
  query(id: Name): PersistentQuery {
    const query = this.findQuery(id.name);
    if (query !== undefined) return query;
    throw new SqlError(`There is no query ${id.name}.${suggestion(id.name, this.queries.keys()) || ' SHOW QUERIES lists them.'}`, id);
  }

  findQuery(id: string): PersistentQuery | undefined {
    return this.queries.get(id) ?? [...this.queries.values()].find((each) => each.id.toUpperCase() === id);
  }

  /** Returns the query that the source's CREATE statement started. Undefined if there was none, or it was terminated. */
  creatorOf(name: string): PersistentQuery | undefined {
    return this.writersOf(name).find(isCreator);
  }

  /** Returns the query that is being built to replace a view's current one. */
  replacementOf(name: string): PersistentQuery | undefined {
    return this.writersOf(name).find(({ build }) => build === 'replacing');
  }

  writersOf(name: string): PersistentQuery[] {
    return [...this.queries.values()].filter(({ target }) => target === name);
  }

  readersOf(name: string): PersistentQuery[] {
    return [...this.queries.values()].filter(({ sources }) => sources.includes(name));
  }
}
