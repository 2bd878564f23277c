/** Finds the tables that a query only looks rows up in, and marks them in its plan. */
import { firstColumnOf, uniqueColumnsIn } from '../../catalog/source.ts';
import type { Checked } from '../../expressions/checked.ts';
import { type JoinStep, kindOf, type LoadedRecords, type SourceStep, type Step, stepsOf, withSteps } from './steps.ts';

/** Whether the step joins a stream with a table. */
export function isLookup(step: Step): step is JoinStep {
  return step.kind === 'join' && kindOf(step.left.input) === 'STREAM' && kindOf(step.right.input) === 'TABLE';
}

export function sourceStepsOf(step: Step): SourceStep[] {
  return stepsOf(step).filter((each) => each.kind === 'source');
}

/** Whether the step's rows are those of a captured table, whose records have a hidden key, and `keys` are its primary key. */
export function isCapturedKey(step: Step, keys: readonly Checked[]): boolean {
  const indexes = keys.flatMap((key) => (key.kind === 'column' ? key.index : []));
  if (indexes.length < keys.length) return false;
  if (step.kind === 'filter') return isCapturedKey(step.input, keys);
  if (step.kind === 'project')
    return isCapturedKey(
      step.input,
      indexes.map((index) => step.items[index] as Checked),
    );
  if (step.kind !== 'source' || step.source.capture === undefined) return false;
  const primary = uniqueColumnsIn(step.source).map(({ at }) => firstColumnOf(step.source) + at);
  return primary.length === indexes.length && primary.every((index) => indexes.includes(index));
}

/** Exempts from the query's TTL the tables that are looked up by a stream or by a foreign key. Their rows may be as old as they like. */
export function withLastingLookups<Root extends Step>(root: Root): Root {
  const joins = stepsOf(root).filter((step) => step.kind === 'join' && (step.isForeign || isLookup(step))) as JoinStep[];
  const tables = new Set(joins.flatMap(({ right }) => sourceStepsOf(right.input)).filter(({ source }) => source.kind === 'TABLE'));
  return withSteps(root, (step) => (step.kind === 'source' && tables.has(step) ? { ...step, ignoresTtl: true } : step));
}

/**
 * Returns the tables whose existing rows a join can load before its stream. It can only if the right side is computed from tables alone,
 * and if nothing else in the query needs their topics in the order of time.
 */
export function loadableTablesOf(join: JoinStep, root: Step): SourceStep[] {
  const own = sourceStepsOf(join.right.input);
  const lookedUp = new Set(stepsOf(root).flatMap((step) => (isLookup(step) ? sourceStepsOf(step.right.input) : [])));
  const otherTopics = new Set(sourceStepsOf(root).flatMap((step) => (lookedUp.has(step) ? [] : step.source.topic)));
  return own.every(({ source }) => source.kind === 'TABLE' && !otherTopics.has(source.topic)) ? own : [];
}

/** Sets `loaded` on the given source steps. */
export function withLoadedTables<Root extends Step>(root: Root, tables: ReadonlyMap<Step, LoadedRecords>): Root {
  return tables.size === 0
    ? root
    : withSteps(root, (step) => (tables.has(step) ? { ...(step as SourceStep), loaded: tables.get(step) } : step));
}

/**
 * Whether a join keeps the versions of its table's loaded rows. That takes a store of its own, which only a join without
 * `keepsVersions` has, and only for a table that is not joined or aggregated first.
 */
export function keepsLoadedVersions(join: JoinStep): boolean {
  const isPlain = (step: Step) =>
    step.kind === 'filter' || step.kind === 'project' || (step.kind === 'source' && step.loaded !== undefined);
  return isLookup(join) && !join.keepsVersions && stepsOf(join.right.input).every(isPlain);
}
