/** The rules that keep a view, its topic and the queries that read it consistent while the catalog changes. */
import type { Catalog, CatalogEdit, PersistentQuery } from '../catalog/catalog.ts';
import { firstColumnOf, type Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import type { Plan, SourceStep } from '../ksql/plan/steps.ts';
import { nameText } from '../syntax/names.ts';
import { heldTime, isGuessedJson, isSameType, type SqlType, typeText } from '../types.ts';
import type { StatementContext } from './context.ts';
import { sourceStepsOf } from './definitions.ts';
import { fetchVisibleCatalog } from './refusals.ts';

/** The types whose values a field of unknown type reads as what they are. */
const JSON_SCALARS: readonly SqlType['kind'][] = ['BOOLEAN', 'INTEGER', 'BIGINT', 'NUMERIC', 'DECIMAL', 'STRING'];

/** Refuses a new version of a view that a query which reads it could not read correctly. */
export async function checkReadersFit(readers: readonly PersistentQuery[], next: Source, context: StatementContext): Promise<void> {
  for (const reader of readers) {
    const scans = sourceStepsOf(reader.plan.root).filter(({ source }) => source.name === next.name);
    const [problem] = scans.flatMap((scan) => findMisfit(scan, next, reader.plan) ?? []);
    if (problem === undefined) continue;
    const isVisible = (await fetchVisibleCatalog(context)).queries.has(reader.id);
    const subject = isVisible ? nameText(reader.target) : 'A query that you may not see';
    throw new SqlError(`${subject} ${problem}. Replace or drop it first, or create a view with a new name.`);
  }
}

/** Says why a step of a plan cannot read the new version of its source, in words that follow the reader's name. */
export function findMisfit({ source, needed }: SourceStep, next: Source, plan: Pick<Plan, 'view'>): string | undefined {
  for (const [at, { name, type, role }] of source.columns.entries()) {
    const isRead = needed?.includes(firstColumnOf(source) + at) ?? true;
    const nextType = next.columns.find((column) => column.name === name && column.role === role)?.type;
    const column = `the column ${nameText(name)} of ${source.name}`;
    if (role === 'key' && !isRead) continue;
    if (nextType === undefined && isRead) return `reads ${column}, which the new query lacks`;
    // A stream or a table decodes even the columns that it does not use, and a view does not.
    const isDecoded = isRead || plan.view === undefined;
    if (nextType !== undefined && isDecoded && !canBeReadAs(nextType, type))
      return `reads ${column} as ${typeText(heldTime(type) ?? type)}, and the new query gives ${typeText(heldTime(nextType) ?? nextType)}`;
  }
  const { uniqueBy } = source;
  if (!plan.view?.reliesOnViewKeys || keepsKey(source, next)) return undefined;
  return `relies on ${source.name} having one row for each (${uniqueBy?.map(nameText).join(', ')}), and the new query may give more`;
}

/** Whether the columns that identified a row still do. */
export function keepsKey({ uniqueBy }: Source, next: Source): boolean {
  return uniqueBy === undefined || next.uniqueBy?.every((name) => uniqueBy.includes(name)) === true;
}

/** Whether every value of the type `written` is read unchanged by a column of the type `read`. */
function canBeReadAs(written: SqlType, read: SqlType): boolean {
  if (isSameType(written, read)) return true;
  if (isGuessedJson(read)) return JSON_SCALARS.includes(written.kind);
  const isInteger = written.kind === 'INTEGER' || written.kind === 'BIGINT';
  return read.kind === 'NUMERIC' ? isInteger || written.kind === 'DECIMAL' : read.kind === 'BIGINT' && isInteger;
}

/** Refuses a statement for streams and tables whose target is a view. */
export function refuseViewAsTarget(name: string, { sources }: Catalog): void {
  if (!sources.get(name)?.isView) return;
  throw new SqlError(`${name} is a view. Change it with CREATE OR REPLACE MATERIALIZED VIEW, or remove it with DROP MATERIALIZED VIEW.`);
}

/** Refuses a new or replaced query that writes to a view's topic, or that reads a view whose columns are about to change. */
export function checkQueriesAgainstViews(changes: readonly CatalogEdit[], catalog: Catalog): void {
  for (const [, entry] of changes) {
    if (entry === null || !('query' in entry)) continue;
    const { id, target, plan, sources } = entry.query;
    if (catalog.queries.get(id)?.plan === plan) continue;
    const written = [plan.sink?.topic, plan.deadLetterTopic];
    const owner = [...catalog.sources.values()].find(({ isView, name, topic }) => isView && name !== target && written.includes(topic));
    if (owner !== undefined)
      throw new SqlError(`The topic ${owner.topic} belongs to a view, which would delete other records. Choose another.`);
    // A view follows an input that is only being built again.
    const isChanging = (name: string) => {
      const next = catalog.replacementOf(name);
      return next !== undefined && (plan.view === undefined || next.statement !== catalog.creatorOf(name)?.statement);
    };
    const replaced = sources.find(isChanging);
    if (replaced !== undefined)
      throw new SqlError(`The view ${replaced} is being replaced. Run this again when SHOW MATERIALIZED VIEWS shows it as RUNNING.`);
  }
}
