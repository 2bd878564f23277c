/** What the statements that create, replace and drop have in common. */

import { type CatalogEdit, edits, type PersistentQuery } from '../catalog/catalog.ts';
import { applicationName } from '../catalog/names.ts';
import { nounOf, type Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import type { Name, SourceKind, StatementOf } from '../syntax/tree.ts';
import { columnText } from '../types.ts';
import type { CatalogChange, StatementContext } from './context.ts';
import { PROPERTIES, Properties } from './properties.ts';
import { requireOn, sourceNamed } from './refusals.ts';
import { TOPIC_PREFIX } from './settings.ts';
import { checkExisting, declarerOf } from './shadowing.ts';

/** The most persistent queries in a cluster. Each has its own tasks, topics and a memory budget on every worker. */
export const MAX_QUERIES = 200;

/** A parsed CREATE STREAM or CREATE TABLE, with or without AS SELECT. */
type CreateStatement = StatementOf<'create' | 'createAs'>;

export function commandIdOf(kind: string, name: string, action: string): string {
  return `${kind.toLowerCase()}/\`${name}\`/${action}`;
}

export async function sourceOfKind(name: Name, kind: SourceKind, context: StatementContext): Promise<Source> {
  const source = await sourceNamed(name, context);
  if (source.kind === kind) return source;
  throw new SqlError(`${source.name} is a ${source.kind.toLowerCase()}. Write ${source.kind} instead of ${kind}.`, name);
}

/**
 * Checks that the caller may drop, alter or replace a stream or table. Its creator needs only one right on its topic. Anyone else needs
 * both read and write, because whoever drops a name can declare it again on another topic.
 */
export function requireControl(source: Source, context: StatementContext): Promise<void> {
  const { catalog, owner } = context;
  if (source.owner === owner.principal) return requireOn(source, ['read'], context);
  return requireOn(source, declarerOf(source, catalog, owner).principal === owner.principal ? ['write'] : ['read', 'write'], context);
}

/** Returns the existing source of the statement's name, if any. @throws SqlError if there is one, without OR REPLACE or IF NOT EXISTS */
export function findExisting({ target, orReplace, ifNotExists }: CreateStatement, { catalog }: StatementContext): Source | undefined {
  const existing = catalog.sources.get(target.name);
  if (existing === undefined || orReplace || ifNotExists) return existing;
  throw new SqlError(`The ${nounOf(existing)} ${target.name} exists. Drop it first, or write CREATE OR REPLACE.`, target);
}

export async function skipExisting(statement: CreateStatement, existing: Source, context: StatementContext): Promise<CatalogChange> {
  const { kind, sourceKind, target } = statement;
  const given = statement.properties.filter(({ name }) => name.toUpperCase() === 'KAFKA_TOPIC');
  const fallback = kind === 'createAs' ? (context.settings[TOPIC_PREFIX] ?? '') + target.name : undefined;
  await checkExisting(existing, new Properties(given, PROPERTIES[kind]).text('KAFKA_TOPIC') ?? fallback, context);
  return {
    edits: [],
    commandId: commandIdOf(sourceKind, target.name, 'create'),
    message: `${target.name} exists already.`,
    isSkipped: true,
  };
}

/** Checks that OR REPLACE only appends value columns. The records in the topic, and the queries that read them, must stay valid. */
export function checkReplacement(old: Source, next: Source, { catalog }: StatementContext, isQuery = false): void {
  const refuse = (what: string) => new SqlError(`OR REPLACE cannot change ${what}. Drop ${old.name}, or choose a new name.`);
  if (old.isReadOnly) throw refuse('a SOURCE');
  if (!isQuery && catalog.creatorOf(old.name) !== undefined) throw refuse('the result of a query without AS SELECT');
  const aspects = { kind: 'a stream into a table, or back', topic: 'the topic', window: 'the window', timestamp: 'the time column' };
  for (const [aspect, what] of Object.entries(aspects) as [keyof typeof aspects, string][])
    if (JSON.stringify(old[aspect]) !== JSON.stringify(next[aspect])) throw refuse(what);
  for (const part of ['key', 'value'] as const) {
    const before = old[part];
    const after = next[part];
    const isWrappedAlike = before.isWrapped === after.isWrapped || before.format.name === 'DELIMITED';
    if (before.format.name !== after.format.name || before.format.delimiter !== after.format.delimiter || !isWrappedAlike)
      throw refuse(`the format of the ${part}`);
  }
  const texts = next.columns.map((column) => `${columnText(column)} ${column.role} ${column.header}`);
  const changed = old.columns.find((column, at) => `${columnText(column)} ${column.role} ${column.header}` !== texts[at]);
  if (changed !== undefined) throw refuse(`the column ${columnText(changed)} or its place; it can only add columns at the end`);
  if (next.columns.slice(old.columns.length).some(({ role }) => role === 'key')) throw refuse('the key');
}

/** A persistent query before it is added to the catalog. Without an `id`, it gets `prefix` followed by a number. */
type QueryDraft = Pick<
  PersistentQuery,
  'statement' | 'target' | 'sources' | 'plan' | 'build' | 'repair' | 'topicStart' | 'inputIds' | 'inputStarts'
> & {
  readonly prefix: string;
  readonly id?: string | undefined;
};

export function newQuery(
  { prefix, ...draft }: QueryDraft,
  { catalog, owner, host }: StatementContext,
): { readonly id: string; readonly edits: CatalogEdit[] } {
  if (catalog.queries.size >= MAX_QUERIES) throw new SqlError(`A cluster runs at most ${MAX_QUERIES} persistent queries. Terminate one.`);
  const { queryCount } = catalog;
  const id = draft.id ?? `${prefix}_${queryCount}`;
  if (catalog.queries.has(id)) throw new SqlError(`A query has the id ${id} already. Choose another QUERY_ID.`);
  const application = applicationName(queryCount, host.uint32());
  const query = { ...draft, id, isInsert: prefix === 'INSERTQUERY', application, revision: 0, owner, isPaused: false };
  return { id, edits: [edits.query(id, query), edits.counter(queryCount + 1)] };
}
